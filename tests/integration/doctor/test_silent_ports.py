"""A URI without TLS that leads to a port for TLS, which may be silent or may close the connection."""

import json
import re
import socket
import subprocess
from concurrent.futures import ThreadPoolExecutor

import pytest
from project import COMMAND, output_of, until
from redis_servers import HOST, Server, free_port
from test_first_connection import cluster_of_one, command

KINDS = [("redis://{0}", "rediss://"), ("redis+sentinel://{0},{1}/main", "rediss+sentinel://"), ("redis+cluster://{0},{1}", "rediss+cluster://"),
         ("redis+auto://{0}", "rediss+auto://"), ("redis+auto://{0},{1}", "rediss+auto://")]
SUBCOMMANDS = [("run", "job", "--", "true"), ("run", "job", "--wait", "900ms", "--", "true"), ("nodes",), ("list",), ("inspect", "job"), ("doctor",)]


def outputs(uri):
    with ThreadPoolExecutor(2) as pool:
        return [" ".join(each.stdout.split()) for each in pool.map(lambda words: command(uri, *words), SUBCOMMANDS)]


def schemes_in(text):
    return set(re.findall(r"rediss[+\w]*://", text))


@pytest.mark.ci
@pytest.mark.parametrize(("form", "scheme"), KINDS)
def test_a_server_that_has_never_sent_a_byte_may_want_tls(form, scheme):
    with socket.create_server((HOST, 0)) as first, socket.create_server((HOST, 0)) as second:
        uri = form.format(*(f"{HOST}:{each.getsockname()[1]}" for each in (first, second)))
        for text in outputs(uri):
            assert f"if it wants TLS, use {scheme}; otherwise the server may be" in text
            assert schemes_in(text) == {scheme}
        assert json.loads(command(uri, "doctor", "--json").stdout)["findings"][0]["advice"].startswith("if it wants TLS")


@pytest.mark.parametrize(("form", "scheme"), KINDS)
def test_a_port_that_closes_the_connection_gets_the_same_scheme(form, scheme, directory):
    output_of(*"openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=own -out cert.pem -keyout key.pem".split(), cwd=directory)
    files = directory / "cert.pem", directory / "key.pem"
    with Server(tls=files) as first, Server(tls=files) as second:
        uri = form.format(f"{HOST}:{first.port}", f"{HOST}:{second.port}")
        for words in SUBCOMMANDS[0], ("list",), ("doctor",):
            assert schemes_in(command(uri, *words).stdout) == {scheme}, words


@pytest.mark.ci
def test_tls_is_not_blamed_without_a_plain_tcp_connection():
    with socket.create_server((HOST, 0), backlog=0) as full, socket.create_connection(full.getsockname()), Server() as frozen:
        frozen.freeze()
        for uri in f"redis://{HOST}:{full.getsockname()[1]}", f"unix://{frozen.socket}", f"rediss://{HOST}:{frozen.port}":
            assert not any("wants TLS" in text for text in outputs(uri)), uri


@pytest.mark.parametrize("form", [form for form, _ in KINDS])
def test_tls_is_not_blamed_for_a_refused_connection(form):
    uri = form.format(f"{HOST}:{free_port()}", f"{HOST}:{free_port()}")
    assert "TLS" not in command(uri, "list").stdout


def test_tls_is_not_blamed_for_a_member_of_a_cluster_that_has_replied():
    with socket.create_server((HOST, 0)) as silent, cluster_of_one("--cluster-announce-port", str(silent.getsockname()[1])) as member:
        assert not any("wants TLS" in text for text in outputs(f"redis+cluster://{HOST}:{member.port}"))


@pytest.mark.parametrize("form", [form for form, _ in KINDS if "{1}" in form])
def test_tls_is_not_blamed_beside_a_host_that_has_replied(form):
    with socket.create_server((HOST, 0)) as silent, Server("--requirepass", "other") as plain:
        uri = form.format(f"{HOST}:{silent.getsockname()[1]}", f"{HOST}:{plain.port}")
        for words in SUBCOMMANDS[0], ("doctor",):
            assert "wants TLS" not in command(uri, *words).stdout, words


def test_tls_is_not_blamed_for_a_server_that_has_replied():
    with Server() as server:
        server.command("SET", "job", "other")
        with subprocess.Popen([COMMAND, "--nodes", server.uri, "run", "job", "--wait", "5s", "--", "true"], stderr=subprocess.PIPE, text=True) as waiter:
            until(lambda: "name=quorumlock" in server.command("CLIENT", "LIST"))
            server.command("CLIENT", "KILL", "TYPE", "normal")
            server.freeze()
            text = waiter.communicate()[1]
        assert waiter.returncode != 0 and "TLS" not in text
