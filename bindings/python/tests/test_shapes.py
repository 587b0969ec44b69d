"""lock(), rlock(), the decorator and elections."""

import asyncio
import queue
import threading
import time
from concurrent.futures import ThreadPoolExecutor

import pytest
from conftest import eventually, run_python

import quorumlock


def in_thread(function, *arguments):
    with ThreadPoolExecutor(1) as pool:
        return pool.submit(function, *arguments).result()


def test_lock_has_the_shape_of_threading_lock(locks, name):
    mutex = locks.lock(name)
    assert mutex.acquire() is True
    assert mutex.locked() and mutex.held() and mutex.current.fence > 0
    assert mutex.acquire(blocking=False) is False
    assert in_thread(mutex.acquire, True, 0.05) is False
    assert not in_thread(mutex.held)
    with pytest.raises(RuntimeError, match="not acquired"):
        in_thread(locks.lock(name).release)
    in_thread(mutex.release)
    assert not mutex.locked() and not mutex.held
    with pytest.raises(RuntimeError, match="not acquired"):
        mutex.release()
    with pytest.raises(ValueError, match="non-blocking"):
        mutex.acquire(False, 1)


@pytest.mark.parametrize("kind", ["lock", "rlock"])
def test_a_timed_acquire_never_gives_up_early(locks, servers, name, kind):
    with quorumlock.connect(servers.uris) as other, other.acquire(name, wait=30):
        mutex = getattr(locks, kind)(name)
        assert mutex.locked()
        for timeout in 0.05, 0.0001, 0.005, 0.01, 0.0105, 0.05:
            began = time.perf_counter()
            assert mutex.acquire(timeout=timeout) is False
            assert time.perf_counter() - began >= timeout


def test_threads_share_a_mutex(locks, name):
    mutex, fences = locks.lock(name), []

    def work(_):
        with mutex as lock:
            fences.append(lock.fence)

    with ThreadPoolExecutor(4) as pool:
        list(pool.map(work, range(40)))
    assert fences == sorted(set(fences)) and len(fences) == 40


def test_a_former_holder_does_not_release_the_next_one(locks, servers, name):
    mutex = locks.lock(name)
    with ThreadPoolExecutor(1) as other:
        mutex.acquire()
        servers.forget(name)
        assert other.submit(mutex.acquire).result()
        with pytest.raises(quorumlock.LockLost):
            mutex.release()
        assert other.submit(mutex.held).result()


def test_rlock_is_reentrant_for_its_thread_only(locks, name):
    mutex = locks.rlock(name)
    with mutex as outer:
        with locks.rlock(name) as inner:
            assert inner is outer
        assert outer.held() and not in_thread(mutex.acquire, False)
        with pytest.raises(RuntimeError):
            in_thread(mutex.release)
    assert not mutex.locked()


@pytest.mark.short_ttl
def test_a_lost_rlock_cannot_be_entered_again(locks, servers, name):
    mutex = locks.rlock(name, ttl=1)
    with pytest.raises(quorumlock.LockLost), mutex as lock:
        servers.forget(name)
        lock.wait_lost()
        with mutex:
            pytest.fail("another client may hold it")


def test_rlock_belongs_to_a_task(locks, name):
    mutex, steps = locks.rlock(name), []

    async def work(who):
        async with mutex, mutex:
            steps.append(who)
            await asyncio.sleep(0.01)
            steps.append(who)

    async def main():
        await asyncio.gather(work(1), work(2))

    asyncio.run(main())
    assert steps in ([1, 1, 2, 2], [2, 2, 1, 1])


def test_the_decorator(locks, name):
    @locks.locked(lambda order: f"{name}:{order}")
    def holder(order):
        """Its documentation."""
        return locks.inspect(f"{name}:{order}").holder

    @locks.locked(name)
    async def aholder():
        await asyncio.sleep(0)
        return (await locks.ainspect(name)).holder

    assert holder(order=7) and holder(7) and holder.__doc__ == "Its documentation."
    assert asyncio.run(aholder())
    with locks.acquire(f"{name}:7"), pytest.raises(quorumlock.Contended):
        holder(7)


def test_the_decorator_refuses_work_that_would_run_after_the_release(locks, name):
    def generator():
        yield

    with pytest.raises(TypeError, match="generator"):
        locks.locked(name)(generator)
    with pytest.raises(TypeError, match="generator"):
        locks.locked(name)(lambda: (each for each in "ab"))()
    with pytest.raises(TypeError, match="awaitable"):
        locks.locked(name)(lambda: asyncio.sleep(0))()
    with pytest.raises(TypeError, match="needs the name"):
        locks.locked(print)("without a name")
    with pytest.raises(TypeError, match="decorator"):
        bool(locks.locked(name))


@pytest.mark.short_ttl
def test_one_process_leads_at_a_time(locks, servers, name):
    news = queue.SimpleQueue()
    with locks.elect(name, 1, on_elected=news.put, on_lost=lambda: news.put("lost")) as first:
        term = news.get(timeout=30)
        assert first.leads() and first.term == term
        servers.forget(name)
        assert news.get(timeout=30) == "lost"
        assert (term := news.get(timeout=30)) > 0
        second, third = locks.elect(name), locks.elect(name)
        assert not second.wait_elected(0.05) and not second.leads and second.term == 0
        third.resign()
    assert second.wait_elected() and second.term > term and not first
    second.resign()
    assert news.empty() and not third.wait_elected()
    eventually(lambda: all(each.name != "quorumlock-election" for each in threading.enumerate()))
    assert locks.inspect(name).holder is None


def test_an_election_reports_why_it_ended(locks, name, caplog):
    with pytest.raises(quorumlock.InvalidArgument, match="ttl"):
        locks.elect(name, ttl=90_000).wait_elected()
    locks.elect(name, on_elected=lambda term: 1 / 0)
    eventually(lambda: "ZeroDivisionError" in caplog.text)
    with locks.acquire(name, wait=30):
        pass
    with pytest.raises(TypeError, match="async with"):
        locks.elect(name, on_lost=asyncio.sleep)


def test_a_leader_keeps_the_lock_until_its_loop_has_stopped(locks, name):
    news = queue.SimpleQueue()

    def lead(term, stop):
        news.put(term)
        assert stop.wait(30)
        news.put(locks.try_acquire(name))

    with locks.elect(name, on_term=lead):
        assert news.get(timeout=30) > 0
    assert news.get_nowait() is None and locks.inspect(name).holder is None


def test_a_forked_child_learns_that_the_election_is_its_parents(servers, name):
    code = """
        import os, sys, quorumlock
        locks = quorumlock.connect(restart_guard="off")
        election = locks.elect(sys.argv[1])
        assert election.wait_elected()
        if os.fork() == 0:
            print(election.leads(), election.term, election.wait_elected(0.01))
            try:
                election.wait_elected()
            except quorumlock.Closed as error:
                print("post_fork" in str(error))
            election.resign()
            print(locks.elect(sys.argv[1] + " own").wait_elected())
        else:
            os.wait()
            print(election.leads())
    """
    printed, errors = run_python(code, name)
    assert printed.split() == ["False", "0", "False", "True", "True", "True"]
    assert errors.count("can never lead") == 1
