"""A fleet of redis-py clients with default options. workload.py describes the protocol."""

import contextlib
import itertools
import os
import re
import sys
import threading
import time
from typing import Any

import redis  # type: ignore[import-untyped]

TTL = 30
ERRORS = (redis.RedisError, redis.exceptions.RedisClusterException)


def connect(route: str, nodes: str) -> Any:
    places = [(host, int(port)) for host, port in re.findall(r"([\d.]+):(\d+)", nodes)]
    if route == "Sentinel":
        return redis.Sentinel(places, sentinel_kwargs={"ssl": True}, ssl=True).master_for("main")
    return (redis.RedisCluster if route == "Cluster" else redis.Redis)(*places[0], ssl=True)


def run_client(route: str, nodes: str, index: int) -> None:
    """redis-py has no renewal, so the loop renews the lock after a third of its TTL, as quorumlock does."""
    def report(event: str) -> None:
        os.write(1, f"{index} {time.monotonic_ns()} {event}\n".encode())

    client = connect(route, nodes)
    held = client.lock(f"held:{index}", timeout=TTL)
    held.acquire()
    expiry = time.monotonic() + TTL
    for number in itertools.count():
        try:
            with client.lock(f"{index}:{number}", timeout=TTL, blocking=False):
                pass
            report("done")
        except ERRORS:
            report("failed")
        if (now := time.monotonic()) > expiry - TTL * 2 / 3:
            with contextlib.suppress(*ERRORS):
                try:
                    held.reacquire()
                    expiry = now + TTL
                except redis.exceptions.LockNotOwnedError:
                    expiry = now
        if time.monotonic() >= expiry:
            report("lost")
        time.sleep(1)


def main(route: str, nodes: str, clients: str) -> None:
    for index in range(int(clients)):
        threading.Thread(target=run_client, args=(route, nodes, index), daemon=True).start()
        time.sleep(10 / int(clients))
    sys.stdin.read()


if __name__ == "__main__":
    main(*sys.argv[1:])
