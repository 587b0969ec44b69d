"""redis+auto:// on one server, a primary with its replicas, and a cluster. Rules G2 and N13."""
import contextlib
import json
import select
import subprocess
from collections.abc import Iterator
from pathlib import Path
from urllib.parse import quote

import pytest
from deployments import Cluster, running
from project import COMMAND, output_of, until
from redis_servers import HOST, Server, Servers

pytestmark = pytest.mark.ci

MEMBER = ("--cluster-enabled", "yes")
QUICK_SYNC = ("--repl-diskless-sync-delay", "0")
BUSY, UNAVAILABLE = 75, 69
BRIEF = ("--max-ttl", "15s")  # A failover then stops new locks for 31 s.


def auto(*servers: Server, scheme: str = "redis", login: str = "") -> str:
    return f"{scheme}+auto://{login}" + ",".join(f"{each.host}:{each.port}" for each in servers)


def run(uri: str, name: str = "job", *options: str) -> subprocess.CompletedProcess[str]:
    return subprocess.run([COMMAND, "run", name, "--nodes", uri, "--connect-timeout", "1s", *BRIEF, *options, "--", "true"],
                          capture_output=True, text=True, check=False, timeout=120)


def follow(replica: Server, primary: Server) -> None:
    replica.command("REPLICAOF", primary.host, primary.port)
    until(lambda: "master_link_status:up" in replica.command("INFO", "replication"))


def take_all_slots(member: Server) -> None:
    member.command("CLUSTER", "ADDSLOTSRANGE", 0, 16383)
    until(lambda: "cluster_state:ok" in member.command("CLUSTER", "INFO"))


@contextlib.contextmanager
def job(uri: str, name: str = "job") -> Iterator[subprocess.Popen[str]]:
    """It prints a line once it has the lock, and holds that until its input ends."""
    command = [COMMAND, "run", name, "--nodes", uri, "--wait", "90s", "--ttl", "15s", *BRIEF, "--", "sh", "-c", "echo held; cat"]
    with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as process:
        try:
            yield process
            process.stdin.close()
            assert process.wait(60) == 0
        finally:
            process.kill()


def await_lock(process: subprocess.Popen[str]) -> None:
    assert process.stdout.readline() == "held\n"


def await_renewal(server: Server) -> None:
    expiry = server.command("PEXPIRETIME", "job")
    assert expiry > 0
    until(lambda: server.command("PEXPIRETIME", "job") > expiry)


def test_a_list_may_have_unix_sockets() -> None:
    with Servers(2, *QUICK_SYNC) as servers:
        follow(servers[1], servers[0])
        sockets = [quote(str(each.socket), safe="") for each in servers]
        with job(f"redis+auto://{HOST}:{servers[1].port},{sockets[0]}") as holder:
            await_lock(holder)
            assert run(f"redis+auto://{sockets[1]},{HOST}:{servers[0].port}").returncode == BUSY
        assert "has no TLS" in run(f"rediss+auto://{sockets[0]},{sockets[1]}").stderr
        assert "write unix:///path" in run(f"redis+auto://{sockets[0]}").stderr


@pytest.mark.parametrize("kind", ["server", "replicas", "cluster", "cluster by two endpoints"])
def test_a_program_starts_while_no_server_is_up_and_shares_its_lock_with_the_other_forms(kind: str) -> None:
    with Servers(1 if kind in ("server", "cluster") else 2, *(MEMBER if "cluster" in kind else QUICK_SYNC)) as servers:
        primary = servers[-1]
        if "cluster" in kind:
            take_all_slots(primary)
            primary.command("CLUSTER", "SAVECONFIG")
        for each in servers:
            each.kill()
        assert run(auto(*servers)).returncode == UNAVAILABLE
        with job(auto(*servers)) as holder:
            assert run(auto(*servers), "job", "--wait", "1s").returncode == UNAVAILABLE
            primary.start()
            await_lock(holder)
            own_form = primary.uri.replace("://", "+cluster://") if "cluster" in kind else primary.uri
            assert run(own_form).returncode == BUSY


@pytest.mark.parametrize("fault", ["kill", "freeze", "planned"])
def test_a_job_follows_the_failover_to_a_replica(fault: str) -> None:
    with Servers(2, *QUICK_SYNC) as (replica, primary):
        follow(replica, primary)
        uri = auto(replica, primary) + "/0"
        with job(uri) as holder:
            await_lock(holder)
            until(lambda: replica.command("EXISTS", "job"))
            if fault == "planned":
                primary.command("FAILOVER")
                until(lambda: "role:master" in replica.command("INFO", "replication"))
            else:
                getattr(primary, fault)()
                replica.command("REPLICAOF", "NO", "ONE")
            await_renewal(replica)
            assert run(uri, "other", "--wait", "1m").returncode == 0
            assert run(uri, "job", "--wait", "1s").returncode == BUSY
        assert replica.command("EXISTS", "job") == 0


def test_nobody_gets_a_lock_while_two_endpoints_claim_to_be_the_primary() -> None:
    with Servers(2, *QUICK_SYNC) as (old, new):
        follow(new, old)
        old.command("SET", "job", "another holder")
        with job(auto(old, new)) as waiter:
            until(lambda: old.command("PUBSUB", "CHANNELS"))
            new.command("REPLICAOF", "NO", "ONE")
            for each in (new, old):
                each.command("DEL", "job")
            refusal = run(auto(old, new), "job", "--wait", "3s")
            assert refusal.returncode == UNAVAILABLE
            assert "both claim to be the primary" in refusal.stderr
            assert not select.select([waiter.stdout], [], [], 0)[0]
            follow(old, new)
            await_lock(waiter)
            assert new.command("EXISTS", "job") == 1


def test_a_replica_that_refuses_info_is_not_taken_for_a_primary() -> None:
    with Servers(2, *QUICK_SYNC) as (replica, primary):
        follow(replica, primary)
        uri = auto(replica, primary, login="app:secret@")
        for each in (replica, primary):
            each.command("ACL", "SETUSER", "app", "on", ">secret", "~*", "&*", "+@all", "-@connection", "-role")
        for each in (replica, primary):
            each.command("ACL", "SETUSER", "app", "-info")
            assert run(uri, "job", "--wait", "1m").returncode == 0
        replica.command("REPLICAOF", "NO", "ONE")
        until(lambda: "may both be primaries" in run(uri).stderr)
        follow(primary, replica)
        assert run(uri, "job", "--wait", "1m").returncode == 0


def test_two_endpoints_of_one_server_are_one_primary() -> None:
    with Server() as server:
        assert run(f"{auto(server)},localhost:{server.port}/3", "job", "--wait", "1m").returncode == 0
        assert "db3:" in server.command("INFO", "keyspace")


def test_the_error_says_what_each_endpoint_is() -> None:
    with Servers(2, *QUICK_SYNC) as (primary, replica):
        follow(replica, primary)
        primary.kill()
        said = run(auto(primary, replica), "job", "--wait", "2s").stderr
        assert f"{replica.port}: is a replica" in said
        assert "refused" in said


@pytest.mark.full
@pytest.mark.parametrize("endpoints", [1, 2])
def test_a_cluster_is_found_without_info(endpoints: int) -> None:
    with Servers(2, *MEMBER) as (empty, owner):
        take_all_slots(owner)
        empty.command("CLUSTER", "MEET", owner.host, owner.port)
        until(lambda: "cluster_state:ok" in empty.command("CLUSTER", "INFO"))
        for each in (empty, owner):
            each.command("ACL", "SETUSER", "app", "on", ">secret", "~*", "&*", "+@all", "-info")
        assert run(auto(*(empty, owner)[:endpoints], login="app:secret@"), "job", "--wait", "1m").returncode == 0


@pytest.mark.parametrize("kind", ["replicas", "cluster"])
def test_tls_and_a_password(kind: str, directory: Path) -> None:
    tls = directory / "server.pem", directory / "server.key"
    output_of("openssl", "req", "-x509", "-nodes", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-subj", "/CN=redis",
              "-addext", "subjectAltName=DNS:redis.test", "-keyout", tls[1], "-out", tls[0])
    options = (*MEMBER, "--tls-cluster", "yes", "--tls-ca-cert-file", tls[0]) if kind == "cluster" else ()
    with Servers(1 if kind == "cluster" else 2, *options, tls=tls) as servers:
        if kind == "cluster":
            take_all_slots(servers[0])
        else:
            servers[0].command("REPLICAOF", servers[1].host, servers[1].port)
        for each in servers:
            each.command("CONFIG", "SET", "requirepass", "secret")
        query = f"?ca={tls[0]}&sni=redis.test"
        assert run(auto(*servers, scheme="rediss", login=":secret@") + query, "job", "--wait", "1m").returncode == 0
        assert "WRONGPASS" in run(auto(*servers, scheme="rediss", login=":wrong@") + query, "job", "--wait", "2s").stderr


@pytest.mark.parametrize("kind", ["server", "replicas", "cluster"])
def test_list_and_doctor_find_the_primary_too(kind: str) -> None:
    with Servers(1 if kind == "server" else 2, *(MEMBER if kind == "cluster" else QUICK_SYNC)) as servers:
        first, primary = servers[0], servers[-1]
        if kind == "replicas":
            follow(first, primary)
        if kind == "cluster":
            take_all_slots(primary)
            first.command("CLUSTER", "MEET", primary.host, primary.port)
            until(lambda: "cluster_state:ok" in first.command("CLUSTER", "INFO"))
        uri = auto(first) if kind == "cluster" else auto(*servers)
        nodes = ("--nodes", uri, "--connect-timeout", "10s")
        output_of(COMMAND, "acquire", "orders:42", "--wait", "1m", *nodes)
        assert run(uri, "nightly", "--once-per", "1h", "--wait", "1m").returncode == 0
        assert "orders:42" in output_of(COMMAND, "list", *nodes)
        assert "nightly" in output_of(COMMAND, "jobs", *nodes)
        report = subprocess.run([COMMAND, "doctor", "--json", *nodes], capture_output=True, text=True, check=False)
        assert [each for each in json.loads(report.stdout)["findings"] if each["severity"] == "error"] == []


def test_a_job_follows_the_failover_of_a_cluster_whose_only_endpoint_dies() -> None:
    with running(Cluster, ("--cluster-node-timeout", "2000", *QUICK_SYNC)) as cluster:
        old = cluster.owner()
        uri = f"redis+auto://{HOST}:{old[1]}"
        with job(uri, cluster.name) as holder:
            await_lock(holder)
            assert [run(uri, f"order:{i}", "--wait", "1m").returncode for i in range(6)] == [0] * 6
            cluster.kill(old)
            new = until(lambda: cluster.owner() not in (old, None) and cluster.owner())
            expiry = int(cluster.cli(new, "PEXPIRETIME", cluster.name))
            until(lambda: int(cluster.cli(new, "PEXPIRETIME", cluster.name)) > expiry > 0)
            assert run(cluster.uri, f"{cluster.name}other", "--wait", "1m").returncode == 0
            assert run(cluster.uri, cluster.name, "--wait", "1s").returncode == BUSY
