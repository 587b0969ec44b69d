"""The same service in asyncio and uvloop: loss, cancellation, several loops."""

import asyncio
import gc
import sys
import threading

import pytest

import quorumlock

# Windows has no uvloop, and its default is the proactor loop.
if sys.platform == "win32":
    OTHER, new_other_loop = "selector", asyncio.SelectorEventLoop
else:
    import uvloop

    OTHER, new_other_loop = "uvloop", uvloop.new_event_loop


@pytest.fixture(params=[asyncio.new_event_loop, new_other_loop], ids=["asyncio", OTHER])
def run(request):
    """Runs a coroutine in a new event loop."""

    def run(coroutine):
        loop = request.param()
        try:
            return loop.run_until_complete(asyncio.wait_for(coroutine, 20))
        finally:
            loop.close()

    return run


def test_async_with(run, locks, name):
    async def main():
        async with locks.acquire(name) as lock:
            assert lock.held()
            assert await locks.atry_acquire(name) is None
        assert not lock.held()
        lock = await locks.acquire(name)
        await lock.aextend(40)
        await lock.arelease()
        with pytest.raises(quorumlock.NotHeld):
            await lock.arelease()
        with pytest.raises(RuntimeError, match="already"):
            async with locks.acquire(name) as lock, lock:
                pytest.fail("the end of this block would release the lock")
        with pytest.raises(ZeroDivisionError):
            async with locks.acquire(name):
                1 / 0
        assert (await locks.ainspect(name)).holder is None

    run(main())


async def forever():
    await asyncio.gather(asyncio.sleep(3600), asyncio.sleep(3600))


@pytest.mark.short_ttl
def test_losing_the_lock_cancels_the_body(run, locks, servers, name):
    async def main():
        with pytest.raises(quorumlock.LockLost) as error:
            async with locks.acquire(name, ttl=1):
                servers.forget(name)
                await forever()
        assert isinstance(error.value.__cause__, asyncio.CancelledError)
        await asyncio.sleep(0)  # The task was cancelled only once.
        assert asyncio.current_task().cancelling() == 0

    run(main())


@pytest.mark.short_ttl
def test_a_body_that_ignores_the_cancel_raises_at_its_end(run, locks, servers, name):
    async def main():
        with pytest.raises(quorumlock.LockLost):
            async with locks.acquire(name, ttl=1):
                servers.forget(name)
                try:
                    await forever()
                except asyncio.CancelledError:
                    pass

    run(main())


def test_a_cancel_from_outside_passes_through(run, locks, servers, name):
    async def main():
        started = asyncio.Event()

        async def work():
            async with locks.acquire(name):
                started.set()
                await asyncio.sleep(3600)

        task = asyncio.ensure_future(work())
        await started.wait()
        task.cancel()
        with pytest.raises(asyncio.CancelledError):
            await task
        assert (await locks.ainspect(name)).holder is None

    run(main())


@pytest.mark.short_ttl
def test_a_cancel_from_outside_wins_over_a_loss(run, locks, servers, name):
    async def main():
        started = asyncio.Event()

        async def work():
            async with locks.acquire(name, ttl=1):
                servers.forget(name)
                started.set()
                try:
                    await asyncio.sleep(3600)
                finally:  # The lock is lost while the body tidies up after the first cancel.
                    await asyncio.sleep(3600)

        task = asyncio.ensure_future(work())
        await started.wait()
        task.cancel()
        with pytest.raises(asyncio.CancelledError):
            await task

    run(main())


def test_a_cancelled_acquire_leaves_nothing(run, locks, name):
    async def main():
        holder = await locks.acquire(name)
        with pytest.raises(asyncio.TimeoutError):
            await asyncio.wait_for(locks.acquire(name, wait=None), 0.05)
        assert not any(loop._futures for loop in locks._connect().loops.values())
        await holder.arelease()
        async with locks.acquire(name):
            pass

    run(main())


def test_a_cancelled_wait_ends_although_its_task_is_kept(run, locks, name):
    async def wait():
        async with locks.acquire(name, wait=None):
            pytest.fail("another task has the lock")

    async def main():
        holder = await locks.acquire(name)
        tasks = [asyncio.ensure_future(wait()), asyncio.ensure_future(locks.aonce(name, 9, wait))]
        await asyncio.sleep(0.05)
        for task in tasks:
            task.cancel()
        await asyncio.wait(tasks)
        await holder.arelease()
        async with locks.acquire(name, wait=1):
            pass

    run(main())


@pytest.mark.filterwarnings("ignore:unclosed event loop")
def test_an_abandoned_loop_leaves_nothing(locks, name):
    async def work():
        async with locks.acquire(name, wait=None):
            await asyncio.sleep(3600)

    async def main(tasks):
        for _ in range(3):
            tasks.append(asyncio.ensure_future(work()))
        await asyncio.sleep(0.1)
        assert (await locks.ainspect(name)).holder

    for new_loop, close in (
        (asyncio.new_event_loop, True),
        (asyncio.new_event_loop, False),
        (new_other_loop, True),  # Python never deletes an open one.
    ):
        tasks, loop = [], new_loop()
        loop.set_exception_handler(lambda *_: None)  # "Task was destroyed but it is pending!"
        loop.run_until_complete(main(tasks))
        if close:
            loop.close()
        del tasks, loop
        with locks._connect().mutex:  # The garbage collector may run anywhere.
            gc.collect()
        with locks.acquire(name, wait=1):
            pass


def test_loops_in_several_threads_share_a_service(run, locks, name):
    inside, most = [], []

    async def cycle(i):
        for _ in range(20):
            async with locks.acquire(f"{name} {i % 3}", wait=None):
                pass
            async with locks.acquire(name, wait=None):
                inside.append(1)
                await asyncio.sleep(0)
                most.append(len(inside))
                inside.pop()

    async def main():
        await asyncio.gather(*map(cycle, range(4)))

    threads = [threading.Thread(target=run, args=(main(),)) for _ in range(4)]
    for thread in threads:
        thread.start()
    for thread in threads:
        thread.join()
    assert len(most) == 320 and max(most) == 1


def test_a_service_in_async_with(run, servers, name):
    async def main():
        async with quorumlock.connect() as locks:
            assert (await locks.anodes())[0].ready
            lock = await locks.acquire(name)
            waiting = asyncio.ensure_future(locks.acquire(name, wait=None).__aenter__())
            await asyncio.sleep(0.05)
        assert lock.held()
        with pytest.raises(quorumlock.Closed):
            await waiting
        await lock.arelease()

    run(main())


def test_once(run, locks, name):
    calls = []

    async def job():
        calls.append(await asyncio.sleep(0, "result"))

    async def main():
        with pytest.raises(asyncio.TimeoutError):
            await asyncio.wait_for(locks.aonce(name, 60, forever), 0.1)
        assert (await locks.aonce(name, 60, job)).ran
        assert not (await locks.aonce(name, 60, job)).ran
        assert (await locks.aonce(name + " 2", 60, lambda: calls.append("no coroutine"))).ran

    run(main())
    assert calls == ["result", "no coroutine"]
