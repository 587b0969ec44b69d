"""The workloads in which many processes want one lock or semaphore."""

import argparse
import contextlib
import dataclasses
import json
import pathlib
import statistics
import sys
import time
from collections.abc import Callable
from functools import partial

import tables
from measuring import RunFailed

from . import load, network
from .fleet import Fleet, Library, Redis, etcd, redisson
from .history import History

Figures = dict[str, float]
FOREVER_MS = 3_600_000
COLUMNS = {
    "grants": "grants", "rate": "grants/s", "passing": "out of order, %", "mean_ms": "mean wait, ms", "spread": "longest / mean wait",
    "share": "smallest share", "idle_ms": "longest idle time, ms", "megabytes": "client memory, MB",
    "commands_each": "commands / grant", "requests_each": "requests / grant",
    "commands_rate": "commands/s", "requests_rate": "requests/s",
}


def observe(fleet: Fleet, seconds: float, slots: int = 0, with_requests: bool = False) -> Figures:
    start = time.monotonic()
    counts = load.busiest(fleet.redis, seconds, with_requests)
    end = time.monotonic()
    history = History(fleet.events(), end)
    if history.most_holders() > max(slots, 1):
        history.errors.insert(0, f"{history.most_holders()} held at the same time")
    if history.errors:
        print(f"{fleet.library.name}: {len(history.errors)} errors: {history.errors[0]}", file=sys.stderr)
    found = {**history.figures(start), "errors": len(history.errors), "megabytes": fleet.peak_megabytes()}
    for kind, count in counts.items():
        found[f"{kind}_rate"] = count / (end - start)
        if found["grants"]:
            found[f"{kind}_each"] = count / found["grants"]
    return found


def contend(fleet: Fleet, seconds: float, processes: int, hold_ms: int, workers: int = 1, rest_ms: int = 0,
            slots: int = 0, fault: str = "") -> Figures:
    fleet.start(fleet.add(processes, workers, hold_ms=hold_ms, rest_ms=rest_ms, slots=slots))
    fleet.wait_for("left", slots or processes * workers)  # The first turns also connect and load scripts.
    time.sleep(seconds / 5 + fleet.library.warm_up)
    if fault:
        server = fleet.redis.pop(0)
        {"dead": server.kill, "frozen": server.freeze}[fault]()
    return observe(fleet, seconds, slots, with_requests=slots > 0)


def vanish(fleet: Fleet, seconds: float, count: int, kill: bool) -> Figures:
    """The first waiters go away just before the holder releases. Four others wait behind them."""
    holder, first, others = fleet.add(1, hold_ms=3000, rest_ms=FOREVER_MS), fleet.add(count, hold_ms=5), fleet.add(4, hold_ms=5)
    fleet.start(holder)
    fleet.wait_for("granted", 1)
    granted = time.monotonic()
    for group, until in ((first, 1.5), (others, 2.8)):
        fleet.start(group)
        time.sleep(max(0, granted + until - time.monotonic()))
    (fleet.kill if kill else fleet.close)(first)
    fleet.wait_for("left", 1)
    return observe(fleet, seconds)


def wait_in_vain(fleet: Fleet, seconds: float, processes: int, slots: int) -> Figures:
    fleet.start(fleet.add(1, max(slots, 1), hold_ms=FOREVER_MS, slots=slots))
    fleet.wait_for("granted", max(slots, 1))
    fleet.start(fleet.add(processes, hold_ms=0, slots=slots))
    time.sleep(seconds / 2)
    return observe(fleet, seconds, slots, with_requests=True)


def median(runs: list[Figures], key: str) -> str:
    values = [run[key] for run in runs if key in run]
    if not values:
        return "–"
    value = statistics.median(values)
    return f"{value:,.0f}" if value >= 10 else f"{round(value, 2):g}"


@dataclasses.dataclass
class Workload:
    cases: dict[str, Callable[[Fleet, float], Figures]]
    columns: str  #: Keys of COLUMNS.
    peers_in: str | None = None  #: The peers take part in the cases whose titles contain this.
    seconds: float = 4
    rounds: int = 3
    servers: int = 5  #: Of quorumlock.
    peers: tuple[Callable[[pathlib.Path], Library], ...] = (etcd, redisson)

    def libraries(self, title: str, options: argparse.Namespace) -> list[Library]:
        builds = {"quorumlock": options.bin, "the other build": options.against}
        ours = [Library(name, [str(place / "quorumlock_contender")], partial(Redis, self.servers)) for name, place in builds.items() if place]
        compared = options.peers and self.peers_in is not None and self.peers_in in title
        return ours + [peer(options.peers) for peer in self.peers if compared]

    def __call__(self, name: str, options: argparse.Namespace) -> bool:
        cases = {title: self.libraries(title, options) for title in self.cases if options.case in title}
        if not cases:
            raise RunFailed(f"--case: {name} has only these: {'; '.join(self.cases)}")
        results: dict[str, dict[str, list[Figures]]] = {title: {each.name: [] for each in cases[title]} for title in cases}
        for number in range(options.rounds or self.rounds):
            for title, libraries in cases.items():
                for library in libraries[::-1 if number % 2 else 1]:
                    with contextlib.ExitStack() as cleanup:
                        found = self.cases[title](Fleet(library, cleanup), options.seconds or self.seconds)
                    results[title][library.name].append(found)
        keys = self.columns.split()
        table = tables.markdown(["", "library", *(COLUMNS[key] for key in keys)], [
            [title, library, *(median(runs, key) for key in keys)] for title in results for library, runs in results[title].items()])
        print(table)
        tables.save(options.save, f"{name}.md", table)
        tables.save(options.save, f"{name}.json", json.dumps(results))
        return not any(run["errors"] for case in results.values() for run in case["quorumlock"])


ORDER = "rate passing mean_ms spread commands_each"
WORKLOADS: dict[str, Callable[[str, argparse.Namespace], bool]] = {
    "order": Workload({f"{count} processes": partial(contend, processes=count, hold_ms=1) for count in (8, 64, 256)},
                      ORDER, peers_in="", peers=(etcd,)),
    "fair": Workload({f"{count} processes": partial(contend, processes=count, hold_ms=1) for count in (8, 64, 256)},
                     ORDER, peers_in="", servers=1, peers=(redisson,)),
    "arrivals": Workload({f"{count} processes": partial(contend, processes=count, hold_ms=5, rest_ms=10) for count in (8, 64, 256)},
                         ORDER, peers_in=""),
    "waiting": Workload({f"held for {ms} ms": partial(contend, processes=8, workers=4, hold_ms=ms) for ms in (0, 2, 20)},
                        ORDER + " share"),
    "killed": Workload({"1 waiter is killed": partial(vanish, count=1, kill=True),
                        "50 waiters are killed": partial(vanish, count=50, kill=True),
                        "50 waiters close": partial(vanish, count=50, kill=False)}, "idle_ms grants", peers_in="killed", seconds=5),
    "minority": Workload({f"one server is {fault}" if fault else "all servers reply": partial(contend, processes=64, hold_ms=1, fault=fault)
                          for fault in ("", "dead", "frozen")}, ORDER + " idle_ms"),
    # The holds grow with the slots, so that each case can have 100 grants a second.
    "slots": Workload({f"{slots} slots, {waiters} waiters": partial(contend, processes=10, workers=(slots + waiters) // 10,
                                                                    hold_ms=10 * slots, slots=slots)
                       for slots, waiters in ((10, 20), (100, 20), (10, 200))}, "rate requests_each commands_each"),
    "idle": Workload({f"{count} waiters, {f'{slots:,} slots' if slots else 'a lock'}": partial(wait_in_vain, processes=count, slots=slots)
                      for count, slots in ((20, 0), (200, 0), (20, 100), (20, 1000))}, "requests_rate commands_rate", rounds=1),
    "tasks": Workload({"2,000 tasks, 1,000 slots": partial(contend, processes=1, workers=2000, hold_ms=1000, slots=1000)},
                      "megabytes rate requests_each commands_each", rounds=1),
    "trips": network.workload,
}
