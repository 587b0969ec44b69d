"""`quorumlock bench` measures read-write locks and semaphores."""

import json
import pathlib
import re
import shutil
import subprocess

import pytest
from project import COMMAND, lacks, output_of, until
from redis_servers import Servers

# The limits are wide, so that a busy machine does not exceed them.
PATIENT = ["--node-timeout", "5s", "--connect-timeout", "20s", "--warmup", "0"]


def bench(nodes, options, *more):
    return output_of(COMMAND, "bench", "--nodes", nodes, *PATIENT, *options.split(), *more)


def measured(nodes, options, *more):
    return json.loads(bench(nodes, options, "--json", *more))


def compared(directory, old, new, *more):
    for name, run in {"old": old, "new": new}.items():
        (directory / name).write_text(json.dumps(run))
    ended = subprocess.run([COMMAND, "bench", "compare", "--json", "old", "new", *more], cwd=directory,
                           capture_output=True, text=True, check=False)
    assert ended.returncode in (0, 1), ended.stderr
    return json.loads(ended.stdout)


def shown(page):
    if not shutil.which("node"):
        lacks("Node.js")
    return json.loads(output_of("node", str(pathlib.Path(__file__).with_name("show_page.mjs")), page))


@pytest.fixture(scope="module")
def runs():
    with Servers(1) as servers:
        return {options: measured(servers.nodes, f"{options} --seconds 1.1 --hold-time 1ms") for options in (
            "--contended --threads 2", "--readers 2", "--readers 2 --writers 0", "--slots 1 --threads 2", "--slots 2 --threads 2")}


@pytest.mark.parametrize("options", ["--readers 4", "--readers 2 --processes 2"])
def test_readers_share_the_lock_and_the_writer_gets_its_turn(servers, options, tmp_path):
    run = measured(servers.nodes, f"{options} --hold-time 50ms --cycles 42", "--html", tmp_path / "page", "--hdr", tmp_path / "log")
    assert run["mode"].endswith(" read-write")
    assert 2 <= run["max_holders"] <= 4
    assert run["readers"]["cycles"] + run["writers"]["cycles"] == run["cycles"] == 42
    for role in ("readers", "writers"):
        assert run[role]["acquire"]["count"] == run[role]["release"]["count"] == run[role]["cycles"] > 0
        assert f"\nTag={role}.acquire," in (tmp_path / "log").read_text()
    page = shown(tmp_path / "page")
    assert page["charts"] == 4
    assert re.match(r"4 readers and 1 writer .*\nReaders: \d.*\nWriters: \d", page["lead"])


def test_a_run_without_writers_has_only_readers(runs):
    run = runs["--readers 2 --writers 0"]
    assert "writers" not in run
    assert run["readers"]["cycles"] == run["cycles"]


def test_a_semaphore_has_as_many_holders_as_slots(servers, tmp_path):
    run = measured(servers.nodes, "--slots 2 --processes 2 --hold-time 50ms --cycles 30", "--html", tmp_path / "page")
    assert (run["mode"], run["max_holders"], len(run["fair_shares"])) == ("processes semaphore", 2, 2)
    assert shown(tmp_path / "page")["lead"].startswith("4 workers used a semaphore of 2 slots")


def test_callbacks_take_slots_too():
    with Servers(1) as servers:
        assert measured(servers.nodes, "--slots 3 --cycles 50")["mode"] == "async semaphore"
        assert servers[0].command("KEYS", "quorumlock:fence:*contended}:[012]*")


@pytest.mark.parametrize("options", ["--readers 1", "--slots 1"])
def test_holders_that_should_exclude_each_other_are_noticed(options):
    # Each process has its own memory node, so nothing keeps them apart.
    ended = subprocess.run([COMMAND, "bench", "--nodes", "memory:", *options.split(), "--processes", "2", "--hold-time", "20ms",
                            "--cycles", "40", "--warmup", "0"], capture_output=True, text=True, check=False)
    assert ended.returncode == 69
    assert "two hold one lock at the same time" in ended.stderr


@pytest.mark.parametrize("options", ["", "--workers 2", "--rate 500", "--contended", "--slots 2", "--readers 2"])
def test_the_text_shows_acquire_and_release(options):
    assert re.search(r"\nacquire: +p50 .*\nrelease: +p50 ", bench("memory:", f"{options} --cycles 20"))


def test_the_text_shows_each_role():
    text = bench("memory:", "--readers 2 --hold-time 20ms --cycles 30")
    assert re.findall(r"\n(\w+): +\d+ cycles, .*\n  acquire: +p50 .*\n  release: +p50 ", text) == ["readers", "writers"]
    assert re.search(r"\nreaders at once: +up to 2 of 2\n", text)


@pytest.mark.parametrize("options", [
    "--readers 0", "--readers x", "--slots 0", "--slots 1001", "--writers 1", "--writers -1 --readers 1", "--readers 2 --slots 2",
    "--readers 2 --threads 2", "--readers 2 --workers 2", "--readers 2 --rate 5", "--slots 2 --pause 1ms", "--slots 2 --hold 1 --renew"])
def test_a_wrong_flag_is_named(options):
    ended = subprocess.run([COMMAND, "bench", "--nodes", "memory:", *options.split()], capture_output=True, text=True, check=False)
    assert (ended.returncode, ended.stdout) == (64, "")
    assert options.split()[0] in ended.stderr


@pytest.mark.parametrize("options", ["--readers 2 --writers 100", "--slots 1 --workers 50"])
def test_sigterm_releases_the_locks_without_a_hold_for_each_waiter(options):
    with Servers(1) as servers, subprocess.Popen([COMMAND, "bench", "--nodes", servers.nodes, *PATIENT, *options.split(), "--processes", "2",
                                                  "--hold-time", "1s", "--wait", "5m", "--seconds", "600"]) as process:
        def locks():
            return servers[0].command("KEYS", "bench:*") + servers[0].command("KEYS", "{bench:*")

        until(locks)
        process.terminate()
        assert process.wait(timeout=60) == 143
        assert locks() == []


def test_compare_tells_the_workloads_apart(runs, tmp_path):
    for old in runs:
        assert [new for new in runs if compared(tmp_path, runs[old], runs[new])["same_workload"]] == [old]
    assert compared(tmp_path, runs["--readers 2"], runs["--contended --threads 2"])["warning"].endswith("including --readers 2")


def test_a_file_without_the_new_options_is_an_ordinary_lock(runs, tmp_path):
    new = runs["--contended --threads 2"]
    old = {**new, "options": {key: value for key, value in new["options"].items() if key not in ("readers", "writers", "slots")}}
    for pair in ((old, new), (new, old)):
        result = compared(tmp_path, *pair)
        assert (result["same_workload"], result["notes"]) == (True, [])
    assert compared(tmp_path, old, runs["--slots 2 --threads 2"])["notes"] == ["slots: 0 and 2"]


def test_compare_notices_a_starved_writer_behind_equal_totals(runs, tmp_path):
    run = runs["--readers 2"]
    steady = {**run, "writers": {**run["writers"], "outcomes": [[tenth / 10, 5, 0] for tenth in range(11)]}}
    starved = {**run, "writers": {"outcomes": [], "acquire": {"slices": []}, "release": {"slices": []}}}
    result = compared(tmp_path, steady, starved, "--html", "page")
    assert result["slower"]
    assert [(each["what"], each["verdict"]) for each in result["differences"] if each["change"]] == [("writers: cycles a second", "SLOWER")]
    assert shown(tmp_path / "page")["charts"] == 2
