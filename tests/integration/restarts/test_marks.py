"""What the mark of a server tells programs that have not seen its restart or failover. Rule G10."""

import contextlib
import functools
import re
import signal
import subprocess

import pytest
from deployments import Cluster, Sentinels, running
from project import COMMAND, until
from redis_servers import HOST, NO_PERSISTENCE, Server, Servers, free_port

pytestmark = pytest.mark.ci

BUSY, UNAVAILABLE = 75, 69
MARK = "quorumlock:restarts:mark"
NAME = Cluster.name
QUICK_SYNC = ("--repl-diskless-sync-delay", "0")


class Programs(contextlib.ExitStack):
    def __init__(self, uri, *options):
        super().__init__()
        self.command = [COMMAND, "--nodes", uri, "--connect-timeout", "10s", "--node-timeout", "900ms", *options]

    def run(self, name, wait):
        """A new program."""
        return subprocess.run([*self.command, "run", name, "--wait", wait, "--", "true"], text=True, capture_output=True, check=False)

    def succeed(self, name, wait):
        ended = self.run(name, wait)
        assert ended.returncode == 0, ended.stderr

    def start(self, name, *options):
        """It prints a line once it has the lock, and holds that until its input ends."""
        process = self.enter_context(subprocess.Popen([*self.command, "run", name, "--wait", "5m", *options, "--", "sh", "-c", "echo; cat"],
                                                      stdin=subprocess.PIPE, stdout=subprocess.PIPE))
        self.callback(process.kill)
        return process

    def hold(self, name, *options):
        holder = self.start(name, *options)
        assert holder.stdout.readline()
        return holder


def finish(process):
    process.communicate(timeout=90)
    return process.returncode


def follow(replica, primary):
    replica.command("REPLICAOF", HOST, primary.port)
    until(lambda: "state=online" in primary.command("INFO", "replication"))


@pytest.mark.parametrize("kind", [Sentinels, Cluster])
def test_after_a_lossy_failover_a_new_program_waits_and_a_late_holder_continues(kind):
    in_cluster = kind is Cluster
    with running(kind, (*QUICK_SYNC, "--cluster-node-timeout", "3000", "--cluster-replica-validity-factor", "0")) as servers, \
            Programs(servers.uri, "--max-ttl", "30s") as programs:
        primary = servers.owner if in_cluster else servers.primary
        for sentinel in () if in_cluster else servers.sentinels:
            servers.must(sentinel, "SENTINEL", "SET", "main", "down-after-milliseconds", "3000")
        old = primary()
        servers.must(old, "ACL", "SETUSER", "default", "-psync", "-sync")
        servers.cli(old, "CLIENT", "KILL", "TYPE", "replica")
        holder = programs.hold(NAME)
        holder.send_signal(signal.SIGSTOP)  # So no program sees the failover.
        value = servers.cli(old, "GET", NAME)
        servers.kill(old)
        new = until(lambda: (place := primary()) not in (old, None) and servers.is_primary(place) and place)
        assert servers.cli(new, "EXISTS", NAME) == "0"

        def is_told_of_the_quarantine():
            ended = programs.run(NAME, "0")
            assert ended.returncode == UNAVAILABLE, ended.stderr
            return "--end-quarantine" in ended.stderr

        until(is_told_of_the_quarantine)
        holder.send_signal(signal.SIGCONT)
        until(lambda: holder.poll() is not None or servers.cli(new, "GET", NAME) == value)
        programs.succeed(f"{NAME}other", "2m")
        assert programs.run(NAME, "1s").returncode == BUSY
        assert finish(holder) == 0


@pytest.fixture
def cluster():
    with running(Cluster, QUICK_SYNC) as started:
        yield started


def highest_slot(cluster, place):
    return max(slots[-1] for slots in cluster.primaries()[place][1])


def move(cluster, slot, old, new):
    cluster.open_slot(slot, old, new)
    while cluster.move_keys(slot, old, new, 10):
        pass
    cluster.close_slot(slot, old, new)


def states_of_marks(cluster):
    return {cluster.cli(place, "-c", "GET", key).split()[2]
            for place in cluster.primaries() for key in cluster.cli(place, "KEYS", f"{MARK}*").split()}


def add_shard(cluster):
    new = (HOST, free_port(with_bus=True))
    cluster.start_member(new)
    cluster.must(new, "SCRIPT", "FLUSH")  # So it has a probation.
    cluster.must(new, "CLUSTER", "MEET", *map(str, cluster.owner()))
    until(lambda: all(cluster.cli(place, "CLUSTER", "NODES").count("master") == 4 for place in cluster.processes)
          and "cluster_state:ok" in cluster.cli(new, "CLUSTER", "INFO"))
    return new


def test_a_holder_does_not_wait_for_the_probation_of_a_new_shard(cluster):
    old, new = cluster.owner(), add_shard(cluster)
    with Programs(cluster.uri) as programs:
        holder = programs.hold(NAME, "--ttl", "15s")
        holder.send_signal(signal.SIGSTOP)
        move(cluster, cluster.slot(), old, new)

        def maps_served():
            return [re.findall(r"slots:calls=\d+", cluster.cli(place, "INFO", "commandstats")) for place in cluster.servers]

        # A handshake that comes before the map finds no key for the mark, and so no probation.
        before = maps_served()
        cluster.processes[new].send_signal(signal.SIGSTOP)
        holder.send_signal(signal.SIGCONT)
        until(lambda: maps_served() != before)
        cluster.processes[new].send_signal(signal.SIGCONT)
        until(lambda: any("granted" in cluster.cli(new, "GET", key) for key in cluster.cli(new, "KEYS", f"{MARK}*").split()))
        assert states_of_marks(cluster) == {"open", "probation"}
        assert finish(holder) == 0


def test_a_program_that_sleeps_through_two_failovers_quarantines_the_last_primary():
    options = ("--cluster-enabled", "yes", "--cluster-config-file", "nodes.conf", *QUICK_SYNC)
    with Server(*options) as first, Server(*options) as second, Server(*options) as third:
        first.command("CLUSTER", "ADDSLOTSRANGE", 0, 16383)
        for replica in second, third:
            replica.command("ACL", "SETUSER", "default", "-client|list")  # So its history alone starts no quarantine.
            replica.command("CLUSTER", "MEET", first.host, first.port)
        until(lambda: all(each.command("CLUSTER", "NODES").count("master") == 3 for each in (first, second, third)))

        def follows(replica, primary):
            info = replica.command("INFO", "replication")
            return f"master_port:{primary.port}" in info and "master_link_status:up" in info

        for replica in second, third:
            replica.command("CLUSTER", "REPLICATE", first.command("CLUSTER", "MYID"))
        until(lambda: follows(second, first) and follows(third, first) and "cluster_state:ok" in first.command("CLUSTER", "INFO"))
        with Programs(f"redis+cluster://{first.host}:{first.port}") as programs:
            holder = programs.hold(NAME)
            holder.send_signal(signal.SIGSTOP)
            for primary, replica in (second, third), (third, second):
                primary.command("CLUSTER", "FAILOVER", "TAKEOVER")
                until(functools.partial(follows, replica, primary))
            holder.send_signal(signal.SIGCONT)
            key = f"{MARK}:{third.command('CLUSTER', 'MYID')}*"
            assert " failover " in third.command("GET", until(lambda: third.command("KEYS", key))[0])


def test_a_resharding_and_a_new_shard_start_no_quarantine(cluster):
    with Programs(cluster.uri) as programs:
        holder = programs.hold(NAME)
        cluster.reshard()
        programs.succeed(f"{NAME}a", "30s")

        old, new = cluster.owner(), add_shard(cluster)
        for slot in dict.fromkeys([highest_slot(cluster, old), cluster.slot()]):  # The first has the mark of the old shard.
            move(cluster, slot, old, new)
        programs.succeed(f"{NAME}b", "30s")

        expiry = int(cluster.cli(new, "PEXPIRETIME", NAME))
        until(lambda: int(cluster.cli(new, "PEXPIRETIME", NAME)) > expiry > 0)
        assert states_of_marks(cluster) == {"open"}
        assert finish(holder) == 0


@pytest.mark.parametrize("has_mark", [False, True])
def test_a_shard_grants_locks_while_the_slot_of_its_mark_migrates(cluster, has_mark):
    with Programs(cluster.uri) as programs:
        old = cluster.owner()
        slot, new = highest_slot(cluster, old), next(place for place in cluster.primaries() if place != old)
        if has_mark:
            programs.succeed(NAME, "30s")
        cluster.open_slot(slot, old, new)
        programs.succeed(NAME, "30s")
        assert cluster.move_keys(slot, old, new, 10) == has_mark
        programs.succeed(NAME, "30s")
        cluster.close_slot(slot, old, new)
        for name in NAME, *"abcd":
            programs.succeed(name, "30s")
        assert states_of_marks(cluster) == {"open"}


def test_a_restart_is_not_forgotten_while_the_primary_waits_for_its_replica():
    with Server("--min-replicas-to-write", "1", *QUICK_SYNC, *NO_PERSISTENCE) as primary, Server() as replica, \
            Programs(primary.uri) as programs:
        follow(replica, primary)
        until(lambda: subprocess.run([*programs.command, "acquire", NAME, "--ttl", "1m"], check=False).returncode == 0)
        witness = programs.start(NAME)
        until(lambda: primary.command("PUBSUB", "CHANNELS"))
        replica.freeze()
        primary.kill()
        primary.start()
        until(lambda: "NOREPLICAS" in primary.command("INFO", "errorstats"))
        assert primary.command("GET", MARK) is None

        replica.resume()
        assert until(lambda: primary.command("GET", MARK)).split()[2] == "restart"
        assert witness.poll() is None
        witness.kill()
        assert programs.run(NAME, "5s").returncode == UNAVAILABLE


def test_a_program_that_wakes_after_the_quarantine_starts_no_other():
    with Servers(2, *QUICK_SYNC) as (old, new), Programs(f"redis+auto://{HOST}:{old.port},{HOST}:{new.port}", "--max-ttl", "5s") as programs:
        follow(new, old)
        old.command("SET", NAME, "a" * 32)
        sleeper = programs.start(NAME)
        until(lambda: old.command("PUBSUB", "CHANNELS"))
        sleeper.send_signal(signal.SIGSTOP)
        old.command("FAILOVER")
        until(lambda: "master_link_status:up" in old.command("INFO", "replication"))
        programs.succeed("first", "1m")
        dated = new.command("GET", MARK).split()[:4]
        assert dated[2] == "failover"

        new.command("DEL", NAME)
        sleeper.send_signal(signal.SIGCONT)
        assert finish(sleeper) == 0
        # The sleeper adds the length of its handshake to the time at which it last saw the old primary.
        assert int(new.command("GET", MARK).split()[3]) < int(dated[3]) + 10_000
        programs.succeed("second", "0")
