"""The last release's command beside today's: the same interface, and the same servers."""

import contextlib
import json
import os
import shlex
import signal
import subprocess
import time
import uuid

import pytest
import releases
from listing.command import shape, shape_of_output
from project import COMMAND as NEW
from project import until
from redis_servers import Servers

pytestmark = [pytest.mark.full, pytest.mark.full_weekly]

# On healthy servers, these lists of bench have entries only if the machine happens to be busy.
BENCH_EVENTS = (".verdicts[]", ".outages[]", ".client_pauses.slices[]", ".servers[].unanswered_at[]")


class OnServers:
    @pytest.fixture(autouse=True)
    def set_up(self, servers, directory):
        self.old, self.place = releases.command(), directory
        self.nodes = ",".join(f"unix://{server.socket}" for server in servers)
        self.both_ways = ((self.old, NEW), (NEW, self.old))

    def start(self, program, *words, **options):
        return subprocess.Popen([program, *words], text=True, cwd=self.place, stdout=subprocess.PIPE,
                                env={**os.environ, "QUORUMLOCK_NODES": self.nodes}, **options)

    def call(self, program, *words):
        with self.start(program, *words, stdin=subprocess.DEVNULL, stderr=subprocess.PIPE) as process:
            out, err = process.communicate(timeout=120)
        return subprocess.CompletedProcess(process.args, process.returncode, out, err)

    def expect(self, code, program, *words):
        ended = self.call(program, *words)
        assert ended.returncode == code, ended
        return ended.stdout

    @contextlib.contextmanager
    def holding(self, program, *words):
        """Yields the fencing token and the slot of a `run` or `lead` that goes on until the block ends."""
        job = 'echo "$QUORUMLOCK_FENCE $QUORUMLOCK_SLOT"; cat'
        with self.start(program, *words, "--", "sh", "-c", job, stdin=subprocess.PIPE) as process:
            numbers = [int(word) for word in process.stdout.readline().split()]
            assert numbers, f"{process.args} did not start its command"
            yield numbers
        assert process.returncode == 0

    @staticmethod
    def name():
        return f"orders:{uuid.uuid4().hex[:8]}"


class TestInterface(OnServers):
    def session(self, program):
        """Yields what is tried, the documented exit code, and how the command ended."""
        name, job = self.name(), self.name()
        acquired = self.call(program, "acquire", name)
        yield "acquire", 0, acquired
        words = {"NAME": name, "JOB": job, "TOKEN": json.loads(acquired.stdout)["token"], "OTHER": "0" * 32,
                 "DEAD": f"unix://{self.place}/none", "MOST": f"{self.nodes.rpartition(',')[0]},unix://{self.place}/none",
                 "DIR": str(self.place / name[-8:])}
        for code, line in (
                (75, "acquire NAME"), (75, "run NAME -- true"), (3, "run NAME --conflict-exit-code 3 -- true"),
                (0, "extend NAME TOKEN"), (1, "extend NAME OTHER"), (1, "release NAME OTHER"),
                (0, "inspect NAME"), (0, "list NAME"), (0, "leader NAME"), (0, "release NAME TOKEN"),
                (0, "inspect NAME"), (1, "leader NAME"), (1, "break NAME --yes"),
                (0, "acquire NAME"), (0, "break NAME --yes"), (0, "acquire NAME --shared"), (0, "inspect NAME"),
                (0, "run JOB --once-per 1h -- true"), (0, "inspect JOB"), (0, "lead JOB -- true"),
                (7, "run JOB -- sh -c 'exit 7'"), (143, "run JOB -- sh -c 'kill $$'"),
                (126, "run JOB -- /"), (127, "run JOB -- no-such-command"), (74, "run JOB --max-hold 100ms -- sleep 60"),
                (64, "acquire NAME --ttl 5"), (64, "no-such-subcommand"), (69, "--nodes DEAD acquire NAME"),
                (69, "--nodes DEAD inspect NAME"), (0, "nodes"), (1, "--nodes MOST nodes"), (69, "--nodes DEAD nodes"),
                (None, "doctor"), (69, "--nodes DEAD doctor"), (0, "bench --cycles 50 --warmup 5"),
                (0, "bench --contended --workers 2 --cycles 20 --warmup 2"),
                (0, "cluster --dir DIR up"), (0, "cluster --dir DIR status"), (0, "cluster --dir DIR down")):
            yield line, code, self.call(program, "--json", *(words.get(word, word) for word in shlex.split(line)))

    def test_exit_codes_and_json_keys_are_the_same(self):
        keys = set()
        for (line, code, old), (_, _, new) in zip(list(self.session(self.old)), list(self.session(NEW)), strict=False):
            if code is not None:
                assert (old.returncode, new.returncode) == (code, code), (old, new)
            # "notices" is there only while there is news, and the versions differ in what is news.
            gone = shape_of_output(old) - shape_of_output(new) - {".notices", ".notices[]: str"}
            assert {path for path in gone if not path.startswith(BENCH_EVENTS)} == set(), (line, new)
            keys |= shape_of_output(old)
        assert {".validity_ms", ".last_run", ".locks[].last_fence", ".nodes[].owed_undos"} <= keys


def shape_of_disturbed_bench(program):
    def wait_for_cycles():
        # Each cycle leaves a fencing counter.
        before = int(servers[0].command("DBSIZE"))
        until(lambda: int(servers[0].command("DBSIZE")) > before + 200)

    options = ["--json", "--seconds", "600", "--rate", "200", "--warmup", "0", "--connect-timeout", "20s"]
    with Servers(1) as servers, subprocess.Popen([program, "bench", "--nodes", servers.nodes, *options], stdout=subprocess.PIPE, text=True) as bench:
        try:
            for process in (bench, servers[0].process):
                wait_for_cycles()
                process.send_signal(signal.SIGSTOP)
                time.sleep(3)
                process.send_signal(signal.SIGCONT)
                # A recovery needs calm cycles.
                time.sleep(1)
            wait_for_cycles()
            bench.terminate()
            return shape(json.loads(bench.communicate(timeout=100)[0]))
        finally:
            bench.kill()


def test_the_events_of_bench_have_the_same_keys():
    old, new = map(shape_of_disturbed_bench, (releases.command(), NEW))
    for event in BENCH_EVENTS:
        assert any(path.startswith(event) for path in old), event
    # The time is null if the latency has not settled by the end of the run.
    assert {path for path in old - new if not path.endswith("recovery_seconds: int")} == set()
    assert all(path.endswith(": int") for path in new if "recovery_seconds:" in path)


class TestSharedServers(OnServers):
    def test_a_mark_is_not_a_lock(self, servers):
        servers[0].command("REPLICAOF", "127.0.0.1", 1)
        servers[0].command("REPLICAOF", "NO", "ONE")
        self.expect(0, NEW, "run", "a", "--max-ttl", "2s", "--", "true")
        self.expect(0, NEW, "nodes", "--wait-ready", "--max-ttl", "2s", "--timeout", "1m")
        mark = servers[0].command("GET", "quorumlock:restarts:mark")
        assert " failover " in mark
        assert "restarts:mark" not in self.expect(0, self.old, "list", "--json")
        assert "restarts:mark" not in self.call(self.old, "doctor", "--json").stdout
        self.expect(0, self.old, "nodes", "--wait-ready", "--max-ttl", "2s", "--timeout", "1m")
        self.expect(0, self.old, "run", "a", "--", "true")
        assert servers[0].command("GET", "quorumlock:restarts:mark") == mark

    def test_locks_and_tokens(self):
        for one, other in self.both_ways:
            name = self.name()
            token = json.loads(self.expect(0, one, "acquire", name, "--label", "the first"))["token"]
            self.expect(75, other, "acquire", name)
            found = json.loads(self.expect(0, other, "inspect", name, "--json"))
            assert found["holder"] == token
            assert "the first" in found["held_by"]
            self.expect(0, other, "extend", name, token)
            self.expect(0, other, "release", name, token)
            self.expect(1, one, "release", name, token)
            self.expect(0, one, "acquire", name)
            self.expect(0, other, "break", name, "--yes")
            self.expect(0, other, "acquire", name)

    def test_a_waiter_gets_the_lock_that_the_other_version_releases(self):
        for one, other in self.both_ways:
            name = self.name()
            with self.holding(one, "run", name) as (before,):
                waiter = self.start(other, "acquire", name, "--wait", "20s")  # less than the TTL
                self.expect(75, other, "acquire", name)
            assert json.loads(waiter.communicate()[0])["fence"] > before

    def test_fencing_tokens_grow(self):
        for name in (self.name(), "orders:{7}"):
            tokens = [int(self.expect(0, program, "run", name, "--", "sh", "-c", "echo $QUORUMLOCK_FENCE"))
                      for program in (self.old, NEW, self.old, self.old, NEW, NEW, self.old)]
            assert tokens == sorted(set(tokens))

    def test_readers(self):
        for one, other in self.both_ways:
            name = self.name()
            with self.holding(one, "run", name, "--shared"):
                self.expect(0, other, "run", name, "--shared", "--", "true")
                self.expect(75, other, "run", name, "--", "true")
            with self.holding(one, "run", name):
                self.expect(75, other, "run", name, "--shared", "--", "true")
            token = json.loads(self.expect(0, one, "acquire", name, "--shared", "--wait", "10s"))["token"]
            self.expect(0, other, "release", name, token)
            self.expect(0, other, "acquire", name)

    def test_slots(self):
        for one, other in self.both_ways:
            words = ["run", self.name(), "--slots", "2"]
            with self.holding(one, *words) as (_, first), self.holding(other, *words) as (_, second):
                assert {first, second} == {0, 1}
                for program in (one, other):
                    self.expect(75, program, *words, "--", "true")

    def test_several_names_and_leaders(self):
        for one, other in self.both_ways:
            first, second = self.name(), self.name()
            with self.holding(one, "run", first, "--also", second):
                self.expect(75, other, "run", self.name(), "--also", second, "--", "true")
            with self.holding(one, "lead", first):
                assert json.loads(self.expect(0, other, "leader", first, "--json"))["led"]

    def test_run_records(self):
        for one, other in self.both_ways:
            name = self.name()
            job = ["run", name, "--once-per", "24h", "--"]
            self.expect(3, one, *job, "sh", "-c", "exit 3")
            assert "it ran\n" in self.expect(0, one, *job, "echo", "it ran")
            self.expect(0, other, *job, "false")
            assert "last_run" in json.loads(self.expect(0, other, "inspect", name, "--json"))


class TestOldTools(OnServers):
    def test_no_new_key_looks_like_a_lock(self):
        for options in ([], ["--shared"], ["--slots", "2"], ["--once-per", "1h"]):
            self.expect(0, NEW, "run", self.name(), *options, "--", "true")
        self.expect(0, NEW, "acquire", "held")
        found = json.loads(self.expect(0, self.old, "list", "--every-key", "--all", "--json"))
        assert [lock["resource"] for lock in found["locks"]] == ["held"]
