"""Logs, metrics, break_lock() and the options of connect()."""

import gc
import logging
import threading

import pytest
from conftest import eventually, run_python

import quorumlock


def logged(caplog, event):
    return [record for record in caplog.records if getattr(record, "event", None) == event]


def test_a_server_that_may_evict_locks_is_printed_once_by_default(new_servers):
    for setting in ("maxmemory-policy", "allkeys-lru"), ("maxmemory", "1gb"):
        new_servers.command([0], "CONFIG", "SET", *setting)
    _, errors = run_python(
        """
        import sys, quorumlock
        locks = quorumlock.connect(sys.argv[1])
        for name in "abc":
            with locks.acquire(name):
                pass
        """,
        new_servers.uris.split(",")[0],
    )
    assert errors.count("quorumlock: ") == 1 and "maxmemory-policy" in errors


@pytest.mark.short_ttl
def test_a_loss_is_logged_while_the_program_makes_no_call(locks, servers, name, caplog):
    lock = locks.acquire(name, ttl=1).get()
    servers.forget(name)
    [record] = eventually(lambda: logged(caplog, "lost"))
    assert (record.levelno, record.subject) == (logging.WARNING, name)
    assert not lock.held()


def test_a_loss_that_only_the_release_finds_is_logged_and_counted(caplog):
    with quorumlock.connect("memory:") as locks:
        with pytest.raises(quorumlock.LockLost), locks.acquire("a") as lock:
            locks.break_lock("a", lock.token, "operator")
        eventually(lambda: logged(caplog, "lost"))
        assert 'quorumlock_holds_total{outcome="lost"} 1\n' in locks.metrics()


def test_a_loss_is_logged_although_the_first_acquire_was_interrupted(monkeypatch, caplog):
    def interrupted(_):
        raise InterruptedError

    with monkeypatch.context() as patch:
        patch.setattr(quorumlock._log, "is_uwsgi_master", lambda: True)  # It starts no thread.
        locks = quorumlock.connect("memory:")
    with monkeypatch.context() as patch, pytest.raises(InterruptedError):
        patch.setattr(threading.Thread, "start", interrupted)
        locks.acquire("a").get()
    lock = locks.acquire("a", ttl=1, wait=30, renew=False).get()
    eventually(lambda: logged(caplog, "lost"))
    assert not lock.held()


def test_an_outage_does_not_flood_the_log(new_servers, caplog):
    with quorumlock.connect(new_servers.uris) as locks:
        lock = locks.acquire("a", ttl=2, wait=30).get()
        new_servers.kill(1, 2)
        assert lock.wait_lost(30)
        eventually(lambda: logged(caplog, "lost"))
    assert caplog.text.count("renewal a:") <= 2


def test_a_dead_server_is_logged_once(new_servers, caplog):
    with quorumlock.connect(new_servers.uris) as locks:
        locks.nodes()
        new_servers.kill(2)
        eventually(lambda: not locks.nodes()[2].ready)
        for name in "abcde":
            with locks.acquire(name):
                pass
    [record] = logged(caplog, "server_down")
    assert (record.levelno, record.subject) == (logging.WARNING, new_servers.sockets[2])


def test_a_program_without_calls_logs_the_loss_and_the_return_of_a_server(new_servers, caplog):
    caplog.set_level(logging.INFO, "quorumlock")
    new_servers.freeze(2)
    with quorumlock.connect(new_servers.uris, restart_guard="off"):

        def states():
            return [(each.event, each.levelno) for each in caplog.records if each.subject == new_servers.sockets[2]]

        eventually(states)
        new_servers.resume(2)
        eventually(lambda: len(states()) > 1)
    assert states() == [("server_down", logging.WARNING), ("server_up", logging.INFO)]


def test_an_error_that_is_raised_is_no_warning(caplog):
    caplog.set_level(logging.DEBUG, "quorumlock")
    with quorumlock.connect("memory:") as locks, pytest.raises(quorumlock.InvalidArgument):
        with locks.acquire("fine"):
            locks.acquire("wrong", ttl=90_000).get()
    assert "acquire fine: ok" in caplog.text and "acquire wrong: invalid_argument" in caplog.text
    assert max(record.levelno for record in caplog.records) == logging.INFO


def test_the_thread_of_the_log_ends_with_its_service():
    before = set(threading.enumerate())
    locks = quorumlock.connect("memory:")
    with locks.acquire("a"):
        [thread] = set(threading.enumerate()) - before
    del locks
    gc.collect()
    thread.join(30)
    assert not thread.is_alive()


def test_metrics(locks, name):
    with locks.acquire(name):
        assert locks.try_acquire(name) is None
    text = locks.metrics()
    assert 'quorumlock_acquires_total{outcome="contended"} 1\n' in text
    assert text.endswith("\n") and "quorumlock_node_round_trip_seconds" in text


@pytest.mark.short_ttl
def test_break_lock(locks, name, caplog):
    lock = locks.acquire(name, ttl=1).get()
    locks.break_lock(name, locks.inspect(name).holder, by="the test")
    assert lock.wait_lost(30)
    assert "by the test" in caplog.text


def test_the_options_reach_the_library(locks, name):
    for option, value in (("max_backlog", 1), ("client_name", "a b"), ("retry_delay", 61)):
        with pytest.raises(quorumlock.InvalidArgument, match=option):
            quorumlock.connect("memory:", **{option: value})
    with pytest.raises(quorumlock.InvalidArgument, match="every"):
        locks.acquire(name, renew_every=29).get()
    with locks.try_acquire(name, fence=False) as lock:
        assert lock.fence == 0
