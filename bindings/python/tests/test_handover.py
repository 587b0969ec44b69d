"""hand_over() and adopt()."""

import asyncio

import pytest
from conftest import run_python

import quorumlock


@pytest.mark.parametrize(
    "how", ["name", "name, slots=1", "name, shared=True", "[name + ',%: \\xe4', name]"]
)
def test_any_lock_survives_the_process_that_acquired_it(locks, name, how):
    printed, _ = run_python(
        f"""
        import sys, quorumlock
        name = sys.argv[1]
        with quorumlock.connect().acquire({how}) as lock:
            print(lock.hand_over())
            print((lock.names, lock.fences, lock.slot))
        """,
        name,
    )
    handover, facts = printed.splitlines()
    with locks.adopt(handover) as lock:
        assert lock.held() and str((lock.names, lock.fences, lock.slot)) == facts
        assert locks.try_acquire(lock.names[0]) is None
    assert all(locks.inspect(each).holder is None for each in lock.names)


@pytest.mark.short_ttl
def test_an_adopted_lock_can_be_lost(locks, servers, name):
    async def main():
        async with locks.adopt((await locks.acquire(name)).hand_over(), ttl=1):
            servers.forget(name)
            await asyncio.sleep(30)

    with pytest.raises(quorumlock.LockLost, match="before the block ended"):
        asyncio.run(main())


def test_a_lock_that_is_not_held_is_not_handed_over(locks, name):
    with locks.acquire(name) as lock:
        pass
    with pytest.raises(quorumlock.NotHeld):
        lock.hand_over()
    with pytest.raises(quorumlock.InvalidArgument, match="hand_over"):
        locks.adopt(lock.token).get()
