"""A daemon gives up what it had at its start, and must still reconnect to five TLS servers."""

import contextlib
import os
import shutil
import socket
import subprocess

import pytest
from linking import PROGRAMS, install_the_build
from project import output_of, until
from redis_servers import HOST, Servers

pytestmark = pytest.mark.ci


@pytest.fixture(scope="module")
def program(tmp_path_factory):
    work = tmp_path_factory.mktemp("daemon")
    flags = install_the_build(work / "prefix").flags("quorumlock-c", "--cflags", "--libs")
    output_of("cc", PROGRAMS / "daemon.c", *flags, "-o", work / "daemon")
    return work / "daemon"


@pytest.fixture
def five(directory):
    """Only the owner can enter `directory`. One certificate is the CA, the servers' and the client's."""
    output_of("openssl", "req", "-x509", "-nodes", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-subj", "/CN=locks",
              "-addext", f"subjectAltName=IP:{HOST}", "-keyout", "key.pem", "-out", "cert.pem", cwd=directory)
    (directory / "password").write_text("hush\n")
    for name in ("jail", "authorities"):
        (directory / name).mkdir()
    shutil.copy(directory / "cert.pem", directory / "authorities")
    output_of("openssl", "rehash", directory / "authorities")
    with Servers(5, "--save", "", "--tls-ca-cert-file", directory / "cert.pem", "--tls-auth-clients", "yes",
                 tls=(directory / "cert.pem", directory / "key.pem")) as started:
        started.command("ACL", "SETUSER", "locks", "on", ">hush", "~*", "&*", "+@all")
        yield started


@contextlib.contextmanager
def daemon(program, servers, directory, query, **variables):
    """Yields a function that sends letters. The daemon must obey each, and then exit normally."""
    nodes = ",".join(f"rediss://locks@{HOST}:{server.port}?cert=cert.pem&key=key.pem&{query}" for server in servers)
    ours, its = socket.socketpair()
    ours.settimeout(60)
    with its, (directory / "log").open("w") as log:
        process = subprocess.Popen([program, str(its.fileno()), nodes], cwd=directory, pass_fds=[its.fileno()],
                                   stdin=subprocess.DEVNULL, stdout=subprocess.DEVNULL, stderr=log, env=variables)

    def tell(letters):
        ours.sendall(letters.encode())
        assert [(letter, lines.readline()) for letter in letters] == [(letter, "ok\n") for letter in letters]

    try:
        with ours, ours.makefile() as lines:
            yield tell
        assert process.wait(60) == 0
    finally:
        process.kill()
        process.wait()


def kill_connections(servers):
    for server in servers:
        until(lambda server=server: server.command("CLIENT", "KILL", "USER", "locks"))
    for server in servers:
        until(lambda server=server: "user=locks" in server.command("CLIENT", "LIST"), 20)


@pytest.mark.parametrize(("letters", "query", "variables"), [
    pytest.param("oa012du", "password_file=password&ca=cert.pem", {}, id="as daemon(3) does, then setuid"),
    pytest.param("012odua", "password_file=password&ca=cert.pem", {}, id="before the first handshake"),
    pytest.param("oad", "password_file=password&ca=authorities", {}, id="a directory of CAs"),
    pytest.param("oae", "password_env=LOGIN", {"LOGIN": "hush", "SSL_CERT_FILE": "cert.pem"}, id="clearenv"),
    pytest.param("oj012a", "password_file=password", {"SSL_CERT_FILE": "cert.pem"}, id="chroot without /dev"),
    pytest.param("oaj", "password_file=password", {"SSL_CERT_DIR": "authorities"}, id="chroot with SSL_CERT_DIR")])
def test_it_keeps_its_lock_when_all_connections_are_killed(program, five, directory, letters, query, variables):
    if os.getuid() != 0:
        letters = letters.replace("u", "").replace("j", "d")
    with daemon(program, five, directory, query, **variables) as tell:
        tell(letters)
        for _ in range(2):
            kill_connections(five)
            tell("nh")
        if "2" in letters:
            tell("?")
    assert five.command("EXISTS", "held").count(0) >= 3
    warnings = [line for line in (directory / "log").read_text().splitlines() if "last read" in line]
    assert len(warnings) == len(set(warnings)) and not any("hush" in line for line in warnings)
    assert warnings or "2" in letters


@pytest.mark.parametrize("closed", ["02", "12", "2"])
def test_no_descriptor_of_ours_takes_the_place_of_a_closed_one(program, five, directory, closed):
    with daemon(program, five, directory, "password_file=password&ca=cert.pem") as tell:
        tell(f"{closed}oa?012")
        kill_connections(five)
        tell("nh?")


def test_nor_does_one_in_a_child(program, five, directory):
    with daemon(program, five, directory, "password_file=password&ca=cert.pem") as tell:
        tell("oan012f0f12fh")
