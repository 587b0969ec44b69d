"""Puts servers into quarantine, and runs the command beside them."""

import contextlib
import json
import os
import signal
import subprocess

from project import COMMAND, until

MARK = "quorumlock:restarts:mark"
PATIENT = ("--connect-timeout", "20s", "--node-timeout", "5s")
#: No test lasts as long as this quarantine, so only an operator can end it.
LONG = ("--max-ttl", "1h")


def call(nodes, *words, env=None):
    return subprocess.run([COMMAND, "--nodes", nodes, *PATIENT, *map(str, words)], capture_output=True, text=True, check=False,
                          timeout=300, env={**os.environ, **(env or {})})


def must(nodes, *words, env=None):
    ended = call(nodes, *words, env=env)
    assert ended.returncode == 0, ended
    return ended.stdout


@contextlib.contextmanager
def started(nodes, *words, env=None):
    with subprocess.Popen([COMMAND, "--nodes", nodes, *PATIENT, *map(str, words)], stdin=subprocess.PIPE, stdout=subprocess.PIPE,
                          stderr=subprocess.PIPE, text=True, env={**os.environ, **(env or {})}) as process:
        try:
            yield process
        finally:
            process.kill()


@contextlib.contextmanager
def holding(nodes, *words, env=None):
    """A job that runs until finish()."""
    with started(nodes, *words, "--", "sh", "-c", "echo holds; read line", env=env) as holder:
        assert holder.stdout.readline() == "holds\n", holder.stderr.read()
        yield holder


@contextlib.contextmanager
def paused(process):
    process.send_signal(signal.SIGSTOP)
    try:
        yield
    finally:
        process.send_signal(signal.SIGCONT)


def finish(holder):
    """Returns the exit code of the job."""
    holder.communicate("\n", timeout=120)
    return holder.returncode


def restart(server, save=False):
    """With the last snapshot, if there is one."""
    if save:
        server.command("SAVE")
    server.kill()
    server.start()
    until(lambda: "loading:0" in server.command("INFO", "persistence").split())


def quarantine(server, *options):
    """A restart that loses nothing."""
    must(server.uri, "nodes", *options)
    restart(server, save=True)


def only_node(nodes, *options, env=None):
    return json.loads(call(nodes, "nodes", "--json", *options, env=env).stdout)["nodes"][0]
