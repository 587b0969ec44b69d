"""When `run` kills a pipeline, no reader may take its truncated input for complete."""

import os
import subprocess

import pytest
from project import COMMAND
from redis_servers import Server


@pytest.mark.parametrize("end", ["killed", "lost"])
@pytest.mark.parametrize(("writer", "reader"), [("", "setsid"), ("setsid", ""), ("setsid", "setsid")])
def test_a_reader_in_another_process_group_sees_no_end_of_input(writer, reader, end):
    job = f"trap '' TERM; {writer} sh -c 'echo half; exec sleep 60' | {reader} sh -c 'read x; echo $x; read x; echo commit'"
    with Server() as server, subprocess.Popen(
            [COMMAND, "run", "x", "--nodes", server.uri, "--restart-guard", "off", "--ttl", "4s", "--node-timeout", "2s",
             "--wait", "30s", "--kill-after", "100ms", "--", "sh", "-c", job],
            stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, text=True) as run:
        assert run.stdout.readline() == "half\n"
        if end == "killed":
            run.kill()
        else:
            server.command("SET", "x", "another holder")
        assert run.communicate(timeout=30)[0] == ""


@pytest.mark.parametrize("script", [
    pytest.param('eval "$OTHERS"; timeout 60 sh -c "$INNER"; :', id="a group with a leader"),
    pytest.param("""setsid -w setsid -w sh -c '( (eval "$OTHERS"; timeout 60 sh -c "$INNER"; :) & ); sleep 60; :'; :""", id="below an adopted member"),
    pytest.param("""set -m; true | sh -c 'eval "$OTHERS"; (sh -c "$INNER" &); sleep 60'; :""", id="no leader, and an adopted member"),
    pytest.param("""set -m; true | sh -c '( ( (sleep 60; :); :); :) & (eval "$OTHERS"; wait) & timeout 60 sh -c "$INNER"; :'; :""",
                 id="below a deep group without a leader")])
def test_the_death_of_its_parent_does_not_resume_a_paused_group(script):
    # In a wrong order, killing the many others would give the inner shell time for its trap.
    variables = {"PATH": os.environ["PATH"], "INNER": "trap 'echo resumed' HUP; sleep 60 & echo started; wait",
                 "OTHERS": "for i in $(seq 100); do setsid sleep 60 & done; echo started"}
    with Server() as server:
        for name in "abc":
            with subprocess.Popen([COMMAND, "run", name, "--nodes", server.uri, "--wait", "30s", "--", "setsid", "-w", "bash", "-c", script],
                                  stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, text=True, env=variables) as run:
                assert [run.stdout.readline() for _ in range(2)] == ["started\n"] * 2
                run.kill()
                assert run.communicate(timeout=30)[0] == ""


def test_a_logger_in_the_callers_group_does_not_get_the_caller_killed():
    job = 'trap "" TERM; echo started >&3; sleep 1; kill -KILL $PPID; sleep 60'  # Its parent is the guard.
    caller = 'setsid "$@" 3>&1 > >(trap "" TERM; cat); echo survived'
    with Server() as server:
        done = subprocess.run(["bash", "-c", caller, "caller", COMMAND, "run", "x", "--nodes", server.uri, "--wait", "30s",
                               "--kill-after", "100ms", "--", "sh", "-c", job],
                              stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, text=True, start_new_session=True, timeout=50, check=False)
    assert done.stdout == "started\nsurvived\n"


def test_a_check_that_takes_too_long_does_not_finish_its_pipeline(tmp_path):
    check = "sleep 600 | " + "cat | " * 8 + "{ read line; echo >>acted; }"
    ended = subprocess.run([COMMAND, "lead", "x", "--nodes", "memory:", "--check", check, "--check-interval", "50ms", "--check-timeout", "50ms",
                            "--check-failures", "60", "--", "sleep", "600"], cwd=tmp_path, stdin=subprocess.DEVNULL, timeout=120, check=False)
    assert ended.returncode == 74 and not (tmp_path / "acted").exists()
