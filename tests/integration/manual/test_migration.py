"""quorumlock and the old programs of docs/guides/other-libraries.md respect each other's locks, on one server and on three."""

import contextlib
import subprocess

import pytest
from project import COMMAND, until
from redis_servers import Servers

KEY = "lock:orders:42"
CONTENDED = 75
DELETE_IF_OWNER = "local deleted = redis.call('GET', KEYS[1]) == ARGV[1] and redis.call('DEL', KEYS[1]) "
KINDS = pytest.mark.parametrize("kind", [[], ["--shared"]], ids=["writer", "reader"])


class OldProgram:
    """Its commands have the same effects as those of redlock-cpp. On one server, it is a hand-written SET NX lock."""

    def __init__(self, servers):
        self.servers, self.token = servers, "A" * 40

    def lock(self):
        return self.keep_if_majority(self.servers.command("SET", KEY, self.token, "PX", 600_000, "NX"))

    def continue_lock(self):
        """Replaces its own key with one that has a new token, or takes a free lock."""
        former, self.token = self.token, self.token[1:] + "B"
        script = DELETE_IF_OWNER + "return redis.call('SET', KEYS[1], ARGV[2], 'NX', 'PX', 600000)"
        return self.keep_if_majority(self.servers.command("EVAL", script, 1, KEY, former, self.token))

    def unlock(self):
        self.servers.command("EVAL", DELETE_IF_OWNER, 1, KEY, self.token)

    def keep_if_majority(self, replies):
        granted = replies.count("OK") > len(replies) // 2
        if not granted:
            self.unlock()
        return granted


@pytest.fixture(params=[1, 3])
def servers(request):
    with Servers(request.param) as started:
        yield started


def run(servers, *options):
    return [COMMAND, "--nodes", servers.nodes, "--prefix", "lock:", "run", "orders:42", "--ttl", "10m", *options]


@contextlib.contextmanager
def new_program(servers, *options):
    """It prints a line when it has the lock, and holds the lock until the block ends."""
    with subprocess.Popen([*run(servers, "--wait", "1m", *options), "--", "sh", "-c", "echo held; cat"],
                          stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as process:
        yield process
    assert process.returncode == 0


def try_once(servers, *options):
    return subprocess.run([*run(servers, *options), "--", "true"], check=False).returncode


@KINDS
def test_an_old_holder_keeps_quorumlock_out(servers, kind):
    old = OldProgram(servers)
    assert old.lock()
    assert try_once(servers, *kind) == CONTENDED
    assert old.continue_lock()
    assert try_once(servers, *kind) == CONTENDED

    with new_program(servers, *kind) as waiter:
        until(lambda: all(servers.command("KEYS", "*#quorumlock:line")))
        assert servers.command("GET", KEY) == [old.token] * len(servers)
        old.unlock()
        assert waiter.stdout.readline() == "held\n"


@KINDS
def test_a_quorumlock_holder_keeps_an_old_program_out(servers, kind):
    old = OldProgram(servers)
    with new_program(servers, *kind) as holder:
        assert holder.stdout.readline() == "held\n"
        # Each failed attempt ends with an unlock, which must leave the holder's keys alone.
        assert not old.lock()
        assert not old.continue_lock()
        assert not old.lock()
    until(old.lock)
