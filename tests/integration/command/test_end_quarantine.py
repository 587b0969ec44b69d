"""`nodes --end-quarantine` ends the quarantine after a planned restart or failover, and refuses what it can disprove. Rule G12."""

import contextlib
import json
import re
import shlex

import pytest
from deployments import NO_PINGS, Cluster, Endpoint, Replicas, Sentinels, running
from project import ROOT, until
from quarantined_servers import LONG, MARK, call, finish, holding, must, only_node, quarantine, restart, started
from redis_proxy import Proxy
from redis_servers import HOST, Server, Servers

END = ("nodes", "--end-quarantine", *LONG)
TRY = ("acquire", "free", "--wait", 0, *LONG)
JOB = ("run", "job", "--ttl", "10m", *LONG)


@pytest.fixture
def server():
    with Server("--save", "") as one:
        yield one


def refusal(nodes, *options):
    ended = call(nodes, *END, *options)
    assert (ended.returncode, ended.stdout) == (1, ""), ended
    assert call(nodes, *TRY).returncode == 69
    [line] = ended.stderr.splitlines()
    assert "It ends by itself in " in line
    return line


def test_a_laptop_restarts_with_its_dump():
    with Server() as server:
        must(server.uri, "run", "job", "--", "true")
        server.process.terminate()
        server.process.wait()
        server.start()
        assert "--end-quarantine" in call(server.uri, *TRY).stderr
        assert re.fullmatch(rf"ended the quarantine of {HOST}:{server.port} for locks without a prefix, which had .* left\n", must(server.uri, *END))
        must(server.uri, *TRY)
        assert only_node(server.uri, *LONG)["ready"]
        assert not only_node(server.uri, *LONG, "--restart-guard", "strict")["ready"]


def test_running_programs_keep_their_locks_and_follow():
    with (Server("--appendonly", "yes", "--appendfsync", "always") as server, holding(server.uri, *JOB) as holder):
        restart(server)
        with started(server.uri, "run", "next", "--wait", "10m", *LONG, "--", "echo", "ran") as waiter:
            assert "may have lost its locks" in waiter.stderr.readline()
            [ended] = json.loads(must(server.uri, *END, "--json"))["ended"]
            assert ended["node"] == f"{HOST}:{server.port}" and 3_000_000 < ended["left_ms"] < 3_700_000
            assert waiter.communicate(timeout=60)[0] == "ran\n"
        assert call(server.uri, "acquire", "job", *LONG).returncode == 75
        assert finish(holder) == 0


def test_the_manuals_user_may_end_it_with_a_prefix_in_another_database():
    acl = shlex.split(re.search(r"(?m)^ACL SETUSER (.*)", (ROOT / "docs/operations/permissions.md").read_text())[1])
    with Server("--user", *(word.replace("~", "~app:") for word in acl), "+select") as server:
        nodes = server.uri.replace("//", "//locks:PASSWORD@") + "/3"
        must(nodes, "nodes", "--prefix", "app:")
        restart(server, save=True)
        assert not only_node(nodes, *LONG, "--prefix", "app:")["ready"]
        must(nodes, *END, "--prefix", "app:")
        assert only_node(nodes, *LONG, "--prefix", "app:")["ready"]


def test_it_waits_for_a_server_that_is_still_starting(server):
    must(server.uri, "nodes")
    server.command("SAVE")
    server.kill()
    with started(server.uri, *END) as command:
        server.start()
        assert "ended the quarantine" in command.communicate(timeout=60)[0]


def test_a_quarantine_that_another_program_has_lengthened_is_ended(server):
    must(server.uri, "nodes")
    with holding(server.uri, *JOB) as holder:
        restart(server, save=True)
        until(lambda: "lengthened" in only_node(server.uri, "--max-ttl", "100ms").get("cause", ""))
        must(server.uri, "nodes", "--end-quarantine", "--max-ttl", "100ms")
        must(server.uri, *TRY)
        assert finish(holder) == 0


def test_without_a_running_quarantine_it_fails(server):
    def fails():
        ended = call(server.uri, *END, "--json")
        return ended.returncode == 1 and "no quarantine to end" in json.loads(ended.stderr)["message"]

    assert fails()
    quarantine(server)
    must(server.uri, *END)
    assert fails()


def test_an_empty_server_is_refused(server):
    with holding(server.uri, *JOB) as holder:
        restart(server)
        until(lambda: server.command("EXISTS", "job"))
        assert "may have lost locks" in refusal(server.uri, "--skip-former-primary")
        assert finish(holder) == 0


def test_a_snapshot_that_lacks_a_holders_key_is_refused(server):
    must(server.uri, "nodes")
    server.command("SAVE")
    with holding(server.uri, *JOB) as holder:
        restart(server)
        until(lambda: server.command("EXISTS", "job"))
        assert "not found its key" in refusal(server.uri)
        assert finish(holder) == 0


def test_a_restart_during_a_quarantine_is_refused(server):
    quarantine(server)
    assert not only_node(server.uri, *LONG)["ready"]
    restart(server, save=True)
    assert "earlier quarantine" in refusal(server.uri)


def test_a_mark_that_cannot_be_written_is_reported(server):
    quarantine(server)
    assert not only_node(server.uri, *LONG)["ready"]
    server.command("CONFIG", "SET", "maxmemory", 1)
    ended = call(server.uri, *END)
    assert ended.returncode == 69 and "OOM" in ended.stderr and "ended" not in server.command("GET", MARK)


@pytest.mark.parametrize(("nodes", "words", "named"), [
    ("memory:,memory:", END, "takes one node"), ("memory:", (*END, "--restart-guard", "strict"), "auto"),
    ("memory:", (*END, "--wait-ready"), "--wait-ready"), ("memory:", ("nodes", "--skip-former-primary"), "--end-quarantine"),
    ("memory:", (*END, "--former-primary", "redis://:secret@host"), "HOST:PORT"),
    ("memory:", (*END, "--former-primary", "host:1", "--skip-former-primary"), "--former-primary")])
def test_wrong_usage(nodes, words, named):
    ended = call(nodes, *words)
    assert ended.returncode == 64 and named in ended.stderr and "secret" not in ended.stderr


def follow(replica, primary):
    replica.command("REPLICAOF", HOST, primary.port)
    until(lambda: "master_link_status:up" in replica.command("INFO", "replication"))


@contextlib.contextmanager
def promoted():
    """Yields a primary and two former replicas. The first of those is promoted, and the other follows it."""
    with Servers(3, "--save", "", "--repl-diskless-sync-delay", "0", *NO_PINGS) as servers:
        old, new, other = servers
        for replica in new, other:
            follow(replica, old)
        must(old.uri, "nodes")
        until(lambda: all(servers.command("EXISTS", MARK)))
        new.command("REPLICAOF", "NO", "ONE")
        follow(other, new)
        yield servers


def test_a_former_primary_must_replicate_the_new_one():
    with promoted() as (old, new, _), Server() as stranger:
        named = ("--former-primary", f"{HOST}:{old.port}")
        assert "no quarantine to end" in call(old.uri, *END).stderr
        assert "was not found among its replicas" in refusal(new.uri)
        assert "is still a primary" in refusal(new.uri, *named)
        assert "is still a primary" in refusal(new.uri, "--former-primary", f"{HOST}:{stranger.port}")
        old.command("REPLICAOF", HOST, stranger.port)
        assert "does not replicate this server" in refusal(new.uri, *named)
        old.kill()
        assert "cannot be asked" in refusal(new.uri, *named)
        must(new.uri, *END, "--skip-former-primary")
        must(new.uri, *TRY)


def test_a_former_primary_that_had_more_writes_is_refused():
    with promoted() as (old, new, other):
        must(old.uri, "acquire", "lost")
        follow(old, new)
        assert "full resynchronization" in refusal(new.uri)
        assert "full resynchronization" in refusal(new.uri, "--former-primary", f"{HOST}:{other.port}")


def test_a_former_primary_that_has_restarted_must_be_named():
    with promoted() as (old, new, _):
        restart(old)
        follow(old, new)
        assert "--former-primary HOST:PORT" in refusal(new.uri)
        must(new.uri, *END, "--former-primary", f"{HOST}:{old.port}")
        must(new.uri, *TRY)


def test_a_busy_primary_that_has_only_restarted_is_told_what_to_add():
    with Servers(2, "--save", "", "--repl-diskless-sync-delay", "0", "--repl-backlog-size", "16kb") as (primary, replica):
        follow(replica, primary)
        quarantine(primary)
        until(lambda: "state=online" in primary.command("INFO", "replication"))
        # These writes push out the start of the backlog, which would show that it was not promoted.
        for _ in range(100):
            primary.command("SET", "page", "x" * 10_000)
        assert "If it has only restarted, add --skip-former-primary" in refusal(primary.uri)
        must(primary.uri, *END, "--skip-former-primary")
        must(primary.uri, *TRY)


def test_a_proxy_leads_to_the_new_primary():
    with promoted() as (old, new, _), Proxy(new.port, False) as proxy:
        follow(old, new)
        must(proxy.uri, *END)
        must(proxy.uri, *TRY)


@pytest.mark.ci
@pytest.mark.parametrize("kind", [Replicas, Endpoint, Sentinels, Cluster])
def test_the_manuals_failover_stops_new_locks_only_until_its_last_step(kind):
    with running(kind, NO_PINGS) as deployment:
        nodes, env = deployment.uri, deployment.variables
        free = ("acquire", "{r0}:free", "--wait", 0, *LONG)
        with holding(nodes, "run", "{r0}:job", "--ttl", "10m", *LONG, env=env) as holder:
            if kind is Sentinels:
                deployment.planned_failover(0, pause=True)
            else:
                deployment.planned_failover(0)
            until(lambda: sum(map(deployment.is_in_sync, deployment.servers)) == (3 if kind is Cluster else 2))
            until(lambda: "guarded_ms" in only_node(nodes, *LONG, env=env))
            assert call(nodes, *free, env=env).returncode == 69
            assert len(json.loads(must(nodes, *END, "--json", env=env))["ended"]) == 1
            must(nodes, *free, env=env)
            assert finish(holder) == 0


@pytest.mark.ci
def test_in_a_cluster_the_former_primary_must_not_have_been_quarantined():
    with running(Cluster, NO_PINGS) as cluster:
        must(cluster.uri, "nodes")
        old = cluster.owner()
        cluster.planned_failover(0)
        until(lambda: "guarded_ms" in only_node(cluster.uri, *LONG))
        report = json.loads(call(cluster.uri, "doctor", "--json", *LONG).stdout)
        assert any(each["means"].startswith("some locks cannot be taken") for each in report["findings"])
        until(cluster.agrees_on_roles)
        cluster.planned_failover(1)
        until(lambda: cluster.agrees_on_roles() and cluster.owner() == old and cluster.is_whole())
        ended = call(cluster.uri, *END, "--skip-former-primary")
        assert ended.returncode == 1 and "former primary was still quarantined" in ended.stderr
