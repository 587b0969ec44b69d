"""The workload `trips`: what costs how many round trips, on five servers behind a delay."""

import argparse
import contextlib
import json
import pathlib
import statistics
import subprocess
import time
from collections.abc import Callable
from functools import partial

import tables

from .fleet import DelayedRedis, Fleet, Library
from .history import History

TRIP = 0.020
PROCESSES = 6


def acquire(fleet: Fleet, programs: pathlib.Path, names: int = 0, permits: int = 0) -> float:
    return float(subprocess.check_output([str(programs / "quorumlock_sets"), ",".join(fleet.servers.uris()), str(names), str(permits)]))


def idle(fleet: Fleet, _: pathlib.Path, hold_ms: int, slots: int = 0) -> float:
    fleet.start(fleet.add(PROCESSES, hold_ms=hold_ms, slots=slots))
    fleet.wait_for("left", 5 * PROCESSES)
    grants = History(fleet.events(), time.monotonic()).grants[PROCESSES:]
    return statistics.median(later.granted - earlier.left for earlier, later in zip(grants, grants[1:], strict=False))


CASES: dict[str, Callable[[Fleet, pathlib.Path], float]] = {
    "acquire 2 free names": partial(acquire, names=2),
    "acquire 50 free names": partial(acquire, names=50),
    "acquire a free slot": partial(acquire, permits=1),
    "acquire 20 free permits": partial(acquire, permits=20),
    "idle between holders that keep a lock for 5 ms": partial(idle, hold_ms=5),
    "idle between holders that keep a lock for 150 ms": partial(idle, hold_ms=150),
    "idle between holders of the only slot": partial(idle, hold_ms=5, slots=1),
}


def workload(name: str, options: argparse.Namespace) -> bool:
    builds = {title: place for title, place in (("round trips", options.bin), ("the other build", options.against)) if place}
    servers = partial(DelayedRedis, options.bin / "quorumlock_delay", round(TRIP * 1e6))
    results: dict[str, list[float]] = {title: [] for title in CASES if options.case in title}
    for title, found in results.items():
        for place in builds.values():
            with contextlib.ExitStack() as cleanup:
                fleet = Fleet(Library(name, [str(place / "quorumlock_contender")], servers), cleanup)
                found.append(CASES[title](fleet, place) / TRIP)
    print(tables.markdown(["", *builds], [[title, *(f"{each:.1f}" for each in found)] for title, found in results.items()]))
    tables.save(options.save, f"{name}.json", json.dumps(results))
    return True
