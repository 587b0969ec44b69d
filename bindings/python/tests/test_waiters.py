"""The order of waiters, their number, and permits."""

import asyncio
from concurrent.futures import ThreadPoolExecutor

import pytest
from conftest import eventually

import quorumlock


@pytest.mark.parametrize(("deployment", "prefix"), [("servers", ""), ("cluster", "app:")])
def test_every_way_to_wait_is_counted_and_served_in_order(request, deployment, prefix):
    uris, served = request.getfixturevalue(deployment).uris, []
    ways = [lambda its: its.lock("line"), lambda its: its.rlock("line"), lambda its: its.acquire("line", wait=None)]

    async def in_asyncio(block, number):
        async with block:
            served.append(number)

    def client(number):
        with quorumlock.connect(uris, prefix=prefix) as own:
            block = ways[number % 3](own)
            if number % 2:
                asyncio.run(in_asyncio(block, number))
            else:
                with block:
                    served.append(number)

    with quorumlock.connect(uris, prefix=prefix) as locks, ThreadPoolExecutor(6) as pool, locks.acquire("line"):
        for number in range(6):
            pool.submit(client, number)
            eventually(lambda count=number + 1: locks.inspect("line").waiting == count)
        with locks.acquire("line", slots=1000, permits=3):
            assert locks.inspect("line", slots=1000).slots_in_use == 3
    assert served == list(range(6))


def test_an_inspection_unpacks_to_five_values(locks, name):
    assert tuple(locks.inspect(name)) == (None, "", None, None, 0)
    assert repr(locks.inspect(name)).endswith("votes=0, waiting=0, slots_in_use=None)")


def test_permits_are_handed_over_with_their_numbers(locks, name):
    sent = locks.acquire(name, slots=200, permits=150).get()
    with locks.adopt(sent.hand_over()) as lock:
        assert lock.slots == sent.slots and len(set(lock.slots)) == 150
    assert locks.inspect(name, slots=200).slots_in_use == 0


@pytest.mark.parametrize("options", [{"permits": 2}, {"slots": 2, "permits": 0}, {"slots": 2, "permits": 2**64 + 1}])
def test_wrong_permits_are_named(locks, options):
    with pytest.raises(quorumlock.InvalidArgument, match="permits"):
        locks.try_acquire("a", **options)
