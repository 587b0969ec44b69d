"""The last release and today's version read each other's restart records, job histories, hand-over texts and lines of waiters."""

import contextlib
import json
import subprocess
from pathlib import Path

import pytest
import releases
from project import BUILD, COMMAND, ROOT, output_of, until

pytestmark = [pytest.mark.full, pytest.mark.full_weekly,
              pytest.mark.parametrize(("writer", "reader"), [("old", "new"), ("new", "old")])]
LABEL = " Ann (sales), ".ljust(128, "x")


@pytest.fixture(scope="module")
def commands():
    return {"old": releases.command(), "new": COMMAND}


@pytest.fixture
def call(commands, servers, monkeypatch):
    monkeypatch.setenv("QUORUMLOCK_NODES", servers.nodes)

    def run(who, line, code=0):
        ended = subprocess.run([commands[who], *line.split()], text=True, capture_output=True, timeout=120, check=False)
        assert ended.returncode == code, ended
        return ended.stdout
    return run


@pytest.fixture(scope="module")
def programs(commands, tmp_path_factory):
    directory = tmp_path_factory.mktemp("hand_over")
    for who, sources, build in (("old", releases.sources(), commands["old"].parent), ("new", ROOT, BUILD), ("labelled", ROOT, BUILD)):
        output_of("gcc", *[f'-DLABEL="{LABEL}"'] * (who == "labelled"), f"-I{sources}/include", Path(__file__).with_name("hand_over.c"), build / "libquorumlock.a",
                  "-o", directory / who, "-s", "-lstdc++", "-lm", "-pthread",
                  *output_of("pkg-config", "--libs", "libuv", "hiredis", "openssl").split())
    return directory


def test_a_recorded_first_start_spares_the_quarantine(call, servers, writer, reader):
    call(writer, "nodes")
    servers[2].kill()
    call(reader, "acquire a")
    for server in servers[:2]:
        server.command("FLUSHALL")
    call(reader, "acquire b --wait 0", 69)  # So it was the record.


def test_a_restarted_server_waits_for_the_longest_recorded_lock(call, servers, writer, reader):
    call(writer, "acquire a --ttl 20m --max-ttl 20m")
    servers[0].kill()
    servers[0].start()
    # Today's version waits for its probation first.
    assert until(lambda: json.loads(call(reader, "nodes --json", 1))["nodes"][0].get("guarded_ms")) > 15 * 60_000


def test_both_continue_one_job_history(call, writer, reader):
    call(writer, "run j --once-per 1h --run-key 1 -- false", 1)
    call(reader, "jobs --check", 1)
    call(reader, "run j --once-per 1h --run-key 1 -- true")
    call(writer, "run j --once-per 1h --run-key 1 -- false")  # It is skipped.
    call(writer, "run j --once-per 1h --run-key 2 -- true")
    for who in (writer, reader):
        [job] = json.loads(call(who, "jobs j --json --check"))["jobs"]
        assert sorted((run["run_key"], run["exit_code"]) for run in job["runs"]) == [("1", 0), ("1", 1), ("2", 0)]
    call(reader, "jobs j --forget")
    assert json.loads(call(writer, "jobs --json"))["jobs"] == []


def test_an_extra_run_with_a_shorter_period_counts_for_both(call, writer, reader):
    call(writer, "run j --once-per 24h -- true")
    call(writer, "run j --once-per 1h --again -- true")
    call(reader, "run j --once-per 1h -- false")  # It is skipped.
    call(writer, "run j --once-per 1s --again -- true")
    until(lambda: call(reader, "run j --once-per 1s -- echo ran") == "ran\n")


def test_a_run_key_whose_period_was_shortened_runs_once(call, writer, reader):
    call(writer, "run j --run-key k --once-per 24h -- true")
    call("new", "run j --run-key k --once-per 1s --again -- true")
    until(lambda: call(writer, "run j --run-key k --once-per 1h -- echo ran") == "ran\n")
    call(reader, "run j --run-key k --once-per 1h -- false")  # It is skipped.


def test_a_lock_is_handed_over_to_one_receiver(programs, call, servers, writer, reader):
    text = output_of(programs / writer).strip()
    with subprocess.Popen([programs / reader, text], text=True, stdin=subprocess.PIPE, stdout=subprocess.PIPE) as receiver:
        assert receiver.stdout.readline() == "ok\n"
        for who in (writer, reader):
            assert output_of(programs / who, text, input="") in ("contended\n", "lost\n")
            call(who, "acquire r", 75)
    until(lambda: not any(servers.command("EXISTS", "r")), 15)  # Sooner than the TTL.
    assert output_of(programs / writer, text, input="") == "lost\n"


def test_a_labelled_lock_is_shown_extended_released_and_adopted(programs, call, writer, reader):
    def inspected(who):
        return json.loads(call(who, "inspect r --json"))

    output_of(programs / "labelled")
    seen = inspected(reader)
    assert seen["held_by"].endswith(f" ({LABEL})") and LABEL in call(reader, "list --json")
    call(reader, f"extend r {seen['holder']}")
    assert inspected("new")["label"] == LABEL
    call(reader, f"release r {seen['holder']}")
    text = output_of(programs / "labelled").strip()
    with subprocess.Popen([programs / reader, text], text=True, stdin=subprocess.PIPE, stdout=subprocess.PIPE) as receiver:
        assert receiver.stdout.readline() == "ok\n"
        assert "label" not in inspected("new")
    call(writer, "acquire r --wait 1m --label (billing),2")
    assert inspected("new")["label"] == "(billing),2"


@pytest.mark.parametrize("kind", [[], ["--slots", "1"]], ids=["lock", "slot"])
def test_waiters_of_both_share_one_line(commands, call, tmp_path, writer, reader, kind):
    log = tmp_path / "log"
    with contextlib.ExitStack() as stack:
        def start(who, script):
            words = [commands[who], "run", "r", "--wait", "2m", *kind, "--", "sh", "-c", script]
            process = stack.enter_context(subprocess.Popen(words, stdin=subprocess.PIPE, cwd=tmp_path))
            stack.callback(process.kill)
            return process

        def waiting():
            return {json.loads(call(who, " ".join(["inspect r --json", *kind]))).get("waiting") for who in commands}

        started = [start(reader, "touch log; cat")]
        until(log.exists)
        for number, who in enumerate([writer, reader, reader, writer], 1):
            started.append(start(who, f"echo {number} >>log"))
            until(lambda number=number: waiting() == {number})
        started[0].stdin.close()
        assert [process.wait(100) for process in started] == [0] * 5
    assert log.read_text().split() == ["1", "2", "3", "4"]
