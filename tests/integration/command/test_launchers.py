"""A service gets SIGTERM once, whether or not the launchers above it pass the signal on."""

import os
import shlex
import signal
import sys

import pytest
from quarantined_servers import started
from redis_servers import Server

PYTHON = f"{shlex.quote(sys.executable)} -IS"
FILES = {
    # It exits when its launchers have had the time to send a second signal.
    "service": """
import signal
signal.signal(signal.SIGTERM, print)
signal.pthread_sigmask(signal.SIG_BLOCK, [signal.SIGTERM])
print("ready", flush=True)
signal.sigwait([signal.SIGTERM])
print("twice" if signal.sigtimedwait([signal.SIGTERM], 0.3) else "once")
""",
    # Its delay keeps the kernel from merging the two signals by chance.
    "launcher": """
import os, signal, sys, time
def forward(*_):
    time.sleep(0.03)
    os.kill(child, signal.SIGTERM)
signal.signal(signal.SIGTERM, forward)
child = os.posix_spawn(sys.executable, [sys.executable, "-IS", *sys.argv[1:]], os.environ)
os.waitpid(child, 0)
""",
}
SERVICE, LAUNCHER = f"{PYTHON} service", f"{PYTHON} launcher"
JOBS = {
    "launcher": f"exec {LAUNCHER} service",
    "two launchers": f"exec {LAUNCHER} launcher service",
    "script that forwards": f"trap 'sleep 0.03; kill $service; wait' TERM; {SERVICE} & service=$!; wait",
    "script that waits": f"trap : TERM; {SERVICE}",
    "script that exits": f"trap exit TERM; {SERVICE} & wait",
    "launcher in a script that waits": f"trap : TERM; {LAUNCHER} service",
    "launcher in another session": f"exec setsid -w {LAUNCHER} service",
    "timeout": f"exec timeout --foreground 600 {SERVICE}",
    "runuser": f"exec runuser -u root -- {SERVICE}",
}


def job(directory, name):
    if name == "runuser" and os.geteuid() != 0:
        pytest.skip("this test needs root, to change the user")
    for file, text in FILES.items():
        (directory / file).write_text(text)
    return "--", "sh", "-c", f"cd {directory}; {JOBS[name]}"


@pytest.mark.parametrize("name", JOBS)
def test_a_stop(directory, name):
    with started("memory:", "run", "x", *job(directory, name)) as run:
        assert run.stdout.readline() == "ready\n"
        run.terminate()
        run.send_signal(signal.SIGCONT)  # So does systemd.
        assert run.communicate(timeout=60)[0] == "once\n"


@pytest.mark.parametrize("name", ["launcher", "script that waits"])
def test_a_job_that_must_give_up_its_lock(directory, name):
    with Server() as server, started(server.uri, "run", "x", "--ttl", "12s", "--kill-after", "6s", *job(directory, name)) as run:
        assert run.stdout.readline() == "ready\n"
        server.command("SET", "x", "another holder")
        assert (run.communicate(timeout=60)[0], run.returncode) == ("once\n", 74)


def test_a_script_with_job_control_does_not_take_a_pause_for_the_end_of_its_step(directory):
    script = f"cd {directory}; set -m; trap : TERM; {SERVICE}; echo $?"
    with started("memory:", "run", "x", *job(directory, "launcher")[:1], "bash", "-c", script) as run:
        assert run.stdout.readline() == "ready\n"
        run.terminate()
        assert run.communicate(timeout=60)[0] == "once\n0\n"
