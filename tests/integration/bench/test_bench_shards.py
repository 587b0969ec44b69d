"""`bench` judges the shards of a cluster as it does independent servers.

A busy machine may add stalls to any run, so these tests look for a verdict among others.
"""

import contextlib
import json
import re
import time
import types

import pytest
from bench_faults import bench_during, distant
from project import COMMAND, output_of, until
from redis_servers import HOST, ReplyError, Servers
from test_bench_files import show

PATIENT = ["--node-timeout", "10s", "--connect-timeout", "20s"]


@pytest.fixture
def members():
    with Servers(3, "--cluster-enabled", "yes", "--cluster-node-timeout", "600000") as servers:
        for server, slots in zip(servers, [(0, 5460), (5461, 10922), (10923, 16383)], strict=True):
            server.command("CLUSTER", "ADDSLOTSRANGE", *slots)
            server.command("CLUSTER", "MEET", HOST, servers[0].port)
        until(lambda: all("cluster_state:ok" in each for each in servers.command("CLUSTER", "INFO")))
        yield servers


def said(run):
    return {each["kind"]: each["text"] for each in run["verdicts"]}


def run_during(members, options, fault):
    return bench_during(types.SimpleNamespace(nodes=f"redis+cluster://{HOST}:{members[0].port}"), options, fault, watched=members[0])


@pytest.mark.parametrize("scheme", ["redis+cluster", "redis+auto"])
def test_the_slow_shard_is_named(members, scheme):
    with distant(members[2], 0.3) as uri:
        slow = uri.removeprefix("redis://")
        nodes = f"{scheme}://{HOST}:{members[0].port}?map={HOST}:{members[2].port}={slow}"
        text = output_of(COMMAND, "bench", "--nodes", nodes, *PATIENT, "--rate", "50", "--cycles", "100", "--warmup", "0", "--json")
    run = json.loads(text)
    assert f"{slow} is slow: its p50 is" in said(run)["server_slow"]
    [cluster] = run["servers"]
    assert f"the shard {slow} (slow" in cluster["verdict"]
    assert len(cluster["shards"]) == 3 and sum(each["count"] for each in cluster["shards"]) == cluster["count"]


def test_the_shards_of_several_processes_are_added(members):
    run = json.loads(output_of(COMMAND, "bench", "--nodes", f"redis+cluster://{HOST}:{members[0].port}", *PATIENT, "--contended",
                               "--processes", "2", "--cycles", "20", "--warmup", "0", "--json"))
    [cluster] = run["servers"]
    assert [each["count"] for each in cluster["shards"]] == [cluster["count"]]


def test_the_report_has_a_line_for_each_shard(members, tmp_path):
    text = output_of(COMMAND, "bench", "--nodes", f"redis+cluster://{HOST}:{members[0].port}", *PATIENT, "--cycles", "100",
                     "--warmup", "0", "--html", tmp_path / "page.html")
    names = {f"{HOST}:{each.port}" for each in members}
    assert set(re.findall(r"(?m)^shard (\S+): +p50", text)) == names
    assert {f"Server {name}" for name in names} <= set(show(tmp_path / "page.html")["colors"])


def test_the_stalling_shard_is_named(members):
    def stall(_):
        members[2].freeze()
        time.sleep(0.3)
        members[2].resume()

    run = run_during(members, ["--rate", "100", "--node-timeout", "10s"], stall)
    name = f"{HOST}:{members[2].port}"
    # A busy machine may prolong the stall until the shard counts as unresponsive.
    assert f"{name} stalls" in said(run).get("server_stalled", "") or name in said(run)["server_unavailable"]


def test_the_killed_shard_is_named(members):
    run = run_during(members, ["--rate", "100"], lambda _: members[2].kill())
    assert f"{HOST}:{members[2].port} was down for" in said(run)["server_unavailable"]


def test_the_shards_that_wait_for_a_killed_one_are_not_blamed(members):
    def kill(_):
        members.command("CONFIG", "SET", "cluster-node-timeout", "1000")
        members[2].kill()
        until(lambda: all("cluster_state:fail" in members[i].command("CLUSTER", "INFO") for i in (0, 1)))
        time.sleep(1.5)

    shards = {each["node"]: each for each in run_during(members, ["--rate", "100"], kill)["servers"][0]["shards"]}
    assert "was down" in shards.pop(f"{HOST}:{members[2].port}")["verdict"]
    assert [each["unanswered"] > 0 and "CLUSTERDOWN" not in each["verdict"] for each in shards.values()] == [True, True], shards


def test_a_primary_that_has_lost_its_slots_is_not_blamed(members):
    def has_taken_the_slots():
        """Gossip gives them back to their owner while that has the larger epoch."""
        members[1].command("CLUSTER", "BUMPEPOCH")
        if len(members[1].command("CLUSTER", "SLOTS")) != 2:
            with contextlib.suppress(ReplyError):
                members[1].command("CLUSTER", "DELSLOTSRANGE", 10923, 16383)
                members[1].command("CLUSTER", "ADDSLOTSRANGE", 10923, 16383)
        return all(len(each) == 2 for each in members.command("CLUSTER", "SLOTS"))

    def retire(_):
        until(has_taken_the_slots)
        until(lambda: "errorstat_MOVED" in members[2].command("INFO", "errorstats"))
        counters = members[1].command("DBSIZE")
        until(lambda: members[1].command("DBSIZE") > counters + 100)  # The client has read the new map by then.
        members[2].kill()

    run = run_during(members, ["--rate", "100"], retire)
    [former] = [each for each in run["servers"][0]["shards"] if each["node"] == f"{HOST}:{members[2].port}"]
    assert "was down" not in former["verdict"]
