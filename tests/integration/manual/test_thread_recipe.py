"""The recipe of docs/guides/shutdown.md keeps a cancelled task inside its block until its thread has ended."""

import asyncio
import re
import threading

import pytest
from project import ROOT


def recipe():
    page = (ROOT / "docs/guides/shutdown.md").read_text().partition("## A thread under asyncio")[2]
    names = {}
    exec(re.search(r"(?s)```python\n(.*?)```", page)[1], names)
    return names["finish_in_thread"]


async def leaves_before_the_step_has_ended(in_thread):
    started, may_end = threading.Event(), threading.Event()

    def step():
        started.set()
        may_end.wait()

    block = asyncio.create_task(in_thread(step))
    try:
        await asyncio.to_thread(started.wait)
        for _ in range(20):  # asyncio.run() cancels every task in the same way, after Ctrl-C.
            for task in asyncio.all_tasks() - {asyncio.current_task()}:
                task.cancel()
            await asyncio.sleep(0)
        has_left = block.done()
    finally:
        may_end.set()
    with pytest.raises(asyncio.CancelledError):
        await block
    return has_left


def test_a_cancelled_task_waits_for_its_thread_only_with_the_recipe():
    assert asyncio.run(leaves_before_the_step_has_ended(asyncio.to_thread))
    assert not asyncio.run(leaves_before_the_step_has_ended(recipe()))


def test_the_recipe_returns_the_result_of_the_step():
    assert asyncio.run(recipe()(lambda: 42)) == 42
