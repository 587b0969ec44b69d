"""Servers as charts, port mappings and providers present them. Each works, or the advice makes it work."""

import contextlib
import functools
import os
import socket
import subprocess
import sys
import time

import pytest
from other_servers import EACH_SERVER, folder_of
from project import COMMAND, ROOT, output_of, until
from redis_servers import HOST, Server, free_port


def command(uri, *words, **variables):
    return subprocess.run([COMMAND, "--nodes", uri, *words], text=True, stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
                          env={**os.environ, **variables}, check=False, timeout=60)


def works(uri, **variables):
    for words in ("run", "job", "--wait", "30s", "--", "true"), ("list",):
        ended = command(uri, *words, **variables)
        assert ended.returncode == 0, ended.stdout
    assert "has no vote" not in command(uri, "doctor", **variables).stdout


def advises(uri, advice):
    for words in ("run", "job", "--", "true"), ("doctor",):
        ended = command(uri, *words)
        assert ended.returncode != 0
        assert advice in " ".join(ended.stdout.split())
        assert "the password" not in ended.stdout
        assert "sesame" not in ended.stdout


def sentinel_of(port, directory, *lines, **more):
    file = directory / f"{free_port()}.conf"
    file.write_text("\n".join([f"sentinel monitor main {HOST} {port} 2", *lines, ""]))
    return Server(file, "--sentinel", **more)


@contextlib.contextmanager
def cluster_of_one(*options, **more):
    with Server("--cluster-enabled", "yes", "--cluster-announce-ip", HOST, *options, **more) as member:
        member.command("CLUSTER", "ADDSLOTS", *range(16384))
        until(lambda: "cluster_state:ok" in member.command("CLUSTER", "INFO"))
        yield member


@contextlib.contextmanager
def holder(uri, *options):
    """A job that must keep its lock until the block ends."""
    with subprocess.Popen([COMMAND, "run", "job", "--nodes", uri, "--wait", "30s", *options, "--", "sh", "-c", "echo; cat"],
                          stdin=subprocess.PIPE, stdout=subprocess.PIPE) as job:
        assert job.stdout.readline()
        yield
    assert job.returncode == 0


def until_renewed(server):
    expiry = server.command("PEXPIRETIME", "job")
    until(lambda: server.command("PEXPIRETIME", "job") > expiry, 30)


@pytest.fixture
def certificate(directory):
    files = directory / "cert.pem", directory / "key.pem"
    output_of(*"openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=own".split(),
              "-addext", "subjectAltName=DNS:localhost", "-out", files[0], "-keyout", files[1])
    return files


def test_sentinels_may_have_the_password_of_the_servers_or_none_or_their_own(directory):
    with Server("--requirepass", "sesame") as primary:
        for password in "sesame", '""', "other":
            with sentinel_of(primary.port, directory, "sentinel auth-pass main sesame", f"requirepass {password}") as sentinel:
                uri = f"redis+sentinel://:sesame@{HOST}:{sentinel.port}/main"
                if password == "other":
                    advises(uri, "sentinel_password_env")
                    works(uri + "?sentinel_password_env=OWN", OWN=password)
                else:
                    works(uri)
                    advises(uri + "typo", "SENTINEL MASTERS")


def test_an_announced_address_can_be_mapped(directory):
    inner = free_port()
    with Server() as primary, sentinel_of(inner, directory) as sentinel, \
            cluster_of_one("--cluster-announce-port", str(inner)) as member:
        for uri, outer in ((f"redis+sentinel://{HOST}:{sentinel.port}/main", primary.port),
                           (f"redis+cluster://{HOST}:{member.port}", member.port)):
            advises(uri, f"map={HOST}:{inner}=")
            works(f"{uri}?map={HOST}:{inner}={HOST}:{outer}")


def test_an_announced_address_that_is_silent_is_named(directory):
    with socket.create_server((HOST, 0), backlog=0) as full, socket.create_connection(full.getsockname()):
        inner = full.getsockname()[1]
        with sentinel_of(inner, directory) as sentinel, cluster_of_one("--cluster-announce-port", str(inner)) as member:
            advises(f"redis+sentinel://{HOST}:{sentinel.port}/main", f"map={HOST}:{inner}=")
            advises(f"redis+cluster://{HOST}:{member.port}", f"map={HOST}:{inner}=")


def test_a_private_ca_may_come_from_a_variable(certificate):
    pem = certificate[0].read_text()
    with Server("--requirepass", "sesame", tls=certificate) as server:
        uri = f"rediss://:sesame@localhost:{server.port}"
        advises(uri, "ca_env=")
        advises(uri.replace("rediss", "redis"), "rediss://")
        works(uri + "?verify=none")
        assert "placeholder" in command(uri.replace("//", "//h") + "?verify=none", "doctor").stdout
        for line_end in "\n", "\r\n", " ", "\\n", "":
            works(uri + "?ca_env=CA", CA='"' + pem.replace("\n", line_end) * 2 + '"')
        advises(uri + "?ca_env=NO_SUCH_CA", "is not set")
        for wrong in "", str(certificate[0]), pem[:100]:
            assert "no certificate" in command(uri + "?ca_env=CA", "nodes", CA=wrong).stdout


def test_a_cluster_that_announces_addresses_needs_sni(certificate):
    with cluster_of_one("--tls-cluster", "yes", "--tls-ca-cert-file", certificate[0], tls=certificate) as member:
        uri = f"rediss+cluster://localhost:{member.port}?ca={certificate[0]}"
        advises(uri, "sni=")
        works(uri + "&sni=localhost")


def test_connect_timeout_covers_a_server_that_starts_late():
    port = free_port()
    with subprocess.Popen([COMMAND, "run", "job", "--nodes", f"{HOST}:{port}", "--connect-timeout", "30s", "--", "true"]) as job:
        time.sleep(3)
        with Server(port=port):
            assert job.wait() == 0


def test_a_job_follows_a_password_file_that_changes_late(directory):
    file = directory / "token"
    file.write_text("first\n")
    with Server("--user", "app", "on", ">first", "~*", "&*", "+@all") as server, \
            holder(f"redis://app@{HOST}:{server.port}?password_file={file}", "--ttl", "10s"):
        server.command("ACL", "SETUSER", "app", "resetpass", ">second")
        server.command("CLIENT", "KILL", "USER", "app")
        until(lambda: server.command("ACL", "LOG"))
        file.write_text("second\n")
        until_renewed(server)


@pytest.mark.debian_11
@pytest.mark.full
def test_redis_6_0_has_all_features_with_the_documented_acl():
    line = next(line for line in (ROOT / "docs/operations/permissions.md").read_text().splitlines() if line.startswith("ACL SETUSER"))
    acl = [word for word in line.replace("'", "").split() if not word.startswith(("+getex", "resetchannels", "&"))]
    with Server("--rename-command", "CONFIG", "", program=folder_of("redis-6.0") / "redis-server") as server:
        server.command(*acl)
        own = [COMMAND, "--nodes", f"redis://locks:PASSWORD@{HOST}:{server.port}"]
        assert "lacks" not in command(own[2], "doctor", "--resource", "orders:1").stdout
        reader = [*own, "run", "orders:read", "--shared", "--ttl", "3s", "--wait", "10s", "--", "env", "-i"]
        output_of(*reader, *reader, *reader, "sleep", "4")
        assert not server.command("EXISTS", "orders:read")
        output_of(*own, "run", "orders:slots", "--slots", "2", "--", "true")
        once = [*own, "run", "orders:job", "--once-per", "1h", "--", "echo", "ran"]
        assert [output_of(*once), output_of(*once)] == ["ran\n", ""]
        output_of(*own, "jobs", "--check", "orders:job")


@pytest.mark.ci
@pytest.mark.parametrize("version", EACH_SERVER)
def test_doctor_disconnects_no_other_client(version):
    with Server(program=next(folder_of(version).glob("*-server"))) as server, socket.create_connection((HOST, server.port)) as other:
        assert "has no vote" not in command(server.uri, "doctor").stdout
        other.sendall(b"PING\r\n")
        assert other.recv(7) == b"+PONG\r\n"


@pytest.mark.debian_11
@pytest.mark.full
def test_redis_6_0_serves_as_sentinel_cluster_and_trial_server(directory):
    program = folder_of("redis-6.0") / "redis-server"
    with Server(program=program) as primary, sentinel_of(primary.port, directory, program=program) as sentinel, \
            cluster_of_one(program=program) as member:
        works(f"redis+sentinel://{HOST}:{sentinel.port}/main")
        works(f"redis+cluster://{HOST}:{member.port}")
    port, path = free_port(), f"{program.parent}{os.pathsep}{os.environ['PATH']}"
    try:
        output_of(COMMAND, "cluster", "--dir", directory / "trial", "up", "--count", "1", "--port", str(port), env={**os.environ, "PATH": path})
        works(f"{HOST}:{port}")
    finally:
        output_of(COMMAND, "cluster", "--dir", directory / "trial", "down")


def in_own_network(test):
    """Runs the test again in namespaces, where directory/hosts is /etc/hosts, and DNS goes to loopback."""
    @functools.wraps(test)
    def run(directory):
        if "IN_OWN_NETWORK" not in os.environ:
            if subprocess.run(["unshare", "-rnm", "ip", "link"], capture_output=True, check=False).returncode != 0:
                pytest.skip("this test needs user namespaces and ip")
            output_of("unshare", "-rnm", sys.executable, "-m", "pytest", f"{test.__code__.co_filename}::{test.__name__}",
                      env={**os.environ, "IN_OWN_NETWORK": "1"})
            return
        output_of("ip", "link", "set", "lo", "up")
        for name, text in (("hosts", f"{HOST} locks.test\n"), ("resolv.conf", f"nameserver {HOST}\n"),
                           ("nsswitch.conf", "hosts: files dns\n")):
            (directory / name).write_text(text)
            output_of("mount", "--bind", directory / name, f"/etc/{name}")
        test(directory)
    return run


@contextlib.contextmanager
def silent_dns(directory):
    hosts = (directory / "hosts").read_text()
    with socket.socket(type=socket.SOCK_DGRAM) as dns:
        dns.bind((HOST, 53))
        (directory / "hosts").write_text("")
        yield dns
        (directory / "hosts").write_text(hosts)


@in_own_network
def test_a_job_outlasts_an_outage_of_dns(directory):
    with Server() as server, sentinel_of(server.port, directory) as sentinel:
        until(lambda: sentinel.command("SENTINEL", "MASTER", "main")[7])  # the primary's run id
        for uri in f"redis://locks.test:{server.port}", f"redis+sentinel://locks.test:{sentinel.port}/main":
            with holder(uri, "--ttl", "10s"), silent_dns(directory):
                server.command("CLIENT", "KILL", "TYPE", "normal")
                until_renewed(server)


@in_own_network
def test_a_lost_look_up_is_repeated(directory):
    with Server() as server, silent_dns(directory) as dns, \
            subprocess.Popen([COMMAND, "run", "job", "--nodes", f"locks.test:{server.port}", "--wait", "20s", "--", "true"],
                             env={**os.environ, "RES_OPTIONS": "timeout:30"}) as job:
        dns.recv(512)
        (directory / "hosts").write_text(f"{HOST} locks.test\n")
        assert job.wait() == 0


@in_own_network
def test_a_silent_first_address_is_passed_over(directory):
    (directory / "hosts").write_text(f"::1 locks.test\n{HOST} locks.test\n")
    with Server() as server, socket.create_server(("::1", server.port), family=socket.AF_INET6, backlog=0), \
            socket.create_connection(("::1", server.port)):
        assert socket.getaddrinfo("locks.test", 0)[0][0] == socket.AF_INET6
        output_of(COMMAND, "run", "job", "--nodes", f"locks.test:{server.port}", "--connect-timeout", "5s", "--", "true")
