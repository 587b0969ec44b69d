"""What users write. It is not run: mypy and pyright must accept it."""

import asyncio
import contextlib
from datetime import timedelta

import quorumlock

locks = quorumlock.connect(["redis://a", "redis://b"], max_ttl=timedelta(minutes=2))


@locks.locked("orders", wait=5)
def count(kind: str) -> int:
    return len(kind)


@locks.locked(lambda order: f"orders:{order}")
async def ship(order: int) -> str:
    return str(order)


def blocking() -> int:
    with contextlib.ExitStack() as stack:
        stack.enter_context(contextlib.closing(locks))
        stack.enter_context(locks.elect("leader", on_elected=print))
        first = stack.enter_context(locks.acquire(("a", "b")))
        second = stack.enter_context(locks.rlock("c"))
    if lock := locks.try_acquire("d"):
        lock.release()
    with locks.lock("e") as third:
        return first.fence + second.fence + third.fence + count("open")


async def lead(term: int) -> None:
    await asyncio.sleep(term)


async def as_leader() -> int:
    with locks.elect("thread", on_term=lambda term, stop: stop.wait()) as threaded:
        threaded.wait_elected()
    async with locks.elect("task", on_term=lead, on_lost=lambda: print("lost")) as election:
        return election.term if await election.await_elected() else 0


async def in_asyncio() -> bool:
    async with contextlib.AsyncExitStack() as stack:
        await stack.enter_async_context(locks)
        first = await stack.enter_async_context(locks.acquire("a"))
        second = await stack.enter_async_context(locks.lock("b"))
        third = await stack.enter_async_context(await asyncio.wait_for(locks.acquire("c"), 5))
        fourth, _ = await asyncio.gather(locks.acquire("d"), asyncio.create_task(ship(7)))
        fifth = await asyncio.ensure_future(locks.acquire("e"))
    return all(lock.held() for lock in (first, second, third, fourth, fifth))
