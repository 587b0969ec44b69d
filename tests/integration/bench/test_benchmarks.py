"""The benchmarks measure. How fast the machine is does not matter here."""

import contextlib
import json
import os
import re
import runpy
import shutil
import subprocess
import sys
import time
from xml.etree import ElementTree

import pytest
from project import BIN, ROOT, output_of, until
from redis_servers import HOST, ask

sys.path.extend([str(ROOT / "benchmarks"), str(ROOT / "benchmarks/peers")])
import headline
import catching_up
import install
import ratios
import report
import tables
import weak_cases
import wire
from contention.history import History
from measuring import MeasuredServers
from fleet.workload import recovered_at
from outages.workload import Call, Outcome, outcome
from quorum import chart
from quorum import workload as quorum
from servers import DelayedRedis

pytestmark = [pytest.mark.ci, pytest.mark.weekly]


def run(workload, directory, *options, miss=None):
    """Returns the saved figures. `miss`: a goal that the run must report as missed."""
    ended = subprocess.run([ROOT / "benchmarks/run", workload, "--bin", BIN, "--rounds", "1", "--save", directory, *options],
                           text=True, capture_output=True, check=False)
    assert ended.returncode == (1 if miss else 0) and "Traceback" not in ended.stderr, ended.stdout + ended.stderr
    assert not miss or f"MISS {miss}" in ended.stdout
    return json.loads((directory / f"{workload}.json").read_text())


@pytest.mark.parametrize(("workload", "cases", "builds"), [("floor", 6, 1), ("speed", 8, 2)])
def test_each_case_of_each_build_has_figures(workload, cases, builds, tmp_path):
    figures = run(workload, tmp_path, "--seconds", "0.2", "--against", BIN)
    rates = [each["throughput"] for case in figures.values() for [each] in case]
    assert len(rates) == cases * builds and min(rates) > 0


def test_the_quorum_is_measured_and_published(tmp_path):
    found = quorum.figures(run("quorum", tmp_path, "--seconds", "0.001")["benchmarks"])
    ours = {key[1:]: each for key, each in found.items() if key[0] == "quorumlock"}
    assert set(ours) == {*((place, count, 1) for place in ("loopback", "1ms") for count in (1, 3, 5, 7)),
                         ("frozen", 5, 1), *((place, 5, 32) for place in ("loopback", "1ms", "frozen"))}
    for (place, _, _), each in ours.items():  # A lock takes two round trips.
        assert (2000 if place == "1ms" else 0) < each["p50_us"] <= each["p99_us"] <= each["max_us"]
    assert found.get(("redis-plus-plus", "frozen", 5, 1)) is None  # If it is installed, it gives up at a frozen server.
    docs = shutil.copytree(ROOT / "docs", tmp_path / "docs")
    shutil.copy(ROOT / "README.md", tmp_path)
    tables.publish(tmp_path, docs)
    assert f"| two frozen | {ours['frozen', 5, 1]['p50_us'] / 1000:.2f} |" in (docs / "internals/performance.md").read_text()
    assert tables.machine().partition(", ")[2] in "".join(ElementTree.parse(docs / "pictures/speed.svg").getroot().itertext())


def test_a_part_of_the_quorum_prints_json_and_draws_no_chart(tmp_path):
    output = output_of(ROOT / "benchmarks/run", "--benchmark_format=json", "stalled", "--bin", BIN, "--seconds", "0.001", "--save", tmp_path)
    assert {each["name"].split("/")[1] for each in json.loads(output)["benchmarks"]} == {"frozen"}
    assert [path.name for path in tmp_path.iterdir()] == ["stalled.json"]


@pytest.mark.parametrize("threads", [1, 4])
def test_a_failed_lock_is_an_error_and_has_no_time(threads):
    with MeasuredServers(3) as servers:
        case = f"majority {threads} {servers.nodes} {servers[0].process.pid} {servers[1].process.pid}"
        ended = subprocess.run([BIN / "quorumlock_quorum", "--benchmark_format=json", "--benchmark_filter=quorumlock", case],
                               text=True, capture_output=True, check=False)
    [found] = json.loads(ended.stdout)["benchmarks"]
    assert ended.returncode == 1 and found["error_occurred"] and "p50_us" not in found


def test_the_chart_has_the_median_of_the_repetitions_and_no_bar_for_a_failure():
    def result(library, count, ms, **more):
        return {"run_name": f"{library}/1ms/servers:{count}/manual_time", "threads": 1, "p50_us": 1000 * ms, **more}

    runs = [result("quorumlock", 5, 9), result("quorumlock", 5, 3, aggregate_name="median"), result("quorumlock", 5, 1, aggregate_name="stddev"),
            result("redis-plus-plus", 5, 12), result("redis-plus-plus", 7, 0, error_occurred=True), result("redis-plus-plus", 7, 17)]
    picture = chart.draw(quorum.figures(runs), "")
    assert re.findall(r">([\d.]+)<", picture) == ["3.0", "12.0"]
    ours, theirs = map(float, re.findall(r'width="36" height="([\d.]+)"', picture))
    assert theirs == 4 * ours


@pytest.mark.parametrize(("workload", "case", "figure"), [
    ("order", "8 processes", "commands_each"), ("killed", "1 waiter", "idle_ms"), ("slots", "10 slots, 20 waiters", "requests_each")])
def test_contention_is_measured(workload, case, figure, tmp_path):
    [libraries] = run(workload, tmp_path, "--seconds", "1", "--case", case).values()
    assert libraries["quorumlock"][0][figure] > 0


def test_catching_up_after_a_stall_is_measured():
    found = catching_up.measure(BIN / "quorumlock", 1000, ttl=10)
    assert found["lost"] == 0 and found["cpu_us"] > 0


def test_names_are_counted_in_round_trips(tmp_path):
    [[trips]] = run("trips", tmp_path, "--case", "2 free names").values()
    assert trips > 0.9


def test_a_release_that_is_not_awaited_saves_its_round_trip(tmp_path):
    [cycles] = run("distance", tmp_path, "--case", "20 ms, one", "--rounds", "10").values()
    assert min(release for _, release, _ in cycles["drop"]) < 0.02 <= min(release for _, release, _ in cycles["release"])
    assert min(trips for _, _, trips in cycles["drop"]) == 1


@pytest.mark.full
def test_only_a_long_outage_fails_calls_on_any_route(tmp_path):
    routes = run("outages", tmp_path)
    assert [[bool(event["errors"]) for event in route["quorumlock"]] for route in routes.values()] == [[False, False, False, True]] * 6


def test_recovery_lasts_until_the_last_client_has_stopped_failing():
    patient, flapping = [Call(1, 3.5, "")], [Call(2, 2, "down"), Call(3, 3, ""), Call(4, 4, "again"), Call(5, 5, "")]
    assert outcome([patient], 0, 3, 9) == Outcome([], 0.5)
    assert outcome([patient, flapping], 0, 3, 9) == Outcome(["down", "again"], 2)
    assert outcome([[Call(1)]], 0, 3, 9) == Outcome(["it has not returned"], None)


@pytest.mark.full
def test_a_fleet_keeps_its_locks_on_a_tls_server(tmp_path):
    outcomes = run("fleet", tmp_path, "--case", "one server, 100")
    assert [(each["event"], each["lost"]) for each in outcomes] == [("stall", 0), ("restart", 0)]
    assert max(each["connections"] for each in outcomes) < 400


def test_a_fleet_has_recovered_when_its_last_client_has():
    events = [(0, 1, "done"), (1, 3, "done"), (1, 4, "failed"), (0, 5, "done"), (1, 6, "done"), (0, 7, "done")]
    assert (recovered_at(events, 2, back=2), recovered_at(events[:4], 2, back=2)) == (6, None)


def test_a_starved_waiter_shows_in_the_figures():
    events = ("starved 0 called, a 5 called, a 15 granted, b 20 called, a 30 left, b 35 error no quorum, b 36 called, "
              "b 70 granted, b 90 left, starved 101 granted")
    history = History(re.sub(r"\d+", r"\g<0>000000", events).replace(", ", "\n") + "\n", end=0.1)
    assert history.figures(start=0) == pytest.approx(
        {"grants": 2, "rate": 20, "passing": 50, "mean_ms": 30, "spread": 100 / 30, "idle_ms": 40, "share": 0})
    assert (history.errors, history.most_holders()) == (["no quorum"], 1)


def test_a_second_holder_is_noticed():
    assert History("a 1 called\nb 2 called\na 3 granted\nb 4 granted\na 5 left\n", end=1).most_holders() == 2


def test_memory_is_measured_and_published(tmp_path):
    # The run waits one second for counters that live two minutes.
    [figures] = run("memory", tmp_path, "--seconds", "1", "--rates", "200", miss="200 a second: no key is left")
    assert 0 < figures["keys"] < figures["bytes"]
    docs = shutil.copytree(ROOT / "docs", tmp_path / "docs")
    shutil.copy(ROOT / "README.md", tmp_path)
    tables.publish(tmp_path, docs)
    assert (tmp_path / "memory.md").read_text() in (docs / "internals/performance.md").read_text()
    assert (docs / "internals/peers.md").read_text().count("\n") == (ROOT / "docs/internals/peers.md").read_text().count("\n")


def test_a_published_table_has_its_own_date_and_leaves_the_others(tmp_path):
    def dates(docs):
        return [line for line in (docs / "internals/performance.md").read_text().splitlines() if line.startswith("Measured on")]

    docs = shutil.copytree(ROOT / "docs", tmp_path / "docs")
    shutil.copy(ROOT / "README.md", tmp_path)
    tables.save(tmp_path, "memory.md", "| new |")
    tables.publish(tmp_path, docs)
    assert f"| new |\n\n{tables.origin()}\n" in (docs / "internals/performance.md").read_text()
    assert dates(docs)[:-1] == dates(ROOT / "docs")[:-1] != []


def test_a_steady_cycle_allocates_nothing():
    assert len(re.findall(r"(?m)^memory ", output_of(BIN / "quorumlock_alloc_count"))) == 4


def test_the_delay_applies_to_every_round_trip_and_counts_them():
    with contextlib.closing(DelayedRedis(BIN / "quorumlock_delay", 20_000)) as servers:
        start = time.monotonic()
        for port in servers.proxy_ports:
            assert ask((HOST, int(port)), "PING") == "PONG"
        assert time.monotonic() - start >= 5 * 0.02
        assert servers.round_trips() == 5


def test_requests_are_counted_on_the_wire_without_the_commands_inside_scripts():
    with MeasuredServers(1) as servers:
        def twenty_locks():
            output_of(BIN / "quorumlock_floor", "--nodes", servers.nodes, "--pause", "1ms", "--cycles", "20", "--warmup", "0")
            return {"locks": 20}

        requests = wire.count_requests(servers[0], twenty_locks)["requests"]
        assert sum(requests.get(name, 0) for name in ("EVALSHA", "DELEX", "DELIFEQ")) == 2 and "SET" not in requests
        assert servers.command("DBSIZE") == [18 + 1]  # Every tenth name is a known one.


def test_libraries_with_the_same_requests_share_a_row():
    requests = {"a": {"SET": 1, "EVAL": 1}, "b": {"EVAL": 2}, "c": {"SET": 1.01, "EVAL": 1}}
    table = wire.markdown({("requests", name): [{"requests": each}] for name, each in requests.items()})
    assert table.splitlines()[2:] == ["| a, c | 2.0 | 1.0 `SET`, 1.0 `EVAL` |", "| b | 2.0 | 2.0 `EVAL` |"]


def test_a_ratio_is_that_to_the_best_peer_of_the_language():
    times = {"quorumlock (Python)": 3, "slow (Python)": 12, "fast (Python)": 6, "fast (Go)": 2, ratios.FLOOR: 1}
    results = {("work", name): [{"p50": p50}] for name, p50 in times.items()}
    assert [ratios.ratio(results, "Python", word, "work", "p50") for word in ("Python", "", ratios.FLOOR)] == ["0.50", "1.50", "3.00"]


def test_a_weak_case_has_the_median_of_the_ratios_within_its_rounds():
    times = {"quorumlock (C++)": [300, 400, 900], weak_cases.PLAIN: [200, 100, 900]}
    results = {("main", name): [{"p50": p50, "errors": []} for p50 in rounds] for name, rounds in times.items()}
    assert weak_cases.markdown(results).endswith("| the main thread, alone | 400 | 200 | 1.50 | 1.00 to 4.00 |")


@pytest.mark.full
def test_each_weak_case_is_measured(tmp_path):
    output_of(ROOT / "benchmarks/peers/peers", "--peer", "c++", "--workload", "weak", "--rounds", "1",
              "--folder", tmp_path, "--save", tmp_path)
    assert re.findall(r"(?m)^\| ([^|]+) \| (?:\d|none)", (tmp_path / "weak.md").read_text()) == list(weak_cases.ROWS.values())
    # Trust cannot be withdrawn, so it would speed up the other rows of the same process.
    assert {log.stem for log in tmp_path.glob("cpp/quorumlock-single*.log")} == {"quorumlock-single", "quorumlock-single-trusted"}


def test_the_readme_gets_our_time_and_that_of_the_fastest_peer_in_the_language(tmp_path):
    times = {"quorumlock (Python)": 300, "slow (Python)": 1200, "fast (Python)": 600, "faster (Go)": 200}
    tables.save(tmp_path, "headline.md", headline.markdown({("work", name): [{"p50": p50}] for name, p50 in times.items()},
                                                           {"slow": "1.0", "fast": "2.0"}), has_date=True)
    shutil.copy(ROOT / "README.md", tmp_path)
    tables.publish(tmp_path, tmp_path / "docs")
    assert "| Python |  | **0.30** (fast 0.60) |" in (tmp_path / "README.md").read_text()
    assert f"quorumlock {tables.VERSION}, fast 2.0.\n" in (tmp_path / "README.md").read_text()


def test_the_default_run_measures_every_column_of_the_readme():
    published = runpy.run_path(str(ROOT / "benchmarks/peers/peers"))["PUBLISHED"].split(",")
    assert set(headline.COLUMNS.values()) <= set(published)


@pytest.mark.parametrize(("rivals", "cell", "ratio"), [({"rival (C++)": 600}, " (rival 0.60)", "0.50"), ({}, "", "")])
def test_our_own_clients_never_count_as_other_libraries(rivals, cell, ratio):
    times = {"quorumlock (C++)": 300, report.PLAIN: 200, report.FLOOR: 100, **rivals}
    results = {("work", name): [{"p50": p50}] for name, p50 in times.items()}
    assert f"| C++ |  | **0.30**{cell} |" in headline.markdown(results, {})
    assert [ratios.ratio(results, "C++", word, "work", "p50") for word in ("", "C++", report.PLAIN)] == [ratio, ratio, "1.50"]


def test_tables_label_the_minimal_client_as_ours():
    results = {("work", report.PLAIN): [{"p50": 200, "errors": [], "requests": {"SET": 1}}]}
    for text in (report.markdown(results, "work"), wire.markdown(results)):
        assert "our minimal hiredis client (C++, one server after another)" in text


def test_a_run_without_redis_plus_plus_succeeds_and_says_so(tmp_path):
    # pkg-config searches only this directory, and finds only hiredis there.
    shutil.copy(f"{output_of('pkg-config', '--variable=pcfiledir', 'hiredis').strip()}/hiredis.pc", tmp_path)
    output = output_of(ROOT / "benchmarks/peers/peers", "--peer", "hiredis,redis-plus-plus", "--workload", "single-work", "--check",
                       "--folder", tmp_path, "--save", tmp_path, env={**os.environ, "PKG_CONFIG_LIBDIR": tmp_path, "PKG_CONFIG_PATH": ""})
    assert "Left out: redis-plus-plus (C++): pkg-config does not find redis++" in output
    assert list(json.loads((tmp_path / "peers-single-work.json").read_text())) == ["hiredis (C++, blocking)"]


@pytest.mark.parametrize("count", [1, 5])
def test_red_mutex_locks_and_unlocks_on_every_server(count, tmp_path_factory):
    try:
        driver = install.install("redis++", ROOT / "build", tmp_path_factory.getbasetemp() / "redis++")
    except install.NotFound:
        pytest.skip("this test needs redis-plus-plus")  # Also in CI, because the project does not install it.
    with MeasuredServers(count) as servers:
        def some_locks():
            lines = output_of(*driver, "redis-plus-plus", "60000", *(server.uri for server in servers), input="name 2 1 0 1 3\n")
            assert "error" not in lines
            return {"locks": lines.count("lock ")}

        for server in servers:
            requests = wire.count_requests(server, some_locks)["requests"]
            assert requests["SET"] >= 1 and requests["EVAL"] >= 1
        assert servers.command("DBSIZE") == [0] * count


def test_the_floor_leaves_no_lock_on_a_slow_server():
    with MeasuredServers(3) as servers:
        with subprocess.Popen([BIN / "quorumlock_floor", "--nodes", servers.nodes, "--workers", "32", "--seconds", "0.5",
                               "--warmup", "0", "--json"]) as floor:
            until(lambda: servers[2].command("DBSIZE"))
            servers[2].command("CLIENT", "PAUSE", 600)  # Until the others are done.
        servers.delete_counters()
        assert (floor.returncode, servers.command("DBSIZE")) == (0, [0, 0, 0])
