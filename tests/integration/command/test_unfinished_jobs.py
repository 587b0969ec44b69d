"""A run of --once-per counts only if its work is done."""

import signal

import pytest
from quarantined_servers import call, must, started
from redis_servers import Server

JOB = ("run", "job", "--once-per", "1h")
LEFT_BEHIND = "the lock stays held until these exit too"


@pytest.fixture
def server():
    with Server() as one:
        yield one


def is_repeated(server):
    return must(server.uri, *JOB, "--", "echo", "ran") == "ran\n"


@pytest.mark.parametrize("sent", [signal.SIGTERM, signal.SIGINT, signal.SIGHUP])
def test_a_signal_stops_the_background_work(server, sent):
    with started(server.uri, *JOB, "--", "sh", "-c", "sleep 600 &") as run:
        assert LEFT_BEHIND in run.stderr.readline()
        run.send_signal(sent)
        assert "this run does not count" in run.stderr.read()
        run.wait(60)
    assert is_repeated(server)


def test_max_hold_stops_the_background_work(server):
    ended = call(server.uri, *JOB, "--max-hold", "1500ms", "--", "sh", "-c", "sleep 600 &")
    assert ended.returncode == 74 and "this run does not count" in ended.stderr
    assert is_repeated(server)


@pytest.mark.parametrize(("options", "work"), [((), "sleep 0.7 &"), (("--background", "kill"), "sleep 600 &")])
def test_work_that_has_finished_and_a_daemon_that_is_declared_count(server, options, work):
    must(server.uri, *JOB, *options, "--", "sh", "-c", work)
    assert not is_repeated(server)


def test_c_uses_the_users_shell(server):
    """dash takes `false &` for a background job, and exits with 0."""
    assert call(server.uri, *JOB, "-c", "false &>/dev/null", env={"SHELL": "/bin/bash"}).returncode == 1
    assert is_repeated(server)


@pytest.mark.parametrize("shell", ["", "/usr/sbin/nologin", "/bin/false", "/bin/true"])
def test_c_uses_sh_for_a_user_without_a_shell(shell):
    assert must("memory:", "run", "job", "-c", "echo $0", env={"SHELL": shell}) == "/bin/sh\n"
