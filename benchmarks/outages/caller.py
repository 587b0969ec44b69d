"""Tries free locks with redis-py's Lock. workload.py describes the protocol."""

import itertools
import os
import re
import sys
import threading
import time
from typing import Any

import redis  # type: ignore[import-untyped]


def connect(route: str, nodes: str) -> Any:
    places = [(host, int(port)) for host, port in re.findall(r"([\d.]+):(\d+)", nodes)]
    if route == "Sentinel":
        return redis.Sentinel(places).master_for("main")
    if route == "Cluster":
        return redis.RedisCluster(*places[0])
    if route == "proxy":
        return redis.Redis(*places[0], protocol=2)  # The proxy has no RESP3.
    return redis.Redis(*places[0])


def call(client: Any, index: int, number: int) -> None:
    def report(event: str) -> None:
        os.write(1, f"{index} {number} {time.monotonic_ns()} {event}\n".encode())

    report("called")
    try:
        with client.lock(f"redis-py:{number}", blocking=False):
            pass
        report("done")
    except (redis.RedisError, redis.exceptions.RedisClusterException) as error:
        report(f"error {error!r}")


def call_forever(clients: list[Any]) -> None:
    start = time.monotonic()
    for number, (index, client) in enumerate(itertools.cycle(enumerate(clients))):
        time.sleep(max(0, start + 0.2 * number / len(clients) - time.monotonic()))
        threading.Thread(target=call, args=(client, index, number), daemon=True).start()


if __name__ == "__main__":
    threading.Thread(target=call_forever, args=(list(map(connect, sys.argv[1::2], sys.argv[2::2], strict=False)),), daemon=True).start()
    sys.stdin.read()
