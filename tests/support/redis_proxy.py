"""A stand-in for Envoy's Redis proxy. It keeps a client connected when the server goes away, and shares SELECT."""

import contextlib
import re
import socket
import socketserver
import threading
import zlib
from collections.abc import Callable
from typing import IO

from redis_servers import HOST, free_port

_FIRST_DATABASE = b"*2\r\n$6\r\nSELECT\r\n$1\r\n0\r\n"


def _frame(stream: IO[bytes]) -> bytes:
    """The bytes of one command or reply."""
    head = stream.readline()
    if not head:
        raise ConnectionError("closed")
    count = int(head[1:]) if head[:1] in b"$*" else -1
    if head.startswith(b"*"):
        return head + b"".join(_frame(stream) for _ in range(count))
    return head + stream.read(count + 2) if count >= 0 else head


def _summary(reply: bytes) -> bytes:
    """Since 1.37, INFO always describes a cluster, and says nothing of replication or of other databases."""
    sections = reply.partition(b"\r\n")[2][:-2].split(b"\r\n\r\n")
    text = b"\r\n\r\n".join(each for each in sections if not each.startswith(b"# Replication"))
    text = text.replace(b"redis_mode:standalone", b"redis_mode:cluster")
    text = re.sub(rb"\r\ndb[1-9][^\r]*", b"", text)
    return b"$%d\r\n%s\r\n" % (len(text), text)


class _Session(socketserver.StreamRequestHandler):
    disable_nagle_algorithm = True
    server: Proxy
    upstream: IO[bytes] | None = None
    selected = _FIRST_DATABASE

    def handle(self) -> None:
        with contextlib.suppress(OSError):
            while True:
                self.wfile.write(self.reply_to(_frame(self.rfile)))
        self.hang_up()

    def hang_up(self) -> None:
        if self.upstream:
            with contextlib.suppress(OSError):
                self.upstream.close()
        self.upstream, self.selected = None, _FIRST_DATABASE

    def reply_to(self, command: bytes) -> bytes:
        words = command.split(b"\r\n")[2::2]
        name = words[0].upper()
        if name == b"CLIENT" and self.server.summarises:
            refusal = b"-ERR CLIENT subcommand '%s' is not supported by the proxy\r\n" % words[1]
            return b"+OK\r\n" if words[1] == b"SETNAME" else refusal
        if name in (b"CLIENT", b"SUBSCRIBE") or (name == b"SCRIPT" and not self.server.summarises):
            return b"-ERR unknown command '%s'\r\n" % name
        if name.startswith(b"EVAL") and len(words) < 4:  # The fourth word chooses the server.
            return b"-wrong number of arguments for '%s' command\r\n" % name
        if self.server.scripts_lack_time:  # No script may call SAVE, so Redis itself words the refusal.
            command = command.replace(b"call('TIME')", b"call('SAVE')")
        self.server.plain_infos += name == b"INFO"
        if self.server.second_shard and name == b"SCAN":
            return b"*4\r\n" + self.forward(command)[4:] + self.ask_second_shard(command)[4:]
        key = words[3:4] if name.startswith(b"EVAL") else words[1:2]
        if self.server.second_shard and name not in (b"INFO", b"SCRIPT") and self.server.is_in_second_shard(b"".join(key)):
            return self.ask_second_shard(command)
        if name == b"SELECT":
            self.server.select = command
        # Envoy has noticed a closed connection before the next command. Here that takes a try.
        for _ in range(2):
            try:
                reply = self.forward(command)
            except OSError:
                self.hang_up()
                continue
            self.server.handshakes += b"\r\nmemory\r\n" in command
            return _summary(reply) if self.server.summarises and name == b"INFO" and reply[:1] == b"$" else reply
        return b"-upstream failure\r\n"

    def ask_second_shard(self, command: bytes) -> bytes:
        with socket.create_connection((HOST, self.server.second_shard)) as connection, connection.makefile("rb") as replies:
            connection.sendall(command)
            return _frame(replies)

    def forward(self, command: bytes) -> bytes:
        if not self.upstream:
            with socket.create_connection((HOST, self.server.upstream_port)) as connection:
                self.upstream = connection.makefile("rwb")  # type: ignore[assignment]
        assert self.upstream
        # Each client gets the last SELECT of any client, as on a shared connection.
        if self.selected != self.server.select:
            self.selected = self.server.select
            self.upstream.write(self.selected)
            self.upstream.flush()
            _frame(self.upstream)
        self.upstream.write(command)
        self.upstream.flush()
        return _frame(self.upstream)


class Proxy(socketserver.ThreadingTCPServer):
    """Use it in a `with` statement. It is Envoy 1.36, or 1.40 if it `summarises` INFO."""

    daemon_threads = True
    allow_reuse_address = True

    def __init__(self, upstream_port: int, summarises: bool) -> None:
        super().__init__((HOST, free_port()), _Session)
        self.upstream_port, self.summarises = upstream_port, summarises
        self.handshakes = 0
        self.plain_infos = 0  #: Each costs Envoy as much as 30 other commands.
        self.scripts_lack_time = False  #: Set it to imitate a provider that refuses TIME in scripts.
        self.second_shard = 0  #: Set it to the port of a server that gets half of the keys.
        self.is_in_second_shard: Callable[[bytes], bool] = lambda key: zlib.crc32(key) % 2 == 1
        self.select = _FIRST_DATABASE
        self.uri = f"redis://{HOST}:{self.server_address[1]}"
        threading.Thread(target=self.serve_forever, daemon=True).start()

    def server_close(self) -> None:
        self.shutdown()
        super().server_close()
