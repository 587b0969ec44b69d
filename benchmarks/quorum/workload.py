"""Builds quorumlock_quorum, starts its servers, and saves its figures."""

import argparse
import contextlib
import json
import pathlib
import subprocess
import sys
from typing import Any

import tables
from contention.fleet import DelayedRedis
from measuring import ROOT, RunFailed

from . import chart

# Without options, the build directory keeps its own, so the library is not compiled again.
BUILD = """source tools/lib.sh
need_packages "${BUILD_PACKAGES[@]}" redis-server libbenchmark-dev
CMAKE_OPTIONS=(-DQUORUMLOCK_BENCHMARKS=ON)
build release quorumlock_quorum quorumlock_delay"""
# The cases on five servers: the place and the threads -> the title of the row.
ROWS = {("loopback", 1): "loopback", ("loopback", 32): "loopback, 32 threads", ("1ms", 1): "1 ms away", ("1ms", 32): "1 ms away, 32 threads",
        ("frozen", 1): "two frozen", ("frozen", 32): "two frozen, 32 threads"}


def cases(sets: dict[int, DelayedRedis]) -> list[str]:
    def case(place: str, count: int, threads: int) -> str:
        servers = sets[count]
        frozen = [str(server.process.pid) for server in servers[-2:] if place == "frozen"]
        return " ".join([f"{place}/servers:{count}", str(threads), ",".join(servers.uris()) if place == "1ms" else servers.nodes, *frozen])

    wanted = [*((place, count, 1) for place in chart.PLACES for count in sets), *((place, 5, threads) for place, threads in ROWS)]
    return [case(*each) for each in dict.fromkeys(wanted)]


def figures(runs: list[dict[str, Any]]) -> chart.Figures:
    """The median of several repetitions follows them, and so replaces them. One failure voids its case."""
    failed = {run["run_name"] for run in runs if run.get("error_occurred")}
    found: chart.Figures = {}
    for run in runs:
        library, place, servers, *_ = run["run_name"].split("/")
        if run.get("aggregate_name", "median") == "median":
            found[library, place, int(servers.partition(":")[2]), run["threads"]] = None if run["run_name"] in failed else run
    return found


def table(found: chart.Figures) -> str:
    def cell(key: tuple[str, str, int, int], counter: str) -> str:
        run = found.get(key)
        return f"{run[counter] / 1000:.2f}" if run else "fails" if key in found else ""

    columns = {"quorumlock, p50, ms": (chart.OURS, "p50_us"), "p99": (chart.OURS, "p99_us"), "longest": (chart.OURS, "max_us"),
               "redis-plus-plus, p50, ms": (chart.RIVAL, "p50_us"), "its p99": (chart.RIVAL, "p99_us")}
    return tables.markdown(["five servers", *columns], [
        [title, *(cell((library, place, 5, threads), counter) for library, counter in columns.values())] for (place, threads), title in ROWS.items()])


def save(directory: str, report: dict[str, Any]) -> None:
    found, rival = figures(report["benchmarks"]), report["context"].get(chart.RIVAL)
    origin = tables.origin(*([f"{chart.RIVAL} {rival}"] if rival else []))
    tables.save(directory, "quorum.md", f"{table(found)}\n\n{origin}", has_date=True)
    tables.save(directory, "speed.svg", chart.draw(found, origin))


def workload(name: str, options: argparse.Namespace) -> bool:
    if options.builds and subprocess.call(["bash", "-c", BUILD, "run"], cwd=ROOT, stdout=sys.stderr) != 0:
        raise RunFailed("the build failed; see above")
    saved = pathlib.Path(options.save or "", f"{name}.json")
    tables.save(options.save, saved.name, "")  # This makes the directory.
    values = {"filter": name == "stalled" and "frozen", "min_time": options.seconds, "repetitions": options.rounds, "out": options.save and saved}
    flags = [*(f"--benchmark_{flag}={value}" for flag, value in values.items() if value), *options.flags]
    with contextlib.ExitStack() as stack:
        sets = {count: stack.enter_context(DelayedRedis(options.bin / "quorumlock_delay", 1000, count)) for count in chart.COUNTS}
        code = subprocess.call([options.bin / "quorumlock_quorum", *flags, *cases(sets)])
    if code not in (0, 1):
        raise RunFailed(f"quorumlock_quorum: exit code {code}")
    # A failed or partial run must not replace the published figures.
    if options.save and code == 0 and not any(flag.startswith(("--benchmark_filter", "--benchmark_list")) for flag in flags):
        save(options.save, json.loads(saved.read_text()))
    return code == 0
