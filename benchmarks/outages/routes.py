"""The ways to reach Redis, and the events that strike its primaries."""

from __future__ import annotations

import contextlib
import dataclasses
import time
from collections.abc import Callable, Iterator

from measuring import MeasuredServers, RunFailed
from redis_proxy import Proxy
from redis_servers import HOST, NO_PERSISTENCE, Server

SLOTS = 16384


@dataclasses.dataclass
class Route:
    nodes: str
    primaries: list[Server]


def wait_until(what: str, condition: Callable[[], bool]) -> None:
    end = time.monotonic() + 60
    while not condition():
        if time.monotonic() > end:
            raise RunFailed(f"waited a minute for {what}; is the machine busy?")
        time.sleep(0.5)


def addresses(servers: list[Server]) -> str:
    return ",".join(f"{HOST}:{server.port}" for server in servers)


def independent(cleanup: contextlib.ExitStack, count: int = 1) -> Route:
    servers = cleanup.enter_context(MeasuredServers(count))
    return Route(servers.nodes, servers)


def endpoints(cleanup: contextlib.ExitStack) -> Route:
    primary, replica = cleanup.enter_context(MeasuredServers(2))
    primary.command("CONFIG", "SET", "repl-diskless-sync-delay", 0)
    replica.command("REPLICAOF", HOST, primary.port)
    wait_until("the replica", lambda: "state=online" in primary.command("INFO", "replication"))
    return Route(f"redis+auto://{addresses([primary, replica])}", [primary])


def sentinel(cleanup: contextlib.ExitStack) -> Route:
    [primary], sentinels = endpoints(cleanup).primaries, []
    for number in range(3):
        file = primary.directory / f"sentinel-{number}.conf"
        file.write_text(f"sentinel monitor main {HOST} {primary.port} 2\n")
        sentinels.append(cleanup.enter_context(Server(file, "--sentinel")))
    wait_until("the Sentinels", lambda: all("slaves=1,sentinels=3" in each.command("INFO", "sentinel") for each in sentinels))
    return Route(f"redis+sentinel://{addresses(sentinels)}/main", [primary])


def cluster(cleanup: contextlib.ExitStack) -> Route:
    members = [cleanup.enter_context(Server(*NO_PERSISTENCE, "--cluster-enabled", "yes")) for _ in range(3)]
    for number, member in enumerate(members):
        member.command("CLUSTER", "ADDSLOTS", *range(SLOTS * number // 3, SLOTS * (number + 1) // 3))
        member.command("CLUSTER", "MEET", HOST, members[number - 1].port)
    wait_until("the cluster", lambda: all("cluster_state:ok" in each.command("CLUSTER", "INFO") for each in members))
    return Route(f"redis+cluster://{addresses(members)}", members)


def proxy(cleanup: contextlib.ExitStack) -> Route:
    [server] = independent(cleanup).primaries
    front = cleanup.enter_context(Proxy(server.port, summarises=False))
    front.socket.listen(1024)  # Pools open many connections at once.
    return Route(front.uri, [server])


ROUTES: dict[str, Callable[[contextlib.ExitStack], Route]] = {
    "one server": independent, "three servers": lambda cleanup: independent(cleanup, 3),
    "Sentinel": sentinel, "Cluster": cluster, "list": endpoints, "proxy": proxy,
}


@contextlib.contextmanager
def stall(servers: list[Server]) -> Iterator[None]:
    for server in servers:
        server.freeze()
    yield
    for server in servers:
        server.resume()


@contextlib.contextmanager
def disconnect(servers: list[Server]) -> Iterator[None]:
    """They drop their clients and refuse new ones, but keep their data and their replicas."""
    for server in servers:
        server.command("CONFIG", "SET", "bind", "127.0.0.9")
        for kind in ("normal", "pubsub"):
            server.command("CLIENT", "KILL", "TYPE", kind)
    yield
    for server in servers:
        server.command("CONFIG", "SET", "bind", HOST)
