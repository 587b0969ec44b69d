"""Jobs that pass through root and back, as with sudo. Root's wrapper stops itself when its child is paused."""

import contextlib
import os
import shlex
import shutil
import signal
import subprocess
import sys
from pathlib import Path

import pytest
from project import COMMAND, until
from redis_servers import Server

pytestmark = pytest.mark.skipif(os.geteuid() != 0, reason="this test needs root, to change the user")

# The capabilities replace sudo. They let the user change its id, but not signal root.
USER = ["setpriv", "--reuid=daemon", "--regid=daemon", "--clear-groups", "--inh-caps=+setuid,+setgid", "--ambient-caps=+setuid,+setgid"]
ROOT = "setpriv --reuid=0 --regid=0 --keep-groups"
SERVICE = "runuser -u daemon -- sh service"
JOBS = {
    "plain": f"exec {ROOT} {SERVICE}",
    "in a script": f"trap '' TERM; {ROOT} {SERVICE}; echo next step",
    "nested": f"exec {ROOT} runuser -u root -- runuser -u root -- {SERVICE}",
    "in another session": f"exec setsid -w {ROOT} {SERVICE}",
    "in a script in another session": f"""trap '' TERM; setsid -w sh -c "{ROOT} {SERVICE}; echo next step" """,
}
LATE = {"late to stop": f"exec {ROOT} {shlex.quote(sys.executable)} late"}
SCRIPTS = {
    # With many children, a wrapper has the time to notice the pause before the kill.
    "service": "trap '' TERM; for i in $(seq 50); do sleep 600 & done; echo $PPID >>started; wait",
    "late": """
import os, signal, subprocess, time
child = subprocess.Popen(["setpriv", "--reuid=daemon", "sh", "service"])
os.waitid(os.P_PID, child.pid, os.WEXITED | os.WNOWAIT)
time.sleep(0.3)
os.kill(os.getpid(), signal.SIGSTOP)
""",
}


def state_of(pid):
    with contextlib.suppress(OSError):
        return Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split()[0]
    return "Z"


def family_of(pid):
    family = [pid]
    for each in family:
        with contextlib.suppress(OSError):
            family += map(int, Path(f"/proc/{each}/task/{each}/children").read_text().split())
    return family


class Job:
    def __init__(self, directory, server, script, verb, flags):
        self.server, self.directory, self.family = server, directory, []
        with (directory / "log").open("w") as log:
            self.process = subprocess.Popen(
                [*USER, directory / "quorumlock", verb, "x", "--nodes", server.uri, "--restart-guard", "off", "--ttl", "4s",
                 "--node-timeout", "2s", "--kill-after", "100ms", *(["--wait", "30s"] if verb == "run" else []), *flags,
                 "--", "sh", "-c", script],
                stdin=subprocess.DEVNULL, stdout=log, stderr=log, cwd=directory, start_new_session=True)

    def started(self):
        return [int(pid) for pid in (self.directory / "started").read_text().split()]

    def log(self):
        return (self.directory / "log").read_text()

    def living(self):
        return [pid for pid in self.family if state_of(pid) != "Z"]

    def end(self, how):
        if how == "killed":
            self.process.kill()
        elif how == "lost":
            self.server.command("SET", "x", "another holder")
        else:
            (self.directory / "sick").touch()

    def clean_up(self):
        running = family_of(self.process.pid) if self.process.poll() is None else []
        for pid in {*self.living(), *running}:
            with contextlib.suppress(ProcessLookupError):
                os.kill(pid, signal.SIGKILL)
        self.process.wait()


@pytest.fixture
def start(directory):
    directory.chmod(0o777)
    shutil.copy(COMMAND, directory)
    for name, text in {**SCRIPTS, "started": ""}.items():
        (directory / name).write_text(text)
        (directory / name).chmod(0o666)
    with Server() as server, contextlib.ExitStack() as stack:

        def started(script, *flags, verb="run"):
            job = Job(directory, server, script, verb, flags)
            stack.callback(job.clean_up)
            stack.callback(lambda: print(job.log()))
            until(job.started, 30)
            job.family = family_of(job.process.pid)
            return job

        yield started


@pytest.mark.parametrize("script", (JOBS | LATE).values(), ids=JOBS | LATE)
def test_an_unhealthy_leader_releases_its_lock(start, script):
    job = start(script, "--check", "test ! -e sick", "--check-interval", "100ms", "--check-timeout", "20s", verb="lead")
    job.end("unhealthy")
    assert job.process.wait(30) == 74
    assert job.server.command("EXISTS", "x") == 0
    assert not job.living() and "next step" not in job.log()


@pytest.mark.parametrize(("name", "how"), [*((name, "killed") for name in JOBS | LATE), *((name, "lost") for name in JOBS)])
def test_no_wrapper_and_no_guard_stays(start, name, how):
    job = start((JOBS | LATE)[name])
    job.end(how)
    until(lambda: not job.living(), 30)
    assert "next step" not in job.log()


@pytest.mark.parametrize("stage", ["setpriv --reuid=daemon sh {}", "(setpriv --reuid=daemon sh {}; :)"], ids=["plain", "wrapped"])
def test_no_stage_of_a_pipeline_of_root_sees_the_end_of_its_input(start, directory, stage):
    (directory / "consumer").write_text("trap '' TERM; echo $$ >>started; read line; echo truncated input >&2")
    (directory / "producer").write_text("trap '' TERM; echo $$ >>started; exec sleep 600")
    # Many stages, so that some would run between the first kill and the last.
    pipeline = " | ".join([stage.format("producer"), *[stage.format("consumer")] * 30])
    job = start(f"exec setsid -w {ROOT} sh -c 'trap \"\" TERM; {pipeline} | cat'")
    until(lambda: len(job.started()) == 31, 30)
    job.family = family_of(job.process.pid)
    job.end("lost")
    until(lambda: not job.living(), 30)
    assert "truncated" not in job.log()


def test_a_check_that_takes_too_long_leaves_no_wrapper(start):
    job = start("exec sleep 600", "--check", f"{ROOT} {SERVICE}; :", "--check-timeout", "1s", "--check-interval", "100ms",
                "--check-grace", "10m", verb="lead")
    until(lambda: len(job.started()) >= 3, 30)
    wrappers = job.started()
    until(lambda: all(state_of(pid) == "Z" for pid in wrappers), 30)


@pytest.mark.parametrize(("work", "stop"), [("sleep 600 & echo $$ >>started; wait", signal.SIGSTOP),
                                            ("setpriv --reuid=daemon sh service; echo next step", signal.SIGTSTP)],
                         ids=["paused by root", "Ctrl-Z"])
def test_the_stopped_work_of_root_is_not_resumed_without_the_lock(start, work, stop):
    job = start(f"{ROOT} sh -c '{work}'; :")
    command, of_root = job.family[2:4]
    job.process.send_signal(signal.SIGSTOP)
    until(lambda: state_of(job.process.pid) == "T", 30)
    os.killpg(command, stop)
    until(lambda: state_of(command) == "Z", 30)  # The lock has expired.
    assert state_of(of_root) == "T"
    job.process.send_signal(signal.SIGCONT)
    assert job.process.wait(30) == 74
    assert f"cannot stop {of_root} " in job.log() and "next step" not in job.log()
