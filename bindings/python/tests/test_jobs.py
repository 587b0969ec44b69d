"""What a job gets, run keys, and the history."""

import asyncio
import threading
from concurrent.futures import ThreadPoolExecutor
from functools import partial

import pytest

import quorumlock


def test_only_a_function_that_asks_for_the_lock_gets_it(locks, name):
    def required(its_lock):
        seen.append(its_lock.held() and its_lock.fence > 0)

    def named(day="today", lock=None):
        seen.append(day == "today" and lock.held())

    def optional(day=None, *more):
        seen.append(day is None and not more)

    seen = []
    for function in (required, named, optional, partial(optional, None), dict):
        assert locks.once(name, 60, function, again=True).ran
    assert seen == [True] * 4


def test_a_watch_of_the_lock_ends_with_the_job(locks, name):
    def job(lock):
        watch.append(threading.Thread(target=lambda: lost.append(lock.wait_lost(30))))
        watch[0].start()
        with pytest.raises(RuntimeError, match="already"), lock:
            pytest.fail("the end of this block would release the lock")

    watch, lost = [], []
    locks.once(name, 60, job)
    watch[0].join(20)
    assert lost == [False]


@pytest.mark.short_ttl
def test_a_loss_cancels_an_asyncio_job(locks, servers, name):
    async def job():
        servers.forget(name)
        await asyncio.sleep(30)

    with pytest.raises(quorumlock.LockLost, match=name) as lost:
        asyncio.run(locks.aonce(name, 60, job, ttl=1))
    assert isinstance(lost.value.__cause__, asyncio.CancelledError)
    assert locks.job_history(name).failing


def test_a_job_runs_once_for_each_key_whatever_it_returns(locks, name):
    ran = [locks.once(name, 60, lambda: False, run_key=key).ran for key in "aba"]
    assert ran == [True, True, False]
    history = asyncio.run(locks.ajob_history(name))
    assert [(run.run_key, run.outcome) for run in history.runs] == [
        ("b", "succeeded"),
        ("a", "succeeded"),
    ]
    assert history.last_success.run_key == "b" and history.last_failure is None
    with pytest.raises(quorumlock.InvalidArgument, match="run_key"):
        locks.once(name, 60, print, run_key="")


def test_a_job_that_would_not_run_is_refused(locks, name):
    def generator():
        yield

    for wrong in (generator, None):
        with pytest.raises(TypeError):
            locks.once(name, 60, wrong)
    assert locks.job_history(name).runs == []


def test_errors_name_the_lock(locks, name):
    with locks.acquire(name), pytest.raises(quorumlock.Contended, match=f"^{name}: "):
        locks.once(name, 60, print, wait=0)
    with locks.acquire(name, wait=30), pytest.raises(quorumlock.Contended, match="option wait"):
        locks.acquire(name).get()


def test_different_keys_run_side_by_side(locks, name):
    together = threading.Barrier(3, timeout=30)

    def run(key):
        return locks.once(name, 60, together.wait, run_key=key, parallel=True).ran

    with ThreadPoolExecutor(6) as pool:
        assert sum(pool.map(run, "abcabc")) == 3
    with pytest.raises(quorumlock.InvalidArgument, match="needs a run key"):
        asyncio.run(locks.aonce(name, 60, print, parallel=True))
