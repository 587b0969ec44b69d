"""`run` and `lead` where /proc has hidepid, which hides a user's own processes if they are not dumpable."""

import contextlib
import os
import shutil
import signal
import subprocess
import time
from pathlib import Path

import pytest
from project import COMMAND, output_of, until
from redis_servers import Server

# Each argument starts one generation: it forks once, and prints what happens to it. Its letters:
# h: hidden, v: visible, s: in a new session, i: outlives SIGTERM.
WORKER = r"""
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/prctl.h>
#include <unistd.h>
int main(int count, char **words) {
    sigset_t awaited;
    sigemptyset(&awaited);
    sigaddset(&awaited, SIGTERM);
    sigaddset(&awaited, SIGHUP);
    sigprocmask(SIG_BLOCK, &awaited, NULL);
    prctl(PR_SET_PDEATHSIG, 0); /* As a file capability does. */
    int own = 1;
    for (;; ++own) {
        prctl(PR_SET_DUMPABLE, strchr(words[own], 'h') == NULL);
        if (strchr(words[own], 's')) setsid();
        dprintf(1, "started %d\n", own);
        if (own + 1 == count || fork() != 0) break;
    }
    for (int got = 0; got != SIGTERM || strchr(words[own], 'i');) {
        sigwait(&awaited, &got);
        dprintf(1, "%s %d\n", got == SIGTERM ? "term" : "hup", own);
    }
}
"""
CHILDREN = "task/{}/children"
FAMILIES = ["h", "hi", "v h", "vi hsi", "h h h", "hi hi hi", "hi hsi hsi", "hi vsi hi"]


class Host:
    """PID and mount namespaces, in which the command runs as an ordinary user."""

    def __init__(self, directory, server, family, mode, verb, flags, own_proc):
        self.server, self.size, self.log = server, len(family.split()), directory / "log"
        mount = ["sh", "-ec", f'mount -t proc -o hidepid={mode} proc /proc; exec "$@"', "sh"]
        inner = [] if own_proc else ["unshare", "--pid", "--fork", "--kill-child"]
        # The namespace outlives `run`, so that only `run` can have stopped the workers.
        shell = ["sh", "-c", '"$@" & wait $!; echo exited $?; exec sleep 600', "sh"]
        user = ["setpriv", "--reuid", "65534", "--regid", "65534", "--clear-groups"]
        with self.log.open("w") as log:
            self.process = subprocess.Popen(
                ["unshare", "--pid", "--fork", "--mount", "--kill-child", *mount, *inner, *shell, *user, directory / "quorumlock",
                 verb, "x", "--nodes", server.uri, "--restart-guard", "off", "--ttl", "4s", "--node-timeout", "2s",
                 *(["--wait", "30s"] if verb == "run" else []), *flags, "--", directory / "worker", *family.split()],
                stdin=subprocess.DEVNULL, stdout=log, stderr=log, cwd=directory, env={"PATH": os.environ["PATH"]})

    def lines(self, start):
        return sorted(line for line in self.log.read_text().splitlines() if line.startswith(start))

    def living(self, name):
        """Their ids outside the namespace, parents first."""
        found, pids = [], [self.process.pid]
        for pid in pids:
            with contextlib.suppress(OSError):
                if f"({name}) " in (stat := Path(f"/proc/{pid}/stat").read_text()) and ") Z " not in stat:
                    found.append(pid)
                pids += map(int, Path(f"/proc/{pid}/task/{pid}/children").read_text().split())
        return found

    def paused(self):
        return [") T " in Path(f"/proc/{pid}/stat").read_text() for pid in self.living("worker")]

    def signal(self, name, number):
        os.kill(self.living(name)[0], number)

    def lose_the_lock(self):
        self.server.command("SET", "x", "another holder")

    def exit_code(self):
        return int(until(lambda: self.lines("exited"), 30)[0].split()[1])

    def replace_in_proc(self, pid, name, replacement):
        inside = next(line for line in Path(f"/proc/{pid}/status").read_text().splitlines() if line.startswith("NSpid")).split()[-1]
        output_of("nsenter", "-m", "-p", "-t", str(pid), "mount", "--bind", replacement, f"/proc/{inside}/{name.format(inside)}")

    def hide_the_lists_of_children(self):
        """As a kernel without CONFIG_PROC_CHILDREN."""
        for pid in self.living("lock-guard") + self.living("worker"):
            self.replace_in_proc(pid, CHILDREN, "/dev/null")

    def stall_the_search(self, process, name):
        """As with a huge job: a search that opens this file of /proc gets no further. Returns the FIFO that replaces it."""
        fifo = self.log.with_name(f"{process}.fifo")
        os.mkfifo(fifo)
        fifo.chmod(0o644)
        self.replace_in_proc(self.living(process)[0], name, fifo)
        return fifo


@pytest.fixture(scope="module")
def worker(tmp_path_factory):
    probe = ["unshare", "--pid", "--fork", "--mount", "mount", "-t", "proc", "-o", "hidepid=2", "proc", "/proc"]
    if os.geteuid() != 0 or subprocess.run(probe, check=False).returncode != 0:
        pytest.skip("this test needs root, to mount /proc and to change the user")
    program = tmp_path_factory.mktemp("worker") / "worker"
    output_of("cc", "-xc", "-", "-o", program, input=WORKER)
    return program


@pytest.fixture
def start(worker, directory):
    directory.chmod(0o755)
    for program in worker, COMMAND:
        shutil.copy(program, directory)
    with Server() as server, contextlib.ExitStack() as stack:

        def started(family, *flags, mode=2, verb="run", own_proc=True):
            host = Host(directory, server, family, mode, verb, flags, own_proc)
            stack.callback(lambda: print(host.log.read_text()))
            stack.enter_context(host.process)
            stack.callback(host.process.kill)
            until(lambda: len(host.lines("started")) == host.size or host.lines("exited"))
            assert len(host.living("worker")) == host.size
            return host

        yield started


@pytest.mark.parametrize(("family", "mode"), [*((family, 2) for family in FAMILIES), ("hi hsi hsi", 1)])
def test_a_lost_lock_stops_all(start, family, mode):
    host = start(family, "--kill-after", "300ms", mode=mode)
    host.lose_the_lock()
    assert host.exit_code() == 74
    assert not host.living("worker") and "cannot stop" not in host.log.read_text()


@pytest.mark.parametrize("family", FAMILIES)
def test_a_killed_run_takes_all_with_it(start, family):
    host = start(family)
    host.signal("quorumlock", signal.SIGKILL)
    until(lambda: not host.living("worker"), 30)


def test_a_killed_guard_takes_all_with_it(start):
    host = start("hi hsi")
    host.signal("lock-guard", signal.SIGKILL)
    assert host.exit_code() == 128 + signal.SIGKILL
    assert not host.living("worker")


@pytest.mark.parametrize("mode", [1, 2], ids=["noaccess", "invisible"])
@pytest.mark.parametrize("family", ["h", "v h", "v hs", "h h h", "h hs h", "h v h"])
def test_sigterm_reaches_all(start, family, mode):
    host = start(family, mode=mode)
    host.signal("quorumlock", signal.SIGTERM)
    assert host.exit_code() == 0
    assert len(host.lines("term")) == host.size and not host.living("worker")


def test_each_gets_sigterm_once_although_its_parent_goes_on(start):
    host = start("hi hi vi hi")
    host.signal("quorumlock", signal.SIGTERM)
    until(lambda: len(host.lines("term")) >= 4, 30)
    assert host.server.command("EXISTS", "x") == 1
    host.signal("quorumlock", signal.SIGKILL)
    until(lambda: not host.living("worker"), 30)
    assert host.lines("term") == ["term 1", "term 2", "term 3", "term 4"]


def test_signal_to_command_and_a_reload_reach_only_the_command(start):
    host = start("hi vi", "--signal-to", "command")
    for number, line in (signal.SIGHUP, "hup"), (signal.SIGTERM, "term"):
        host.signal("quorumlock", number)
        until(lambda line=line: host.lines(line), 30)
    assert host.lines("hup") + host.lines("term") == ["hup 1", "term 1"]


def test_a_leader_that_loses_its_lock_stops_all(start):
    host = start("hi hsi", verb="lead")
    host.lose_the_lock()
    until(lambda: not host.living("worker"), 30)
    assert not host.lines("exited")


@pytest.mark.parametrize("family", ["hi", "vi hi"])
def test_with_the_proc_of_another_namespace(start, family):
    host = start(family, own_proc=False)
    host.lose_the_lock()
    assert host.exit_code() == 74
    assert not host.living("worker")


@pytest.mark.parametrize("end", ["loss", "sigterm", "sigkill"])
def test_without_lists_of_children_the_process_group_is_stopped(start, end):
    host = start("h h" if end == "sigterm" else "hi hi")
    host.hide_the_lists_of_children()
    if end == "loss":
        host.lose_the_lock()
    else:
        host.signal("quorumlock", signal.SIGTERM if end == "sigterm" else signal.SIGKILL)
    until(lambda: not host.living("worker"), 30)


def test_a_process_that_cannot_be_found_is_reported(start):
    host = start("h hsi")
    host.hide_the_lists_of_children()
    host.lose_the_lock()
    assert host.exit_code() == 74
    assert "cannot stop a process that /proc does not show: still running" in host.log.read_text()


@pytest.mark.parametrize(("verb", "number"), [("run", signal.SIGKILL), ("lead", signal.SIGSTOP)], ids=["killed", "expired"])
def test_the_process_group_is_paused_before_any_search_and_killed_after_it(start, verb, number):
    host = start("vi hi", verb=verb)
    fifo = host.stall_the_search("lock-guard", "stat")
    host.signal("quorumlock", number)
    with fifo.open("w"):  # The search lasts as long as this block.
        until(lambda: host.paused() == [True, True], 30)
    until(lambda: not host.living("worker"), 30)


def test_a_late_sigterm_does_not_wake_what_the_guard_has_paused(start):
    host = start("vi vsi", mode=0)
    fifo = host.stall_the_search("worker", "wchan")  # Only `run` reads this file, after its listing.
    host.signal("quorumlock", signal.SIGTERM)
    with fifo.open("w"):
        host.stall_the_search("lock-guard", "stat")
        until(lambda: host.paused() == [True, False], 30)
    until(lambda: "term 2" in host.lines("term"), 30)
    assert host.paused() == [True, False] and host.lines("term") == ["term 2"]


def test_visible_processes_are_paused_during_the_search_for_hidden_ones(start):
    host = start("vi vsi vsi hi")  # The hidden one is paused with the group of its parent.
    fifo = host.stall_the_search("lock-guard", CHILDREN)
    host.signal("quorumlock", signal.SIGKILL)
    with fifo.open("w"):  # The search lasts as long as this block.
        until(lambda: host.paused() == [True] * 4, 30)
    until(lambda: not host.living("worker"), 30)


def test_without_hidepid_the_threads_of_a_job_are_not_searched(start):
    host = start("vi vsi", mode=0)
    host.stall_the_search("worker", CHILDREN)
    host.signal("quorumlock", signal.SIGTERM)
    until(lambda: len(host.lines("term")) == 2, 30)


def test_a_duplicate_signal_counts_once_although_the_search_is_slow(start):
    host = start("vi", mode=0)
    fifo = host.stall_the_search("lock-guard", CHILDREN)
    host.signal("quorumlock", signal.SIGTERM)
    with fifo.open("w"):  # The search lasts as long as this block. A second search would never end.
        host.signal("quorumlock", signal.SIGTERM)
        time.sleep(0.15)
    until(lambda: host.lines("term"), 30)
    host.signal("worker", signal.SIGKILL)
    assert host.exit_code() == 128 + signal.SIGKILL
