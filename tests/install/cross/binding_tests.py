#!/usr/bin/env python3
"""Runs a binding's own tests, with bindings/scenarios.json, in an interpreter that cannot start Redis. This script starts the servers.

usage: binding_tests.py python DIRECTORY INTERPRETER...     The interpreter has the wheel and pytest.
       binding_tests.py node DIRECTORY INTERPRETER...       DIRECTORY is a project that has the package.

The tests are copied into DIRECTORY. The interpreter may be one of Windows, called from WSL or through Wine.
"""

from __future__ import annotations  # The workflow for Windows runs this with Ubuntu's older Python.

import contextlib
import json
import os
import re
import shutil
import signal
import socket
import socketserver
import subprocess
import sys
import threading
from collections.abc import Iterator, Sequence
from pathlib import Path
from typing import Any

sys.path.append(str(Path(__file__).resolve().parents[2] / "support"))
from redis_servers import HOST, Servers

HERE = Path(__file__).resolve().parent
BINDINGS = HERE.parents[2] / "bindings"
PYTHON_FILES = ("scenarios", "asyncio", "locks", "events", "jobs", "passwords", "readme", "shapes", "owners", "waiters")
#: Parts of the names of tests that need fork(), signals, unix sockets, a tool of Linux or another package.
NOT_IN_PYTHON = ("fork", "multiprocessing", "signal", "interrupted_wait", "ctrl_c", "cluster", "inspect_needs_a_majority")
NOT_IN_NODE = ("redis-semaphore", "stays loaded", "file descriptors", "nothing from the runtime", "another processor", "the types")
LIMIT = 1500  #: Seconds after which the tests count as hung.


class Launcher(socketserver.StreamRequestHandler):
    """One set of servers, which lasts as long as the connection. Requests and replies are lines of JSON."""

    def handle(self) -> None:
        with contextlib.ExitStack() as self.started, contextlib.suppress(ConnectionError):
            for line in self.rfile:
                what, *arguments = json.loads(line)
                self.wfile.write(json.dumps(getattr(self, f"do_{what}")(*arguments)).encode() + b"\n")

    def do_start(self, count: int, *options: str) -> list[str]:
        self.servers = self.started.enter_context(Servers(count, *options))
        return [f"{server.host}:{server.port}" for server in self.servers]

    def do_signal(self, name: str, indexes: list[int]) -> None:
        for index in indexes:
            self.servers[index].process.send_signal(signal.Signals[name])
            if name == "SIGKILL":
                self.servers[index].process.wait()

    def do_poll(self, index: int) -> int | None:
        return self.servers[index].process.poll()

    def do_command(self, *words: str) -> list[Any]:
        return self.servers.command(*words)

    def do_send(self, text: str, indexes: list[int]) -> list[str]:
        replies = []
        for index in indexes:
            with socket.create_connection((HOST, self.servers[index].port)) as connection:
                connection.sendall(text.encode())
                replies.append(connection.recv(65536).decode().strip())
        return replies


@contextlib.contextmanager
def launcher(directory: Path) -> Iterator[None]:
    """The file launcher.port makes the tests ask here for their servers."""
    with socketserver.ThreadingTCPServer((HOST, 0), Launcher) as server:
        (directory / "launcher.port").write_text(str(server.server_address[1]))
        threading.Thread(target=server.serve_forever).start()
        try:
            yield
        finally:
            server.shutdown()


@contextlib.contextmanager
def started(language: str, command: Sequence[str | Path], directory: Path, **variables: str) -> Iterator[subprocess.Popen[bytes]]:
    """Its output goes to the file `printed`. Under Wine, Python can write only to a pipe of Linux, and Node.js only to a file."""
    with (directory / "printed").open("wb") as file, subprocess.Popen(["cat"], stdin=subprocess.PIPE, stdout=file) as pipe:
        output = pipe.stdin if language == "python" else file
        process = subprocess.Popen(command, cwd=directory, stdin=subprocess.DEVNULL, stdout=output, stderr=output,
                                   env={**os.environ, **variables})
        try:
            yield process
        finally:
            process.kill()
            process.wait()


def prepare_python(directory: Path) -> list[str]:
    shutil.copytree(BINDINGS / "python/tests", directory / "python/tests", dirs_exist_ok=True)
    shutil.copy(HERE / "guest/launched.py", directory / "python/tests")
    for name in ("README.md", "pyproject.toml"):
        shutil.copy(BINDINGS / "python" / name, directory / "python")
    return ["-m", "pytest", "-q", "-p", "no:cacheprovider", "-k", f"not ({' or '.join(NOT_IN_PYTHON)})",
            *(f"python/tests/test_{name}.py" for name in PYTHON_FILES)]


def prepare_node(directory: Path) -> list[str]:
    shutil.copy(HERE / "guest/launched.mjs", directory)
    tests = (BINDINGS / "node/tests.mjs").read_text()
    (directory / "tests.mjs").write_text(re.sub(rf"(?m)^test(?=\('.*({'|'.join(NOT_IN_NODE)}))", "test.skip", tests))
    return ["--test-reporter=tap", "tests.mjs"]


def run_tests(language: str, directory: Path, interpreter: Sequence[str | Path]) -> tuple[int, str]:
    """Returns the exit code and the output."""
    directory.mkdir(parents=True, exist_ok=True)
    shutil.copy(BINDINGS / "scenarios.json", directory)
    arguments = {"python": prepare_python, "node": prepare_node}[language](directory)
    with launcher(directory), started(language, [*interpreter, *arguments], directory) as process:
        code = process.wait(LIMIT)
    return code, (directory / "printed").read_text(errors="replace")


if __name__ == "__main__":
    if len(sys.argv) < 4 or sys.argv[1] not in ("python", "node"):
        sys.exit(__doc__)
    code, printed = run_tests(sys.argv[1], Path(sys.argv[2]), sys.argv[3:])
    print(printed)
    sys.exit(code)
