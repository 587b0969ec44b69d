"""Runs each cell of the table in docs/reference/failures.md on real servers, with today's library and with released ones.

A cell that differs from a release is a decision, and stands in DIFFERENCES.
"""

import contextlib
import os
import re
import subprocess
import time

import pytest
import releases
from project import BUILD, COMMAND, ROOT, output_of
from redis_servers import Servers

pytestmark = [pytest.mark.ci, pytest.mark.full_weekly]
LINES = re.search(r"^\| call \|.*?\n\n", (ROOT / "docs/reference/failures.md").read_text(), re.MULTILINE | re.DOTALL)[0]
HEAD, _, *ROWS = ([cell.strip() for cell in line.split("|")[1:-1]] for line in LINES.strip().splitlines())
TABLE = {event: {row[0]: row[i] for row in ROWS if row[i] != "\N{EN DASH}"} for i, event in enumerate(HEAD) if i > 0}
# For a busy machine. It is still less than the difference that waiting for the servers would make. The simulation checks closer bounds.
MARGIN = 1.3
RIVAL = "a" * 32

# The cells in which a release has another result, or takes longer.
BARE_MAJORITY = {"extend": "fails at once", "release": "fails at once"}
NO_GRACE = dict.fromkeys(("try", "extend", "release", "close after a block"), "fails in 1 s")
BLOCKS = ("end of a block", "cancelled end of a block")
OUTLASTS = dict.fromkeys((*BLOCKS, "deadline has passed"), "succeeds in 4 s")
USES_UP_THE_GRACE = dict.fromkeys(BLOCKS, "succeeds in 6 s") | {"deadline has passed": "fails in 6 s"}
# None: the result varies. That release tries to connect after about 3.2 s and 6.4 s, and varies its pauses at random.
BY_CHANCE = {"wait for 6 s": None}
DIFFERENCES = {
    "0.8.0": {"minority down": BARE_MAJORITY | dict.fromkeys(("close while holding a lock", "close after a block"), "fails in 0.1 s"),
              "3 s disconnect": NO_GRACE, "3 s stall": NO_GRACE, "start during a disconnect": BY_CHANCE},
    "0.9.0": {"minority down": BARE_MAJORITY, "3 s disconnect": OUTLASTS, "3 s stall": OUTLASTS,
              "long disconnect": USES_UP_THE_GRACE, "long stall": USES_UP_THE_GRACE},
}


@pytest.fixture(scope="module", params=["today", *(pytest.param(each, marks=pytest.mark.full) for each in releases.since("0.8.0"))])
def version(request):
    return request.param


@pytest.fixture(scope="module")
def program(version, tmp_path_factory):
    sources, build = (ROOT, BUILD) if version == "today" else (releases.sources(version), releases.command(version).parent)
    path = tmp_path_factory.mktemp("call") / "one_call"
    output_of("g++", "-std=c++20", "-s", f"-I{sources}/include", ROOT / "tests/upgrade/programs/one_call.cpp", build / "libquorumlock.a",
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
def test_table(event, version, program, three):
    cells = TABLE[event] | DIFFERENCES.get(version, {}).get(event, {})
    expected = {call: cell for call, cell in cells.items() if cell}
    if event == "minority down":  # As under contention, these locks begin with two votes.
        for call in ("extend", "release", "end of a block", "resign"):
            three[2].command("SET", call, RIVAL, "PX", 600_000)
    # The extension's lock comes last, so that it is still new.
    calls = sorted(expected, key="extend".__eq__)
    with prepared(program, three, calls, *["starts"] * event.startswith("start")) as processes:
        results = play(event, three, processes)
    assert not {call: result for call, result in results.items() if not matches(expected[call], call, *result)}


def test_a_program_that_exits_without_closing_leaves_no_lock(version, program, three):
    with prepared(program, three, ["exit after a block"]) as processes:
        play("3 s disconnect", three, processes)
    assert (sum(three.command("EXISTS", "exit after a block")) < 2) == (version != "0.8.0")
