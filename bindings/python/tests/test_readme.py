"""The examples in README.md work as they stand, one after the other."""

import ast
import pathlib
import re

import pytest
from conftest import eventually

import quorumlock

README = pathlib.Path(__file__).parents[1] / "README.md"
CELERY = "@app.task"  # test_frameworks.py runs that example.


def test_examples(servers, capsys):
    examples = re.findall(r"```python\n(.*?)```", README.read_text("utf-8"), re.DOTALL)
    examples = [each for each in examples if CELERY not in each]
    names = {}
    for example in examples:
        exec(example.replace('"redis://localhost"', ""), names)
    names["locks"].close()
    printed = capsys.readouterr().out
    for text in ("I have the lock", "seconds left", "writing the report", "done by", "working",
 "shipping", "leading in term"):
        assert text in printed
    assert len(examples) == 10


PAGES = [README, *sorted((README.parents[2] / "docs/guides").glob("*.md"))]
WORK = ("print", "read_prices", "write_prices", "asyncio.sleep")
SNIPPETS = [
    pytest.param(code, id=f"{page.stem}-{i}")
    for page in PAGES
    for i, code in enumerate(re.findall(r"```python\n(.*?)```", page.read_text("utf-8"), re.DOTALL))
    if "locks." in code and "def test_" not in code and CELERY not in code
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
