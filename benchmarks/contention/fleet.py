"""Runs processes that contend for one lock or semaphore, on servers of their own.

A contender gets the arguments NODES WORKERS HOLD_MS REST_MS SLOTS, where 0 slots mean a lock. It starts to work
after a line on stdin, and exits when stdin is closed. It prints each event with one write: the worker, nanoseconds
of the monotonic clock, and `ready`, `called`, `granted`, `left` or `error MESSAGE`.
"""

import contextlib
import dataclasses
import functools
import pathlib
import re
import shutil
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable
from typing import Any

from measuring import ROOT, RunFailed

sys.path.append(str(ROOT / "benchmarks/peers"))

import install  # noqa: E402
from servers import DelayedRedis, Etcd, Redis  # noqa: E402

__all__ = ["DelayedRedis", "Fleet", "Library", "Redis", "etcd", "install", "redisson", "with_redisson"]

HERE = pathlib.Path(__file__).parent
Processes = list[subprocess.Popen[bytes]]


@dataclasses.dataclass
class Library:
    name: str
    command: list[str]
    servers: Callable[[], Any] = functools.partial(Redis, 5)
    peer: bool = False  #: One process runs all workers, each with a client of its own.
    warm_up: float = 0  #: Extra seconds, for a compiler that works at run time.


def build_beside_driver(place: pathlib.Path, source: pathlib.Path, compiler: str) -> None:
    """The driver of benchmarks/peers brings the libraries."""
    install.install(place.name, str(ROOT / "build"), str(place))
    shutil.copy(source, place)
    install.run(f"{compiler} {source.name}", str(place), None)


def with_redisson(directory: pathlib.Path, source: pathlib.Path) -> tuple[str, list[str]]:
    """Compiles a program. Returns the library's name and version, and the command."""
    java = directory / "java"
    build_beside_driver(java, source, "javac -cp 'lib/*'")
    return f"Redisson {install.version('redisson', java)}", ["java", "-cp", f"{java}/lib/*:{java}", source.stem]


@functools.cache
def redisson(directory: pathlib.Path) -> Library:
    return Library(*with_redisson(directory, HERE / "Contender.java"), lambda: Redis(1), peer=True, warm_up=8)


@functools.cache
def etcd(directory: pathlib.Path) -> Library:
    [server] = install.install("etcd", str(ROOT / "build"), str(directory / "etcd"))
    build_beside_driver(directory / "go", HERE / "contender.go", "go build")
    return Library(f"etcd {install.version('etcd-server', directory / 'etcd')}", [str(directory / "go/contender")],
                   lambda: Etcd(server), peer=True)


class Fleet:
    """`cleanup` stops the processes and the servers."""

    def __init__(self, library: Library, cleanup: contextlib.ExitStack) -> None:
        self.library, self._cleanup = library, cleanup
        self.servers = cleanup.enter_context(contextlib.closing(library.servers()))
        self.redis = list(self.servers) if isinstance(self.servers, Redis) else []  #: Those that reply.
        self._events, self._stderr = (cleanup.enter_context(tempfile.NamedTemporaryFile("ab")) for _ in range(2))
        self._processes: Processes = []
        cleanup.callback(self.kill, self._processes)

    def add(self, processes: int, workers: int = 1, *, hold_ms: int, rest_ms: int = 0, slots: int = 0,
            library: Library | None = None) -> Processes:
        """Returns when they are connected. `library`: another build that joins them."""
        if self.library.peer:
            processes, workers = 1, processes * workers
        command = [*(library or self.library).command, ",".join(self.servers.uris()), *map(str, (workers, hold_ms, rest_ms, slots))]
        for _ in range(processes):
            with open(self._events.name, "ab") as events:
                self._processes.append(subprocess.Popen(command, bufsize=0, stdin=subprocess.PIPE, stdout=events, stderr=self._stderr))
        self.wait_for("ready", len(self._processes))
        return self._processes[-processes:]

    @staticmethod
    def start(processes: Processes) -> None:
        for process in processes:
            assert process.stdin
            process.stdin.write(b"\n")

    def close(self, processes: Processes) -> None:
        """They close their services and exit."""
        for process in list(processes):
            assert process.stdin
            process.stdin.close()
            self._processes.remove(process)
            self._cleanup.callback(process.wait)
            self._cleanup.callback(process.kill)

    def kill(self, processes: Processes) -> None:
        for process in processes:
            process.kill()
        self.close(processes)

    def events(self) -> str:
        for process in self._processes:
            if process.poll() is not None:
                why = pathlib.Path(self._stderr.name).read_text(errors="replace")[-500:].strip()
                raise RunFailed(f"{self.library.name}: a contender exited with {process.returncode}: {why}")
        return pathlib.Path(self._events.name).read_text(errors="replace")

    def wait_for(self, event: str, count: int) -> None:
        end = time.monotonic() + 180
        while (found := self.events().count(f" {event}\n")) < count:
            if time.monotonic() > end:
                raise RunFailed(f"{self.library.name}: only {found} of {count} were {event} after 3 minutes")
            time.sleep(0.02)

    def peak_megabytes(self) -> float:
        """Of the largest process."""
        texts = "".join(pathlib.Path(f"/proc/{process.pid}/status").read_text() for process in self._processes)
        return max(map(int, re.findall(r"VmHWM:\s*(\d+)", texts))) * 1024 / 1e6
