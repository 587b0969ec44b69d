"""`inspect` needs four round trips, of which the connect is one. A relay counts them, whatever the machine's speed."""

import contextlib
import json
import selectors
import socket
import subprocess
import threading
import time
from collections.abc import Iterator
from typing import Any

import pytest
from project import COMMAND, output_of, until
from redis_servers import HOST, Server

pytestmark = pytest.mark.ci

PATIENT = ("--connect-timeout", "60s", "--node-timeout", "30s")
#: The relay answers when nothing has come for this long. It stays below the time after which inspect reads its details again.
QUIET = 0.25


class Lockstep:
    """Holds all replies back until the command is waiting on all connections. Each release of them is one round trip."""

    def __init__(self, port: int) -> None:
        self.upstream, self.trips, self.stopped = port, 0, False
        self.listener = socket.create_server((HOST, 0))

    def serve(self) -> None:
        held: list[tuple[socket.socket, bytes]] = []
        with selectors.DefaultSelector() as ready, contextlib.ExitStack() as sockets:
            ready.register(self.listener, selectors.EVENT_READ)
            while not self.stopped:
                events = ready.select(QUIET)
                for key, _ in events:
                    if key.fileobj is self.listener:
                        near = sockets.enter_context(self.listener.accept()[0])
                        far = sockets.enter_context(socket.create_connection((HOST, self.upstream)))
                        ready.register(near, selectors.EVENT_READ, (near, far, False))
                        ready.register(far, selectors.EVENT_READ, (far, near, True))
                        continue
                    source, target, is_reply = key.data
                    data = b""
                    with contextlib.suppress(OSError):
                        data = source.recv(1 << 20)
                    if not data:
                        ready.unregister(source)
                    elif is_reply:
                        held.append((target, data))
                    else:
                        target.sendall(data)
                if held and not events:
                    self.trips += 1
                    for target, data in held:
                        with contextlib.suppress(OSError):
                            target.sendall(data)
                    held.clear()


def counted(server: Server, *words: str) -> tuple[int, Any]:
    relay = Lockstep(server.port)
    thread = threading.Thread(target=relay.serve)
    thread.start()
    try:
        nodes = f"redis://default:any@{HOST}:{relay.listener.getsockname()[1]}/2"
        text = output_of(COMMAND, "--nodes", nodes, *PATIENT, "inspect", "--json", *words)
        return 1 + relay.trips, json.loads(text)
    finally:
        relay.stopped = True
        thread.join()
        relay.listener.close()


def inspected(server: Server, *words: str) -> Any:
    """A stall of the machine can add a round trip, but never save one."""
    for _ in range(3):
        trips, shown = counted(server, *words)
        if trips <= 4:
            return shown
        time.sleep(1)
    pytest.fail(f"{trips} round trips")


@pytest.fixture(scope="module")
def server() -> Iterator[Server]:
    with Server() as one:
        output_of(COMMAND, "--nodes", f"{one.uri}/2", *PATIENT, "run", "first", "--", "true")
        yield one


@contextlib.contextmanager
def running(server: Server, *words: str) -> Iterator[None]:
    with subprocess.Popen([COMMAND, "--nodes", f"{server.uri}/2", *PATIENT, "run", "--wait", "10m", *words, "--", "sleep", "600"],
                          stdin=subprocess.DEVNULL, stderr=subprocess.DEVNULL) as process:
        try:
            yield
        finally:
            process.terminate()


def shown_now(server: Server, name: str) -> Any:
    return json.loads(output_of(COMMAND, "--nodes", f"{server.uri}/2", *PATIENT, "inspect", "--json", name))


def test_a_free_lock_with_a_finished_job(server: Server) -> None:
    output_of(COMMAND, "--nodes", f"{server.uri}/2", *PATIENT, "run", "daily", "--once-per", "1h", "--", "true")
    shown = inspected(server, "daily")
    assert not shown["held"] and "last_run" in shown


def test_a_held_lock_with_a_waiter(server: Server) -> None:
    with running(server, "order", "--label", "holder"):
        until(lambda: shown_now(server, "order")["held"])
        with running(server, "order", "--label", "waiter"):
            until(lambda: "waiter" in str(shown_now(server, "order")["waiters"]))
            shown = inspected(server, "order")
            assert shown["label"] == "holder" and "waiter" in str(shown["waiters"])


def test_readers(server: Server) -> None:
    with running(server, "report", "--shared"), running(server, "report", "--shared"):
        until(lambda: len(shown_now(server, "report").get("readers", [])) == 2)
        assert len(inspected(server, "report")["readers"]) == 2


@pytest.mark.parametrize("flags", [[], ["--slots", "1000"]])
def test_a_semaphore(server: Server, flags: list[str]) -> None:
    for slot in 0, 99, 100, 999:
        server.command("EVAL", "redis.call('SELECT', 2) redis.call('SET', KEYS[1], ARGV[1], 'EX', 600)", 1, f"{{gpu}}:{slot}",
                       f"{slot:032x} {int(time.time())} host, pid 1 (render)")
    shown = inspected(server, "gpu", *flags)
    assert [(each["slot"], each["label"]) for each in shown["slots"]] == [(slot, "render") for slot in (0, 99, 100, 999)]
