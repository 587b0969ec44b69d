"""Mutex.owned(), as programs from redis-py use it."""

import asyncio
import os
from concurrent.futures import ThreadPoolExecutor
from unittest import mock

import pytest
from conftest import eventually

import quorumlock
from quorumlock._holds import holds_of


@pytest.fixture(params=["lock", "rlock"])
def make(request, locks, name):
    return lambda: getattr(locks, request.param)(name)


def lose(locks, lock):
    locks.break_lock(lock.name, lock.token, by="test")
    with pytest.raises(quorumlock.LockError):
        lock.extend(60)
    eventually(lambda: not lock.held())


def test_a_refused_nested_call_does_not_own_the_outer_lock(locks, name):
    outer, inner = locks.lock(name), locks.lock(name)
    assert not outer.owned
    assert outer.acquire() and not inner.acquire(blocking=False)
    assert outer.owned() and inner.held() and not inner.owned()
    outer.release()
    assert not outer.owned()


def test_another_thread_or_task_does_not_own_it(make):
    async def in_child_task():
        return mutex.owned()

    async def main():
        async with mutex:
            assert not await asyncio.create_task(in_child_task())
            assert not await asyncio.to_thread(mutex.owned)
            assert mutex.owned()

    mutex = make()
    with mutex, ThreadPoolExecutor(1) as pool:
        assert not pool.submit(mutex.owned).result() and mutex.owned()
    asyncio.run(main())


@pytest.mark.skipif(not hasattr(os, "fork"), reason="needs fork()")
@pytest.mark.filterwarnings("ignore:.*fork:DeprecationWarning")
def test_a_forked_child_does_not_own_it(make):
    mutex = make()
    with mutex:
        if (child := os.fork()) == 0:
            code = 2
            try:
                code = int(mutex.owned())
            finally:
                os._exit(code)
        assert os.waitpid(child, 0)[1] == 0 and mutex.owned()


def test_rlocks_may_be_released_in_any_order(locks, name):
    first, second = locks.rlock(name), locks.rlock(name)
    assert first.acquire() and second.acquire()
    first.release()
    assert second.owned() and not first.owned()
    second.release()
    assert not second.held()


def test_a_lost_lock_needs_no_release(locks, make, name):
    mutex = make()
    holds = holds_of(mutex._connect())
    for _ in range(3):
        assert mutex.acquire(timeout=30) and mutex.owned()
        lose(locks, mutex.current)
        assert not mutex.owned()
    assert len(holds.of(name)) == 1
    del mutex
    eventually(lambda: not holds.of(name))


def test_a_release_still_reports_the_loss(locks, make):
    mutex = make()
    assert mutex.acquire()
    lose(locks, mutex.current)
    assert not mutex.owned()
    with pytest.raises(quorumlock.LockLost):
        mutex.release()


def test_a_block_that_lost_its_rlock_cannot_enter_again(locks, name):
    mutex = locks.rlock(name)
    with pytest.raises(quorumlock.LockLost), mutex as lock:
        lose(locks, lock)
        assert not mutex.owned()
        with pytest.raises(quorumlock.LockLost):
            mutex.acquire()


def test_it_can_be_mocked_with_autospec(locks, name):
    double = mock.create_autospec(quorumlock.Mutex, instance=True)
    double.owned.return_value = False
    assert double.owned() is False
    with mock.patch.object(quorumlock.Mutex, "owned", autospec=True, return_value=True):
        assert locks.lock(name).owned()
