"""Runs each cell of the table in docs/reference/failures.md on real servers."""

import contextlib
import os
import re
import subprocess
import time

import pytest
from project import BUILD, COMMAND, ROOT, output_of
from redis_servers import Servers

pytestmark = pytest.mark.ci
LINES = re.search(r"^\| call \|.*?\n\n", (ROOT / "docs/reference/failures.md").read_text(), re.MULTILINE | re.DOTALL)[0]
HEAD, _, *ROWS = ([cell.strip() for cell in line.split("|")[1:-1]] for line in LINES.strip().splitlines())
TABLE = {event: {row[0]: row[i] for row in ROWS if row[i] != "\N{EN DASH}"} for i, event in enumerate(HEAD) if i > 0}
# For a busy machine. It is still less than the difference that waiting for the servers would make. The simulation checks closer bounds.
MARGIN = 1.3
RIVAL = "a" * 32


@pytest.fixture(scope="module")
def program(tmp_path_factory):
    path = tmp_path_factory.mktemp("call") / "one_call"
    output_of("g++", "-std=c++20", "-s", f"-I{ROOT}/include", ROOT / "tests/upgrade/programs/one_call.cpp", BUILD / "libquorumlock.a",
              "-o", path, "-pthread", *output_of("pkg-config", "--libs", "libuv", "hiredis", "openssl").split())
    return path


@pytest.fixture
def three():
    with Servers(3) as servers:
        output_of(COMMAND, "run", "first", "--nodes", servers.nodes, "--wait", "30s", "--", "true")
        yield servers


@contextlib.contextmanager
def prepared(program, servers, calls, *more):
    """One process for each call, whose lock has the call's name."""
    with contextlib.ExitStack() as stack:
        processes = {}
        for call in calls:
            process = processes[call] = stack.enter_context(subprocess.Popen(
                [program, call, call, *more], stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True,
                env={**os.environ, "QUORUMLOCK_NODES": servers.nodes}))
            stack.callback(process.kill)
            assert process.stdout.readline() == "ready\n", call
        yield processes


def disconnect(servers):
    servers.command("CONFIG", "SET", "port", 0)
    servers.command("CLIENT", "KILL", "TYPE", "normal")


def restore(servers):
    for server in servers:
        server.resume()
        server.command("CONFIG", "SET", "port", server.port)


def play(event, servers, processes):
    began = time.monotonic()
    if event == "minority down":
        servers[0].kill()
    elif "stall" in event:
        for server in servers:
            server.freeze()
    else:
        disconnect(servers)
    time.sleep(0.1)
    for process in processes.values():
        print(file=process.stdin, flush=True)
    if event == "minority down":
        servers[2].command("DEL", "extend")  # The rival undoes its attempt.
    elif not event.startswith("long"):
        time.sleep(max(0, began + 3 - time.monotonic()))
        restore(servers)
    return {call: process.communicate(timeout=60)[0].split() for call, process in processes.items()}


def matches(cell, call, result, seconds):
    verb, limit = re.fullmatch(r"(succeeds|fails) (?:at once|in ([\d.]+) s)", cell).groups()
    error = "timed_out" if call.startswith("close") else "no_quorum"
    return result == ("ok" if verb == "succeeds" else error) and float(seconds) <= float(limit or 0) + MARGIN


@pytest.mark.parametrize("event", TABLE)
def test_table(event, program, three):
    expected = TABLE[event]
    if event == "minority down":  # As under contention, these locks begin with two votes.
        for call in ("extend", "release", "end of a block", "resign"):
            three[2].command("SET", call, RIVAL, "PX", 600_000)
    # The extension's lock comes last, so that it is still new.
    calls = sorted(expected, key="extend".__eq__)
    with prepared(program, three, calls, *["starts"] * event.startswith("start")) as processes:
        results = play(event, three, processes)
    assert not {call: result for call, result in results.items() if not matches(expected[call], call, *result)}


def test_a_program_that_exits_without_closing_leaves_no_lock(program, three):
    with prepared(program, three, ["exit after a block"]) as processes:
        play("3 s disconnect", three, processes)
    assert sum(three.command("EXISTS", "exit after a block")) < 2
