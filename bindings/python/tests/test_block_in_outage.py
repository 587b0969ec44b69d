"""The end of a block does not hold up a request whose servers have failed."""

import asyncio
import time

import pytest
from conftest import eventually

import quorumlock


@pytest.mark.parametrize("work", [0, 60], ids=["after the work", "during the work"])
def test_a_cancellation_ends_the_wait_for_stalled_servers(new_servers, work):
    async def request(locks):
        async with locks.acquire("order", wait=30):
            new_servers.freeze(0, 1, 2)
            asyncio.get_running_loop().call_later(0.2, asyncio.current_task().cancel)
            await asyncio.sleep(work)

    with quorumlock.connect(new_servers.uris, node_timeout=60) as locks:
        began = time.monotonic()
        with pytest.raises(asyncio.CancelledError):
            asyncio.run(request(locks))
        assert time.monotonic() - began < 20
        new_servers.resume(0, 1, 2)
        eventually(lambda: new_servers.command(range(3), "EXISTS", "order") == [":0"] * 3, 10)


def test_an_exception_does_not_wait_for_stalled_servers(new_servers):
    def request(locks):
        with locks.lock("order"):
            new_servers.freeze(0, 1, 2)
            raise TimeoutError

    with quorumlock.connect(new_servers.uris, node_timeout=60) as locks:
        began = time.monotonic()
        with pytest.raises(TimeoutError):
            request(locks)
        assert time.monotonic() - began < 20
        new_servers.resume(0, 1, 2)
