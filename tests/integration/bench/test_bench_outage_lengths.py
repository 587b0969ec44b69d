"""`quorumlock bench` reports an outage as long as a separate client sees it. With -s, each test prints a row of a table."""

import concurrent.futures
import contextlib
import itertools
import signal
import threading
import time

import pytest
from bench_faults import bench_during
from deployments import Cluster, Sentinels, running
from project import until
from redis_servers import HOST, ReplyError, Servers, ask

pytestmark = pytest.mark.weekly

SECONDS = 3


class Independent:
    """The fault hits a majority, so locks are back when any of these servers is."""

    def __init__(self, servers):
        self.nodes, self.socket = servers.nodes, servers[0].socket
        self.hit = servers[:len(servers) // 2 + 1]
        self.victims = {(HOST, server.port): server.process for server in self.hit}

    def writable(self):
        return self.victims

    def crash(self):
        for server in self.hit:
            server.kill()
        time.sleep(SECONDS)
        for server in self.hit:
            server.start()


class Replicated:
    """The fault hits one primary. A replica takes over only after a crash."""

    def __init__(self, deployment):
        self.deployment, self.is_cluster = deployment, isinstance(deployment, Cluster)
        self.primary = deployment.owner() if self.is_cluster else deployment.primary()
        self.nodes, self.socket = deployment.uri, str(deployment.file_of(self.primary).with_suffix(".sock"))
        self.victims = {self.primary: deployment.processes[self.primary]}

    def writable(self):
        if self.is_cluster:
            return self.deployment.servers
        return {(HOST, int(ask(place, "SENTINEL", "GET-MASTER-ADDR-BY-NAME", "main")[1])) for place in self.deployment.sentinels}

    def crash(self):
        if self.is_cluster:
            for place in self.deployment.servers:
                ask(place, "CONFIG", "SET", "cluster-node-timeout", 2000)
        else:
            for place in self.deployment.sentinels:
                ask(place, "SENTINEL", "SET", "main", "down-after-milliseconds", 2000, "failover-timeout", 5000)
        self.deployment.kill(self.primary)


@pytest.fixture
def set_up(request):
    if isinstance(request.param, int):
        with Servers(request.param) as servers:
            yield Independent(servers)
    else:
        with running(request.param, ("--repl-diskless-sync-delay", "0")) as deployment:
            until(deployment.is_whole)
            yield Replicated(deployment)


def freeze(set_up):
    for process in set_up.victims.values():
        process.send_signal(signal.SIGSTOP)
    time.sleep(SECONDS)
    for process in set_up.victims.values():
        process.send_signal(signal.SIGCONT)


def crash(set_up):
    set_up.crash()


def pause_writes(set_up):
    for place in set_up.victims:
        ask(place, "CLIENT", "PAUSE", SECONDS * 1000, "WRITE")
    time.sleep(SECONDS)


def longest_time_without_a_write(set_up, fault):
    written, done = [], threading.Event()

    def write():
        while not done.wait(0.02):
            for place in set_up.writable():
                with contextlib.suppress(OSError, ReplyError):
                    ask(place, "SET", Cluster.name, "x", "PX", 1000)
                    written.append(time.monotonic())

    with concurrent.futures.ThreadPoolExecutor() as pool:
        writer = pool.submit(write)
        try:
            until(lambda: written)
            fault(set_up)
            count = len(written)
            until(lambda: len(written) > count + 50)
        finally:
            done.set()
        writer.result()
    return max(later - earlier for earlier, later in itertools.pairwise(written))


@pytest.mark.parametrize("options", [["--rate", "100"], []], ids=["rate", "no rate"])
@pytest.mark.parametrize("fault", [freeze, crash, pause_writes])
@pytest.mark.parametrize("set_up", [1, 3, Sentinels, Cluster], indirect=True)
def test_an_outage_has_its_true_length(set_up, fault, options, request):
    seen = []
    # The separate client keeps no quarantine.
    run = bench_during(set_up, [*options, "--restart-guard", "off"],
                       lambda _: seen.append(longest_time_without_a_write(set_up, fault)), watched=set_up)
    print(f"\n| {request.node.callspec.id} | {seen[0]:.2f} | {run['unavailable_seconds']:.2f} | {run['outage_count']} |")
    assert run["outage_count"] == 1, run["outages"]
    assert abs(run["unavailable_seconds"] - seen[0]) <= 0.1 * seen[0] + 0.3, run["verdicts"]
