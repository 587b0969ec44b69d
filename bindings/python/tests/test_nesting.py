"""A caller that waits without a limit for its own lock gets one warning. No other caller does."""

import asyncio
import contextlib
import contextvars
import itertools
import threading
import warnings
from concurrent.futures import ThreadPoolExecutor

import pytest

import quorumlock


@pytest.fixture
def locks():
    with quorumlock.connect("memory:") as locks:
        yield locks


@pytest.fixture
def warnings_of_wait(locks, monkeypatch):
    """Calls the function, and interrupts it when it begins to wait."""

    class Waits(BaseException):
        pass

    def wait(connection, ticket, timeout=-1):
        ticket.free()
        raise Waits

    async def wait_async(connection, ticket):
        wait(connection, ticket)

    def run(function):
        with warnings.catch_warnings(record=True) as caught, monkeypatch.context() as patch, pytest.raises(Waits):
            warnings.simplefilter("always")
            patch.setattr(type(locks._connect()), "wait", wait)
            patch.setattr(type(locks._connect()), "wait_async", wait_async)
            result = function()
            result.send(None)  # A coroutine runs in the caller's task.
        assert all("you hold the lock 'a'" in str(each.message) and each.filename == __file__ for each in caught)
        return len(caught)

    return run


def under(block, work):
    with block:
        return work()


async def aunder(block, work):
    async with block:
        return await work()


WAYS = {
    "lock": lambda locks, work: under(locks.lock("a"), work),
    "rlock": lambda locks, work: under(locks.rlock("a"), work),
    "acquire": lambda locks, work: under(locks.acquire("a", wait=None), work),
    "get": lambda locks, work: under(locks.acquire("a", wait=float("inf")).get(), work),
    "several": lambda locks, work: under(locks.acquire(["a", "b" + work.__name__], wait=None), work),
    "locked": lambda locks, work: locks.locked("a", wait=None)(work)(),
    "job": lambda locks, work: locks.once("a", 60, work, wait=None),
}
ASYNC_WAYS = {
    "lock": lambda locks, work: aunder(locks.lock("a"), work),
    "acquire": lambda locks, work: aunder(locks.acquire("a", wait=None), work),
    "locked": lambda locks, work: locks.locked("a", wait=None)(work)(),
}
JOINS = {("lock", "rlock"), ("rlock", "rlock")}


@pytest.mark.parametrize("outer, inner", [p for p in itertools.product(WAYS, WAYS) if p not in JOINS])
def test_a_nested_wait_warns_once(locks, warnings_of_wait, outer, inner):
    def work():
        counts.append(warnings_of_wait(lambda: WAYS[inner](locks, dict)))

    counts = []
    WAYS[outer](locks, work)
    assert counts == [1]


@pytest.mark.parametrize("outer, inner", list(itertools.product(ASYNC_WAYS, ASYNC_WAYS)))
def test_only_the_task_that_holds_the_lock_is_warned(locks, warnings_of_wait, outer, inner):
    async def wait():
        return warnings_of_wait(lambda: ASYNC_WAYS[inner](locks, wait))

    async def work():
        return await wait(), await asyncio.ensure_future(wait())

    assert asyncio.run(ASYNC_WAYS[outer](locks, work)) == (1, 0)


@pytest.mark.parametrize("held, wanted, count", [
    ([{"shared": True}], {"shared": True}, 0),
    ([{"shared": True}], {}, 1),
    ([{}], {"shared": True}, 1),
    ([{"slots": 2}], {"slots": 2}, 0),
    ([{"slots": 2}], {"slots": 2, "permits": 2}, 1),
    ([{"slots": 2}, {"slots": 2}], {"slots": 2}, 1),
    ([{"slots": 3, "permits": 2}], {"slots": 3}, 0),
    ([{"slots": 2, "permits": 2}], {"slots": 2}, 1),
    ([{"slots": 1}], {}, 0),
    ([{}], {"slots": 1}, 0),
    ([{}], {"wait": 3600}, 0),
])
def test_only_a_lock_that_is_in_the_way_warns(locks, warnings_of_wait, held, wanted, count):
    with contextlib.ExitStack() as stack:
        for options in held:
            stack.enter_context(locks.acquire("a", **options))
        assert warnings_of_wait(locks.acquire("a", **{"wait": None, **wanted}).get) == count


@pytest.mark.parametrize("outer, inner, count", [
    ({}, {}, 1),
    ({}, {"wait": 3600}, 0),
    ({"run_key": "1", "parallel": True}, {}, 1),
    ({"run_key": "1", "parallel": True}, {"run_key": "2", "parallel": True}, 0),
])
def test_a_job_inside_its_own_run_warns(locks, warnings_of_wait, outer, inner, count):
    async def job():
        counts.append(warnings_of_wait(lambda: locks.aonce("a", 60, dict, **{"wait": None, **inner})))

    counts = []
    asyncio.run(locks.aonce("a", 60, job, **outer))
    assert counts == [count]


def test_a_downgraded_writer_is_a_reader(locks, warnings_of_wait):
    with locks.acquire("a") as lock:
        lock.downgrade()
        with locks.acquire("a", shared=True, wait=None):
            pass
        assert warnings_of_wait(locks.acquire("a", wait=None).get) == 1


def test_a_lock_that_is_not_the_callers_does_not_warn(locks, warnings_of_wait):
    def count():
        return warnings_of_wait(locks.acquire("a", wait=None).get)

    with ThreadPoolExecutor(1) as pool:
        with locks.acquire("a"):
            assert pool.submit(count).result() == 0
            assert pool.submit(contextvars.copy_context().run, count).result() == 0
            assert contextvars.Context().run(count) == 0  # Another request on this thread.
        passed_on = locks.acquire("a", wait=None).get()
        assert count() == 0
        pool.submit(passed_on.__enter__).result()
        assert count() == 0
        passed_on.release()
    for give_up in (quorumlock.Lock.release, lambda lock: locks.adopt(lock.hand_over()).get().release()):
        with locks.acquire("a", wait=None) as lock:
            give_up(lock)
            assert count() == 0
    with quorumlock.connect("memory:", prefix="other:") as other, other.acquire("a"):
        assert count() == 0


def test_a_job_that_continues_without_its_caller_does_not_warn(locks, warnings_of_wait):
    def job():
        submitted = pool.submit(lambda: begun.set() or finish.wait(30))
        assert begun.wait(30)
        asyncio.get_running_loop().call_soon(asyncio.current_task().cancel)
        return submitted

    async def main():
        with pytest.raises(asyncio.CancelledError):
            await locks.aonce("a", 60, job)
        return warnings_of_wait(lambda: aunder(locks.acquire("a", wait=None), None))

    begun, finish = threading.Event(), threading.Event()
    with ThreadPoolExecutor(1) as pool:
        try:
            assert asyncio.run(main()) == 0
        finally:
            finish.set()


@pytest.mark.parametrize("wait", [
    lambda locks: locks.acquire("a", wait=None).get(),
    lambda locks: locks.lock("a").acquire(timeout=float("inf")),
    lambda locks: locks.once("a", 60, dict, wait=None),
])
def test_a_wait_for_your_own_lock_raises_if_warnings_are_errors(locks, wait):
    with locks.acquire("a"), pytest.raises(RuntimeWarning, match="you hold"):
        wait(locks)


def test_a_warning_that_is_an_error_leaves_no_waiter(locks):
    with locks.lock("a"), pytest.raises(RuntimeWarning) as kept:
        locks.lock("a").acquire()
    with locks.acquire("a", wait=20):
        assert "you hold" in str(kept.value)


def test_memory_does_not_grow_with_the_number_of_names(locks, warnings_of_wait):
    def use_many():
        with locks.acquire("a"):
            for i in range(200):
                with locks.acquire(f"a{i}"), locks.lock(f"b{i}"), locks.acquire(f"c{i}", slots=2):
                    locks.once(f"d{i}", 60, dict)
                locks.acquire(f"e{i}").get().__enter__()
            assert warnings_of_wait(locks.acquire("a", wait=None).get) == 1
        return len(quorumlock._nesting._caller.get().locks)

    assert contextvars.Context().run(use_many) < 50
