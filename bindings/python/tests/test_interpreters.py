"""Child processes and isolated subinterpreters, which share no objects with their parent."""

import multiprocessing

import pytest
from conftest import run_python


def test_a_child_is_told_to_connect(locks):
    for argument in (locks, locks.lock("a"), locks.rlock("a")):
        with pytest.raises(TypeError, match=r"another process.*call connect\(\) there"):
            multiprocessing.get_context("spawn").Process(target=print, args=[argument]).start()


TASK = """
import asyncio, threading, quorumlock
locks = quorumlock.connect(uris.replace("://", "://app:unused@"), password_provider=lambda node: "secret")

async def lead(term):
    await asyncio.sleep(3600)

async def main():
    async with locks.acquire("r", wait=30), locks.elect("a", on_term=lead) as election:
        assert await election.await_elected()

asyncio.run(main())
leads = threading.Event()
locks.elect("e", 600, on_term=lambda term, stop: (leads.set(), stop.wait(), print("stopped", flush=True)))
assert leads.wait(30)
"""
HOSTS = {
    "pool": "with futures.InterpreterPoolExecutor(1) as pool: pool.submit(exec, sys.argv[1], {}).result()",
    "closed": "(its := interpreters.create()).exec(sys.argv[1]); its.close()",
    "open at the exit": "(its := interpreters.create()).exec(sys.argv[1])",
}


@pytest.mark.parametrize("host", HOSTS)
def test_a_subinterpreter_has_password_providers_and_elections_and_still_ends(new_servers, host):
    new_servers.started.command("ACL", "SETUSER", "app", "on", ">secret", "~*", "&*", "+@all")
    program = "import sys; from concurrent import futures, interpreters\n" + HOSTS[host]
    stdout, stderr = run_python(program, f"uris = {new_servers.uris!r}" + TASK)
    assert stdout == "stopped\n" and "Traceback" not in stderr
    assert new_servers.command(range(3), "EXISTS", "e").count(":0") >= 2


def test_a_subinterpreter_may_close_while_terms_begin():
    task = """import quorumlock
locks = quorumlock.connect("memory:")
for name in range(16): locks.elect(str(name), on_term=lambda term, stop: stop.wait())"""
    program = "import sys; from concurrent import interpreters\nfor _ in range(4): " + HOSTS["closed"]
    assert "Traceback" not in run_python(program, task)[1]
