"""`quorumlock bench` measures an outage, and `bench compare` judges runs and set-ups."""

import json
import pathlib
import re
import shutil
import subprocess
import time

import pytest
from bench_faults import wait_for_acquires
from project import COMMAND, lacks, output_of
from redis_servers import Servers

pytestmark = pytest.mark.weekly


def bench_with_fault(servers, options, fault):
    with subprocess.Popen([COMMAND, "bench", "--nodes", servers.nodes, "--warmup", "0", "--json", *options],
                          stdout=subprocess.PIPE, stderr=subprocess.DEVNULL, text=True) as bench:
        wait_for_acquires(servers[0], int(options[options.index("--processes") + 1]) if "--processes" in options else 1)
        time.sleep(0.3)
        fault()
        return json.loads(bench.communicate(timeout=100)[0]), bench.returncode


def compare(*arguments):
    return subprocess.run([COMMAND, "bench", "compare", *arguments], capture_output=True, text=True, check=False)


def shown(page):
    if not shutil.which("node"):
        lacks("Node.js")
    return json.loads(output_of("node", str(pathlib.Path(__file__).with_name("show_page.mjs")), page))


@pytest.mark.parametrize("options", [["--rate", "200"], [], ["--workers", "2", "--wait", "0"],
                                     ["--contended", "--processes", "2"], ["--readers", "2", "--processes", "2"], ["--slots", "2"]], ids=" ".join)
def test_a_run_goes_on_through_an_outage_and_shows_it(options, tmp_path):
    with Servers(3) as servers:
        def freeze_the_majority():
            for server in servers[:2]:
                server.freeze()
            time.sleep(2)
            for server in servers[:2]:
                server.resume()

        run, code = bench_with_fault(servers, [*options, "--seconds", "6", "--html", tmp_path / "page"], freeze_the_majority)
    assert run["seconds"] > 5.9
    assert run["max_us"] > 1e6
    assert code == (69 if run["failed"] else 0)
    outage = max(run["outages"], key=lambda each: each["seconds"])
    assert outage["seconds"] > 1.5
    assert outage["ended"]
    assert {server["node"] for server in run["servers"][:2]} <= set(outage["servers"])
    assert sum(row[1] for row in run["outcomes"]) == run["cycles"]
    assert shown(tmp_path / "page")["headline"].startswith("Locks were unavailable")


@pytest.mark.parametrize("options", [["--workers", "2"], ["--threads", "2"], ["--contended"]], ids=" ".join)
def test_an_outage_that_never_ends_is_shown_and_does_not_spin(options):
    with Servers(3) as servers:
        run, code = bench_with_fault(servers, [*options, "--wait", "0", "--seconds", "3"],
                                     lambda: [server.kill() for server in servers[:2]])
    assert code == 69
    assert run["seconds"] > 2.9
    assert 0 < run["failed"] <= 2 * 100 * run["seconds"] + 2
    assert (run["outages"][-1]["ended"], run["outages"][-1]["recovery_seconds"]) == (False, None)


def test_a_server_that_was_away_is_named_with_its_state(tmp_path):
    with Servers(3) as servers:
        def restart():
            servers[0].kill()
            time.sleep(0.5)
            servers[0].start()

        run, _ = bench_with_fault(servers, ["--rate", "100", "--seconds", "5"], restart)
    server = run["servers"][0]
    assert re.match(r"was down for [\d.]+ m?s and quarantined for [\d.]+ m?s", server["verdict"])
    assert 2 < server["down_seconds"] + server["quarantined_seconds"] < run["seconds"] + 0.5
    (tmp_path / "run").write_text(json.dumps(run))
    assert f"in NEW, the server {server['node']} was down" in compare(tmp_path / "run", tmp_path / "run").stdout


def test_a_stall_in_a_part_of_a_run_is_not_noise(tmp_path):
    with Servers(1) as servers:
        def stall():
            servers[0].freeze()
            time.sleep(0.45)
            servers[0].resume()

        run, _ = bench_with_fault(servers, ["--rate", "200", "--seconds", "3", "--node-timeout", "5s"], stall)
    (tmp_path / "stalled").write_text(json.dumps(run))
    slices = run["acquire"]["slices"]
    calmest = min(slices, key=lambda row: row[4])
    run["acquire"]["slices"] = [[row[0], *calmest[1:]] for row in slices]
    (tmp_path / "calm").write_text(json.dumps(run))
    for files, words in ((("calm", "stalled"), r"times .*(slower|SLOWER)"), (("stalled", "calm"), r"1/\d+ .*faster")):
        text = compare(*(tmp_path / name for name in files)).stdout
        assert re.search(r"^acquire, p99 .*" + words, text, re.MULTILINE), text
        assert not re.search(r"\d{4} %", text)


@pytest.fixture
def save(tmp_path):
    """Saves the same run under a name, after a change."""
    text = output_of(COMMAND, "bench", "--nodes", "memory:", "--seconds", "1.2", "--rate", "200", "--json")

    def saved(name, change=lambda run: None):
        run = json.loads(text)
        change(run)
        (tmp_path / name).write_text(json.dumps(run))
        return tmp_path / name
    return saved


def test_no_option_overwrites_a_file_of_another_kind(save, tmp_path):
    run = save("run")
    content = run.read_text()
    bench = ["bench", "--nodes", "memory:", "--cycles", "10"]
    for number, (before, after) in enumerate([
            (["bench", "compare", "--html"], [save("a"), save("b")]), ([*bench, "--html"], []), ([*bench, "--hdr"], []),
            (["run", "x", "--nodes", "memory:", "--exit-code-file"], ["--", "true"])]):
        ended = subprocess.run([COMMAND, *before, run, *after], capture_output=True, text=True, check=False)
        assert (ended.returncode, "would overwrite" in ended.stderr, run.read_text()) == (64, True, content)
        for _ in range(2):
            output_of(COMMAND, *before, tmp_path / f"own{number}", *after)


def test_errors_fail_the_gate(save):
    def as_an_older_version(run):
        for key in ("failed", "outages", "outcomes", "unavailable_seconds"):
            del run[key]
        run["errors"] = 300

    good, bad = save("good"), save("bad", as_an_older_version)
    ended = compare(good, bad)
    assert ended.returncode == 1
    assert "NEW failed: it is not a clean run (errors: 300)" in ended.stdout
    assert compare(good, bad, good).returncode == 1
    assert json.loads(compare("--json", good, bad).stdout)["failed"]
    ended = compare(bad, good)
    assert ended.returncode == 0
    assert "OLD had errors" in ended.stdout


@pytest.mark.parametrize("uri", ["rediss://a", "VALKEYS://a", "redis://a?db=1&ssl=true"])
def test_compare_names_the_differences_of_the_set_ups(save, uri):
    def change(run):
        del run["servers"][0]["tls"]
        run["servers"][0].update(uri=uri, version="7.2.4 (valkey 8.1.0)")
        run["quorumlock"] = "0.6.0"

    notes = json.loads(compare("--json", save("a"), save("b", change)).stdout)["notes"]
    assert [note.split(":")[0] for note in notes] == ["TLS", "server version", "addresses", "quorumlock version"]
    assert notes[0] == "TLS: off and on"


def test_several_runs_make_one_report(save, tmp_path):
    hostile = "<img src=x onerror=alert(1)>{{data}}"
    files = [save("a"), save(hostile), save("c", lambda run: run.update(servers=7, machine=[], options="x"))]
    ended = compare(*files, "--html", tmp_path / "page", "--json")
    assert [run["file"] for run in json.loads(ended.stdout)["runs"]] == [str(file) for file in files]
    assert "<img" not in (tmp_path / "page").read_text()
    assert shown(tmp_path / "page")["charts"] == 1
    assert compare(*files, "--html", tmp_path / "no/page").returncode == 73
    assert compare(*files, "--html", files[1]).returncode == 64
    assert json.loads(files[1].read_text())["clean"]


def test_the_report_of_a_sweep_charts_latency_against_rate(tmp_path):
    run = json.loads(output_of(COMMAND, "bench", "--nodes", "memory:", "--rate", "200..400", "--seconds", "0.1",
                               "--max-p99", "1ns", "--json", "--html", tmp_path / "page"))
    page = shown(tmp_path / "page")
    assert page["headline"].lower() == run["ramp"].lower()
    assert page["lead"] == "No rate of this sweep held."
    assert page["charts"] >= 4


@pytest.mark.parametrize("options", [["--rate", "50", "--json"], [], ["--contended"]], ids=" ".join)
def test_an_outage_in_the_warm_up_is_reported(options):
    with Servers(1) as servers, subprocess.Popen([COMMAND, "bench", "--nodes", servers.nodes, "--warmup", "1000000000", *options],
                                                 stdout=subprocess.PIPE, text=True) as bench:
        wait_for_acquires(servers[0], 1)
        servers[0].freeze()
        time.sleep(1)
        servers[0].resume()
        bench.terminate()
        said = bench.communicate(timeout=60)[0]
    assert json.loads(said)["warmup_unavailable_seconds"] >= 0.5 if "--json" in options else "outage in the warm-up" in said


@pytest.mark.parametrize(("limit", "options"), [
    ("-v 2000000", "--threads 4096"), ("-v 2000000", "--contended --threads 4096"), ("-n 64", "--contended --processes 70")])
def test_a_run_that_cannot_start_its_workers_says_so(limit, options):
    limited = ["bash", "-c", f'ulimit -s 8192 {limit} && exec "$@"', "bash", COMMAND]
    if subprocess.run([*limited, "--version"], capture_output=True, check=False).returncode != 0:
        pytest.skip("a sanitizer needs more address space")
    ended = subprocess.run([*limited, "bench", "--nodes", "memory:", *options.split()],
                           capture_output=True, text=True, check=False, timeout=60)
    assert (ended.returncode, ended.stdout) == (64, "")
    assert "cannot start its threads or processes" in ended.stderr
