"""Downgrades, and the recipes of docs/guides/read-write.md."""

import asyncio
import pathlib
import re
import threading
import time
from concurrent.futures import ThreadPoolExecutor

import pytest

import quorumlock

GUIDE = (pathlib.Path(__file__).parents[3] / "docs/guides/read-write.md").read_text()
DOWNGRADE, UPGRADE = re.findall(r"```python\n(.*?)```", GUIDE, re.DOTALL)


class Prices:
    """Checks fencing tokens as the guide says."""

    def __init__(self):
        self.mutex = threading.Lock()
        self.value = self.read = self.written = 0

    def read_prices(self, n):
        time.sleep(0.002)
        with self.mutex:
            assert n > self.written
            self.read = max(self.read, n)
            return self.value

    def write_prices(self, value, n):
        with self.mutex:
            assert n >= self.written and n > self.read
            self.value, self.written = value, n


def run_beside_readers(uris, recipe):
    """Four clients run the recipe ten times each. Returns what each has published, and the last value."""
    prices = Prices()

    def client(number):
        published = []
        with quorumlock.connect(uris) as locks:
            for _ in range(10):
                exec(recipe, {"locks": locks, "read_prices": prices.read_prices, "write_prices": prices.write_prices,
                              "new_prices": number, "publish": published.append,
                              "is_stale": lambda _: True, "updated": lambda value: value + 1})
                with locks.acquire("prices", wait=60, shared=True) as lock:
                    prices.read_prices(lock.fence)
        return set(published)

    with ThreadPoolExecutor(4) as pool:
        return list(pool.map(client, range(4))), prices.value


@pytest.mark.parametrize("deployment", ["servers", "cluster"])
def test_no_write_comes_between_the_steps_of_a_recipe(request, deployment):
    uris = request.getfixturevalue(deployment).uris
    assert run_beside_readers(uris, DOWNGRADE)[0] == [{0}, {1}, {2}, {3}]
    assert run_beside_readers(uris, UPGRADE)[1] == 40


def test_the_loss_of_a_downgraded_lock_cancels_its_block(locks, servers, name):
    async def work():
        async with locks.acquire(name, ttl=2) as lock:
            await lock.adowngrade()
            servers.forget(name)
            await asyncio.sleep(600)

    with pytest.raises(quorumlock.LockLost):
        asyncio.run(work())


def test_a_downgraded_rlock_is_not_entered_as_a_writer(locks, name):
    with locks.rlock(name) as lock:
        lock.downgrade()
        with pytest.raises(RuntimeError, match="downgraded"):
            locks.rlock(name).acquire()
