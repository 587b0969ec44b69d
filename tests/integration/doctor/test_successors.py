"""`doctor` counts only real replicas, and says that a server may fail only if one of them can take over."""

import contextlib
import json
import re
import subprocess

import pytest
from other_servers import folder_of
from project import COMMAND, until
from redis_servers import HOST, ReplyError, Server, Servers, free_port

pytestmark = pytest.mark.ci

QUICK_SYNC = ("--repl-diskless-sync-delay", "0")
QUICK_STOP = ("--save", "", "--shutdown-timeout", "0")
# The primary waits this long for more replicas, so the sync outlasts the test.
ENDLESS_SYNC = ("--repl-diskless-sync-delay", "600")


def call(nodes, *words):
    return subprocess.run([COMMAND, "--nodes", nodes, "--connect-timeout", "20s", *words], capture_output=True, text=True, check=False, timeout=120)


def findings(nodes):
    return json.loads(call(nodes, "doctor", "--json").stdout)["findings"]


def about(found, words):
    return [each for each in found if words in each["means"]]


def follow(replica, primary):
    replica.command("REPLICAOF", HOST, primary.port)
    until(lambda: f"port={replica.port},state=online" in primary.command("INFO") and "link_status:up" in replica.command("INFO"))


@contextlib.contextmanager
def sentinel_of(primary, directory, *lines, others=2):
    """Yields a Sentinel and its URI. It remembers `others` that don't run, and has not missed them yet."""
    known = [f"sentinel known-sentinel main {HOST} {free_port()} {str(each) * 40}" for each in range(others)]
    (directory / "conf").write_text("\n".join([f"sentinel monitor main {HOST} {primary.port} 1", "sentinel down-after-milliseconds main 600000", *known, *lines, ""]))
    with Server(directory / "conf", "--sentinel") as sentinel:
        yield sentinel, f"redis+sentinel://{HOST}:{sentinel.port}/main"


def fail_over(sentinel, primary, replica, nodes):
    def begins():
        with contextlib.suppress(ReplyError):  # The Sentinel may not have heard from the replica yet.
            return sentinel.command("SENTINEL", "FAILOVER", "main")
    until(begins)
    until(lambda: sentinel.command("SENTINEL", "GET-MASTER-ADDR-BY-NAME", "main")[1] == str(replica.port))
    primary.kill()
    assert call(nodes, "run", "job", "--wait", "1m", "--max-ttl", "5s", "--", "true").returncode == 0


def test_a_replica_with_two_connections_counts_once():
    with Servers(2, "--dual-channel-replication-enabled", "yes", "--enable-debug-command", "yes", *QUICK_SYNC, *QUICK_STOP,
                 program=folder_of("valkey-9.1") / "redis-server") as (primary, replica):
        primary.command("DEBUG", "POPULATE", 1000)
        primary.command("CONFIG", "SET", "rdb-key-save-delay", 500_000)
        replica.command("REPLICAOF", HOST, primary.port)
        try:
            until(lambda: "connected_slaves:2" in primary.command("INFO"))
            found = findings(f"redis+auto://{HOST}:{primary.port},{HOST}:{replica.port}")
        finally:
            primary.process.terminate()  # This also stops its child.
            primary.process.wait()
    assert about(found, "has 1 replica") and not about(found, "more replicas") and not about(found, "one server may fail")
    assert "add a second replica" in about(found, "cut off")[0]["advice"]


def test_a_backup_is_not_a_replica():
    with Server(*ENDLESS_SYNC) as server, subprocess.Popen(["redis-cli", "-p", str(server.port), "--rdb", server.directory / "copy"]) as backup:
        try:
            until(lambda: "connected_slaves:1" in server.command("INFO"))
            found = findings(server.uri)
        finally:
            backup.kill()
    assert about(found, "without replicas") and about(found, "one node")


def test_a_replica_without_a_port_is_a_risk_but_no_successor():
    with Servers(3, *QUICK_SYNC) as servers, Server() as replica:
        replica.command("CONFIG", "SET", "port", 0)
        replica.command("REPLICAOF", HOST, servers[0].port)
        until(lambda: servers[0].command("INCR", "writes") and re.search("port=0,state=online,offset=[1-9]", servers[0].command("INFO")))
        assert about(findings(servers.nodes), "has 1 replica: a failover loses")
        alone = findings(servers[0].uri)
        assert about(alone, "has 1 replica") and not about(alone, "one server may fail")


def test_the_advice_on_min_replicas_waits_for_their_sync():
    with Server(*ENDLESS_SYNC) as primary, Servers(2, "--replicaof", HOST, str(primary.port)):
        until(lambda: "connected_slaves:2" in primary.command("INFO"))
        found = findings(primary.uri)
    assert about(found, "cut off")[0]["advice"].startswith("wait until") and not about(found, "one server may fail")


def test_a_slot_migration_is_not_a_replica():
    with Servers(2, "--cluster-enabled", "yes", *QUICK_SYNC, *QUICK_STOP, program=folder_of("redis-8.8") / "redis-server") as members:
        source, target = members
        source.command("CLUSTER", "ADDSLOTSRANGE", 1, 16383)
        target.command("CLUSTER", "ADDSLOTS", 0)
        source.command("CLUSTER", "MEET", HOST, target.port)
        until(lambda: all("cluster_state:ok" in each for each in members.command("CLUSTER", "INFO")))
        source.command("MSET", *(f"{{a}}{each}" for each in range(2000)))
        source.command("CONFIG", "SET", "rdb-key-save-delay", 500_000)
        target.command("CLUSTER", "MIGRATION", "IMPORT", *[source.command("CLUSTER", "KEYSLOT", "a")] * 2)
        try:
            until(lambda: "connected_slaves:2" in source.command("INFO"))
            found = findings(f"redis+cluster://{HOST}:{source.port}")
        finally:
            source.process.terminate()  # This also stops its child.
            source.process.wait()
    assert len(about(found, "has no replica")) == 2 and not about(found, "one server may fail")


def test_a_sentinel_needs_a_replica_with_a_priority(directory):
    with Servers(2, *QUICK_SYNC, "--replica-priority", "0") as (primary, replica):
        with sentinel_of(primary, directory) as (_, nodes):
            assert not about(findings(nodes), "one server may fail")
        follow(replica, primary)
        with sentinel_of(primary, directory) as (sentinel, nodes):
            found = findings(nodes)
            [warning] = about(found, "no replica can be promoted")
            assert warning["severity"] == "warning" and not about(found, "one server may fail")
            until(lambda: primary.command("PUBSUB", "NUMSUB", "__sentinel__:hello")[1])
            assert not about(findings(primary.uri), "one server may fail"), "as behind a proxy"
            replica.command("CONFIG", *warning["advice"].split()[:3])
            found = findings(nodes)
            assert about(found, "one server may fail") and not about(found, "no replica can be promoted")
            fail_over(sentinel, primary, replica, nodes)


@pytest.mark.parametrize(("name", "severity"), [("", "warning"), ("HIDDEN", "note")])
def test_a_sentinel_needs_config(name, severity, directory):
    with Servers(2, *QUICK_SYNC, "--rename-command", "CONFIG", name) as (primary, replica):
        follow(replica, primary)
        assert about(findings(f"redis+auto://{HOST}:{primary.port},{HOST}:{replica.port}"), "one server may fail")
        with sentinel_of(primary, directory) as (_, nodes):
            found = findings(nodes)
        [finding] = about(found, "promote it")
        assert finding["severity"] == severity and not about(found, "one server may fail")
        if name:
            line = re.search("sentinel rename-command .* NEW", finding["advice"])[0].replace("NAME", "main").replace("NEW", name)
            with sentinel_of(primary, directory, line) as (sentinel, nodes):
                fail_over(sentinel, primary, replica, nodes)


def test_the_acl_of_this_user_says_nothing_about_that_of_sentinel(directory):
    with Servers(2, *QUICK_SYNC, *"--user app on >secret ~* &* +@all -config".split()) as (primary, replica):
        follow(replica, primary)
        with sentinel_of(primary, directory) as (_, nodes):
            assert about(findings(nodes.replace("//", "//app:secret@")), "one server may fail")


def test_a_cluster_ignores_the_priority_but_not_its_own_setting():
    with Servers(2, "--cluster-enabled", "yes", *QUICK_SYNC, "--replica-priority", "0") as (primary, replica):
        primary.command("CLUSTER", "ADDSLOTSRANGE", 0, 16383)
        replica.command("CLUSTER", "MEET", HOST, primary.port)
        until(lambda: "cluster_state:ok" in replica.command("CLUSTER", "INFO") and "cluster_state:ok" in primary.command("CLUSTER", "INFO"))
        replica.command("CLUSTER", "REPLICATE", primary.command("CLUSTER", "MYID"))
        until(lambda: "state=online" in primary.command("INFO") and "link_status:up" in replica.command("INFO"))
        nodes = f"redis+cluster://{HOST}:{primary.port}"
        found = findings(nodes)
        assert about(found, "fewer than three primaries") and not about(found, "no replica can be promoted")
        replica.command("CONFIG", "SET", "cluster-replica-no-failover", "yes")
        assert about(findings(nodes), "each has cluster-replica-no-failover")


def test_a_reset_makes_a_sentinel_forget_the_dead_ones(directory):
    with Server() as primary, sentinel_of(primary, directory) as (sentinel, nodes):
        assert "RESET" not in json.dumps(findings(nodes))
        sentinel.command("SENTINEL", "SET", "main", "down-after-milliseconds", 1500)
        [warning] = until(lambda: about(findings(nodes), "NOQUORUM 1 usable"))
        sentinel.command(*re.search(r"SENTINEL RESET \S+", warning["advice"])[0].split())
        assert not about(findings(nodes), "NOQUORUM")


def test_dead_sentinels_are_not_spare(directory):
    with Server() as primary, sentinel_of(primary, directory, others=1) as (sentinel, nodes):
        (directory / "second").write_text(f"sentinel monitor main {HOST} {primary.port} 1\n")
        with Server(directory / "second", "--sentinel"):
            until(lambda: "sentinels=3" in sentinel.command("INFO"))
            sentinel.command("SENTINEL", "SET", "main", "down-after-milliseconds", 1500)
            found = until(lambda: about(found := findings(nodes), "does not reach 1 of") and found)
    assert about(found, "no Sentinel is spare") and "SENTINEL RESET main" in about(found, "does not reach")[0]["advice"]
