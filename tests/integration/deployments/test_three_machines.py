"""The plain production set-up: the commands of docs/operations/deploy.md, and the unchanged redis.conf on three hosts."""

import contextlib
import re

import pytest
from containers import Container, Network
from debian_files import unpacked
from project import ROOT, output_of, until

pytestmark = pytest.mark.ci

PACKAGES = "dash coreutils grep sed ca-certificates libhiredis0.14 libssl3 libstdc++6 libuv1 redis-server".split()
SECTION = (ROOT / "docs/operations/deploy.md").read_text().partition("## Three machines")[2].partition("\n## ")[0]
MAKE_FILES, _, CONNECT = re.findall(r"(?s)```sh\n(.*?)```", SECTION)


def host(network, name, directory, files, command):
    """Copies the files into the directory, and starts the command."""
    copying = "".join(f'printf %s "$FILE{number}" >{directory}/{file.name}\n' for number, file in enumerate(files))
    started = Container(network, name, unpacked(*PACKAGES), ["sh", "-ec", f"{copying}echo copied; exec {command}"],
                        {f"FILE{number}": file.read_text() for number, file in enumerate(files)}, [directory, "/var/lib/redis"])
    until(lambda: "copied" in started.log.read_text())
    return started


def test_doctor_passes_and_the_servers_demand_tls_and_the_password(directory):
    output_of("sh", "-ec", MAKE_FILES.replace("/path/to/clone", '"$0"'), ROOT, cwd=directory)
    with contextlib.closing(Network(directory)) as network:
        servers = [host(network, files.name, "/etc/redis", list(files.iterdir()), "redis-server /etc/redis/redis.conf")
                   for files in sorted(directory.glob("*.example"))]
        assert len(servers) == 3
        until(lambda: all("Ready to accept" in server.log.read_text() for server in servers))
        client = host(network, "client", "/etc/quorumlock", [directory / "ca.pem", directory / "password"], "sleep infinity")
        doctor = client.execute("sh", "-ec", CONNECT)
        assert doctor.returncode == 0, doctor.stdout + doctor.stderr

        ping = ("redis-cli", "-h", servers[0].name)
        assert client.execute(*ping, "PING").returncode != 0
        assert "NOAUTH" in client.execute(*ping, "--tls", "--cacert", "/etc/quorumlock/ca.pem", "PING").stdout

        job = CONNECT.replace("quorumlock doctor", "quorumlock run job --wait 50s -- echo ran")
        assert client.execute("sh", "-ec", job).stdout == "ran\n"
        servers[0].stop()
        assert client.execute("sh", "-ec", job).stdout == "ran\n"
