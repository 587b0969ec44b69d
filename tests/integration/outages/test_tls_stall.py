"""A client of a silent TLS server knocks before it asks for a handshake."""

import contextlib
import re
import socket
import subprocess
import threading

import pytest
from project import COMMAND, output_of, until
from redis_servers import HOST, Server


class Firewall:
    """Forwards connections that begin like TLS. It swallows all others, and never closes them."""

    def __init__(self, port):
        self.listener = socket.create_server((HOST, 0))
        self.port, self.target = self.listener.getsockname()[1], port
        self.sockets, self.openings = [], []
        self.forgotten = 0  # The connections before this one are swallowed too.
        threading.Thread(target=self.accept, daemon=True).start()

    def accept(self):
        with contextlib.suppress(OSError):
            while True:
                self.sockets.append(self.listener.accept()[0])
                threading.Thread(target=self.inspect, args=[self.sockets[-1]], daemon=True).start()

    def inspect(self, client):
        with contextlib.suppress(OSError):
            self.openings.append(opening := client.recv(4096, socket.MSG_PEEK))
            if opening.startswith(b"\x16\x03"):
                number = len(self.openings)
                self.sockets.append(server := socket.create_connection((HOST, self.target)))
                threading.Thread(target=self.forward, args=[number, server, client], daemon=True).start()
                self.forward(number, client, server)

    def forward(self, number, source, to):
        with contextlib.suppress(OSError):
            while data := source.recv(65536):
                if number > self.forgotten:
                    to.sendall(data)

    def close(self):
        for each in [self.listener, *self.sockets]:
            with contextlib.suppress(OSError):
                each.shutdown(socket.SHUT_RDWR)
            each.close()


@pytest.fixture(params=["TLSv1.3", "TLSv1.2"])
def client(request, directory):
    """A server, its firewall, and a command that takes locks there."""
    output_of("openssl", "req", "-x509", "-nodes", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-subj", "/CN=locks",
              "-addext", "subjectAltName=DNS:locks.example", "-keyout", "key.pem", "-out", "cert.pem", cwd=directory)
    with Server("--save", "", "--tls-protocols", request.param, tls=(directory / "cert.pem", directory / "key.pem")) as server, \
            contextlib.closing(Firewall(server.port)) as firewall:
        server.command("ACL", "SETUSER", "locks", "on", ">hush", "~*", "&*", "+@all")
        nodes = f"rediss://locks:hush@{HOST}:{firewall.port}?ca={directory}/cert.pem&sni=locks.example"
        with subprocess.Popen([COMMAND, "bench", "--nodes", nodes, "--seconds", "120", "--rate", "20"], stdout=subprocess.DEVNULL) as process:
            try:
                await_locks(server)
                yield server, firewall
            finally:
                process.kill()


def connection_ids(server):
    return re.findall(r"^id=(\d+) .* user=locks", server.command("CLIENT", "LIST"), re.MULTILINE)


def await_locks(server):
    server.command("CONFIG", "RESETSTAT")
    until(lambda: re.search(r"cmdstat_evalsha:calls=\d\d", server.command("INFO", "commandstats")), 20)


def test_a_stall_costs_the_server_only_knocks(client):
    server, firewall = client
    before, opened = connection_ids(server), len(firewall.openings)
    server.freeze()
    until(lambda: len(firewall.openings) >= opened + 2, 20)
    knocks = firewall.openings[opened:]
    server.resume()
    await_locks(server)
    # Its last extension is an empty list of key shares.
    assert all(knock.endswith(b"\x00\x33\x00\x02\x00\x00") and b"locks.example" in knock and b"hush" not in knock for knock in knocks)
    assert connection_ids(server) == before


def test_a_connection_that_the_firewall_has_forgotten_is_replaced(client):
    server, firewall = client
    before = connection_ids(server)
    firewall.forgotten = len(firewall.openings)
    until(lambda: set(connection_ids(server)) - set(before), 20)  # Without an answer to a knock, that takes 30 s.
    await_locks(server)
