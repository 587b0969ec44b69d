"""One of three nodes fails over, and loses a lock that was on only two. Rules G1 and G10."""
import re
import shlex
import subprocess
import time

import pytest

from project import COMMAND, ROOT, until
from redis_servers import Server, Servers

STRANGER = "a" * 32
MARK = "quorumlock:restarts:mark"
MEMBER = ("--cluster-enabled", "yes", "--repl-diskless-sync-delay", "0")
# Servers are old after a second, and a failover counts for 16 s. No call depends on the machine's speed.
OPTIONS = ("--max-ttl", "1s", "--node-timeout", "900ms", "--connect-timeout", "10s")


def command(nodes, *words):
    return [COMMAND, "--nodes", ",".join(nodes), *OPTIONS, *words]


def run(nodes, name, *words):
    return subprocess.run(command(nodes, "run", name, *words, "--", "true"), capture_output=True, text=True, timeout=60, check=False)


def await_age(*servers):
    until(lambda: all(int(re.search(r"uptime_in_seconds:(\d+)", each.command("INFO", "server"))[1]) > 3 for each in servers))


def test_a_new_program_with_the_basic_acl_counts_no_vote_of_a_promoted_server():
    acl = shlex.split(re.search(r"(?m)^ACL SETUSER .*", (ROOT / "docs/operations/permissions.md").read_text())[0])
    with Servers(3) as servers:
        promoted, witness, _ = servers
        servers.command(*acl)
        nodes = [each.uri.replace("//", "//locks:PASSWORD@") for each in servers]
        witness.command("SET", "orders:1", STRANGER, "PX", 600_000)
        await_age(*servers)
        assert run(nodes, "orders:1").returncode == 0, "without a failover, one key blocks nobody"

        promoted.command("REPLICAOF", "127.0.0.1", 1)
        promoted.command("REPLICAOF", "NO", "ONE")
        assert run(nodes, "orders:1", "--wait", "1s").returncode == 75
        promoted.command("SET", "orders:2", STRANGER, "PX", 600_000)
        assert run(nodes, "orders:2").returncode == 0, "a release that the failover has missed"
        assert not any("restarts" in str(each) for each in servers.command("ACL", "LOG"))

        run_id, history, state, since, *_ = promoted.command("GET", MARK).split()
        assert state == "failover"
        promoted.command("SET", MARK, f"{run_id} {history} {state} {int(since) - 600_000}")
        assert run(nodes, "orders:1").returncode == 0, "an old failover"


@pytest.mark.parametrize("event", ["failover", "resharding"])
def test_a_running_program_quarantines_a_cluster_only_after_a_failover(event):
    with Server(*MEMBER) as first, Server(*MEMBER) as second, Servers(2) as others:
        first.command("CLUSTER", "ADDSLOTSRANGE", 0, 16383)
        second.command("CLUSTER", "MEET", first.host, first.port)
        first_id, second_id = (each.command("CLUSTER", "MYID") for each in (first, second))
        until(lambda: "cluster_state:ok" in second.command("CLUSTER", "INFO") and second_id in first.command("CLUSTER", "NODES"))
        second.command("CLUSTER", "REPLICATE", first_id)
        until(lambda: "master_link_status:up" in second.command("INFO", "replication"))
        first.command("ACL", "SETUSER", "default", "-psync", "-sync")
        first.command("CLIENT", "KILL", "TYPE", "replica")
        if event == "resharding":  # The new shard is a former replica too.
            second.command("CLUSTER", "RESET")
            second.command("CLUSTER", "MEET", first.host, first.port)
            until(lambda: "cluster_state:ok" in second.command("CLUSTER", "INFO") and
                  "slave" not in first.command("CLUSTER", "NODES"))
        await_age(first, second, *others)
        first.command("SET", "order", STRANGER, "PX", 600_000)
        others[0].kill()  # It has the lock's other key, and cannot object.
        nodes = [f"redis+cluster://{first.host}:{first.port},{second.host}:{second.port}", *(each.uri for each in others)]
        with subprocess.Popen(command(nodes, "run", "order", "--wait", "1m", "--", "true")) as waiter:
            try:
                until(lambda: first.command("PUBSUB", "CHANNELS"))
                began = time.monotonic()
                if event == "failover":
                    first.kill()
                    second.command("CLUSTER", "FAILOVER", "TAKEOVER")
                else:
                    slot = first.command("CLUSTER", "KEYSLOT", "order")
                    second.command("CLUSTER", "SETSLOT", slot, "IMPORTING", first_id)
                    second.command("CLUSTER", "SETSLOT", slot, "NODE", second_id)
                assert waiter.wait(timeout=90) == 0
            finally:
                waiter.kill()
        assert (time.monotonic() - began > 16) == (event == "failover")
