"""What the subcommands do and report in a probation, in a quarantine, and after evictions."""

import json
import re
import signal
import subprocess
import time
import urllib.request

import pytest
from project import COMMAND, output_of, until
from quarantined_servers import LONG, MARK, call, finish, holding, must, only_node, quarantine, restart, started
from redis_servers import HOST, PROBATION_SCRIPT, Server, Servers, ask, free_port

END = ("nodes", "--end-quarantine", *LONG)


@pytest.fixture
def server():
    with Server("--save", "") as one:
        yield one


def doctor(nodes, check, *options):
    """The exit code, and the findings of one check by their severity."""
    report = json.loads(call(nodes, "doctor", "--json", *options).stdout)
    found = {}
    for each in report["findings"]:
        if each["check"] == check:
            found[each["severity"]] = f"{found.get(each['severity'], '')}{each['means']} ({each.get('advice')})"
    return report["exit_code"], found


def test_break_works_in_a_quarantine_and_stops_the_holder(server):
    with holding(server.uri, "run", "job", "--ttl", "20s", *LONG) as holder:
        restart(server)
        until(lambda: server.command("EXISTS", "job"))
        ended = call(server.uri, "break", "job", "--yes", "--json", *LONG)
        assert ended.returncode == 0 and "no fencing token was taken" in json.loads(ended.stderr)["notice"]
        assert json.loads(ended.stdout)["broken"] and "fence" not in json.loads(ended.stdout)
        assert holder.wait(timeout=60) == 74
        assert "most of the servers no longer have it" in holder.stderr.read()
    assert not server.command("EXISTS", "job")


@pytest.mark.parametrize(("count", "survives", "code"), [(1, False, 1), (1, True, 0), (3, False, 1), (3, True, 69)])
def test_extend_advises_to_end_a_quarantine_only_if_the_lock_has_survived(count, survives, code):
    with Servers(count, "--save", "") as servers:
        must(servers.nodes, "nodes")
        servers.command("SAVE")
        token = must(servers.nodes, "acquire", "x", "--only-token", "--ttl", "10m", *LONG).strip()
        for server in servers[:2]:
            restart(server, save=survives)
        ended = call(servers.nodes, "extend", "x", token, *LONG)
    assert (ended.returncode, "--end-quarantine" in ended.stderr, "the lock is lost" in ended.stderr) == (code, code == 69, code == 1)


def test_jobs_shows_what_a_quarantined_server_has(server):
    must(server.uri, "run", "saved", "--once-per", "1h", "--", "true")
    server.command("SAVE")
    must(server.uri, "run", "lost", "--once-per", "1h", "--", "true")
    assert call(server.uri, "jobs").stderr == ""
    restart(server)
    ended = call(server.uri, "jobs", "--json", *LONG)
    assert ended.returncode == 0 and [each["job"] for each in json.loads(ended.stdout)["jobs"]] == ["saved"]
    assert "runs may be missing" in json.loads(ended.stderr)["notice"]
    assert [call(server.uri, "jobs", "--check", name, *LONG).returncode for name in ("saved", "lost")] == [0, 1]
    assert not only_node(server.uri, *LONG)["ready"]


def test_the_servers_of_cluster_up_have_no_probation_unless_they_have_crashed(directory):
    cluster = (COMMAND, "cluster", "--json", "--dir", directory / "c")
    try:
        for _ in "first start", "after down":
            [node] = json.loads(output_of(*cluster, "up", "--count", "1"))["nodes"]
            socket = node["node"].removeprefix("unix://")
            assert "cmdstat_set:calls=1," in ask(socket, "INFO", "commandstats"), "the mark was written once, as open"
            assert " open " in ask(socket, "GET", MARK)
            assert call(node["node"], "acquire", "x", "--prefix", "app:").stderr == ""
            output_of(*cluster, "down")
        output_of(*cluster, "up", "--count", "1")
        with pytest.raises(ConnectionError):
            ask(socket, "SHUTDOWN", "NOSAVE")
        until(lambda: call("memory:", *cluster[1:], "status").returncode == 69)
        output_of(*cluster, "up")
        assert "cmdstat_eval:calls=1," not in ask(socket, "INFO", "commandstats")
    finally:
        output_of(*cluster, "down")


@pytest.mark.parametrize("words", [("nodes",), ("acquire", "x"), ("run", "x", "--", "true"), ("run", "x", "--wait", "1m", "--", "true"),
                                   ("run", "x", "--once-per", "24h", "--", "true"), ("nodes", "--wait-ready", "--json", "--max-ttl", "100ms")])
def test_a_new_server_works_without_a_word(words):
    with Server(probation=True) as server:
        ended = call(server.uri, *words)
        assert (ended.returncode, ended.stderr) == (0, "") and "notices" not in ended.stdout
        assert " open " in server.command("GET", MARK)


def test_nodes_shows_a_probation_beside_a_majority():
    with Servers(2) as others, Server(probation=True) as new:
        def cause():
            new.command("FLUSHALL")
            new.command("SCRIPT", "FLUSH")
            return only_node(f"{new.uri},{others.nodes}").get("cause", "")

        until(lambda: "is new or has lost its data" in cause())
        new.command("SCRIPT", "LOAD", PROBATION_SCRIPT)
        until(lambda: call(f"{new.uri},{others.nodes}", "nodes").returncode == 0)


@pytest.mark.parametrize("options", [(), ("--wait-ready", "--timeout", "0")])
def test_nodes_names_paused_writes_on_a_server_without_a_mark(server, options):
    server.command("CLIENT", "PAUSE", 600_000, "WRITE")

    def report():
        ended = subprocess.run([COMMAND, "nodes", "--nodes", server.uri, *options], capture_output=True, text=True, check=False, timeout=60)
        assert ended.returncode == 69
        return ended.stdout + ended.stderr

    until(lambda: "CLIENT UNPAUSE" in report(), 30)


def test_wait_ready_outlasts_an_ended_quarantine_and_leaves_it_ended(server):
    quarantine(server)
    must(server.uri, *END)
    mark = server.command("GET", MARK)
    ended = call(server.uri, "nodes", "--wait-ready", "--timeout", 0, *LONG)
    assert ended.returncode == 69 and "has started recently" in ended.stderr
    assert server.command("GET", MARK) == mark and only_node(server.uri, *LONG)["ready"]


def test_wait_ready_does_not_lengthen_the_quarantine_of_others(server):
    quarantine(server)
    assert call(server.uri, "nodes", "--wait-ready", "--timeout", 0, *LONG).returncode == 69
    assert " restart " in server.command("GET", MARK)
    until(lambda: only_node(server.uri, "--max-ttl", "1s")["ready"])


def test_wait_ready_admits_a_cache_that_only_strict_refuses(server):
    server.command("CONFIG", "SET", "maxmemory-policy", "allkeys-lru", "maxmemory", "1gb")
    assert "has started recently" in call(server.uri, "nodes", "--wait-ready", "--timeout", 0).stderr


def seconds_until_ready(server, *options):
    ended = call(server.uri, "nodes", "--wait-ready", "--timeout", 0, *options)
    left = re.search(r"has started recently; ready in (?:(\d+)m)? ?(?:(\d+)s)?", ended.stderr)
    assert ended.returncode == 69 and left, ended
    return 60 * int(left[1] or 0) + int(left[2] or 0)


def test_wait_ready_refuses_a_server_only_if_the_users_guard_does(server):
    server.command("CONFIG", "SET", "maxmemory-policy", "volatile-ttl", "maxmemory", "1gb")
    assert "volatile-ttl" in call(server.uri, "nodes", "--wait-ready", "--timeout", 0).stderr
    assert seconds_until_ready(server, "--restart-guard", "off") > 0


@pytest.mark.parametrize(("guard", "seconds"), [("off", 68), ("auto", 130), ("strict", 145)])
def test_wait_ready_waits_for_the_quarantine_of_the_users_guard_and_then_for_the_holders(server, guard, seconds):
    left = seconds_until_ready(server, "--restart-guard", guard)
    uptime = int(re.search(r"uptime_in_seconds:(\d+)", server.command("INFO", "server"))[1])
    assert seconds - uptime - 2 <= left <= seconds + 1


def test_wait_ready_counts_from_a_failover_whose_quarantine_was_ended(server):
    must(server.uri, "nodes")
    began = time.monotonic()
    run_id, history, *_ = server.command("GET", MARK).split()
    server.command("SET", MARK, f"{run_id} {history} failover {round(time.time() * 1000)} granted ended={round(time.time() * 1000)}")
    assert only_node(server.uri)["ready"]
    assert seconds_until_ready(server) >= 144 - (time.monotonic() - began)


def test_doctor_reads_the_mark_and_writes_none():
    with Server(probation=True) as server:
        code, found = doctor(server.uri, "guard")
        assert code == 0 and list(found) == ["ok"] and "is new" in found["ok"]
        assert not server.command("EXISTS", MARK)
        quarantine(server)
        former = server.command("GET", MARK)
        for _ in "before the first client", "after it":
            code, found = doctor(server.uri, "guard", *LONG)
            assert code == 2 and "started recently" in found["warning"] and "--end-quarantine" in found["error"]
            assert "no lock can be taken" in found["error"] and not re.search("other server|next restart", str(found))
            assert server.command("GET", MARK) == former
            assert not only_node(server.uri, *LONG)["ready"]
            former = server.command("GET", MARK)
        must(server.uri, *END)
        code, found = doctor(server.uri, "guard", *LONG)
        assert code == 0 and "an operator has ended" in found["ok"]
        assert doctor(server.uri, "guard", *LONG, "--restart-guard", "strict")[0] == 2


def test_doctor_promises_no_quarantine_to_an_only_server_that_returns_empty(server):
    code, found = doctor(server.uri, "persistence")
    assert code == 0 and "only if a running program remembers it" in found["note"] and "appendonly yes" in found["note"]
    assert "it is quarantined" in doctor(server.uri, "persistence", "--restart-guard", "strict")[1]["ok"]
    server.command("CONFIG", "SET", "save", "3600 1")
    assert "it is quarantined" in doctor(server.uri, "persistence")[1]["ok"]
    server.command("ACL", "SETUSER", "default", "-config")
    assert "unless it saves its data" in doctor(server.uri, "persistence")[1]["ok"]


def test_doctor_writes_no_mark_in_a_cluster():
    with Server("--cluster-enabled", "yes", "--cluster-announce-ip", HOST) as member:
        member.command("CLUSTER", "ADDSLOTSRANGE", 0, 16383)
        until(lambda: "cluster_state:ok" in member.command("CLUSTER", "INFO"))
        nodes = f"redis+cluster://{HOST}:{member.port}"
        assert list(doctor(nodes, "guard")[1]) == ["ok"] and not member.command("KEYS", MARK + "*")
        must(nodes, "nodes")
        restart(member, save=True)
        until(lambda: "cluster_state:ok" in member.command("CLUSTER", "INFO"))
        assert "started recently" in doctor(nodes, "guard", *LONG)[1]["warning"]
        must(nodes, *END)
        assert "an operator has ended" in doctor(nodes, "guard", *LONG)[1]["ok"]


def test_doctor_says_what_a_failover_costs_and_notices_one(server):
    with Server("--replicaof", HOST, str(server.port)) as replica:
        until(lambda: "master_link_status:up" in replica.command("INFO", "replication"))
        note = doctor(server.uri, "size")[1]["note"]
        assert "running jobs keep their locks" in note and "76.6 s" in note and "two holders for" not in note
        assert "two holders for" in doctor(server.uri, "size", "--restart-guard", "off")[1]["note"]
        replica.command("REPLICAOF", "NO", "ONE")
        assert "was promoted" in doctor(replica.uri, "guard")[1]["warning"]


def test_the_metrics_of_a_leader_follow_the_quarantine(server):
    port = free_port()

    def shows(quarantined, ready):
        with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(f"http://{HOST}:{port}/metrics") as page:
            values = dict(re.findall(r"(?m)^quorumlock_(\w+) (\d+)$", page.read().decode()))
        return (int(values["quarantined"]), int(values["nodes_ready"])) == (quarantined, ready)

    with holding(server.uri, "lead", "job", "--ttl", "1m", "--listen", f"{HOST}:{port}", *LONG) as leader:
        until(lambda: shows(0, 1))
        restart(server, save=True)
        until(lambda: shows(1, 0))
        must(server.uri, *END)
        until(lambda: shows(0, 1))
        assert finish(leader) == 0


def test_bench_outlasts_a_probation_and_follows_the_end_of_a_quarantine():
    with Server("--appendonly", "yes", "--appendfsync", "always", probation=True) as server:
        options = ("bench", "--json", "--warmup", 0, "--rate", 20, *LONG)
        run = json.loads(must(server.uri, *options, "--seconds", 1))
        assert run["failed"] == 0 and run["servers"][0]["down_seconds"] == 0

        def grants():
            server.command("CONFIG", "RESETSTAT")
            until(lambda: re.search(r"cmdstat_(del|delex):calls=\d\d", server.command("INFO", "commandstats")))

        with started(server.uri, *options, "--seconds", 600) as bench:
            grants()
            restart(server)
            must(server.uri, *END)
            grants()
            bench.send_signal(signal.SIGINT)
            assert json.loads(bench.communicate(timeout=60)[0])["servers"][0]["quarantined_seconds"] > 0


def evict_everything(server):
    server.command("CONFIG", "SET", "maxmemory", 1)
    until(lambda: server.command("DBSIZE") == 0)
    server.command("CONFIG", "SET", "maxmemory", 0)


def test_doctor_fails_for_a_server_that_the_guard_refuses_or_that_has_evicted(server):
    server.command("CONFIG", "SET", "maxmemory-policy", "allkeys-lru")
    assert doctor(server.uri, "eviction")[0] == 1
    assert "guard refuses" in doctor(server.uri, "eviction", "--restart-guard", "strict")[1]["error"]
    server.command("SET", "cached", "page")
    evict_everything(server)
    code, found = doctor(server.uri, "eviction")
    assert code == 2 and "has evicted" in found["error"] and "refuses this" not in found["error"]
    server.command("CONFIG", "SET", "maxmemory-policy", "volatile-ttl", "maxmemory", "1gb")
    assert "guard refuses" in doctor(server.uri, "eviction")[1]["error"]
    server.command("CONFIG", "SET", "maxmemory-policy", "noeviction")
    code, found = doctor(server.uri, "eviction")
    assert code == 0 and "has evicted" in found["note"]


@pytest.mark.parametrize(("verb", "ttl"), [("run", "6s"), ("lead", "6s"), ("run", "1h")])
@pytest.mark.parametrize("evicts", [True, False])
def test_the_report_of_a_lost_lock_names_eviction_only_if_it_has_happened(verb, ttl, evicts, server):
    server.command("CONFIG", "SET", "maxmemory-policy", "allkeys-lru", "maxmemory", "1gb")
    with holding(server.uri, verb, "job", "--ttl", ttl, "--quiet", *LONG) as holder:
        if evicts:
            evict_everything(server)
        else:
            server.command("DEL", "job")
        if ttl == "1h":  # Only the release notices the loss.
            holder.stdin.close()
        report = holder.stderr.readline()
    assert re.search("lock (is|was) lost", report) and ("has evicted keys" in report) == evicts
