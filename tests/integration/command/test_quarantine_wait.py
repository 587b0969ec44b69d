"""`run` and `acquire` without --wait outlast a quarantine, but wait for no other holder."""

import json
import re
import signal
import subprocess

import pytest
from project import until
from quarantined_servers import LONG, call, finish, holding, must, paused, quarantine, restart, started
from redis_servers import Server

SHORT = ("--max-ttl", "8s")
JOB = ("--", "echo", "ran")
LONG_LOCK = ("--ttl", "10m", *LONG)


@pytest.fixture
def server():
    with Server("--save", "") as one:
        yield one


def is_waiting(process):
    return "for a quarantine" in process.stderr.readline()


def await_looks(server):
    """Shows that a command waits, even if it prints nothing."""
    server.command("CONFIG", "RESETSTAT")
    until(lambda: re.search(r"cmdstat_eval(sha)?:calls=\d\d", server.command("INFO", "commandstats")))


def test_a_cron_job_runs_when_the_quarantine_is_over(server):
    quarantine(server, *SHORT)
    ended = call(server.uri, "run", "job", *SHORT, *JOB)
    assert (ended.returncode, ended.stdout) == (0, "ran\n")
    [line] = ended.stderr.splitlines()
    assert "waiting for a quarantine to end in " in line


def test_a_second_restart_does_not_end_the_wait(server):
    quarantine(server)
    with started(server.uri, *LONG, "run", "job", *JOB) as waiter:
        assert is_waiting(waiter)
        server.kill()
        with pytest.raises(subprocess.TimeoutExpired):
            waiter.wait(timeout=2)
        server.start()
        await_looks(server)
        assert waiter.poll() is None


@pytest.mark.parametrize("words", [("run", "job", *JOB), ("run", "job", "--shared", *JOB), ("run", "job", "--slots", 2, *JOB),
                                   ("run", "job", "--also", "other", *JOB), ("acquire", "job")])
def test_each_kind_of_lock_is_awaited_with_one_line(words, server):
    quarantine(server)
    with started(server.uri, *LONG, *words) as waiter:
        assert is_waiting(waiter)
        must(server.uri, "nodes", "--end-quarantine", *LONG)
        out, rest = waiter.communicate(timeout=60)
    assert (waiter.returncode, rest) == (0, "") and out


@pytest.mark.parametrize("words", [("run", "job", "--once-per", "1h"), ("lead", "job")])
def test_jobs_and_leaders_wait_anyway(words, server):
    quarantine(server)
    with started(server.uri, *LONG, *words, *JOB) as waiter:
        assert "may have lost its locks" in waiter.stderr.readline()
        must(server.uri, "nodes", "--end-quarantine", *LONG)
        assert waiter.communicate(timeout=60)[0] == "ran\n"


@pytest.mark.parametrize("words", [("run", "job", "--quiet", *JOB), ("run", "job", "--json", *JOB), ("acquire", "job", "--json")])
def test_a_script_gets_no_line(words, server):
    quarantine(server)
    with started(server.uri, *LONG, *words) as waiter:
        await_looks(server)
        must(server.uri, "nodes", "--end-quarantine", *LONG)
        assert waiter.communicate(timeout=60)[1] == ""
    assert waiter.returncode == 0


def test_a_wait_of_zero_fails_at_once(server):
    quarantine(server)
    for words in (("acquire", "job", "--wait", 0), ("run", "job", "--wait", 0, *JOB), ("run", "job", "--nonblock", *JOB),
                  ("run", "job", "-w", 0, *JOB), ("run", "job", "--once-per", "1h", "--wait", 0, *JOB)):
        ended = call(server.uri, *LONG, *words)
        assert (ended.returncode, ended.stdout) == (69, "")
        assert "--end-quarantine" in ended.stderr and "waiting" not in ended.stderr


@pytest.mark.parametrize("words", [("run", "job", *JOB), ("acquire", "job")])
@pytest.mark.parametrize(("sent", "code"), [(signal.SIGTERM, 143), (signal.SIGINT, -signal.SIGINT)])
def test_a_signal_ends_the_wait(words, sent, code, server):
    quarantine(server)
    with started(server.uri, *LONG, *words) as waiter:
        assert is_waiting(waiter)
        waiter.send_signal(sent)
        assert waiter.communicate(timeout=60) == ("", "")
    assert waiter.returncode == code


def test_a_held_lock_is_refused_without_a_wait(server):
    must(server.uri, "acquire", "job", *LONG_LOCK)
    restart(server, save=True)
    for words in ("acquire", "job"), ("run", "job", *JOB), ("run", "job", "--shared", *JOB), ("run", "free", "--also", "job", *JOB):
        ended = call(server.uri, *LONG, *words)
        assert (ended.returncode, ended.stdout) == (75, "")
        assert "job: the lock is held by" in ended.stderr and "quarantine" not in ended.stderr
    assert json.loads(call(server.uri, *LONG, "acquire", "job", "--json").stderr)["error"] == "contended"
    ended = call(server.uri, *LONG, "run", "job", "--quiet", "--conflict-exit-code", 0, *JOB)
    assert (ended.returncode, ended.stdout, ended.stderr) == (0, "", "")


@pytest.mark.parametrize(("held", "wanted"), [((), ()), ((), ("--shared",)), (("--shared",), ()),
                                              (("--slots", 2), ("--slots", 2, "--permits", 2))])
def test_a_holder_that_restores_its_key_ends_the_wait(held, wanted, server):
    must(server.uri, "nodes")
    server.command("SAVE")
    with holding(server.uri, "run", "job", *held, *LONG_LOCK) as holder:
        holder.send_signal(signal.SIGSTOP)
        restart(server)
        with started(server.uri, "run", "job", *wanted, *LONG, *JOB) as waiter:
            assert is_waiting(waiter)
            holder.send_signal(signal.SIGCONT)
            assert waiter.communicate(timeout=60)[0] == ""
        assert waiter.returncode == 75
        assert finish(holder) == 0


@pytest.mark.parametrize("kind", [("--shared",), ("--slots", 2)])
def test_a_holder_that_leaves_room_does_not_end_the_wait(kind, server):
    with holding(server.uri, "run", "job", *kind, *LONG_LOCK) as holder:
        restart(server, save=True)
        with started(server.uri, "run", "job", *kind, *LONG, *JOB) as waiter:
            assert is_waiting(waiter)
            must(server.uri, "nodes", "--end-quarantine", *LONG)
            assert waiter.communicate(timeout=60)[0] == "ran\n"
        assert finish(holder) == 0


def test_a_job_that_has_come_and_gone_meanwhile_is_not_repeated(server):
    quarantine(server)
    with started(server.uri, "run", "job", *LONG, *JOB) as waiter:
        assert is_waiting(waiter)
        with paused(waiter):
            must(server.uri, "nodes", "--end-quarantine", *LONG)
            assert must(server.uri, "run", "job", *LONG, *JOB) == "ran\n"
        out, error = waiter.communicate(timeout=60)
    assert (waiter.returncode, out) == (75, "") and "has had the lock" in error


def test_a_majority_is_awaited_unless_the_other_server_has_the_lock(servers):
    must(servers.nodes, "nodes")
    servers.command("SAVE")
    must(servers.nodes, "acquire", "held", *LONG_LOCK)
    until(lambda: servers[2].command("EXISTS", "held"))
    for each in servers[:2]:
        restart(each)
    assert call(servers.nodes, "run", "held", *LONG, *JOB).returncode == 75
    with started(servers.nodes, "run", "job", *LONG, *JOB) as waiter:
        assert is_waiting(waiter)
        must(servers[0].uri, "nodes", "--end-quarantine", *LONG)
        assert waiter.communicate(timeout=60)[0] == "ran\n"


def test_no_quarantine_is_awaited_while_a_majority_is_down(servers):
    quarantine(servers[0])
    for each in servers[1:]:
        each.kill()
    ended = call(servers.nodes, "run", "job", *LONG, *JOB)
    assert ended.returncode == 69 and "waiting" not in ended.stderr


@pytest.mark.full
def test_a_long_quarantine_is_awaited_for_two_minutes(server):
    quarantine(server)
    ended = call(server.uri, "run", "job", *LONG, *JOB)
    assert (ended.returncode, ended.stdout) == (69, "")
    assert "waiting up to 2m for a quarantine" in ended.stderr and "--end-quarantine" in ended.stderr
