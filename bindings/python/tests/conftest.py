"""Real Redis servers on unix sockets."""

import os
import pathlib
import signal
import socket
import subprocess
import sys
import textwrap
import time

import pytest

import quorumlock

sys.path.append(str(pathlib.Path(__file__).resolve().parents[3] / "tests/support"))


class Servers:
    def __init__(self, count=3, *options):
        import redis_servers  # It does not load on Windows.

        self.started = redis_servers.Servers(count, *options)
        self.sockets = [server.socket for server in self.started]
        self.processes = [server.process for server in self.started]
        self.uris = ",".join(f"unix://{path}" for path in self.sockets)

    def signal(self, signal, servers):
        for server in servers:
            self.processes[server].send_signal(signal)

    def freeze(self, *servers):
        self.signal(signal.SIGSTOP, servers)

    def resume(self, *servers):
        self.signal(signal.SIGCONT, servers)

    def kill(self, *servers):
        self.signal(signal.SIGKILL, servers)
        for server in servers:
            self.processes[server].wait()

    def command(self, servers, *words):
        """Sends the same command to these servers, and returns the first line of each reply."""
        text = f"*{len(words)}\r\n" + "".join(f"${len(word)}\r\n{word}\r\n" for word in words)
        replies = []
        for server in servers:
            with socket.socket(socket.AF_UNIX) as connection:
                connection.connect(self.sockets[server])
                connection.sendall(text.encode())
                replies.append(connection.makefile().readline().strip())
        return replies

    def forget(self, key):
        """The lock `key` is gone from all servers."""
        self.command(range(len(self.sockets)), "DEL", key)

    def close(self):
        self.started.close()


if os.path.exists("launcher.port"):  # See tests/install/cross/binding_tests.py.
    from launched import Servers  # noqa: F811


@pytest.fixture
def new_servers():
    """Empty servers for one test, which may harm them."""
    servers = Servers()
    yield servers
    servers.close()


class Cluster(Servers):
    """Three primaries. command() reaches them on their unix sockets."""

    def __init__(self):
        super().__init__(3, "--cluster-enabled", "yes")
        self.addresses = [f"127.0.0.1:{server.port}" for server in self.started]
        self.uris = "redis+cluster://" + ",".join(self.addresses)


@pytest.fixture
def cluster():
    servers = Cluster()
    try:
        create = ["redis-cli", "--cluster", "create", *servers.addresses, "--cluster-yes"]
        subprocess.run(create, stdout=subprocess.DEVNULL, timeout=120, check=True)
        for path in servers.sockets:
            info = ["redis-cli", "-s", path, "CLUSTER", "INFO"]
            eventually(lambda info=info: b"cluster_state:ok" in subprocess.check_output(info))
        yield servers
    finally:
        servers.close()


@pytest.fixture(scope="session")
def servers():
    servers = Servers()
    os.environ["QUORUMLOCK_NODES"] = servers.uris
    yield servers
    servers.close()


@pytest.fixture
def locks(servers, request):
    """Default options, unless the test shortens the TTL: one second would leave a reply only 50 ms."""
    options = {"node_timeout": 5} if request.node.get_closest_marker("short_ttl") else {}
    with quorumlock.connect(servers.uris, **options) as locks:
        yield locks
        locks.close_now()


@pytest.fixture
def name(request):
    """A lock that no other test uses."""
    return request.node.name


def eventually(condition, seconds=30):
    """Waits until condition() is true, and returns its value."""
    end = time.monotonic() + seconds
    while not (value := condition()):
        assert time.monotonic() < end, "the condition did not become true"
        time.sleep(0.01)
    return value


def run_python(code, *arguments):
    """Runs the code in a new interpreter, and returns its stdout and stderr."""
    command = [sys.executable, "-c", textwrap.dedent(code), *arguments]
    ended = subprocess.run(command, capture_output=True, text=True, timeout=60, check=False)
    assert ended.returncode == 0, ended.stderr
    return ended.stdout, ended.stderr
