"""timeout(1) sends its signal twice. That counts once, and a later signal counts again."""

import contextlib
import fcntl
import json
import os
import re
import signal
import subprocess
import sys
import time
from pathlib import Path

import pytest
from project import COMMAND, until
from redis_servers import Server

# `run` forwards SIGWINCH after the stop signals that it has taken, so that line shows that no other is on its way.
JOB = """
import signal
awaited = [signal.SIGINT, signal.SIGTERM, signal.SIGWINCH]
signal.pthread_sigmask(signal.SIG_BLOCK, awaited)
print("ready", flush=True)
while True:
    print(signal.sigwait(awaited).name, flush=True)
"""


@pytest.fixture
def server():
    with Server() as one:
        yield one


@contextlib.contextmanager
def started(nodes, verb, *words, stdout=subprocess.PIPE):
    with subprocess.Popen([COMMAND, verb, "--nodes", nodes, "--restart-guard", "off", "--node-timeout", "4s", *words],
                          stdin=subprocess.DEVNULL, stdout=stdout, text=True) as process:
        try:
            yield process
        finally:
            process.kill()


def deliver(process, number):
    """Returns when the process has taken the signal, so that the kernel cannot merge it with the next one."""
    process.send_signal(number)
    status = Path(f"/proc/{process.pid}/status")
    while process.poll() is None and int(re.search(r"ShdPnd:\s*(\w+)", status.read_text())[1], 16) >> (number - 1) & 1:
        time.sleep(0.001)


def attempts():
    """An attempt counts only if the machine was quick enough to deliver both signals in time."""
    yield from range(20)
    pytest.skip("this machine is too busy to deliver two signals within 100 ms")


@pytest.mark.parametrize(("verb", "number", "other"), [("run", signal.SIGTERM, signal.SIGINT), ("lead", signal.SIGINT, signal.SIGTERM)])
def test_the_job_gets_no_duplicate_but_each_other_signal(verb, number, other):
    for _ in attempts():
        with started("memory:", verb, "x", "--", sys.executable, "-c", JOB) as run:

            def next_line_after(*numbers):
                for each in numbers:
                    deliver(run, each)
                return run.stdout.readline().strip()

            assert next_line_after() == "ready"
            began = time.monotonic()
            assert next_line_after(number) == number.name
            second = next_line_after(number, signal.SIGWINCH)
            if time.monotonic() - began > 0.1:
                continue
            assert second == "SIGWINCH"
            assert next_line_after(other, signal.SIGWINCH) == other.name
            assert next_line_after() == "SIGWINCH"
            time.sleep(0.11)
            assert next_line_after(number, signal.SIGWINCH) == number.name
            return


def test_a_duplicate_during_the_release_keeps_the_exit_code(server):
    job = "trap 'exit 7' TERM; echo $PPID; while :; do sleep 0.1; done"
    with started(server.uri, "run", "x", "--", "sh", "-c", job) as run:
        guard = Path("/proc", run.stdout.readline().strip())
        server.freeze()
        run.terminate()
        until(lambda: not guard.exists())
        run.terminate()
        server.resume()
        assert run.wait(60) == 7


@contextlib.contextmanager
def bench_with_a_full_pipe(server):
    """It cannot finish before the test reads its output."""
    server.command("FLUSHALL")
    ours, theirs = os.pipe()
    os.write(theirs, b" " * fcntl.fcntl(theirs, fcntl.F_GETPIPE_SZ))
    flags = ["--json", "--seconds", "600", "--rate", "10", "--hold", "1"]
    with os.fdopen(ours) as output, started(server.uri, "bench", *flags, stdout=theirs) as bench:
        os.close(theirs)
        until(lambda: server.command("KEYS", "bench:*"))
        yield bench, output


def test_bench_reports_after_a_duplicate(server):
    for _ in attempts():
        with bench_with_a_full_pipe(server) as (bench, output):
            began = time.monotonic()
            deliver(bench, signal.SIGTERM)
            deliver(bench, signal.SIGTERM)
            if time.monotonic() - began > 0.05:
                continue
            assert "cycles" in json.load(output)
            assert bench.wait(60) == 128 + signal.SIGTERM
            return


def test_a_later_signal_kills_bench(server):
    with bench_with_a_full_pipe(server) as (bench, _):
        bench.terminate()
        until(lambda: not server.command("KEYS", "bench:*"))
        time.sleep(0.11)
        bench.terminate()
        assert bench.wait(60) == -signal.SIGTERM
