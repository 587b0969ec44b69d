"""The workload `distance`: one client behind a delay, while another has used a fifth of its names."""

import argparse
import contextlib
import json
import pathlib
import random
import statistics
import subprocess
import time
from collections.abc import Callable, Iterator

import tables
from contention.fleet import DelayedRedis
from measuring import RunFailed

CASES = {f"{ms} ms, {title}": (ms, count) for ms in (1, 20) for count, title in ((1, "one server"), (5, "five servers"))}
ENDINGS = {"release": "awaited", "drop": "not awaited"}
WARM_UP = 40
CYCLES = 200  # For each ending.
PAUSE = 0.003

Cycles = list[tuple[float, float, int]]  # The seconds of an acquire and of its release, and the round trips of the acquire.


@contextlib.contextmanager
def client(program: pathlib.Path, nodes: str) -> Iterator[Callable[[str], float]]:
    with subprocess.Popen([program, nodes], text=True, stdin=subprocess.PIPE, stdout=subprocess.PIPE) as process:
        def step(line: str) -> float:
            assert process.stdout
            print(line, file=process.stdin, flush=True)
            if not (reply := process.stdout.readline()):
                raise RunFailed(f"{program} has exited")
            return float(reply)

        yield step


def measure(programs: pathlib.Path, servers: DelayedRedis, count: int) -> dict[str, Cycles]:
    """The endings take turns. The other client has no delay."""
    found: dict[str, Cycles] = {ending: [] for ending in ENDINGS}
    luck, program = random.Random(1), programs / "quorumlock_steps"
    with client(program, ",".join(servers.uris())) as ours, client(program, servers.nodes) as other:
        for number, ending in enumerate(list(ENDINGS) * (WARM_UP // 2 + count), -WARM_UP):
            if number >= 0 and luck.random() < 0.2:
                other(f"acquire {number}")
                other("release")
            time.sleep(PAUSE)
            before = servers.round_trips()
            acquire = ours(f"acquire {number}")
            trips = servers.round_trips() - before
            time.sleep(PAUSE)
            release = ours(ending)
            if number >= 0:
                found[ending].append((acquire, release, trips))
    return found


def rows(title: str, found: dict[str, Cycles]) -> list[list[str]]:
    # These follow an awaited release. The count of the others may include the release before them.
    trips = sorted(count for _, _, count in found["drop"])
    both = {ending: statistics.median(acquire + release for acquire, release, _ in cycles) for ending, cycles in found.items()}
    return [[title, str(trips[len(trips) * 99 // 100]), ENDINGS[ending], f"{1000 * seconds:.1f}", f"{seconds / both['release']:.2f}"]
            for ending, seconds in both.items()]


def workload(name: str, options: argparse.Namespace) -> bool:
    results = {}
    for title, (ms, count) in CASES.items():
        for suffix, programs in (("", options.bin), (", the other build", options.against)):
            if programs and options.case in title:
                with contextlib.closing(DelayedRedis(options.bin / "quorumlock_delay", 1000 * ms, count)) as servers:
                    results[title + suffix] = measure(programs, servers, options.rounds or CYCLES)
    if not results:
        raise RunFailed(f"--case: {name} has only these: {'; '.join(CASES)}")
    lines = [row for title, found in results.items() for row in rows(title, found)]
    print(tables.markdown(["", "round trips to acquire, p99", "release", "acquire and release, p50, ms", "ratio"], lines))
    tables.save(options.save, f"{name}.json", json.dumps(results))
    return True
