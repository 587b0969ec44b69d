"""Real Redis servers on unix sockets."""

import contextlib
import os
import shutil
import signal
import socket
import subprocess
import sys
import tempfile
import textwrap
import time

import pytest

import quorumlock


class Servers:
    def __init__(self, count=3, more=None):
        self.folder = tempfile.mkdtemp()
        self.sockets = [os.path.join(self.folder, f"{i}.sock") for i in range(count)]
        options = ["--port", "0", "--save", "", "--appendonly", "no", "--unixsocket"]
        self.processes = [
            subprocess.Popen(
                ["redis-server", *options, path, *(more[i] if more else [])],
                stdout=subprocess.DEVNULL,
                cwd=self.folder,
            )
            for i, path in enumerate(self.sockets)
        ]
        for path in self.sockets:
            with socket.socket(socket.AF_UNIX) as probe:  # The file exists before it listens.
                while probe.connect_ex(path) != 0:
                    time.sleep(0.01)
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
        for process in self.processes:
            process.kill()
            process.wait()
        shutil.rmtree(self.folder)


@pytest.fixture
def new_servers():
    """Empty servers for one test, which may harm them."""
    servers = Servers()
    yield servers
    servers.close()


def _cluster_ports(count):
    """Free ports, each with a free one 10000 above it for the cluster's bus."""
    ports = []
    with contextlib.ExitStack() as stack:
        while len(ports) < count:
            client, bus = (stack.enter_context(socket.socket()) for _ in range(2))
            client.bind(("127.0.0.1", 0))
            port = client.getsockname()[1]
            with contextlib.suppress(OSError, OverflowError):
                bus.bind(("127.0.0.1", port + 10000))
                ports.append(port)
    return ports


class Cluster(Servers):
    """Three primaries. command() reaches them on their unix sockets."""

    def __init__(self):
        ports = _cluster_ports(3)
        mode = ["--cluster-enabled", "yes", "--bind", "127.0.0.1", "--cluster-config-file"]
        super().__init__(more=[[*mode, f"{port}.conf", "--port", str(port)] for port in ports])
        self.addresses = [f"127.0.0.1:{port}" for port in ports]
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
def locks(servers):
    with quorumlock.connect(servers.uris, node_timeout=5) as locks:  # A busy machine is slow.
        yield locks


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
