"""The ways to reach Redis, and the events that strike its primaries."""

import contextlib
import dataclasses
import time
from collections.abc import Callable, Iterator, Sequence
from pathlib import Path

from measuring import RunFailed
from redis_proxy import Proxy
from redis_servers import HOST, NO_PERSISTENCE, Server

SLOTS = 16384


@dataclasses.dataclass
class Route:
    nodes: str
    primaries: list[Server]


@dataclasses.dataclass
class Launcher:
    """Starts the servers of a route. `tls` is a self-signed certificate and its key. `storage` has the options for keeping data."""

    cleanup: contextlib.ExitStack
    tls: Sequence[Path] = ()
    storage: Sequence[str] = NO_PERSISTENCE
    servers: list[Server] = dataclasses.field(default_factory=list)

    @property
    def scheme(self) -> str:
        return "rediss" if self.tls else "redis"

    def start(self, *options: str | Path) -> Server:
        between_servers = ("--tls-ca-cert-file", self.tls[0], "--tls-replication", "yes", "--tls-cluster", "yes") if self.tls else ()
        self.servers.append(self.cleanup.enter_context(Server(*options, *between_servers, tls=self.tls)))
        return self.servers[-1]


def wait_until(what: str, condition: Callable[[], bool]) -> None:
    end = time.monotonic() + 60
    while not condition():
        if time.monotonic() > end:
            raise RunFailed(f"waited a minute for {what}; is the machine busy?")
        time.sleep(0.5)


def addresses(servers: list[Server]) -> str:
    return ",".join(f"{HOST}:{server.port}" for server in servers)


def independent(launcher: Launcher, count: int = 1) -> Route:
    servers = [launcher.start(*launcher.storage) for _ in range(count)]
    return Route(",".join(server.uri for server in servers), servers)


def endpoints(launcher: Launcher) -> Route:
    primary, replica = independent(launcher, 2).primaries
    primary.command("CONFIG", "SET", "repl-diskless-sync-delay", 0)
    replica.command("REPLICAOF", HOST, primary.port)
    wait_until("the replica", lambda: "state=online" in primary.command("INFO", "replication"))
    return Route(f"{launcher.scheme}+auto://{addresses([primary, replica])}", [primary])


def sentinel(launcher: Launcher) -> Route:
    [primary], sentinels = endpoints(launcher).primaries, []
    for number in range(3):
        file = primary.directory / f"sentinel-{number}.conf"
        file.write_text(f"sentinel monitor main {HOST} {primary.port} 2\n")
        sentinels.append(launcher.start(file, "--sentinel"))
    wait_until("the Sentinels", lambda: all("slaves=1,sentinels=3" in each.command("INFO", "sentinel") for each in sentinels))
    return Route(f"{launcher.scheme}+sentinel://{addresses(sentinels)}/main", [primary])


def cluster(launcher: Launcher) -> Route:
    members = [launcher.start(*launcher.storage, "--cluster-enabled", "yes") for _ in range(3)]
    for number, member in enumerate(members):
        member.command("CLUSTER", "ADDSLOTS", *range(SLOTS * number // 3, SLOTS * (number + 1) // 3))
        member.command("CLUSTER", "MEET", HOST, members[number - 1].port)
    wait_until("the cluster", lambda: all("cluster_state:ok" in each.command("CLUSTER", "INFO") for each in members))
    return Route(f"{launcher.scheme}+cluster://{addresses(members)}", members)


def proxy(launcher: Launcher) -> Route:
    [server] = independent(launcher).primaries
    front = launcher.cleanup.enter_context(Proxy(server.port, summarises=False))
    front.socket.listen(1024)  # Pools open many connections at once.
    return Route(front.uri, [server])


ROUTES: dict[str, Callable[[Launcher], Route]] = {
    "one server": independent, "three servers": lambda launcher: independent(launcher, 3),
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
