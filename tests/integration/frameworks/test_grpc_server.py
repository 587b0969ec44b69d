"""examples/grpc on real servers, and what docs/guides/cpp-server.md says about it."""

import contextlib
import itertools
import json
import os
import shutil
import socket
import sqlite3
import subprocess
import sys
import threading
from concurrent.futures import ThreadPoolExecutor

import pytest
from cache import JOBS, cached
from project import BUILD, COMMAND, ROOT, lacks, output_of, until
from redis_servers import HOST, Servers, free_port

pytestmark = [pytest.mark.ci, pytest.mark.weekly]
GRPCIO = "grpcio==1.86.1"
POOL_THREADS = 4
# The triggers are the judge's witness. A holder's work begins with its INSERT, even a rejected one, and ends with its write.
SCHEMA = """
    CREATE TABLE journal (id, fence, cents);
    CREATE TRIGGER begins BEFORE INSERT ON orders BEGIN INSERT INTO journal VALUES (NEW.id, NEW.fence, NULL); END;
    CREATE TRIGGER ends AFTER UPDATE OF paid ON orders BEGIN INSERT INTO journal VALUES (NEW.id, NEW.fence, NEW.paid - OLD.paid); END;
"""


@pytest.fixture(scope="module")
def program(tmp_path_factory):
    """A copy of the example, built against the installed library."""
    if not shutil.which("grpc_cpp_plugin"):
        lacks("gRPC: see examples/README.md")
    place = tmp_path_factory.mktemp("grpc")
    output_of("cmake", "--install", BUILD, "--prefix", place / "prefix", "--component", "development")
    copy = shutil.copytree(ROOT / "examples/grpc", place / "my server")
    output_of("cmake", "-B", "build", "-G", "Ninja", f"-DCMAKE_PREFIX_PATH={place}/prefix", cwd=copy)
    output_of("cmake", "--build", "build", JOBS, cwd=copy)
    return copy / "build/grpc_server"


@pytest.fixture(scope="module")
def grpc():
    packages = cached("grpcio", (GRPCIO, sys.version), lambda to: output_of(
        sys.executable, "-m", "pip", "install", "--quiet", "--target", to, GRPCIO))
    with pytest.MonkeyPatch.context() as patch:
        patch.setenv("GRPC_ENABLE_FORK_SUPPORT", "0")
        patch.syspath_prepend(packages)
        yield __import__("grpc")


def varint(number):
    return bytes([number]) if number < 128 else bytes([number & 127 | 128]) + varint(number >> 7)


def outcome(call):
    return call.code().name


class Instance:
    def __init__(self, program, grpc, servers, database):
        self.port = free_port()
        self.log_file = database.with_name(f"{self.port}.log")
        with self.log_file.open("w") as log:
            self.process = subprocess.Popen([program, f"{HOST}:{self.port}", database], stderr=log,
                                            env={**os.environ, "QUORUMLOCK_NODES": servers.nodes})
        until(lambda: self.listens() or self.process.poll() is not None)
        assert self.listens(), self.log()
        self.channel = grpc.insecure_channel(f"ipv4:{HOST}:{self.port}", [("grpc.enable_http_proxy", 0)])

    def listens(self):
        with socket.socket() as probe:
            return probe.connect_ex((HOST, self.port)) == 0

    def log(self):
        return self.log_file.read_text()

    def pay(self, order, cents, timeout=None):
        payment = b"\x08" + varint(order) + b"\x10" + varint(cents)
        return self.channel.unary_unary("/shop.Orders/Pay").future(payment, timeout=timeout)

    def begin_to_stop(self):
        self.process.terminate()
        until(lambda: not self.listens())

    def exit_code(self):
        self.channel.close()
        return self.process.wait(90)

    def close(self):
        self.process.kill()
        self.exit_code()


class Shop:
    """Instances with one database."""

    def __init__(self, program, grpc, directory, stack):
        self.program = program
        self.grpc, self.file, self.stack, self.db = grpc, directory / "orders.db", stack, None

    def start(self, servers):
        instance = self.stack.enter_context(contextlib.closing(Instance(self.program, self.grpc, servers, self.file)))
        if not self.db:
            self.db = self.stack.enter_context(contextlib.closing(sqlite3.connect(self.file, timeout=90, isolation_level=None)))
            self.db.executescript(SCHEMA)
        assert outcome(instance.pay(0, 0)) == "OK", instance.log()
        return instance

    @contextlib.contextmanager
    def blocked(self):
        """While this reader is active, no job can commit its first statement."""
        self.db.executescript("BEGIN; SELECT * FROM orders")
        yield
        self.db.execute("COMMIT")

    def is_writing(self):
        return self.file.with_suffix(".db-journal").exists()

    def payments(self):
        return sorted(cents for cents, in self.db.execute("SELECT cents FROM journal WHERE cents > 0"))

    def overlaps(self):
        """Each time that a holder began before the previous one had written, or with a token that was not larger."""
        found, last = [], {}
        for order, fence, cents in self.db.execute("SELECT * FROM journal ORDER BY rowid"):
            earlier, written = last.get(order, (0, True))
            if cents is None and (not written or fence <= earlier):
                found.append((order, earlier, fence))
            last[order] = fence, cents is not None
        return found


@pytest.fixture
def shop(program, grpc, directory):
    with contextlib.ExitStack() as stack:
        yield Shop(program, grpc, directory, stack)


def locks_on(servers):
    return {key for keys in servers.command("KEYS", "orders:*") for key in keys}


def assert_no_lock_is_left(servers):
    """One server may get a release later than the majority. The limit is well below the TTL of 30 s."""
    until(lambda: not locks_on(servers), 10)


def waiting(servers, order):
    shown = subprocess.run([COMMAND, "--nodes", servers.nodes, "inspect", f"orders:{order}", "--json"], capture_output=True, check=False)
    return json.loads(shown.stdout).get("waiting")


@contextlib.contextmanager
def held_elsewhere(servers, order):
    command = [COMMAND, "--nodes", servers.nodes, "run", f"orders:{order}", "--wait", "60s", "--", "sh", "-c", "echo held; cat"]
    with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE) as holder:
        assert holder.stdout.readline() == b"held\n"
        yield
    assert holder.returncode == 0


class Clients:
    """They pay for two orders until the block ends. Each payment has its own amount, and none is retried."""

    KINDS = ("no deadline", "long deadline", "1 ms", "cancels") * 2
    PATIENT = ("no deadline", "long deadline")

    def __init__(self, *instances):
        self.instances, self.results, self.amounts = list(instances), [], itertools.count(1)
        self.routing, self.done = threading.Lock(), threading.Event()

    def run(self, kind):
        for turn in itertools.count():
            if self.done.is_set():
                return
            with self.routing:
                cents = next(self.amounts)
                instance = self.instances[turn % len(self.instances)]
                call = instance.pay(1 + turn // 2 % 2, cents, {"long deadline": 90, "1 ms": 0.001}.get(kind))
            if kind == "cancels":
                self.done.wait(turn % 8 * 0.01)  # Before, during and after the wait for the lock.
                call.cancel()
            self.results.append((kind, cents, outcome(call)))
            if kind == "1 ms":
                self.done.wait(0.01)

    def amounts_with(self, wanted):
        return {cents for _, cents, status in self.results if status == wanted}

    def patient(self):
        return [status for kind, _, status in self.results if kind in self.PATIENT]

    def keep_going(self):
        enough = len(self.patient()) + 200
        until(lambda: len(self.patient()) >= enough, 300)

    def avoid(self, instance):
        """As a load balancer does before it stops an instance. The requests that were sent stay there."""
        with self.routing:
            self.instances.remove(instance)

    @contextlib.contextmanager
    def running(self):
        with ThreadPoolExecutor(len(self.KINDS)) as pool:
            threads = [pool.submit(self.run, kind) for kind in self.KINDS]
            try:
                yield self
            finally:
                self.done.set()
        for thread in threads:
            thread.result()


def test_two_instances_survive_a_restart_of_a_server_and_the_stop_of_one(shop, servers):
    first, second = shop.start(servers), shop.start(servers)
    with Clients(first, second).running() as clients:
        clients.keep_going()
        servers[0].kill()
        clients.keep_going()
        servers[0].start()
        clients.keep_going()
        with held_elsewhere(servers, 3):
            clients.avoid(first)
            accepted = first.pay(3, 0)
            until(lambda: waiting(servers, 3))  # So the earlier requests on that connection have arrived too.
            first.begin_to_stop()
            assert outcome(first.pay(4, 0)) in ("UNAVAILABLE", "CANCELLED")  # The latter if it crosses gRPC's GOAWAY.
        assert outcome(accepted) == "OK"
        until(lambda: first.process.poll() is not None)
        clients.keep_going()
    second.begin_to_stop()
    assert (first.exit_code(), second.exit_code()) == (0, 0)

    assert_no_lock_is_left(servers)
    assert shop.overlaps() == []
    assert set(clients.patient()) == {"OK"}, first.log() + second.log()
    assert clients.amounts_with("CANCELLED") and clients.amounts_with("DEADLINE_EXCEEDED")
    assert "invalid_argument" not in first.log() + second.log()
    payments = shop.payments()
    assert len(payments) == len(set(payments)) and clients.amounts_with("OK") <= set(payments)


def test_with_separate_servers_the_judge_finds_overlaps_and_the_database_rejects_stale_tokens(shop, servers):
    with Servers(3) as others:
        with Clients(shop.start(servers), shop.start(others)).running() as clients:
            until(lambda: "ABORTED" in clients.patient())
            clients.keep_going()
        assert shop.overlaps()
        # A write that is based on an old read would add another amount than its own.
        payments = shop.payments()
        assert len(payments) == len(set(payments)) and clients.amounts_with("OK") <= set(payments)
        assert clients.amounts_with("ABORTED").isdisjoint(payments)


def test_a_request_without_a_deadline_waits_until_it_is_cancelled_or_reaches_the_limit(shop, servers):
    instance = shop.start(servers)
    with held_elsewhere(servers, 1), held_elsewhere(servers, 2):
        patient = instance.pay(1, 10)
        until(lambda: waiting(servers, 1))
        cancelled = instance.pay(2, 20)
        until(lambda: waiting(servers, 2))
        cancelled.cancel()
        until(lambda: waiting(servers, 2) == 0)
        assert not patient.done()  # Its wait began earlier, so the other one has not just run out.
        assert (outcome(patient), patient.details()) == ("ABORTED", "contended")
    assert shop.payments() == []


def test_busy_workers_delay_no_acquire_and_a_queued_job_keeps_its_lock_and_can_be_cancelled(shop, servers):
    instance = shop.start(servers)
    calls = []
    with shop.blocked():
        for order in range(1, POOL_THREADS + 3):
            calls.append(instance.pay(order, order))
            until(lambda: all(servers.command("EXISTS", f"orders:{len(calls)}")))
        calls.pop(POOL_THREADS).cancel()
        with held_elsewhere(servers, 9):  # When this cancellation has arrived, so has the earlier one.
            later = instance.pay(9, 9)
            until(lambda: waiting(servers, 9))
            later.cancel()
            until(lambda: waiting(servers, 9) == 0)
        assert locks_on(servers) >= {f"orders:{order}" for order in range(1, POOL_THREADS + 3)}
    assert {outcome(call) for call in calls} == {"OK"}
    instance.begin_to_stop()
    assert instance.exit_code() == 0
    assert shop.payments() == [1, 2, 3, 4, 6]
    assert_no_lock_is_left(servers)


def test_a_stop_waits_for_the_work_of_a_client_that_has_left(shop, servers):
    instance = shop.start(servers)
    with shop.blocked():
        call = instance.pay(1, 10)
        until(shop.is_writing)
        call.cancel()
        instance.channel.close()
        instance.begin_to_stop()
        assert "orders:1" in locks_on(servers)
    assert instance.exit_code() == 0
    assert shop.payments() == [10]
    assert_no_lock_is_left(servers)


@pytest.mark.parametrize("error", ["no_quorum", "not_held"])
def test_a_successful_write_is_reported_although_the_release_fails(shop, servers, error):
    instance = shop.start(servers)
    with shop.blocked():
        call = instance.pay(1, 10)
        until(lambda: shop.is_writing() and all(servers.command("EXISTS", "orders:1")))
        for server in servers[:2]:
            server.freeze() if error == "no_quorum" else server.command("DEL", "orders:1")
    assert call.result() == b"\x08" + varint(10)
    until(lambda: f"{error}: orders:1" in instance.log())
    for server in servers:
        server.resume()
    assert_no_lock_is_left(servers)
    assert shop.payments() == [10]


def test_an_outage_is_unavailable_and_a_missing_permission_is_internal(shop, servers):
    instance = shop.start(servers)
    with Servers(3) as others:
        refused = shop.start(others)
        for server in servers[:2]:
            server.kill()
        others.command("ACL", "SETUSER", "default", "resetkeys")
        calls = [instance.pay(1, 10), refused.pay(1, 20)]
        assert [(outcome(call), call.details()) for call in calls] == [("UNAVAILABLE", "no_quorum"), ("INTERNAL", "rejected_by_server")]
    assert shop.payments() == []
