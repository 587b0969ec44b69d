"""The benchmarks measure. How fast the machine is does not matter here."""

import contextlib
import json
import re
import shutil
import subprocess
import sys
import time

import pytest
from project import BIN, ROOT, output_of, until
from redis_servers import HOST, ask

sys.path.extend([str(ROOT / "benchmarks"), str(ROOT / "benchmarks/peers")])
import tables
from measuring import MeasuredServers
from servers import DelayedRedis

pytestmark = pytest.mark.ci


def run(workload, directory, *options):
    """Exit code 1 means little after so short a run. Returns the saved figures."""
    ended = subprocess.run([ROOT / "benchmarks/run", workload, "--bin", BIN, "--rounds", "1", "--save", directory, *options],
                           text=True, capture_output=True, check=False)
    assert ended.returncode in (0, 1) and "Traceback" not in ended.stderr, ended.stderr
    return json.loads((directory / f"{workload}.json").read_text())


@pytest.mark.parametrize(("workload", "cases", "builds"), [("floor", 6, 1), ("waiting", 3, 2), ("stalled", 2, 2)])
def test_each_case_of_each_build_has_figures(workload, cases, builds, tmp_path):
    figures = run(workload, tmp_path, "--seconds", "0.5", "--against", BIN)
    rates = [each["throughput"] for case in figures.values() for [each] in case]
    assert len(rates) == cases * builds and min(rates) > 0


def test_memory_is_measured_and_published(tmp_path):
    [figures] = run("memory", tmp_path, "--seconds", "1", "--rates", "200")
    assert 0 < figures["keys"] < figures["bytes"]
    docs = shutil.copytree(ROOT / "docs", tmp_path / "docs")
    tables.publish(tmp_path, docs)
    assert (tmp_path / "memory.md").read_text() in (docs / "internals/performance.md").read_text()
    assert (docs / "internals/peers.md").read_text().count("\n") == (ROOT / "docs/internals/peers.md").read_text().count("\n")


def test_a_steady_cycle_allocates_nothing():
    assert len(re.findall(r"(?m)^memory ", output_of(BIN / "quorumlock_alloc_count"))) == 3


def test_the_delay_applies_to_every_round_trip_and_counts_them():
    with contextlib.closing(DelayedRedis(BIN / "quorumlock_delay", 20_000)) as servers:
        start = time.monotonic()
        for port in servers.proxy_ports:
            assert ask((HOST, int(port)), "PING") == "PONG"
        assert time.monotonic() - start >= 5 * 0.02
        assert servers.round_trips() == 5


def test_the_floor_leaves_no_lock_on_a_slow_server():
    with MeasuredServers(3) as servers:
        with subprocess.Popen([BIN / "quorumlock_floor", "--nodes", servers.nodes, "--workers", "32", "--seconds", "0.5",
                               "--warmup", "0", "--json"]) as floor:
            until(lambda: servers[2].command("DBSIZE"))
            servers[2].command("CLIENT", "PAUSE", 600)  # Until the others are done.
        servers.delete_counters()
        assert (floor.returncode, servers.command("DBSIZE")) == (0, [0, 0, 0])
