"""After Ctrl-C, the script that has called `run` stops, as it does under flock."""

import contextlib
import os
import pathlib
import shlex
import signal
import subprocess

import pytest
from project import COMMAND, until
from quarantined_servers import must
from redis_servers import Server

RUN = f"{shlex.quote(str(COMMAND))} run x --nodes memory:"
STEP = "sh -c 'trap \"touch cleaned; exit 0\" INT; touch began; while :; do sleep 0.1; done'"


@contextlib.contextmanager
def on_terminal(directory, shell, script):
    """Yields the shell, and the descriptor of its keyboard."""
    keys, terminal = os.openpty()
    with subprocess.Popen(["setsid", "--ctty", shell, "-c", script], cwd=directory, stdin=terminal, stdout=terminal,
                          stderr=terminal) as process:
        try:
            yield process, keys
        finally:
            os.close(keys)
            os.close(terminal)
            process.kill()


def witnesses(run):
    children = pathlib.Path(f"/proc/{run}/task/{run}/children").read_text().split()
    with contextlib.suppress(FileNotFoundError, ProcessLookupError):
        return [pid for pid in children if pathlib.Path(f"/proc/{pid}/comm").read_text() == "lock-witness\n"]
    return []


def interrupt(directory, shell, script):
    """Returns the exit code of the script."""
    with on_terminal(directory, shell, script) as (process, keys):
        until((directory / "began").exists)
        os.write(keys, b"\x03")
        code = process.wait(60)
        until((directory / "cleaned").exists)
    return code


@pytest.mark.parametrize(("shell", "step"), [
    ("sh", f"{RUN} -- {STEP}"), ("bash", f"{RUN} -- {STEP}"), ("bash", f"{RUN} -- {STEP} </dev/null"), ("bash", f"out=$({RUN} -- {STEP})"),
    ("bash", f"trap 'exit 3' INT; {RUN} -- {STEP}"),
    ("bash", f"{RUN} -- bash -c {shlex.quote(f'trap exit\\ 0 INT; {RUN} -- {STEP}; touch next')}")],
    ids=["sh", "bash", "no stdin", "piped", "trap", "nested"])
def test_the_next_step_does_not_begin(directory, shell, step):
    assert interrupt(directory, shell, f"{step}; touch next") in (-signal.SIGINT, 130, 3)
    assert not (directory / "next").exists()


def test_the_job_does_not_count_and_its_lock_is_released(directory):
    with Server() as server:
        run = RUN.replace("memory:", server.uri)
        assert interrupt(directory, "sh", f"exec {run} --once-per 1h --exit-code-file code -- {STEP}") == -signal.SIGINT
        assert (directory / "code").read_text().strip() == "0" and not server.command("EXISTS", "x")
        assert must(server.uri, "run", "x", "--once-per", "1h", "--", "echo", "ran") == "ran\n"


def test_a_signal_to_the_scripts_process_group_stops_it_too(directory):
    with subprocess.Popen(["bash", "-c", f"{RUN} -- {STEP}; touch next"], cwd=directory, stdin=subprocess.DEVNULL,
                          start_new_session=True) as script:
        until((directory / "began").exists)
        os.killpg(script.pid, signal.SIGINT)
        assert script.wait(60) == -signal.SIGINT


def test_the_sigint_of_timeout_is_not_taken_for_ctrl_c(directory):
    with on_terminal(directory, "sh", f"{RUN} -- timeout -s INT 0.2 sleep 600; exit $?") as (script, _):
        assert script.wait(60) == 124


def test_a_script_that_ignores_sigint_gets_the_commands_code(directory):
    assert interrupt(directory, "sh", f"trap '' INT; {RUN} -- env --default-signal=INT {STEP}; exit $?") == 0


@pytest.mark.parametrize("shell", ["bash --norc", "dash"])
def test_ctrl_c_at_the_prompt_of_a_shell_stops_nothing(directory, shell):
    with Server() as server:
        job = f"{RUN.replace('memory:', server.uri)} --once-per 1h -- {shell}"
        script = f"""sh -c 'echo $$ >pid; exec "$@"' sh {job} && touch next"""
        with on_terminal(directory, "bash", f"export HISTFILE=; {script}") as (process, keys):
            os.write(keys, b": >began\n")  # A job would take the terminal from the shell.
            until((directory / "began").exists)
            run = int((directory / "pid").read_text())
            until(lambda: witnesses(run))
            os.write(keys, b"\x03")
            until(lambda: not witnesses(run) and ") S " in pathlib.Path(f"/proc/{run}/stat").read_text())
            os.write(keys, b"\nexit 0\n")
            assert process.wait(60) == 0
        assert (directory / "next").exists()
        assert must(server.uri, "run", "x", "--once-per", "1h", "--", "echo", "ran") == ""


@pytest.mark.parametrize("step", [f"trap '' TSTP TTOU; {RUN} --", f"{RUN} -- env --ignore-signal=TSTP", f"{RUN} -- timeout 600"],
                         ids=["inherited", "no Ctrl-Z", "timeout"])
def test_other_commands_that_ignore_stop_signals_are_not_taken_for_a_shell(directory, step):
    assert interrupt(directory, "bash", f"{step} {STEP.replace('exit 0', 'sleep 0.2; exit 0')}; touch next") == -signal.SIGINT


def test_a_handled_ctrl_c_spares_the_daemons_of_background_leave(directory):
    """The daemon answers only after `run` has exited."""
    daemon = "setsid sh -c 'touch ready; timeout 60 sh -c \"until [ -e ask ]; do sleep 0.05; done\" && touch alive'"
    step = shlex.quote(f"{daemon} & until [ -e ready ]; do sleep 0.05; done; exec {STEP}")
    assert interrupt(directory, "sh", f"{RUN} --background=leave -- sh -c {step}; touch next") == -signal.SIGINT
    (directory / "ask").touch()
    until((directory / "alive").exists)


def test_the_witness_does_not_look_like_a_second_run(directory):
    with on_terminal(directory, "sh", f"exec {RUN} -- sh -c 'touch began; read line'") as (run, keys):
        until((directory / "began").exists)
        until(lambda: witnesses(run.pid))
        assert pathlib.Path(f"/proc/{witnesses(run.pid)[0]}/cmdline").read_text().rstrip("\0") == "lock-witness"
        os.write(keys, b"\n")
        assert run.wait(60) == 0
