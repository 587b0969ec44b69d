"""Follows the advice for a cluster's members and for Sentinels until locking works, and then stops a host."""

import contextlib
import json
import re
import subprocess

import pytest
from project import COMMAND, output_of, until
from redis_proxy import Proxy
from redis_servers import HOST, Server, Servers
from test_first_connection import in_own_network

pytestmark = pytest.mark.ci

QUICK_SYNC = ("--repl-diskless-sync-delay", "0")
FORM = re.compile(r"rediss?\+(?:cluster|sentinel)://HOST:PORT(?:,HOST:PORT)+(?:/NAME)?")


def call(nodes, *words):
    return subprocess.run([COMMAND, "--nodes", nodes, "--connect-timeout", "20s", "--node-timeout", "10s", *words],
                          capture_output=True, text=True, check=False, timeout=120)


def lock(nodes):
    return call(nodes, "run", "job", "--", "true")


def findings(nodes, check):
    found = json.loads(call(nodes, "doctor", "--json").stdout)["findings"]
    return [each for each in found if each["check"] == check and each["severity"] != "ok"]


def hosts(servers):
    return [f"[{each.host}]:{each.port}" if ":" in each.host else f"{each.host}:{each.port}" for each in servers]


def each_alone(form, servers):
    return ",".join(form.format(host) for host in hosts(servers))


def filled(form, servers):
    return re.sub("HOST:PORT(,HOST:PORT)+", ",".join(hosts(servers)), form).replace("NAME", "main")


@contextlib.contextmanager
def cluster(*options, **more):
    """Three primaries, of which the first does not have the lock "job". The others go on without it."""
    with Servers(3, "--cluster-enabled", "yes", "--cluster-require-full-coverage", "no", *options, **more) as members:
        for member, slots in zip(members, [(0, 0), (1, 9000), (9001, 16383)], strict=True):
            member.command("CLUSTER", "ADDSLOTSRANGE", *slots)
        for member in members[1:]:
            member.command("CLUSTER", "MEET", members[0].host, members[0].port)
        until(lambda: all("cluster_state:ok" in each and "slots_ok:16384" in each for each in members.command("CLUSTER", "INFO")))
        yield members


@contextlib.contextmanager
def sentinels(directory, *lines):
    """Three Sentinels of a primary with a replica."""
    with contextlib.ExitStack() as stack:
        primary = stack.enter_context(Server(*QUICK_SYNC))
        stack.enter_context(Server("--replicaof", HOST, str(primary.port)))
        until(lambda: "state=online" in primary.command("INFO"))
        watchers = []
        for index in range(3):
            (directory / f"{index}.conf").write_text("\n".join([f"sentinel monitor main {HOST} {primary.port} 2", *lines, ""]))
            watchers.append(stack.enter_context(Server(directory / f"{index}.conf", "--sentinel")))
        until(lambda: all("sentinels=3" in each.command("INFO") for each in watchers))
        yield watchers


@pytest.fixture
def secure_cluster(directory):
    """A cluster with TLS, and the query that trusts it."""
    output_of("openssl", "req", "-x509", "-nodes", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-subj", "/CN=locks",
              "-addext", f"subjectAltName=IP:{HOST}", "-keyout", "key.pem", "-out", "cert.pem", cwd=directory)
    with cluster("--tls-cluster", "yes", "--tls-ca-cert-file", directory / "cert.pem", tls=(directory / "cert.pem", directory / "key.pem")) as members:
        yield members, f"?ca={directory}/cert.pem"


@pytest.mark.parametrize("database", ["", "/3"])
def test_the_members_of_a_cluster_belong_in_one_uri(database):
    with cluster() as members:
        nodes = each_alone("redis://{}" + database, members)
        [form] = set(FORM.findall(lock(nodes).stderr))
        assert form in call(nodes, "doctor").stdout
        members[0].kill()
        assert lock(filled(form, members)).returncode == 0


def test_the_advised_uri_keeps_tls(secure_cluster):
    members, query = secure_cluster
    nodes = each_alone("rediss://{}" + query, members)
    [form] = set(FORM.findall(lock(nodes).stderr))
    assert form in call(nodes, "doctor").stdout
    assert lock(filled(form, members) + query).returncode == 0


def test_sentinels_belong_in_one_uri(directory):
    with sentinels(directory) as watchers:
        other_name = f"redis+sentinel://localhost:{watchers[1].port}/main"
        mistakes = [each_alone("redis://{}", watchers), "redis+auto://" + ",".join(hosts(watchers)),
                    each_alone("redis+sentinel://{}/main", watchers), each_alone("redis+sentinel://{}/main,", watchers[:1]) + other_name]
        forms = [re.search(FORM.pattern + "(?<=/NAME)", lock(nodes).stderr)[0] for nodes in mistakes]
        watchers[0].kill()
        for form in forms:
            assert lock(filled(form, watchers)).returncode == 0


def advised(nodes, check):
    [advice] = {each["advice"] for each in findings(nodes, check)}
    return advice.split()[-1]


@pytest.mark.parametrize(("scheme", "rights"), [("redis+cluster", "+@all"), ("redis+auto", "+@all"), ("redis+cluster", "-info")])
def test_doctor_joins_the_uris_of_one_cluster(scheme, rights):
    with cluster() as members:
        members.command("ACL", "SETUSER", "app", "on", ">hu@sh", "~*", "&*", "+@all", rights)
        nodes = each_alone(scheme + "://app:hu@sh@{}", members)
        assert [each["severity"] for each in findings(nodes, "duplicate")] == ["error", "error"]
        joined = advised(nodes, "duplicate")
        assert joined == f"{scheme}://app:PASSWORD@" + ",".join(hosts(members))
        members[0].kill()
        assert lock(joined.replace("PASSWORD", "hu@sh")).returncode == 0


def test_doctor_keeps_two_clusters_apart():
    with cluster() as first, cluster() as second:
        assert not findings(each_alone("redis+cluster://{}", [first[0], second[0]]), "duplicate")


def test_the_sentinels_of_different_primaries_are_not_joined(directory):
    for name in "ab":
        (directory / name).mkdir()
    with sentinels(directory / "a") as first, sentinels(directory / "b") as second:
        nodes = ",".join(f"redis+sentinel://{','.join(hosts(group))}/main" for group in (first, second))
        assert "never join" in lock(nodes).stderr
        [found] = findings(nodes, "duplicate")
        assert "never join" in found["advice"]


def test_doctor_joins_the_sentinels_of_one_primary(directory):
    with sentinels(directory) as watchers:
        joined = advised(each_alone("redis+sentinel://{}/main/3", watchers), "duplicate")
        assert joined == "redis+sentinel://" + ",".join(hosts(watchers)) + "/main/3"


BY_NAME = ("--cluster-announce-hostname", "localhost", "--cluster-preferred-endpoint-type", "hostname")
STABLE = "never pass to another server"


def announces_names(members):
    return str(members[0].command("CLUSTER", "SLOTS")).count("localhost") == 3


@pytest.mark.parametrize(("scheme", "written", "bound"), [
    ("redis+cluster", HOST, HOST), ("redis+auto", "localhost", HOST), ("redis+cluster", "[0:0::1]", "::1")])
def test_doctor_advises_no_announced_address(scheme, written, bound):
    with cluster(host=bound) as members:
        nodes = f"{scheme}://{written}:{members[0].port}"
        [found] = findings(nodes, "endpoint")
        assert STABLE in found["advice"] and not re.search(r"\d", found["advice"])
        assert not findings(",".join([nodes, *hosts(members[1:])]), "endpoint")


def test_doctor_lists_the_members_that_announce_names():
    with cluster(*BY_NAME) as members:
        until(lambda: announces_names(members))
        members.command("ACL", "SETUSER", "app", "on", ">hush", "~*", "&*", "+@all")
        first, *others = (f"localhost:{each.port}" for each in members)
        nodes = f"redis+cluster://{first}?username=app&password=hush&socket_timeout=5"
        assert STABLE in findings(nodes, "endpoint")[0]["advice"]
        whole = advised(nodes, "endpoint")
        assert whole == f"redis+cluster://{first},{','.join(others)}?username=app&password=PASSWORD"
        whole = whole.replace("PASSWORD", "hush")
        assert not findings(whole, "endpoint")
        assert call(nodes, "doctor").returncode == call(whole, "doctor").returncode
        members[0].kill()
        assert lock(whole).returncode == 0


def test_the_joined_uri_keeps_the_options_but_no_password(secure_cluster):
    members, query = secure_cluster
    members.command("ACL", "SETUSER", "app", "on", ">hush", "~*", "&*", "+@all")
    whole = advised(each_alone("rediss+cluster://{}" + query + "&username=app&password=hush&socket_timeout=5", members), "duplicate")
    assert whole == f"rediss+cluster://{','.join(hosts(members))}{query}&username=app&password=PASSWORD"
    assert lock(whole.replace("PASSWORD", "hush")).returncode == 0


def test_doctor_misses_the_other_sentinels(directory):
    with sentinels(directory, "user app on >hush &* +@all") as watchers:
        form = "redis+sentinel://{}/main/3?sentinel_user=app&sentinel_password=hush"
        nodes, whole = form.format(f"localhost:{watchers[0].port}"), form.format(",".join(hosts(watchers)))
        [found] = findings(nodes, "endpoint")
        assert "one of 3 Sentinels" in found["means"]
        assert STABLE in found["advice"] and HOST not in found["advice"]
        assert "one server may fail" not in findings(nodes, "size")[0]["means"]
        assert "one server may fail" in findings(whole, "size")[0]["means"]


def test_the_address_of_a_replicas_primary_comes_with_a_warning():
    with Server() as primary, Server("--replicaof", HOST, str(primary.port)) as replica:
        for text in lock(replica.uri).stderr, call(replica.uri, "nodes").stdout, findings(replica.uri, "role")[0]["advice"]:
            assert STABLE in text


def test_the_address_in_a_redirection_comes_with_a_warning():
    with cluster() as members:
        members.command("ACL", "SETUSER", "default", "-info")
        assert re.search(f"MOVED .*{STABLE}", lock(members[0].uri).stderr)


def test_a_load_balancer_is_not_a_single_host(directory):
    with sentinels(directory) as watchers, cluster() as members:
        for form, server in (("redis+sentinel://{}/main", watchers[0]), ("redis+cluster://{}", members[0])):
            with Proxy(server.port, summarises=False) as balancer:
                nodes = balancer.uri.removeprefix("redis://")
                assert lock(form.format(nodes)).returncode == 0
                assert not findings(form.format(nodes), "endpoint")


@in_own_network
def test_a_name_for_several_sentinels_is_not_a_single_host(directory):
    with sentinels(directory) as watchers:
        port = watchers[0].command("SENTINEL", "GET-MASTER-ADDR-BY-NAME", "main")[1]
        (directory / "twin.conf").write_text(f"sentinel monitor main {HOST} {port} 2\nsentinel announce-ip 127.0.0.2\n")
        with Server(directory / "twin.conf", "--sentinel", host="127.0.0.2", port=watchers[0].port):
            until(lambda: all("sentinels=4" in each.command("INFO") for each in watchers))
            nodes = f"redis+sentinel://locks.test:{watchers[0].port}/main"
            assert findings(nodes, "endpoint")
            (directory / "hosts").write_text(f"{HOST} locks.test\n127.0.0.2 locks.test\n")
            assert not findings(nodes, "endpoint")


def test_an_endpoint_with_a_second_port_for_reads_is_not_a_single_host():
    with Servers(2, "--cluster-enabled", "yes", *QUICK_SYNC) as (primary, replica):
        primary.command("CLUSTER", "ADDSLOTSRANGE", 0, 16383)
        replica.command("CLUSTER", "MEET", HOST, primary.port)
        until(lambda: "cluster_state:ok" in replica.command("CLUSTER", "INFO") and "cluster_state:ok" in primary.command("CLUSTER", "INFO"))
        replica.command("CLUSTER", "REPLICATE", primary.command("CLUSTER", "MYID"))
        until(lambda: primary.command("INCR", "writes") and len(primary.command("CLUSTER", "SLOTS")[0]) == 4)
        assert not findings(f"redis+cluster://{HOST}:{primary.port}", "endpoint")
