#!/usr/bin/env python3
"""Starts the Redis servers of all scripts: tests, benchmarks and tools. Python imports it, and others run it.

With a PROGRAM, it runs that beside the servers and exits with its code. QUORUMLOCK_DATA has the first port.
Without one, it prints the servers as a line of JSON, and stops them when stdin is closed.
"""

from __future__ import annotations  # The workflow for Windows runs this with Ubuntu's older Python.

import argparse
import contextlib
import fcntl
import functools
import json
import os
import shutil
import signal
import socket
import subprocess
import sys
import tempfile
import threading
import time
from collections.abc import Iterable, Sequence
from pathlib import Path
from typing import IO, Any, TypeVar

HOST = "127.0.0.1"
# The kernel takes the ports of outgoing connections from above these, and above their cluster buses.
PORTS = range(10_000, 22_000)
NO_PERSISTENCE = ("--save", "")
#: A server that has this script in its cache grants its first lock without a probation.
PROBATION_SCRIPT = "return 'quorumlock: probation served'\n"
_Self = TypeVar("_Self")
_claimed: set[int] = set()
_claiming = threading.Lock()


class ReplyError(Exception):
    """The server replied with an error."""


@functools.cache
def _claims() -> int:
    """Each port is a byte of this file. free_port.cpp locks the same bytes."""
    user = os.getuid()
    with contextlib.suppress(OSError, ValueError):
        _, outside, count = map(int, Path("/proc/self/uid_map").read_text().split())
        if count == 1:  # After `unshare -r`, every user looks like root.
            user = outside
    return os.open(f"/tmp/quorumlock-test-ports-{user}", os.O_RDWR | os.O_APPEND | os.O_CREAT | os.O_NOFOLLOW, 0o600)


def _next_port() -> int:
    """All tests go through the ports in turn, and count with the file's size. free_port.h says why."""
    os.write(_claims(), b".")
    file = os.fstat(_claims())
    return PORTS[(file.st_ino + file.st_size) % len(PORTS)]


def _claim(port: int) -> bool:
    with _claiming:
        if port in _claimed:
            return False
        _claimed.add(port)
        claims = _claims()
    try:
        fcntl.lockf(claims, fcntl.LOCK_EX | fcntl.LOCK_NB, 1, port)
        socket.create_server((HOST, port)).close()
    except OSError:
        return False
    return True


def free_port(with_bus: bool = False) -> int:
    """No other test gets this port while the process runs. `with_bus`: nor port + 10000, for a cluster."""
    for _ in PORTS:
        port = _next_port()
        if _claim(port) and (not with_bus or _claim(port + 10_000)):
            return port
    raise OSError(f"no free port on {HOST} in {PORTS[0]}..{PORTS[-1]}")


def _read_reply(stream: IO[bytes]) -> Any:
    line = stream.readline().decode(errors="replace")
    if not line:
        raise ConnectionError("the server closed the connection")
    kind, text = line[0], line[1:-2]
    if kind == "-":
        raise ReplyError(text)
    if kind in "+:":
        return text if kind == "+" else int(text)
    if int(text) < 0:
        return None
    if kind == "$":
        return stream.read(int(text) + 2)[:-2].decode(errors="replace")
    return [_read_reply(stream) for _ in range(int(text))]


def ask(address: str | tuple[str, int], *words: object, password: object = None) -> Any:
    """Sends a command to a unix socket or a port. The reply is a str, an int, a list or None."""
    with socket.socket(socket.AF_UNIX if isinstance(address, str) else socket.AF_INET) as connection:
        connection.settimeout(60)
        connection.connect(address)
        with connection.makefile("rb") as stream:
            for command in (("AUTH", password), words) if password else (words,):
                parts = [str(word).encode() for word in command]
                connection.sendall(b"*%d\r\n" % len(parts) + b"".join(b"$%d\r\n%s\r\n" % (len(part), part) for part in parts))
                reply = _read_reply(stream)
            return reply


def _late_launcher() -> list[str]:
    """The words before a server's command that preload programs/late_server.cpp."""
    build = Path(os.environ.get("TEST_BUILD") or Path(__file__).resolve().parents[2] / "build/release")
    library = (build / "bin/liblate_server.so").resolve(strict=True)
    # LD_PRELOAD cannot hold a path with a space.
    return ["env", f"LD_LIBRARY_PATH={library.parent}", f"LD_PRELOAD={library.name}"]


class Server:
    """A server on a loopback port and on a unix socket, with default settings apart from `options`.

    `tls` is a certificate and its key. The port then speaks TLS, and asks for no certificate.
    A `late` server reads each request 150 ms late, also those of command().
    The first process has no probation, unless you ask for it. A restarted one is like any real server.
    """

    def __init__(self, *options: str | Path, host: str = HOST, port: int = 0, program: str | Path = "redis-server",
                 directory: str | Path | None = None, tls: Sequence[str | Path] = (), late: bool = False,
                 probation: bool = False) -> None:
        launcher = _late_launcher() if late else []
        self.host, self.port = host, port or free_port(with_bus="--cluster-enabled" in options)
        self._owns_directory = directory is None
        self.directory = Path(directory or tempfile.mkdtemp(prefix="redis-"))
        self.socket = str(self.directory / f"{host}-{self.port}.sock")
        self.log = Path(self.socket).with_suffix(".log")
        self.uri = f"{'rediss' if tls else 'redis'}://{host}:{self.port}"
        secure = ("--tls-port", str(self.port), "--tls-cert-file", tls[0], "--tls-key-file", tls[1],
                  "--tls-auth-clients", "no") if tls else ()
        files = 1 if "--sentinel" in options else 0  # A Sentinel's file must come first.
        self._command = [*launcher, program, *options[:files], *secure, *options[files:], "--port", str(0 if tls else self.port), "--bind", host,
                         "--unixsocket", self.socket, "--dir", self.directory]
        try:
            self.start()
            if not probation and not files:
                self.skip_probation(options[options.index("--requirepass") + 1] if "--requirepass" in options else None)
        except BaseException:
            self.close()
            raise

    def start(self) -> None:
        """Returns when the server replies. After kill(), it starts again at the same address."""
        with self.log.open("ab") as log:
            self.process = subprocess.Popen(self._command, stdin=subprocess.DEVNULL, stdout=log, stderr=log)
        end = time.monotonic() + 60
        while self.process.poll() is None and time.monotonic() < end:
            try:
                with contextlib.suppress(ReplyError):  # It may want a password, or still load its data.
                    self.command("PING")
                return
            except OSError:
                time.sleep(0.01)
        raise OSError(f"the server {self.uri} did not start:\n{self.log.read_text(errors='replace')[-1000:]}")

    def skip_probation(self, password: object = None) -> None:
        """A server that refuses both commands keeps its probation, which only costs time."""
        for words in (("SCRIPT", "LOAD", PROBATION_SCRIPT), ("EVAL", PROBATION_SCRIPT, 0)):
            with contextlib.suppress(ReplyError):
                ask(self.socket, *words, password=password)
                return

    def command(self, *words: object) -> Any:
        return ask(self.socket, *words)

    def freeze(self) -> None:
        self.process.send_signal(signal.SIGSTOP)

    def resume(self) -> None:
        self.process.send_signal(signal.SIGCONT)

    def kill(self) -> None:
        self.process.kill()
        self.process.wait()

    def close(self) -> None:
        if hasattr(self, "process"):
            self.kill()
        if self._owns_directory:
            shutil.rmtree(self.directory, ignore_errors=True)

    def __enter__(self) -> Server:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()


class Servers(list[Server]):
    """Independent servers. The other arguments are those of Server.

    With TEST_LATE_SERVER=1 in the environment, the last of three or more is late, unless they form a cluster.
    """

    def __init__(self, count: int, *options: str | Path, **more: Any) -> None:
        one_is_late = os.environ.get("TEST_LATE_SERVER") == "1" and count >= 3 and "--cluster-enabled" not in options
        try:
            for index in range(count):
                self.append(Server(*options, late=one_is_late and index == count - 1, **more))
        except BaseException:
            self.close()
            raise

    @property
    def nodes(self) -> str:
        """The value for --nodes."""
        return ",".join(server.uri for server in self)

    def command(self, *words: object) -> list[Any]:
        return [server.command(*words) for server in self]

    def close(self) -> None:
        for server in self:
            server.close()

    def __enter__(self: _Self) -> _Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()


def _as_json(servers: Iterable[Server]) -> str:
    return json.dumps([{"port": each.port, "socket": each.socket, "pid": each.process.pid} for each in servers])


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--count", type=int, default=1)
    parser.add_argument("--tls", nargs=2, metavar=("CERTIFICATE", "KEY"), type=os.path.abspath, default=())
    parser.add_argument("program", nargs=argparse.REMAINDER, metavar="PROGRAM")
    options = parser.parse_args()
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(143))
    with Servers(options.count, tls=options.tls) as servers:
        if options.program:
            return subprocess.call(options.program, env={**os.environ, "QUORUMLOCK_DATA": str(servers[0].port)})
        print(_as_json(servers), flush=True)
        sys.stdin.read()
    return 0


if __name__ == "__main__":
    sys.exit(main())
