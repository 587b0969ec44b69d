"""TLS servers on a core of their own: what strikes them, and what a fleet costs them."""

import contextlib
import os
import shutil
import socket
import ssl
import subprocess
import threading
import time
from collections.abc import Iterator
from pathlib import Path

from redis_servers import HOST, Server

KEEPS_DATA = ("--save", "", "--appendonly", "yes", "--appendfsync", "no")  # Only the process is killed, so the page cache will do.


def make_certificate(directory: Path) -> tuple[Path, Path]:
    certificate, key = directory / "certificate.pem", directory / "key.pem"
    subprocess.run(["openssl", "req", "-x509", "-nodes", "-newkey", "rsa:4096", "-subj", "/CN=redis", "-addext", f"subjectAltName=IP:{HOST}",
                    "-keyout", key, "-out", certificate], check=True, capture_output=True)
    return certificate, key


@contextlib.contextmanager
def on_cores(cores: list[int]) -> Iterator[None]:
    """Processes that start within the block stay on these cores."""
    before = os.sched_getaffinity(0)
    os.sched_setaffinity(0, cores)
    try:
        yield
    finally:
        os.sched_setaffinity(0, before)


@contextlib.contextmanager
def restart(servers: list[Server]) -> Iterator[None]:
    for server in servers:
        server.kill()
    yield
    for server in servers:
        server.start()


@contextlib.contextmanager
def empty_restart(servers: list[Server]) -> Iterator[None]:
    with restart(servers):
        for server in servers:
            shutil.rmtree(server.directory / "appendonlydir")
        yield


def handshake_seconds(server: Server, certificate: Path) -> float:
    """The processor time that a full TLS handshake costs the server."""
    def used() -> float:
        fields = dict(line.split(":") for line in server.command("INFO", "cpu").splitlines() if ":" in line)
        return float(fields["used_cpu_sys"]) + float(fields["used_cpu_user"])

    context, before, count = ssl.create_default_context(cafile=certificate), used(), 30
    for _ in range(count):
        with context.wrap_socket(socket.create_connection((HOST, server.port)), server_hostname=HOST) as connection:
            connection.sendall(b"PING\r\n")
            connection.recv(100)
    return (used() - before) / count


def client_ids(servers: list[Server]) -> dict[int, int]:
    """The last client id of each process. Unlike the counter in INFO, it includes handshakes that the client has given up."""
    return {server.process.pid: server.command("CLIENT", "ID") for server in servers}


class Bystander(threading.Thread):
    """Another user of the server. It pings over the unix socket, so it needs no handshake of its own."""

    def __init__(self, server: Server, since: float) -> None:
        super().__init__(daemon=True)
        self._server, self._since, self._over, self._worst = server, since, threading.Event(), 0.0
        self.start()

    def run(self) -> None:
        sent = self._since
        with socket.socket(socket.AF_UNIX) as connection:
            connection.connect(self._server.socket)
            while not self._over.is_set():
                connection.sendall(b"PING\r\n")
                connection.recv(1000)
                self._worst = max(self._worst, time.monotonic() - sent)
                time.sleep(0.02)
                sent = time.monotonic()

    def worst_ping(self) -> float:
        """Ends the pings."""
        self._over.set()
        self.join()
        return self._worst
