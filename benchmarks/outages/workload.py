"""Runs each library on all routes at the same time, and counts its failed calls.

A caller gets the arguments ROUTE NODES once for each client that it is to open. Every 200 ms, each client tries a new name without waiting, and
releases it. A slow call delays no other, as in a web server. The caller prints each event with one write: the
client's index, the call's number, nanoseconds of the monotonic clock, and `called`, `done` or `error MESSAGE`. It exits when stdin is closed.
"""

import argparse
import contextlib
import dataclasses
import itertools
import json
import math
import pathlib
import re
import subprocess
import sys
import tempfile
import time
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor

import tables
from contention.fleet import install, with_redisson
from measuring import ROOT, RunFailed

from .routes import ROUTES, Launcher, Route, disconnect, stall, wait_until

HERE = pathlib.Path(__file__).parent
CLIENTS = 4
EVENTS = [(stall, 2.5), (disconnect, 0.7), (disconnect, 3), (disconnect, 12)]
INVISIBLE = 3  # No call of quorumlock may fail in an event of up to this many seconds.
CALM = 10  # Seconds after each event.

Libraries = dict[str, tuple[list[str], list[str]]]  # Name -> its command, and the routes that it lacks.


@dataclasses.dataclass
class Call:
    called: float
    ended: float = math.inf
    error: str = "it has not returned"


@dataclasses.dataclass
class Outcome:
    errors: list[str]
    recovery: float | None  #: None: not until the next event.

    def __str__(self) -> str:
        return f"{len(self.errors)}, " + ("not recovered" if self.recovery is None else f"{self.recovery:.1f} s")


def outcome(clients: list[list[Call]], begin: float, back: float, end: float) -> Outcome:
    """A client has recovered with its first success after both the servers' return and the start of its last failed call."""
    errors, recovered = [], back
    for calls in clients:
        failed = [call for call in calls if call.error and begin <= call.called < end]
        errors += [call.error for call in failed]
        since = max([back, *(call.called for call in failed)])
        recovered = max(recovered, min((call.ended for call in calls if not call.error and call.ended >= since), default=math.inf))
    return Outcome(errors, recovered - back if recovered < end else None)


class Caller:
    """The process of one library."""

    def __init__(self, name: str, command: list[str], routes: dict[str, Route], cleanup: contextlib.ExitStack) -> None:
        self.name, self.routes = name, [title for title in routes for _ in range(CLIENTS)]
        self._events, self._stderr = (cleanup.enter_context(tempfile.NamedTemporaryFile("ab")) for _ in range(2))
        words = [word for title in self.routes for word in (title, routes[title].nodes)]
        with open(self._events.name, "ab") as events:
            self._process = cleanup.enter_context(subprocess.Popen(command + words, stdin=subprocess.PIPE, stdout=events, stderr=self._stderr))
        cleanup.callback(self._process.kill)

    def clients(self, route: str = "") -> list[list[Call]]:
        if self._process.poll() is not None:
            raise RunFailed(f"{self.name} has exited: {pathlib.Path(self._stderr.name).read_text(errors='replace')[-1000:]}")
        found: list[dict[str, Call]] = [{} for _ in self.routes]
        events = pathlib.Path(self._events.name).read_text(errors="replace")
        for client, number, nanoseconds, event in re.findall(r"(?m)^(\d+) (\d+) (\d+) (.*)\n", events):
            call = found[int(client)].setdefault(number, Call(int(nanoseconds) / 1e9))
            if event != "called":
                call.ended, call.error = int(nanoseconds) / 1e9, "" if event == "done" else event
        return [list(calls.values()) for title, calls in zip(self.routes, found, strict=False) if route in title]

    def is_warm(self) -> bool:
        return all(sum(not call.error for call in calls[-15:]) >= 14 for calls in self.clients())


def libraries(options: argparse.Namespace) -> list[Libraries]:
    """Returns the groups that run together. Redisson is alone, because its reconnects would delay the others."""
    builds = {"quorumlock": options.bin, "the other build": options.against}
    found: Libraries = {name: ([str(place / "quorumlock_caller")], []) for name, place in builds.items() if place}
    if options.peers:
        place = options.peers / "redis-py"
        python = install.install("redis-py", str(ROOT / "build"), str(place))
        found[f"redis-py {install.version('redis', place)}"] = ([*python, str(HERE / "caller.py")], ["three servers", "list"])
        name, (java, *words) = with_redisson(options.peers, HERE / "Caller.java")
        return [found, {name: ([java, "-XX:TieredStopAtLevel=1", *words], [])}]  # The optimising compiler would take a core.
    return [found]


def strike(routes: list[Route], calm: float) -> list[tuple[float, float, float]]:
    """Returns the arguments of outcome() for each event. A call belongs to an event from half a second before it."""
    spans = []
    for event, seconds in EVENTS:
        begin = time.monotonic()
        with event([server for route in routes for server in route.primaries]):
            time.sleep(max(0, begin + seconds - time.monotonic()))
        back = time.monotonic()
        time.sleep(calm)
        spans.append((begin - 0.5, back, time.monotonic() - 0.5))
    time.sleep(2)  # The last calls return.
    return spans


def measure(group: Libraries, routes: dict[str, Route], calm: float) -> Iterator[tuple[str, str, list[Outcome]]]:
    with contextlib.ExitStack() as cleanup:
        callers = [Caller(library, command, its, cleanup) for library, (command, lacks) in group.items()
                   if (its := {title: route for title, route in routes.items() if title not in lacks})]
        for caller in callers:
            wait_until(f"steady locks of {caller.name}", caller.is_warm)
        spans = strike(list(routes.values()), calm)
        for caller, title in itertools.product(callers, routes):
            if clients := caller.clients(title):
                yield title, caller.name, [outcome(clients, *span) for span in spans]


def workload(name: str, options: argparse.Namespace) -> bool:
    titles = [title for title in ROUTES if options.case in title]
    if not titles:
        raise RunFailed(f"--case: {name} has only these: {'; '.join(ROUTES)}")
    results: dict[str, dict[str, list[Outcome]]] = {title: {} for title in titles}
    with contextlib.ExitStack() as cleanup:
        with ThreadPoolExecutor(len(titles)) as pool:
            routes = dict(zip(titles, pool.map(lambda title: ROUTES[title](Launcher(cleanup)), titles), strict=False))
        for group in libraries(options):
            for title, library, row in measure(group, routes, options.seconds or CALM):
                results[title][library] = row
    heads = [f"{event.__name__} of {seconds} s" for event, seconds in EVENTS]
    table = tables.markdown(["", "library", *heads],
                            [[title, library, *map(str, row)] for title in titles for library, row in results[title].items()])
    print(f"Failed calls, and the time from the servers' return until all clients lock again.\n\n{table}")
    tables.save(options.save, f"{name}.md", table)
    tables.save(options.save, f"{name}.json", json.dumps(results, default=dataclasses.asdict))
    misses = [f"MISS {title}, {head}: {found.errors[0]}\n" for title in titles
              for head, (_, seconds), found in zip(heads, EVENTS, results[title]["quorumlock"], strict=False) if seconds <= INVISIBLE and found.errors]
    sys.stdout.writelines(misses)
    return not misses
