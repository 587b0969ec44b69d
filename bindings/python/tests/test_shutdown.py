"""No lock is released under work that still runs. tests/integration/process/test_shutdown.py sends the signals."""

import asyncio
import threading
from concurrent.futures import ThreadPoolExecutor

import pytest
from conftest import eventually

import quorumlock


def test_the_timeout_names_the_locks_and_takes_none(locks, name):
    own = quorumlock.connect()
    with pytest.raises(quorumlock.InvalidArgument, match="timeout"):
        own.shutdown(-1)
    lock = own.acquire(name).get()
    with pytest.raises(quorumlock.TimedOut, match=name):
        own.shutdown(0)
    own.close()
    assert lock.held()
    assert locks.try_acquire(name) is None
    threading.Timer(0.1, lock.release).start()
    asyncio.run(own.ashutdown(None))
    assert locks.inspect(name).holder is None


def test_a_shutdown_in_the_block_of_an_election_ends_it(locks, name):
    with locks.elect(name) as election:
        assert election.wait_elected(30)
        locks.shutdown()
        assert not election.leads()


def test_a_function_that_resigns_keeps_the_lock_until_it_returns(locks, name):
    elections, holders = [], []

    def lead(term):
        eventually(lambda: elections)[0].resign()
        holders.append(locks.inspect(name).holder)

    elections.append(locks.elect(name, on_elected=lead))
    assert eventually(lambda: holders)[0]
    eventually(lambda: not locks.inspect(name).holder, 5)


def test_the_futures_of_a_cancelled_job_keep_its_lock(locks, name):
    begun, finish = threading.Event(), threading.Event()

    async def cancel(pool):
        job = asyncio.ensure_future(locks.aonce(name, 60, lambda: pool.submit(lambda: begun.set() or finish.wait(30))))
        await asyncio.to_thread(begun.wait)
        job.cancel()
        await asyncio.wait([job])

    with ThreadPoolExecutor() as pool:
        asyncio.run(cancel(pool))
        assert locks.inspect(name).holder
        finish.set()
    assert not locks.once(name, 60, lambda: None).ran
