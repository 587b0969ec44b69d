"""Who owns a lock, and what happens when that owner or its work fails."""

import asyncio
import contextlib
import contextvars
import gc
import queue
import signal
import sys
import threading
import time
import warnings
from concurrent.futures import CancelledError, Future, ThreadPoolExecutor

import anyio.to_thread
import pytest
from conftest import eventually

import quorumlock


def in_new_thread(function):
    thread = threading.Thread(target=function)
    thread.start()
    thread.join()


def wait_until_free(locks, name):
    eventually(lambda: locks.inspect(name).holder is None)


def test_an_rlock_spans_the_jobs_of_one_thread(locks, name):
    def step():
        with locks.rlock(name) as lock:
            return lock

    async def main():
        loop = asyncio.get_running_loop()
        with contextlib.ExitStack() as stack:
            outer = await loop.run_in_executor(pool, stack.enter_context, mutex)
            assert await loop.run_in_executor(pool, step) is outer
            await loop.run_in_executor(pool, stack.close)

    mutex = locks.rlock(name)
    with ThreadPoolExecutor(1) as pool:
        assert pool.submit(mutex.acquire).result()
        assert pool.submit(mutex.acquire, False).result()
        pool.submit(mutex.release).result()
        assert pool.submit(step).result().held() and not mutex.acquire(False)
        pool.submit(mutex.release).result()
        asyncio.run(main())
    assert not mutex.locked()


@pytest.mark.parametrize("run", [anyio.to_thread.run_sync, asyncio.to_thread])
def test_the_next_request_on_a_pool_thread_does_not_enter(locks, name, run):
    @contextlib.contextmanager
    def dependency():
        with locks.rlock(name):
            yield threading.get_ident()

    async def main():
        asyncio.get_running_loop().set_default_executor(ThreadPoolExecutor(1))
        async with locks.rlock(name + " earlier"):  # The requests inherit this context.
            request = dependency()
            thread = await run(request.__enter__)
            second = await run(lambda: (threading.get_ident(), locks.rlock(name).acquire(False)))
            assert second == (thread, False)
            request.__exit__(None, None, None)

    asyncio.run(main())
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

    asyncio.run(task())
    for kind in (locks.lock, locks.rlock):
        wait_until_free(locks, name)
        in_new_thread(kind(name).acquire)
    wait_until_free(locks, name)
    assert caplog.text.count("the lock is released") == 3


def test_another_thread_may_release_within_a_ttl(locks, name, caplog):
    mutex = locks.lock(name)
    in_new_thread(mutex.acquire)
    assert not mutex.acquire(timeout=1.2)
    mutex.release()
    assert not mutex.locked() and "has ended" not in caplog.text


@pytest.mark.short_ttl
def test_a_mutex_that_the_program_can_reach_stays_held(locks, name, caplog):
    def dependency():
        with locks.lock(names[0], ttl=2):
            yield

    def by_name(i):
        return locks.lock(names[i], ttl=2)

    async def main():
        request, stack = dependency(), contextlib.AsyncExitStack()
        in_new_thread(request.__next__)
        await asyncio.gather(stack.enter_async_context(by_name(1)))
        passed_on, in_pool, reentrant = by_name(2), by_name(3), locks.rlock(names[4], ttl=2)
        in_new_thread(passed_on.acquire)
        pool.submit(lambda: in_pool.acquire() and None).result()
        in_new_thread(reentrant.acquire)
        assert contextvars.Context().run(by_name(5).acquire)
        kept = []
        in_new_thread(lambda: kept.append(by_name(6).__enter__()))

        await asyncio.to_thread(eventually, lambda: caplog.text.count("stays held") == 4)
        assert locks.acquire(name, ttl=2, renew=False).get().wait_lost(30)
        assert [each for each in names if not locks.inspect(each).holder] == []
        assert caplog.text.count("stays held") == 4
        assert list(request) == []
        await stack.aclose()
        for each in (passed_on, in_pool, by_name(5), kept[0]):
            each.release()

    names = [f"{name}{i}" for i in range(7)]
    with ThreadPoolExecutor(1) as pool:
        asyncio.run(main())
    for each in names:
        wait_until_free(locks, each)


def test_an_acquire_costs_the_same_however_many_are_held():
    def lines_of_one_cycle():
        lines = 0

        def count(frame, event, argument):
            nonlocal lines
            lines += 1
            return count

        mutex = locks.lock("counted")
        sys.settrace(count)
        try:
            with mutex:
                pass
        finally:
            sys.settrace(None)
        return lines

    with quorumlock.connect("memory:") as locks, contextlib.ExitStack() as stack:
        stack.enter_context(locks.lock("first"))
        few = min(lines_of_one_cycle() for _ in range(5))
        for i in range(1000):
            stack.enter_context(locks.lock(str(i)))
        variables = len(contextvars.copy_context())
        assert min(lines_of_one_cycle() for _ in range(50)) <= few
        assert len(contextvars.copy_context()) <= variables + 1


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


def test_a_job_waits_for_a_future_that_runs(locks, name):
    def work():
        time.sleep(1.5)
        raise ArithmeticError

    with ThreadPoolExecutor(2) as pool, pytest.raises(ArithmeticError):
        pool.submit(locks.once, name, 60, lambda: pool.submit(work)).result()


@pytest.mark.parametrize("in_asyncio", [False, True])
@pytest.mark.parametrize("outcome", ["succeeded", "failed"])
def test_a_job_may_return_a_future_of_its_own_pool(locks, name, caplog, in_asyncio, outcome):
    def work(lock):
        held.append(lock.held())
        assert outcome == "succeeded"

    def once(key):
        given = (name, 60, lambda lock: pool.submit(work, lock))
        if in_asyncio:
            return asyncio.run(locks.aonce(*given, run_key=key))
        return locks.once(*given, run_key=key)

    held, queued = [], threading.Event()
    with ThreadPoolExecutor(1) as pool:
        pool.submit(queued.wait)
        first, same_key, other_key = (pool.submit(once, key) for key in "aab")
        queued.set()
        assert first.result(30).ran and not same_key.result(30).ran
        with pytest.raises(quorumlock.Contended, match="another pool"):
            other_key.result(30)
    assert held == [True] and [run.outcome for run in locks.job_history(name).runs] == [outcome]
    assert ("AssertionError" in caplog.text) == (outcome == "failed")


@pytest.mark.parametrize("in_asyncio", [False, True])
def test_a_job_on_a_pool_thread_waits_for_a_busy_other_pool(locks, name, in_asyncio):
    def once():
        given = (name, 60, lambda: workers.submit(lambda: 1 / 0))
        return asyncio.run(locks.aonce(*given)) if in_asyncio else locks.once(*given)

    with ThreadPoolExecutor(1) as workers, ThreadPoolExecutor(1) as callers:
        workers.submit(time.sleep, 3)
        call = callers.submit(once)
        callers.submit(int)
        with pytest.raises(ZeroDivisionError):
            call.result(30)


@pytest.mark.parametrize("limit", ["task", "same task"])
@pytest.mark.parametrize("way", ["to_thread", "executor", "anyio"])
def test_a_mutex_that_comes_after_its_timeout_is_released(locks, name, way, limit):
    async def request():
        mutex = locks.lock(name)
        if way == "to_thread":
            await asyncio.to_thread(mutex.acquire)
        elif way == "executor":
            await asyncio.get_running_loop().run_in_executor(None, lambda: mutex.acquire())
        else:
            await anyio.to_thread.run_sync(mutex.acquire, abandon_on_cancel=True)

    async def main():
        async with locks.acquire(name):
            if limit == "task":
                with pytest.raises(asyncio.TimeoutError):
                    await asyncio.wait_for(request(), 1)
            else:
                with anyio.move_on_after(1):
                    await request()
        async with locks.acquire(name, wait=20):
            pass

    asyncio.run(main())


def test_a_mutex_that_a_cancelled_task_gets_while_its_loop_is_busy_is_released(locks, name):
    started, cancelled = threading.Event(), threading.Event()

    async def request():
        mutex = locks.lock(name)
        await asyncio.to_thread(lambda: (started.set(), cancelled.wait(), mutex.acquire()))

    async def main():
        asyncio.get_running_loop().set_default_executor(pool := ThreadPoolExecutor(1))
        task = asyncio.create_task(request())
        await asyncio.sleep(0)
        assert started.wait(30)  # Otherwise the cancellation would keep the thread from acquiring.
        task.cancel()
        cancelled.set()
        pool.submit(int).result()  # Blocks the loop until the thread has the lock.
        await asyncio.wait([task])
        del task
        async with locks.acquire(name, wait=20):
            pass

    asyncio.run(main())


@pytest.mark.parametrize("thread_is_first", [False, True])
def test_a_mutex_that_a_task_has_received_from_a_thread_stays_held(locks, name, thread_is_first):
    class Pool(ThreadPoolExecutor):
        def submit(self, *arguments):
            future = super().submit(*arguments)
            if thread_is_first:
                future.result()
            return future

    async def start_up():
        mutex = locks.lock(name)
        assert await asyncio.to_thread(mutex.acquire)

    async def main():
        asyncio.get_running_loop().set_default_executor(Pool())
        await asyncio.create_task(start_up())
        await asyncio.sleep(2)
        assert locks.lock(name).locked()

    asyncio.run(main())


def test_a_mutex_that_a_thread_acquires_for_a_working_task_stays_held(monkeypatch):
    async def in_a_group(acquire):
        async with asyncio.TaskGroup() as group:
            got = group.create_task(asyncio.to_thread(acquire()))
            await asyncio.sleep(0.01)
        return got.result()

    async def shielded(acquire):
        got = asyncio.create_task(anyio.to_thread.run_sync(acquire()))
        with pytest.raises(TimeoutError):
            await asyncio.wait_for(asyncio.shield(got), 0.01)
        timed_out.release()
        return await got

    async def with_anyio(acquire):
        return await anyio.to_thread.run_sync(acquire(), abandon_on_cancel=True)

    async def read_after_a_timeout(acquire):
        got = pool.submit(acquire())
        while not got.running():
            await asyncio.sleep(0.01)
        with pytest.raises(TimeoutError):
            await asyncio.wait_for(asyncio.wrap_future(got), 0.01)
        timed_out.release()
        while not got.done():
            await asyncio.sleep(0.01)
        return got.result()

    async def on_a_thread_that_ends(acquire):
        with ThreadPoolExecutor() as own:
            return await asyncio.get_running_loop().run_in_executor(own, acquire())

    async def made_on_a_thread_that_ends(acquire):
        return await on_a_thread_that_ends(lambda: lambda: acquire()())

    async def main():
        primaries = [await locks.acquire(name) for name in ways]
        standbys = asyncio.gather(*(way(lambda name=name: locks.lock(name).acquire) for name, way in ways.items()))
        for _ in range(2):
            await timed_out.acquire()
        await asyncio.sleep(0.1)
        for each in primaries:
            await each.arelease()
        assert all(await standbys)
        for _ in range(2):  # Each of these releases shows that the package has looked for abandoned locks.
            gc.collect()
            await asyncio.to_thread(in_new_thread, lambda: locks.lock("abandoned").acquire())
            await asyncio.to_thread(wait_until_free, locks, "abandoned")
        assert [name for name in ways if not (await locks.ainspect(name)).holder] == []

    monkeypatch.setattr(quorumlock._holds, "_SWEEP_SECONDS", 0.02)
    ways = (in_a_group, shielded, with_anyio, read_after_a_timeout, on_a_thread_that_ends, made_on_a_thread_that_ends)
    ways, timed_out = {each.__name__: each for each in ways}, asyncio.Semaphore(0)
    with quorumlock.connect("memory:") as locks, ThreadPoolExecutor() as pool:
        asyncio.run(main())


def test_a_cancelled_future_fails_the_run(locks, name):
    (future := Future()).cancel()
    with pytest.raises(CancelledError):
        locks.once(name, 60, lambda: future)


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
        make = locks.lock
        make(name)
    assert not caught
