"""An election whose on_term is a coroutine function."""

import asyncio
import contextlib
import functools
import gc
import threading

import pytest
from conftest import eventually, run_python
from test_asyncio import new_other_loop, run  # noqa: F401

import quorumlock

# ruff: noqa: F811


class Leader:
    """Its cleanup lasts until the test allows it to end."""

    def __init__(self):
        self.terms, self.cleaning, self.may_end = asyncio.Queue(), asyncio.Event(), asyncio.Event()
        self.cleanups = 0

    async def lead(self, term):
        self.terms.put_nowait(term)
        try:
            await asyncio.Event().wait()
        finally:
            self.cleaning.set()
            await self.may_end.wait()
            self.cleanups += 1


async def forever(term):
    await asyncio.Event().wait()


async def holder(locks, name):
    return (await locks.ainspect(name)).holder


async def becomes_free(locks, name):
    async with locks.acquire(name, wait=8):  # Less than the TTL.
        pass


def test_a_leader_is_cancelled_in_an_outage_and_leads_again_after_its_cleanup(run, new_servers):
    async def on_lost():
        await asyncio.sleep(0)
        news.append(("lost", leader.cleanups))

    async def main():
        async with locks.elect("e", 2, on_elected=news.append, on_term=leader.lead, on_lost=on_lost) as election:
            first = await leader.terms.get()
            new_servers.freeze(0, 1)
            await leader.cleaning.wait()
            new_servers.resume(0, 1)
            await asyncio.sleep(0.3)
            assert not election.leads() and election.term == 0 and leader.terms.empty()
            leader.may_end.set()
            second = await leader.terms.get()
            assert election and election.term == second > first
        assert news == [first, ("lost", 1), second] and leader.cleanups == 2

    leader, news = Leader(), []
    with quorumlock.connect(new_servers.uris, node_timeout=1) as locks:
        run(main())


@pytest.mark.parametrize("end", ["block", "error", "cancel", "cancel all", "aresign", "ashutdown", "aclose"])
def test_the_lock_is_held_until_the_cleanup_has_ended(run, locks, servers, name, end, caplog):
    async def serve():
        async with own.elect(name, on_term=leader.lead) as election:
            elections.append(election)
            await stop.wait()
            if end == "error":
                raise ArithmeticError
            if end in ("aresign", "ashutdown", "aclose"):
                await getattr(election if end == "aresign" else own, end)()
                await leader.cleaning.wait()

    async def main():
        task = asyncio.create_task(serve())
        await leader.terms.get()
        if end == "cancel all":  # As at the end of asyncio.run().
            for each in asyncio.all_tasks() - {asyncio.current_task()}:
                each.cancel()
        elif end == "cancel":
            task.cancel()
        else:
            stop.set()
        await leader.cleaning.wait()
        for _ in range(3):
            if end == "cancel":
                task.cancel()
            await asyncio.sleep(0.03)
            assert await holder(locks, name) and not task.done() and not elections[0].leads()
        leader.may_end.set()
        await asyncio.wait([task])
        assert leader.cleanups == 1 and task.cancelled() == end.startswith("cancel")
        assert task.cancelled() or isinstance(task.exception(), ArithmeticError) == (end == "error")
        await becomes_free(locks, name)
        assert asyncio.all_tasks() == {asyncio.current_task()}

    leader, stop, elections = Leader(), asyncio.Event(), []
    with quorumlock.connect(servers.uris) as own:
        run(main())
    assert "election" not in caplog.text


def test_a_leader_is_cancelled_while_its_own_timeout_expires(run, locks, name):
    async def lead(term):
        with contextlib.suppress(TimeoutError):
            async with asyncio.timeout(0):
                await leader.lead(term)
        await forever(term)

    async def main():
        async with locks.elect(name, on_term=lead):
            await leader.cleaning.wait()
            asyncio.get_running_loop().call_later(0.05, leader.may_end.set)

    leader = Leader()
    run(main())


def test_a_cancelled_block_does_not_wait_for_stalled_servers(run, new_servers):
    async def main():
        with pytest.raises(TimeoutError):
            async with asyncio.timeout(None) as limit, locks.elect("e", 600, on_term=forever) as election:
                assert await election.await_elected()
                new_servers.freeze(0, 1, 2)
                limit.reschedule(asyncio.get_running_loop().time() + 0.3)
        new_servers.resume(0, 1, 2)
        await becomes_free(locks, "e")

    with quorumlock.connect(new_servers.uris, node_timeout=60) as locks:
        run(main())


@pytest.mark.parametrize("error", [ArithmeticError, asyncio.CancelledError])
def test_a_leader_that_fails_is_logged_and_stands_again_after_a_pause(run, locks, name, caplog, error):
    async def lead(term):
        times.put_nowait(asyncio.get_running_loop().time())
        raise error

    async def main():
        async with locks.elect(name, on_term=lead):
            first, second = await times.get(), await times.get()
        assert second - first > 0.9

    times = asyncio.Queue()
    run(main())
    assert "failed in the election" in caplog.text and error.__name__ in caplog.text


def test_await_elected_raises_why_the_election_failed(run, locks, name):
    async def main():
        async with locks.elect(name, 90_000, on_term=forever) as election:
            with pytest.raises(quorumlock.InvalidArgument, match="ttl"):
                await election.await_elected()
        async with locks.acquire(name), locks.elect(name, on_term=forever) as follower:
            waiting = asyncio.create_task(follower.await_elected())
            await asyncio.sleep(0.05)
        assert await waiting is False

    run(main())


def test_an_error_of_the_cleanup_is_logged(run, locks, name, caplog):
    async def lead(term):
        try:
            await leader.lead(term)
        finally:
            raise ArithmeticError

    async def main():
        leader.may_end.set()
        async with locks.elect(name, on_term=lead):
            await leader.terms.get()
        await becomes_free(locks, name)

    leader = Leader()
    run(main())
    assert "ArithmeticError" in caplog.text


def test_a_leader_that_ignores_its_cancellation_gets_a_warning(run, locks, name, caplog, monkeypatch):
    async def main():
        election = locks.elect(name, on_term=leader.lead)
        await leader.terms.get()
        with pytest.raises(TimeoutError):
            await asyncio.wait_for(election.aresign(), 0.2)
        assert "CancelledError" in caplog.text and await holder(locks, name)
        leader.may_end.set()
        await election.aresign()

    monkeypatch.setattr("quorumlock._async_election._SLOW_CLEANUP_SECONDS", 0.01)
    leader = Leader()
    run(main())


def test_a_function_that_returns_keeps_leading_and_its_tasks_end_with_the_term(run, locks, name):
    async def lead(term):
        return [asyncio.create_task(leader.lead(term))]

    async def main():
        async with locks.elect(name, on_term=functools.partial(asyncio.sleep, 0)) as election:
            assert await election.await_elected()
            await asyncio.sleep(0.05)
            assert election.leads()
        leader.may_end.set()
        async with locks.elect(name, on_term=lead):
            await leader.terms.get()
        assert leader.cleanups == 1

    leader = Leader()
    run(main())


def test_a_leader_may_resign_even_in_its_cleanup(run, locks, name):
    async def main():
        async def lead(term):
            try:
                await election.aresign()
                await forever(term)
            finally:
                await asyncio.create_task(election.aresign())
                holders.put_nowait(await holder(locks, name))

        async with locks.elect(name, on_term=lead) as election:
            assert await holders.get()
            await becomes_free(locks, name)

    holders = asyncio.Queue()
    run(main())


def test_an_election_that_nothing_refers_to_continues(run, locks, name):
    async def main():
        locks.elect(name, on_term=leader.lead)
        await leader.terms.get()
        gc.collect()
        assert await holder(locks, name) and not leader.cleaning.is_set()
        leader.may_end.set()
        await locks.ashutdown()
        await asyncio.gather(*asyncio.all_tasks() - {asyncio.current_task()})

    leader = Leader()
    run(main())


@pytest.mark.parametrize("new_loop", [asyncio.new_event_loop, new_other_loop])
def test_closing_the_loop_resigns(locks, name, new_loop):
    async def start():
        began = asyncio.Event()
        election = locks.elect(name, 600, on_elected=lambda term: began.set(), on_term=forever)
        await began.wait()
        return election

    loop = new_loop()
    election = loop.run_until_complete(start())
    loop.close()
    assert not election.leads()
    eventually(lambda: locks.inspect(name).holder is None)
    del election, loop
    gc.collect()  # The tasks must end without an error.


EXITS = {
    "main returns": ("asyncio.run(main())", "cleaned up True\n"),
    "Ctrl-C": ("asyncio.run(main(lambda: signal.raise_signal(signal.SIGINT)))", "cleaned up True\n"),
    "sys.exit": ("asyncio.run(main(sys.exit))", "cleaned up True\n"),
    "sys.exit in on_term": ("exits = True; asyncio.run(serve())", ""),
    "daemon thread": ("threading.Thread(target=asyncio.run, args=[serve()], daemon=True).start(); leads.wait(30)", None),
}


@pytest.mark.parametrize("how", EXITS)
def test_an_exit_is_quiet_and_releases_the_lock(locks, servers, name, how):
    program = f"""
        import asyncio, contextlib, signal, sys, threading, quorumlock
        locks, name, leads, exits = quorumlock.connect(sys.argv[1]), sys.argv[2], threading.Event(), False
        async def lead(term):
            leads.set()
            if exits:
                sys.exit()
            try:
                await asyncio.sleep(3600)
            finally:
                await asyncio.sleep(0.1)
                print("cleaned up", bool((await locks.ainspect(name)).holder))
        async def serve():
            async with locks.elect(name, 600, on_term=lead):
                await asyncio.sleep(3600)
        async def main(end=None):
            task = asyncio.create_task(serve())
            await asyncio.to_thread(leads.wait, 30)
            if end:
                end()
                await task
        signal.signal(signal.SIGINT, signal.default_int_handler)
        with contextlib.suppress(KeyboardInterrupt):
            {EXITS[how][0]}
    """
    stdout, stderr = run_python(program, servers.uris, name)
    assert stderr == "" and EXITS[how][1] in (None, stdout)
    assert locks.inspect(name).holder is None


def test_mistakes_are_refused_with_their_cure(run, locks, name):
    async def with_an_event(term, stop):
        pass

    async def main():
        with pytest.raises(TypeError, match="gets only the term.*'stop'"):
            locks.elect(name, on_term=with_an_event)
        with pytest.raises(TypeError, match="write `async with"), locks.elect(name, on_term=forever):
            pytest.fail("nothing would await the end of the work")
        with pytest.raises(TypeError, match="functools.partial"):
            async with locks.elect(name, on_term=lambda term, stop: stop.wait()):
                pytest.fail("the end of this block would stall the loop")
        async with locks.elect(name, on_term=forever) as election:
            assert await election.await_elected()
            with pytest.raises(RuntimeError, match="belongs to the event loop"):
                await asyncio.to_thread(asyncio.run, election.aresign())

    with pytest.raises(TypeError, match="no event loop is running"):
        locks.elect(name, on_term=forever)
    run(main())


def test_an_election_needs_no_thread(run, locks, name):
    async def main():
        async with locks.acquire(name):  # It starts the thread of the log.
            before = set(threading.enumerate())
        async with locks.elect(name, on_term=forever) as election:
            assert await election.await_elected() and set(threading.enumerate()) <= before

    run(main())
