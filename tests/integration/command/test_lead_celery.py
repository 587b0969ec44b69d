"""Three `lead` processes run a real Celery worker, with the command of the leader guide."""

import os
import re
import shutil
import signal
import subprocess
import sys
import time

import pytest
from project import BIN, ROOT, output_of, until
from redis_servers import Server

pytestmark = pytest.mark.full

TTL, CHECKS = 10, 5 + 3 * 10  # In seconds: an interval, and three checks that time out.

TASKS = """
import os, pathlib, time
from celery import Celery, signals

app = Celery("tasks", broker=os.environ["BROKER"])
app.conf.worker_concurrency = 2

@signals.worker_ready.connect
def ready(**_):
    with open("ready", "a") as file:
        print(os.environ["MACHINE"], os.getpid(), file=file)

@app.task
def work(name):
    pathlib.Path(name + ".begun").touch()
    while not os.path.exists(name + ".go"):
        time.sleep(0.05)
    with open(name + ".done", "a") as file:
        file.write(os.environ["MACHINE"])
"""

# Notes each term at its very start, and whether any process of another term is still there.
CELERY = """#!/bin/sh
if [ "$3" = worker ]; then
    exec 9>>alive # Its workers inherit the descriptor, and with it the file's lock.
    flock --nonblock 9 || echo "$QUORUMLOCK_FENCE" >>overlaps
    echo "$QUORUMLOCK_FENCE" >>terms
fi
exec "$0-itself" "$@"
"""


class Fleet:
    def __init__(self, directory, environment):
        self.directory, self.environment, self.machines, self.starts = directory, environment, [], 0

    def add_machine(self):
        command = re.search(r"(?ms)^quorumlock lead billing .*?(?=^```)", (ROOT / "docs/guides/leader.md").read_text())[0]
        self.machines.append(subprocess.Popen("exec " + command, shell=True, cwd=self.directory, stdin=subprocess.DEVNULL,
                                              env={**self.environment, "MACHINE": str(len(self.machines))}))

    def lines(self, name):
        path = self.directory / name
        return path.read_text().splitlines() if path.exists() else []

    def next_worker(self):
        """Waits until Celery has started once more. Returns its `lead` and its process id."""
        machine, pid = until(lambda: self.lines("ready")[self.starts:], 300)[0].split()
        self.starts += 1
        return self.machines[int(machine)], int(pid)

    def send(self, *names):
        output_of("python", "-c", f"import tasks\nfor name in {names}: tasks.work.delay(name)", cwd=self.directory,
                  env=self.environment)
        until((self.directory / f"{names[0]}.begun").exists)

    def finish(self, name):
        """Lets a task finish. Returns the `lead` under which it did."""
        (self.directory / f"{name}.go").touch()
        return self.machines[int(until(lambda: self.lines(f"{name}.done"), 300)[0])]

    def strike(self, pid, number, seconds):
        terms = self.lines("terms")
        os.kill(pid, number)
        until(lambda: self.lines("terms") != terms, seconds)
        self.add_machine()  # As systemd would.


@pytest.fixture
def fleet(servers, directory):
    venv = directory / "venv"
    output_of(sys.executable, "-m", "venv", "--without-pip", venv)
    output_of(sys.executable, "-m", "pip", "--python", venv / "bin/python", "install", "--no-compile", "-c",
              ROOT / "tests/constraints.txt", "celery[redis]")
    shutil.copy(venv / "bin/celery", venv / "bin/celery-itself")
    (venv / "bin/celery").write_text(CELERY)
    (directory / "tasks.py").write_text(TASKS)
    with Server() as broker:
        started = Fleet(directory, {"PATH": f"{venv}/bin:{BIN}:{os.environ['PATH']}", "BROKER": broker.uri,
                                    "QUORUMLOCK_NODES": servers.nodes, "QUORUMLOCK_CONFIG": ""})
        yield started
        for machine in started.machines:
            machine.kill()
            machine.wait()


def test_a_crash_a_hang_a_reload_and_a_graceful_stop(fleet):
    for _ in range(3):
        fleet.add_machine()
    leader, celery = fleet.next_worker()
    fleet.send("left behind")
    fleet.strike(celery, signal.SIGKILL, TTL)
    assert leader.wait(60) == 137

    leader, celery = fleet.next_worker()
    time.sleep(60)  # The guide's --check-grace.
    assert leader.poll() is None
    fleet.strike(celery, signal.SIGSTOP, TTL + CHECKS)
    assert leader.wait(60) == 74

    leader, celery = fleet.next_worker()
    fleet.send("reloaded")
    leader.send_signal(signal.SIGHUP)
    time.sleep(20)  # Celery answers no check while it waits for the task.
    assert fleet.finish("reloaded") is leader
    assert fleet.next_worker() == (leader, celery)

    fleet.send("first", "second", "queued")
    leader.terminate()
    time.sleep(CHECKS)
    assert len(fleet.lines("terms")) == 3
    assert fleet.finish("first") is leader
    fleet.finish("second")
    fleet.finish("queued")
    assert leader.wait(60) == 0
    assert fleet.next_worker()[0] is not leader

    terms = [int(term) for term in fleet.lines("terms")]
    assert len(terms) == 4 and terms == sorted(set(terms))
    assert fleet.lines("overlaps") == []
