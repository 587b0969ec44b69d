"""The examples in README.md work as they stand, one after the other."""

import ast
import asyncio
import contextlib
import pathlib
import re
import threading
from concurrent.futures import ThreadPoolExecutor

import pytest
from conftest import eventually

import quorumlock

README = pathlib.Path(__file__).parents[1] / "README.md"
FRAMEWORK = re.compile(r"@app\.task|FastAPI\(")  # test_frameworks.py runs those examples.


def test_examples(servers, capsys):
    examples = re.findall(r"```python\n(.*?)```", README.read_text("utf-8"), re.DOTALL)
    examples = [each for each in examples if not FRAMEWORK.search(each)]
    names = {}
    for example in examples:
        exec(example.replace('"redis://localhost"', ""), names)
    names["locks"].close()
    printed = capsys.readouterr().out
    for text in ("I have the lock", "writing the report", "done by", "working",
 "shipping", "leading in term"):
        assert text in printed
    assert len(examples) == 10


@pytest.mark.parametrize("form", ["block", "job", "job in a pool"])
def test_a_step_in_a_thread_keeps_the_lock_through_cancellations(locks, name, form):
    names = {"asyncio": asyncio}
    exec(re.search(r"```python\n([^`]*async def in_thread.*?)```", README.read_text("utf-8"), re.DOTALL)[1], names)

    def step():
        begun.set()
        assert finish.wait(30)

    async def work():
        if form == "block":
            async with locks.acquire(name):
                await names["in_thread"](step)
        else:
            await locks.aonce(name, 60, lambda: names["in_thread"](step) if form == "job" else pool.submit(step))

    async def main():
        task = asyncio.ensure_future(work())
        await asyncio.to_thread(begun.wait, 30)
        for _ in range(3):
            for each in asyncio.all_tasks() - {asyncio.current_task()}:  # As at the end of asyncio.run().
                each.cancel()
            await asyncio.wait([task], timeout=0.02)
        holder = (await locks.ainspect(name)).holder
        finish.set()
        with contextlib.suppress(asyncio.CancelledError):
            await task
        assert holder and task.cancelled()

    begun, finish = threading.Event(), threading.Event()
    with ThreadPoolExecutor(1) as pool:
        asyncio.run(main())
    with locks.acquire(name, wait=20):
        outcomes = [run.outcome for run in locks.job_history(name).runs]
    assert outcomes == {"block": [], "job": ["failed"], "job in a pool": ["succeeded"]}[form]


PAGES = [README, *sorted((README.parents[2] / "docs/guides").glob("*.md"))]
WORK = ("print", "read_prices", "write_prices", "asyncio.sleep")
SNIPPETS = [
    pytest.param(code, id=f"{page.stem}-{i}")
    for page in PAGES
    for i, code in enumerate(re.findall(r"```python\n(.*?)```", page.read_text("utf-8"), re.DOTALL))
    if "locks." in code and "def test_" not in code and not FRAMEWORK.search(code)
]


@pytest.mark.parametrize("code", SNIPPETS)
def test_work_that_raises_leaves_no_lock(new_servers, monkeypatch, code):
    def held():
        script = "local n = 0 for _, key in ipairs(redis.call('KEYS', '*')) do "
        script += "if not key:find('^quorumlock:') then n = n + 1 end end return n"
        return new_servers.command(range(3), "EVAL", script, "0") != [":0"] * 3

    def fail(*arguments, **keywords):
        assert held()
        failures.append(ArithmeticError())  # A leader's function raises on another thread.
        raise failures[-1]

    monkeypatch.setenv("QUORUMLOCK_NODES", new_servers.uris)
    code = code.replace('"redis://localhost"', "")
    for work in WORK:
        code = code.replace(work + "(", "fail(")
    failures = []  # Their tracebacks keep the snippet's variables, as an error reporter would.
    with quorumlock.connect() as locks:
        names = {"quorumlock": quorumlock, "locks": locks, "fail": fail, "new_prices": {}}
        for statement in ast.parse(code).body:
            try:
                exec(ast.unparse(statement), names)
            except ArithmeticError:
                eventually(lambda: not held(), 8)  # Less than any TTL here.
            except NameError:  # It needs the result of a statement that has failed.
                assert failures
        eventually(lambda: not held(), 8)
    assert failures
