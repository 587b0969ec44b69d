"""Stalls and restarts TLS servers under a fleet, and measures how it recovers.

A library's program gets the arguments ROUTE NODES CLIENTS, and trusts the certificate in SSL_CERT_FILE. It starts the clients over 10 s, which spreads
their renewals. Each client has its own connections, holds a renewed lock with a TTL of 30 s, and takes and releases a free lock once a second.
The program prints each event with one write: the client's index, nanoseconds of the monotonic clock, and `done`, `failed` or `lost`.

A run fails if quorumlock loses a lock in an outage of up to 8 s, or if it recovers too slowly from an outage of 3 s.
The limit is 2 s plus three times what the servers' core needs to connect each client once. After a restart, it also has the quarantine of 62 s.
"""

import argparse
import contextlib
import dataclasses
import json
import os
import re
import resource
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable, Iterator
from pathlib import Path

import tables
from contention.fleet import install
from measuring import ROOT, RunFailed
from outages.routes import ROUTES, Launcher, stall, wait_until
from redis_servers import Server

from .tls_servers import KEEPS_DATA, Bystander, client_ids, empty_restart, handshake_seconds, make_certificate, on_cores, restart

SHORT_OUTAGE = 3
SURVIVABLE_OUTAGE = 8  # The goal is that no lock is lost up to this.
CALM = 11  # Seconds without a failure that end a run. Each lock is renewed within them.
LONGEST = 40  # A fleet that has not recovered by then, apart from a quarantine, has lost its locks.
QUARANTINE = 62  # A restarted server grants no new locks for so many seconds.

Event = Callable[[list[Server]], contextlib.AbstractContextManager[None]]


@dataclasses.dataclass
class Case:
    route: str
    clients: int
    connections: int  #: How many each client needs. The servers share one core, so their handshakes add up.
    events: list[Event]
    outage: int = SHORT_OUTAGE  #: In seconds.

    def __str__(self) -> str:
        return f"{self.route}, {self.clients} clients, {self.outage} s"


# Independent servers are not restarted together, because a key that a holder restores there has no vote.
CASES = [Case("one server", 100, 1, [stall, restart]), Case("one server", 300, 1, [stall, restart, empty_restart]),
         Case("one server", 300, 1, [stall], outage=8), Case("one server", 300, 1, [stall], outage=12),
         Case("three servers", 100, 3, [stall]), Case("Sentinel", 100, 4, [stall, restart]), Case("Cluster", 100, 4, [stall, restart])]


@dataclasses.dataclass
class Outcome:
    case: str
    event: str
    library: str
    recovery: float | None  #: None: not within LONGEST.
    goal: float | None  #: Only short outages have one.
    connections: int
    failed: int
    lost: int
    worst_ping: float
    cpu: float  #: The processor time of all clients, from the start of the outage until their recovery.
    may_lose: bool

    def row(self) -> list[str]:
        return [self.case, self.event, self.library, "not recovered" if self.recovery is None else f"{self.recovery:.1f} s",
                f"{self.connections:,}", f"{self.failed:,}", str(self.lost),
                f"{self.worst_ping:.1f} s", f"{self.cpu:.1f} s"]

    def miss(self) -> str:
        """Why this outcome fails the run, or an empty text."""
        if self.goal is not None and (self.recovery is None or self.recovery > self.goal):
            return f"not recovered within {self.goal:.1f} s"
        return "locks were lost" if self.lost > 0 and not self.may_lose else ""


def recovered_at(events: list[tuple[int, float, str]], clients: int, back: float) -> float | None:
    """A client has recovered with its first success after both the servers' return and its last failure."""
    recovered: dict[int, float] = {}
    for client, at, event in events:
        if event == "failed":
            recovered.pop(client, None)
        elif event == "done" and at >= back:
            recovered.setdefault(client, at)
    return max(recovered.values()) if len(recovered) == clients else None


class Fleet:
    """The process of one library."""

    def __init__(self, command: list[str], clients: int, certificate: Path, cleanup: contextlib.ExitStack) -> None:
        self._clients = clients
        self._events, self._stderr = (Path(cleanup.enter_context(tempfile.NamedTemporaryFile()).name) for _ in range(2))
        with self._events.open("ab") as events, self._stderr.open("ab") as stderr:
            self._process = cleanup.enter_context(subprocess.Popen([*command, str(clients)], stdin=subprocess.PIPE, stdout=events, stderr=stderr,
                                                                   env={**os.environ, "SSL_CERT_FILE": str(certificate)}))
        cleanup.callback(self._process.kill)
        wait_until("the first locks", lambda: recovered_at(self.events(time.monotonic() - 2), clients, 0) is not None)

    def events(self, since: float) -> list[tuple[int, float, str]]:
        if self._process.poll() is not None:
            raise RunFailed(f"the clients have exited: {self._stderr.read_text(errors='replace')[-1000:]}")
        found = re.findall(r"(\d+) (\d+) (\w+)\n", self._events.read_text())
        return [(int(client), at, event) for client, nanoseconds, event in found if (at := int(nanoseconds) / 1e9) >= since]

    def cpu_seconds(self) -> float:
        user, system = Path(f"/proc/{self._process.pid}/stat").read_text().rpartition(")")[2].split()[11:13]
        return (int(user) + int(system)) / os.sysconf("SC_CLK_TCK")

    def await_recovery(self, back: float, longest: float) -> tuple[float | None, float]:
        """Returns how long it took, and cpu_seconds() within a second after it."""
        samples: dict[float, float] = {}
        while True:
            time.sleep(1)
            samples[time.monotonic()] = self.cpu_seconds()
            at = recovered_at(self.events(back), self._clients, back)
            if time.monotonic() > (back + longest if at is None else at + CALM):
                return (None, self.cpu_seconds()) if at is None else (at - back, min(cpu for when, cpu in samples.items() if when >= at))


def measure(case: Case, library: str, command: list[str], tls: tuple[Path, Path]) -> Iterator[Outcome]:
    *client_cores, server_core = sorted(os.sched_getaffinity(0))
    if not client_cores:
        raise RunFailed("fleet needs two cores: one for the servers, and one for the clients")
    with contextlib.ExitStack() as cleanup, on_cores(client_cores):
        launcher = Launcher(cleanup, tls, KEEPS_DATA)
        with on_cores([server_core]):
            route = ROUTES[case.route](launcher)
        goal = 2 + 3 * case.clients * case.connections * handshake_seconds(route.primaries[0], tls[0])
        fleet = Fleet([*command, case.route, route.nodes], case.clients, tls[0], cleanup)
        for event in case.events:
            before, begin, cpu_before = client_ids(launcher.servers), time.monotonic(), fleet.cpu_seconds()
            with on_cores([server_core]), event(route.primaries):
                time.sleep(case.outage)
                back = time.monotonic()
            bystander = Bystander(route.primaries[-1], back)
            quarantine = 0 if event is stall else QUARANTINE
            recovery, cpu = fleet.await_recovery(back, LONGEST + quarantine)
            connections = sum(last - before.get(process, 0) for process, last in client_ids(launcher.servers).items())
            events = fleet.events(begin)
            lost = len({client for client, _, what in events if what == "lost"})
            yield Outcome(str(case), event.__name__.replace("_", " "), library, recovery,
                          goal + quarantine if case.outage <= SHORT_OUTAGE else None, connections,
                          sum(what == "failed" for _, _, what in events), lost, bystander.worst_ping(), cpu - cpu_before,
                          may_lose=case.outage > SURVIVABLE_OUTAGE)
            if lost or recovery is None:
                return  # This fleet is not fit for another event.


def libraries(options: argparse.Namespace) -> dict[str, list[str]]:
    builds = {"quorumlock": options.bin, "the other build": options.against}
    found = {name: [str(place / "quorumlock_fleet")] for name, place in builds.items() if place}
    if options.peers:
        place = options.peers / "redis-py"
        python = install.install("redis-py", str(ROOT / "build"), str(place))
        found[f"redis-py {install.version('redis', place)}"] = [*python, str(Path(__file__).with_name("clients.py"))]
    return found


def workload(name: str, options: argparse.Namespace) -> bool:
    cases = [case for case in CASES if options.case in str(case)]
    if not cases:
        raise RunFailed(f"--case: {name} has only these: {'; '.join(map(str, CASES))}")
    _, most_files = resource.getrlimit(resource.RLIMIT_NOFILE)
    resource.setrlimit(resource.RLIMIT_NOFILE, (most_files, most_files))
    outcomes: list[Outcome] = []
    with tempfile.TemporaryDirectory() as directory:
        tls, commands = make_certificate(Path(directory)), libraries(options)
        for case in cases:
            found = [outcome for library, command in commands.items() if case.route != "three servers" or "redis-py" not in library
                     for outcome in measure(case, library, command, tls)]
            outcomes += sorted(found, key=lambda outcome: outcome.event, reverse=True)
    table = tables.markdown(["", "event", "library", "recovery", "connections", "failed calls", "lost locks", "worst `PING`", "clients' CPU"],
                            [outcome.row() for outcome in outcomes])
    print(table)
    tables.save(options.save, f"{name}.md", table)
    tables.save(options.save, f"{name}.json", json.dumps(outcomes, default=dataclasses.asdict))
    misses = [f"MISS {each.case}, {each.event}: {each.miss()}\n" for each in outcomes if each.library == "quorumlock" and each.miss()]
    sys.stdout.writelines(misses)
    return not misses
