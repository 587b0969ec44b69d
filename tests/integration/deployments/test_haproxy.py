"""The command behind a real HAProxy, with its default retries. The simulation checks how long each recovery takes."""

import contextlib
import json
import os
import shutil
import signal
import socket
import subprocess
import time
from collections.abc import Iterator
from pathlib import Path

import pytest
from project import COMMAND, lacks, output_of, until
from redis_servers import HOST, NO_PERSISTENCE, Server, free_port

BRIEF = ("--max-ttl", "15s")  # A restart then stops new locks for 16 s.
MARK = "quorumlock:restarts:mark"


@pytest.fixture
def stack() -> Iterator[contextlib.ExitStack]:
    with contextlib.ExitStack() as cleanup:
        yield cleanup


def start(stack: contextlib.ExitStack, *command: str | Path) -> subprocess.Popen[bytes]:
    process = stack.enter_context(subprocess.Popen(command, stdin=subprocess.PIPE))
    stack.callback(process.kill)
    return process


class HaProxy:
    def __init__(self, stack: contextlib.ExitStack, directory: Path, server: Server) -> None:
        program = shutil.which("haproxy", path=f"{os.environ['PATH']}:/usr/sbin") or lacks("haproxy")
        self.port, self._admin = free_port(), directory / "admin"
        (directory / "haproxy.cfg").write_text(f"""
            global
                maxconn 200
                stats socket {self._admin} level admin
            listen locks
                bind {HOST}:{self.port}
                timeout connect 5s
                timeout client 5m
                timeout server 5m
                server primary {HOST}:{server.port}\n""")
        start(stack, program, "-db", "-f", directory / "haproxy.cfg")
        until(lambda: self._ask("show info"))

    def _ask(self, line: str) -> bytes:
        with contextlib.suppress(OSError), socket.socket(socket.AF_UNIX) as connection:
            connection.connect(str(self._admin))
            connection.sendall(f"{line}\n".encode())
            return connection.recv(10_000)
        return b""

    def lead_to(self, server: Server) -> None:
        """As after a health check, open connections stay with the former server."""
        assert b"port changed" in self._ask(f"set server locks/primary addr {HOST} port {server.port}")

    def close_sessions(self) -> None:
        """What `on-marked-down shutdown-sessions` does."""
        self._ask("shutdown sessions server locks/primary")


def start_waiter(stack: contextlib.ExitStack, uri: str, name: str) -> subprocess.Popen[bytes]:
    waiter = start(stack, COMMAND, "--nodes", uri, "run", name, "--wait", "5m", *BRIEF, "--", "true")
    until(lambda: json.loads(output_of(COMMAND, "--nodes", uri, "inspect", name, "--json")).get("waiting"))
    return waiter


def test_a_holder_keeps_its_lock_although_the_proxy_connects_a_waiter_first(stack: contextlib.ExitStack, directory: Path) -> None:
    server = stack.enter_context(Server(*NO_PERSISTENCE))
    uri = f"redis://{HOST}:{HaProxy(stack, directory, server).port}"
    holder = start(stack, COMMAND, "--nodes", uri, "run", "job", "--wait", "1m", *BRIEF, "--", "cat")
    token = until(lambda: server.command("GET", "job"))
    waiter = start_waiter(stack, uri, "job")
    time.sleep(1)

    # The proxy's first try for the holder fails. The waiter reconnects only when the server is back.
    waiter.send_signal(signal.SIGSTOP)
    server.kill()
    time.sleep(0.1)
    server.start()
    waiter.send_signal(signal.SIGCONT)

    until(lambda: waiter.poll() is not None or server.command("GET", "job") == token)
    time.sleep(1)
    assert waiter.poll() is None
    holder.communicate()
    assert holder.returncode == 0
    assert waiter.wait(60) == 0


def test_a_running_program_warns_later_ones_of_a_restart_that_left_no_data(stack: contextlib.ExitStack, directory: Path) -> None:
    server = stack.enter_context(Server(*NO_PERSISTENCE))
    uri = f"redis://{HOST}:{HaProxy(stack, directory, server).port}"
    acquire = [COMMAND, "--nodes", uri, "acquire", "job", "--ttl", "1m"]
    output_of(*acquire, "--wait", "1m")
    witness = start(stack, COMMAND, "--nodes", uri, "run", "other", "--wait", "1m", "--", "cat")
    token = until(lambda: server.command("GET", "other"))

    server.kill()
    time.sleep(0.1)  # The proxy's first try for the witness fails.
    server.start()
    until(lambda: server.command("GET", "other") == token)
    assert subprocess.run([*acquire, "--wait", "5s"], check=False).returncode == 69
    witness.communicate()
    assert witness.returncode == 0


def test_a_client_leaves_a_busy_former_primary_if_the_proxy_closes_its_sessions(stack: contextlib.ExitStack, directory: Path) -> None:
    former, successor = (stack.enter_context(Server("--requirepass", "secret", "--lua-time-limit", "10")) for _ in range(2))
    proxy = HaProxy(stack, directory, former)
    uri = f"redis://:secret@{HOST}:{proxy.port}"
    output_of(COMMAND, "--nodes", uri, "acquire", "job", "--ttl", "1m", "--wait", "1m", *BRIEF)
    waiter = start_waiter(stack, uri, "job")

    script = stack.enter_context(socket.create_connection((HOST, former.port)))
    script.sendall(b'AUTH secret\r\nEVAL "while true do end" 0\r\n')
    proxy.lead_to(successor)
    proxy.close_sessions()
    assert waiter.wait(60) == 0


@pytest.mark.full
def test_an_earlier_stall_does_not_hide_a_failover_over_tls(stack: contextlib.ExitStack, directory: Path) -> None:
    tls = directory / "certificate.pem", directory / "key.pem"
    output_of("openssl", "req", "-x509", "-nodes", "-newkey", "rsa:2048", "-subj", "/CN=redis", "-addext", f"subjectAltName=IP:{HOST}",
              "-out", tls[0], "-keyout", tls[1])
    former, successor = (stack.enter_context(Server(tls=tls)) for _ in range(2))
    proxy = HaProxy(stack, directory, former)
    uri = f"rediss://{HOST}:{proxy.port}?ca={tls[0]}"
    output_of(COMMAND, "--nodes", uri, "acquire", "job", "--ttl", "1m", "--wait", "1m", *BRIEF)
    waiter = start_waiter(stack, uri, "job")

    former.freeze()
    time.sleep(25)
    former.resume()
    time.sleep(1)
    former.freeze()
    time.sleep(4)  # The first ping goes to the frozen server too.
    proxy.lead_to(successor)
    until(lambda: successor.command("EXISTS", MARK), 12)
    assert waiter.wait(60) == 0
