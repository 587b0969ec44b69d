"""Who owns a lock, and what happens when that owner or its work fails."""

import asyncio
import contextlib
import contextvars
import queue
import signal
import sys
import threading
import warnings
from concurrent.futures import ThreadPoolExecutor

import anyio.to_thread
import pytest
from conftest import eventually

import quorumlock


def in_new_thread(function):
    thread = threading.Thread(target=function)
    thread.start()
    thread.join()


def until_the_loop_waits(loop):
    return asyncio.run_coroutine_threadsafe(asyncio.sleep(0, True), loop).result()


def wait_until_free(locks, name):
    eventually(lambda: locks.inspect(name).holder is None)


@pytest.mark.parametrize("kind", ["lock", "rlock"])
def test_the_next_job_on_a_pool_thread_does_not_enter(locks, name, kind):
    @contextlib.contextmanager
    def dependency():
        with getattr(locks, kind)(name):
            yield

    request = dependency()
    with ThreadPoolExecutor(1) as pool:
        pool.submit(request.__enter__).result()
        assert not pool.submit(locks.rlock(name).acquire, False).result()
    assert not locks.rlock(name).acquire(timeout=1.2), "the request outlives the pool's thread"
    request.__exit__(None, None, None)
    wait_until_free(locks, name)


def test_another_request_on_the_same_thread_does_not_enter(locks, name):
    mutex, first, second = locks.rlock(name), contextvars.Context(), contextvars.Context()
    assert first.run(mutex.acquire) and first.run(mutex.acquire)
    assert not second.run(mutex.acquire, False)
    mutex.release()
    assert mutex.held()
    mutex.release()
    assert not mutex.locked()


@pytest.mark.parametrize("threaded", [False, True])
def test_a_child_that_waits_for_its_parent_warns(locks, name, caplog, threaded):
    def in_thread():
        with locks.rlock(name):
            pass

    async def in_task():
        async with locks.rlock(name):
            pass

    async def main():
        async with locks.rlock(name):
            child = asyncio.create_task(asyncio.to_thread(in_thread) if threaded else in_task())
            await asyncio.to_thread(eventually, lambda: "neither can continue" in caplog.text)
            assert not child.done()
        await child

    asyncio.run(main())


def test_a_lock_that_nobody_can_release_ends_with_its_owner(locks, name, caplog):
    async def task():
        assert locks.lock(name).acquire(False)

    kept = locks.rlock(name)
    asyncio.run(task())
    for forget in (lambda: locks.lock(name).acquire(), kept.acquire):
        wait_until_free(locks, name)
        in_new_thread(forget)
    wait_until_free(locks, name)
    assert caplog.text.count("the lock is released") == 3


def test_another_thread_may_release_within_a_ttl(locks, name, caplog):
    mutex = locks.lock(name)
    in_new_thread(mutex.acquire)
    assert not mutex.acquire(timeout=1.2)
    mutex.release()
    assert not mutex.locked() and "has ended" not in caplog.text


@pytest.mark.short_ttl
def test_a_lock_expires_after_its_owner_although_the_object_lives(locks, name, caplog):
    def forget(mutex):
        assert mutex.acquire(False)

    def crash(mutex):
        forget(mutex)
        raise ArithmeticError

    def generator(mutex):
        yield forget(mutex)

    async def task(mutex):
        forget(mutex)

    async def through_a_thread(mutex):
        await asyncio.to_thread(lambda: until_the_loop_waits(loop) and mutex.acquire())

    async def gives_up(mutex):
        started = threading.Event()
        async with locks.acquire(mutex.name):
            call = loop.run_in_executor(None, lambda: started.set() or mutex.acquire())
            started.wait()
            with pytest.raises(asyncio.TimeoutError):
                await asyncio.wait_for(call, 0.01)

    async def main():
        in_new_thread(lambda: forget(mutexes[0]))
        in_new_thread(lambda: list(generator(mutexes[1])))
        pool.submit(forget, mutexes[2])
        with pytest.raises(ArithmeticError):
            await asyncio.to_thread(crash, mutexes[3])
        with pytest.raises(ArithmeticError):
            await anyio.to_thread.run_sync(crash, mutexes[7])
        await asyncio.gather(task(mutexes[4]), through_a_thread(mutexes[5]), gives_up(mutexes[6]))
        eventually(lambda: caplog.text.count("the lock is lost") == len(mutexes))

    mutexes = [locks.lock(f"{name}{i}", ttl=2) for i in range(8)]
    with ThreadPoolExecutor(1) as pool, contextlib.closing(asyncio.new_event_loop()) as loop:
        loop.run_until_complete(main())
    for mutex in mutexes:
        wait_until_free(locks, mutex.name)
        with pytest.raises(quorumlock.LockLost, match="had ended"):
            mutex.release()


@pytest.mark.short_ttl
def test_a_late_release_leaves_the_next_holder_alone(locks, name):
    mutex, passed = locks.lock(name, ttl=2), []
    in_new_thread(lambda: mutex.acquire() and passed.append(mutex.current))
    assert passed[0].wait_lost(30) and not passed[0].held()
    assert mutex.acquire()
    with ThreadPoolExecutor(1) as pool, pytest.raises(quorumlock.LockLost):
        pool.submit(mutex.release).result()
    assert mutex.held()
    mutex.release()


@pytest.mark.short_ttl
def test_work_that_continues_elsewhere_keeps_its_lock(locks, name):
    def dependency(mutex):
        assert mutex.acquire()
        try:
            yield
        finally:
            mutex.release()

    async def stream(mutex):
        async with mutex:
            yield

    async def main():
        loop = asyncio.get_running_loop()

        def take(mutex):
            assert until_the_loop_waits(loop) and mutex.acquire()

        request, items = dependency(mutexes[0]), stream(mutexes[1])
        in_new_thread(request.__next__)
        await asyncio.ensure_future(items.__anext__())
        await asyncio.wait_for(asyncio.to_thread(mutexes[2].acquire), 30)
        await asyncio.wait_for(mutexes[3].__aenter__(), 30)
        pool.submit(mutexes[4].acquire).result()
        with ThreadPoolExecutor(1) as brief:
            await loop.run_in_executor(brief, take, mutexes[5])
        await anyio.to_thread.run_sync(take, mutexes[6])
        lock = await asyncio.wait_for(locks.acquire(name, ttl=2), 30)

        in_new_thread((forgotten := locks.lock(f"{name}-forgotten", ttl=3)).acquire)
        wait_until_free(locks, forgotten.name)
        assert lock.held() and [mutex.locked() for mutex in mutexes] == [True] * 7
        assert list(request) == [item async for item in items] == []
        for mutex in mutexes[2:]:
            mutex.release()

    mutexes = [locks.lock(f"{name}{i}", ttl=2) for i in range(7)]
    with ThreadPoolExecutor(1) as pool:
        asyncio.run(main())


@pytest.mark.parametrize("kind", ["lock", "rlock"])
def test_a_signal_handler_may_raise_at_any_call(locks, name, kind):
    mutex, calls_left = getattr(locks, kind)(name), 0

    def interrupt(frame, event, argument):
        nonlocal calls_left
        if frame.f_globals.get("__package__") == "quorumlock" and frame.f_code.co_name[0] != "<":
            calls_left -= 1
            if calls_left == 0:
                signal.default_int_handler(signal.SIGINT, frame)

    for at in range(1, 1000):
        calls_left = at
        with warnings.catch_warnings(), contextlib.suppress(KeyboardInterrupt):
            warnings.simplefilter("ignore")
            sys.settrace(interrupt)
            try:
                with mutex:
                    pass
            finally:
                sys.settrace(None)
        assert not mutex.held()
        wait_until_free(locks, name)
        if calls_left > 0:
            break
    assert 20 < at < 999


def test_a_mutex_works_in_an_exit_stack_and_a_condition(locks, name):
    mutex = locks.lock(name)
    with contextlib.ExitStack() as stack:
        assert stack.enter_context(mutex).held() and mutex.held()
    with (condition := threading.Condition(mutex)):
        assert not condition.wait(0.01) and mutex.held()
    assert not mutex.locked()


def test_a_job_lasts_until_its_futures_are_done(locks, name):
    with ThreadPoolExecutor(1) as pool:
        for job in (lambda: pool.submit(divmod, 1, 0), lambda: [pool.submit(divmod, 1, 0)]):
            with pytest.raises(ZeroDivisionError):
                locks.once(name, 60, job)
            with pytest.raises(ZeroDivisionError):
                asyncio.run(locks.aonce(name, 60, job))
        assert locks.once(name, 60, lambda: pool.submit(divmod, 1, 1)).ran


@pytest.mark.short_ttl
def test_a_loss_and_resign_stop_the_leaders_loop(locks, servers, name):
    news = queue.SimpleQueue()

    def lead(term, stop):
        news.put("leads")
        news.put(stop.wait(30))

    with locks.elect(name, 2, on_term=lead, on_lost=lambda: news.put("lost")):
        assert news.get(timeout=30) == "leads"
        servers.forget(name)
        assert [news.get(timeout=60) for _ in range(3)] == [True, "lost", "leads"]
    assert news.get_nowait() is True


@pytest.mark.short_ttl
def test_a_loss_that_waits_for_on_elected_warns(locks, servers, name, caplog):
    done = threading.Event()
    with locks.elect(name, 2, on_elected=lambda term: done.wait(60)) as election:
        assert election.wait_elected()
        servers.forget(name)
        eventually(lambda: "on_lost waits" in caplog.text)
        done.set()


@pytest.mark.filterwarnings("ignore::pytest.PytestUnhandledThreadExceptionWarning")
def test_a_leader_that_exits_its_thread_resigns(locks, name):
    threads = queue.SimpleQueue()
    locks.elect(name, on_elected=lambda term: sys.exit(threads.put(threading.current_thread())))
    threads.get(timeout=30).join()
    wait_until_free(locks, name)


def test_a_follower_sees_who_leads(locks, servers, name):
    leaders = locks.observe_leader(name)
    assert next(leaders).holder is None
    with quorumlock.connect(servers.uris, label="web-1") as other:
        other.elect(name)
        assert next(leaders).held_by.endswith("(web-1)")
    assert next(leaders).holder is None


def test_a_candidate_rides_out_a_late_password(new_servers, tmp_path, caplog):
    new_servers.command(range(3), "CONFIG", "SET", "requirepass", "new")
    (file := tmp_path / "password").write_text("old")
    uris = [f"{uri}?password_file={file}" for uri in new_servers.uris.split(",")]
    with quorumlock.connect(uris) as locks, locks.elect("late") as election:
        eventually(lambda: "refuse this client" in caplog.text)
        file.write_text("new")
        assert election.wait_elected(90)


def test_the_default_ttl_follows_a_smaller_max_ttl():
    with quorumlock.connect("memory:", max_ttl=8) as locks, locks.elect("leader") as election:
        with locks.lock("mutex"), locks.adopt(locks.acquire("lock").get().hand_over()):
            assert election.wait_elected()
            assert all(locks.inspect(each).remaining <= 8 for each in ("leader", "mutex", "lock"))


def test_strict_refuses_to_leave_a_long_lock_alone():
    with quorumlock.connect("memory:", restart_guard="strict") as locks:
        with locks.acquire(["a", "b"], ttl=300) as lock:
            for leave in (lock.detach, lock.hand_over):
                with pytest.raises(quorumlock.InvalidArgument, match="max_ttl"):
                    leave()
        assert locks.inspect("a").holder is None


def test_warnings_follow_the_filters(locks, name):
    with warnings.catch_warnings(record=True) as caught:
        warnings.simplefilter("ignore")
        locks.lock(name)
    assert not caught
