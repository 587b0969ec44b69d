"""rlock() as the lock of a threading.Condition."""

import asyncio
import threading
from concurrent.futures import ThreadPoolExecutor

import pytest
from conftest import eventually

import quorumlock
from quorumlock._holds import holds_of


@pytest.fixture
def pool():
    with ThreadPoolExecutor(4) as pool:
        yield pool


def notify(condition, sent):
    with condition as lock:
        sent.append(lock.fence)
        condition.notify()


@pytest.mark.parametrize("depth", [1, 2, 5])
def test_wait_gives_up_all_levels_and_restores_them(locks, name, pool, depth):
    mutex, sent = locks.rlock(name), []
    condition = threading.Condition(mutex)
    with condition as lock:
        before = lock.fence
        for _ in range(depth - 1):
            assert condition.acquire()
        pool.submit(notify, condition, sent)
        assert condition.wait_for(lambda: sent, 30)
        assert before < sent[0] < lock.fence == mutex.current.fence
        for _ in range(depth - 1):
            condition.release()
        assert lock.held() and mutex.owned()
        assert pool.submit(mutex.acquire, False).result() is False
    assert not lock.held() and not mutex.locked()
    with pytest.raises(RuntimeError, match="not acquired"):
        mutex.release()


def test_a_wait_that_times_out_restores_the_holds_of_every_rlock_of_the_name(locks, name):
    outer, inner = locks.rlock(name), locks.rlock(name)
    condition = threading.Condition(inner)
    with outer:
        with locks.rlock(name), condition:
            assert condition.wait(0) is False and condition.wait(0.01) is False
            assert outer.owned() and inner.owned()
        assert outer.owned() and not inner.owned()
    assert not outer.locked()


def test_the_sweeper_spares_a_waiters_hold_whose_mutex_is_gone(locks, name, pool):
    mutex, sent = locks.rlock(name), []
    condition = threading.Condition(mutex)

    def sweep_and_notify():
        with condition:
            holds_of(mutex._connect())._check_owners(name)
            notify(condition, sent)

    assert locks.rlock(name).acquire()
    with condition:
        pool.submit(sweep_and_notify)
        assert condition.wait_for(lambda: sent, 30)
    assert mutex.held() and pool.submit(mutex.acquire, False).result() is False
    locks.rlock(name).release()
    assert not mutex.locked()


def test_the_sweeper_ends_such_a_hold_after_wait_has_failed(locks, servers, name):
    mutex = locks.rlock(name)
    condition = threading.Condition(mutex)
    assert locks.rlock(name).acquire()
    with pytest.raises(quorumlock.LockLost), condition as lock:
        eventually(lambda: lock.votes == 3)
        servers.forget(name)
        condition.wait()
    eventually(lambda: not holds_of(mutex._connect()).of(name))


def test_waiters_take_turns(locks, name, pool):
    condition, order = threading.Condition(locks.rlock(name)), []

    def work(number):
        for _ in range(5):
            with condition, condition:
                assert condition.wait_for(lambda: len(order) % 4 == number, 30)
                order.append(number)
                condition.notify_all()

    list(pool.map(work, [3, 2, 1, 0]))
    assert order == [0, 1, 2, 3] * 5


def test_only_the_holder_may_wait_or_notify(locks, name, pool):
    condition = threading.Condition(locks.rlock(name))
    for call in condition.notify, condition.notify_all, condition.wait:
        with pytest.raises(RuntimeError, match="un-acquired"):
            call()
        with condition, pytest.raises(RuntimeError, match="un-acquired"):
            pool.submit(call).result()


def test_any_thread_may_still_notify_under_a_plain_lock(locks, name, pool):
    condition = threading.Condition(locks.lock(name))
    with condition:
        pool.submit(condition.notify).result()
        assert condition.wait(0) is False


@pytest.mark.short_ttl
def test_a_known_loss_fails_wait_and_notify(locks, name):
    condition = threading.Condition(locks.rlock(name, ttl=3))
    with pytest.raises(quorumlock.LockLost), condition as lock:
        locks.break_lock(name, locks.inspect(name).holder, "a test")
        assert lock.wait_lost(30)
        for call in condition.notify, condition.wait:
            with pytest.raises(quorumlock.LockLost):
                call()
    with condition as lock:
        assert lock.held()


def test_a_loss_that_the_release_finds_fails_wait_and_spares_the_next_holder(locks, servers, name, pool):
    mutex, taken, done = locks.rlock(name), threading.Event(), threading.Event()
    condition = threading.Condition(mutex)

    def hold():
        with condition as lock:
            taken.set()
            return done.wait(30) and lock.held()

    with pytest.raises(quorumlock.LockLost), condition as lock, condition:
        eventually(lambda: lock.votes == 3)
        servers.forget(name)
        with pytest.raises(quorumlock.LockLost):
            condition.wait()
        holder = pool.submit(hold)
        assert taken.wait(30) and not mutex.held()
    done.set()
    assert holder.result()


def test_a_wait_that_cannot_acquire_again_spares_the_holder(servers, name, pool):
    with quorumlock.connect(servers.uris) as locks:
        condition, done = threading.Condition(locks.rlock(name)), threading.Event()

        def close_while_holding():
            with condition as lock:
                condition.notify()
                locks.close()
                return done.wait(30) and lock.held()

        with pytest.raises(quorumlock.Closed), condition, condition:
            holder = pool.submit(close_while_holding)
            condition.wait(30)
        done.set()
        assert holder.result()


@pytest.mark.short_ttl
def test_a_loss_after_a_wait_still_cancels_an_async_block(locks, name):
    async def work():
        mutex = locks.rlock(name, ttl=3)
        async with mutex:
            threading.Condition(mutex).wait(0)
            locks.break_lock(name, locks.inspect(name).holder, "a test")
            await asyncio.sleep(30)
            pytest.fail("the block was not cancelled")

    with pytest.raises(quorumlock.LockLost):
        asyncio.run(work())
