"""The plain production set-up: the commands of docs/operations/deploy.md, and the unchanged redis.conf on three hosts."""

import contextlib
import json
import re
import subprocess

import pytest
from containers import Container, Network
from debian_files import unpacked
from project import COMMAND, ROOT, output_of, until
from redis_servers import Server

pytestmark = pytest.mark.ci

PACKAGES = "dash coreutils grep sed ca-certificates libhiredis0.14 libssl3 libstdc++6 libuv1 redis-server".split()


def commands(heading, page="deploy"):
    section = (ROOT / f"docs/operations/{page}.md").read_text().partition(f"## {heading}\n")[2].partition("\n## ")[0]
    return re.findall(r"(?s)```sh\n(.*?)```", section)


MAKE_FILES, _, CONNECT = commands("Three machines")
MAKE_FILES = MAKE_FILES.replace("/path/to/clone", '"$0"')
# A holder keeps one lock, while short jobs take another one.
WORKLOAD = """quorumlock run held --ttl 20s --wait 1m -- sh -ec '
until test -e /etc/quorumlock/stop; do quorumlock run job --wait 20s --connect-timeout 10s -- echo ran; sleep 0.2; done'
echo "ended with $?"; exec sleep infinity"""


def host(network, name, directory, files, command):
    """Copies the files into the directory, and starts the command."""
    copying = "".join(f'printf %s "$FILE{number}" >{directory}/{file.name}\n' for number, file in enumerate(files))
    started = Container(network, name, unpacked(*PACKAGES), ["sh", "-ec", f"{copying}echo copied; exec {command}"],
                        {f"FILE{number}": file.read_text() for number, file in enumerate(files)}, [directory, "/var/lib/redis"])
    until(lambda: "copied" in started.log.read_text())
    return started


def test_doctor_passes_and_the_servers_demand_tls_and_the_password(directory):
    output_of("sh", "-ec", MAKE_FILES, ROOT, cwd=directory)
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


def paste(machine, script):
    ended = machine.execute("sh", "-ec", script)
    assert ended.returncode == 0, ended.stdout + ended.stderr
    return ended.stdout


def copy(files, machine, directory):
    for file in files:  # A client never reads half a file.
        assert machine.execute("sh", "-ec", 'mkdir -p $1; printf %s "$2" >$1/new; mv $1/new $1/$0', file.name, directory, file.read_text()).returncode == 0


def test_a_new_password_and_new_certificates_stop_no_job_and_survive_a_restart(directory):
    output_of("sh", "-ec", MAKE_FILES, ROOT, cwd=directory)
    first = {name: (directory / name).read_text() for name in ("ca.pem", "password")}
    output_of("sh", "-ec", MAKE_FILES.replace("-days 365 ", "-days 9 "), ROOT, cwd=directory)
    assert first == {name: (directory / name).read_text() for name in first}
    with contextlib.closing(Network(directory)) as network:
        servers = [host(network, files.name, "/etc/redis", list(files.iterdir()), "sh -c 'while redis-server /etc/redis/redis.conf; do :; done'")
                   for files in sorted(directory.glob("*.example"))]
        until(lambda: all("Ready to accept" in server.log.read_text() for server in servers))
        (directory / "work").write_text(CONNECT.replace("quorumlock doctor", WORKLOAD))
        client = host(network, "client", "/etc/quorumlock", [directory / name for name in ("ca.pem", "password", "work")], "sh /etc/quorumlock/work")

        def jobs_go_on():
            before = client.log.read_text().count("ran\n")
            until(lambda: (log := client.log.read_text()).count("ran\n") > before + 1 or "ended" in log)
            assert "ended" not in client.log.read_text()

        def on_each_server(script):
            for server in servers:
                copy((directory / server.name).iterdir(), server, "/var/lib/redis/copied")
                paste(server, f"cd /var/lib/redis/copied\n{script}")
                jobs_go_on()

        def ask(server, password, command):
            return server.execute("sh", "-c", f"REDISCLI_AUTH={password.strip()} redis-cli --tls --cacert /etc/redis/ca.pem {command}").stdout

        def restart(server, password):
            starts = server.log.read_text().count("Ready to accept")
            ask(server, password, "SHUTDOWN")
            until(lambda: server.log.read_text().count("Ready to accept") > starts)

        def days_left():
            report = json.loads(client.execute("sh", "-c", CONNECT.replace("doctor", "doctor --json --connect-timeout 10s")).stdout)
            return {node["certificates"][0]["days_left"] for node in report["nodes"]}

        jobs_go_on()
        create, add, remove = commands("Change the password")
        output_of("sh", "-ec", create, cwd=directory)
        old, new = first["password"], (directory / "password").read_text()
        on_each_server(add)
        restart(servers[0], old)
        assert [ask(servers[0], each, "PING") for each in (old, new)] == ["PONG\n"] * 2
        copy([directory / "password"], client, "/etc/quorumlock")
        jobs_go_on()
        on_each_server(remove)

        create, load = commands("Renew the certificates")
        assert days_left() == {8}
        output_of("sh", "-ec", create, cwd=directory)
        on_each_server(load)
        assert days_left() == {364}

        paste(client, "touch /etc/quorumlock/stop")
        until(lambda: "ended" in client.log.read_text())
        assert "ended with 0" in client.log.read_text()
        for server in servers:
            restart(server, new)
            assert ask(server, new, "PING") == "PONG\n"
            assert "NOAUTH" in ask(server, old, "PING")
        assert days_left() == {364}
        assert paste(client, CONNECT.replace("doctor", "run last --restart-guard off --wait 50s -- echo ran")) == "ran\n"


def test_running_servers_get_their_first_password_while_a_lock_is_held(directory):
    file = directory / "password"
    file.write_text("sesame\n")
    [script] = commands("Add a first password", "permissions")
    form = re.search(r"redis://default@10.0.0.1\S+password", (ROOT / "docs/operations/permissions.md").read_text())[0]
    with contextlib.ExitStack() as stack:
        for name in "abc":
            (directory / name).write_text("appendonly yes\n")
        servers = [stack.enter_context(Server(directory / name)) for name in "abc"]
        nodes = ",".join(form.replace("10.0.0.1", f"{each.host}:{each.port}").replace("/etc/locks.password", str(file)) for each in servers)
        run = [COMMAND, "--nodes", nodes, "run", "--wait", "1m"]
        with subprocess.Popen([*run, "held", "--", "sh", "-c", "echo; cat"], stdin=subprocess.PIPE, stdout=subprocess.PIPE) as holder:
            assert holder.stdout.readline()
            for server in servers:
                pasted = script + "redis-cli -e CLIENT KILL TYPE normal"
                output_of("sh", "-ec", pasted.replace("redis-cli", f"redis-cli -p {server.port}").replace("/etc/locks.password", '"$0"'), file)
                output_of(*run, "job", "--", "true")
        assert holder.returncode == 0
        for server in servers:
            server.kill()
            server.start()
            assert "NOAUTH" in output_of("redis-cli", "-p", str(server.port), "PING")
        output_of(*run, "job", "--restart-guard", "off", "--", "true")
