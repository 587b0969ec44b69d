"""The installed packages, certificates, and Redis servers that speak TLS."""

import os
import socket
import subprocess
import sys
import tempfile
import time
from pathlib import Path

import pytest
import systems
from cache import run
from toolchain import TARGETS

PACKAGES = Path(os.environ["PACKAGES"])
KEYS = {"rsa": ["rsa:2048"], "ec": ["ec", "-pkeyopt", "ec_paramgen_curve:P-256"], "ed25519": ["ed25519"]}


@pytest.fixture(scope="session", params=TARGETS, ids=str)
def target(request):
    return request.param


@pytest.fixture(scope="session")
def site_packages(target, tmp_path_factory):
    """pip chooses the wheel."""
    to = tmp_path_factory.mktemp("site")
    run(sys.executable, "-m", "pip", "install", "--no-index", "--find-links", PACKAGES, "--only-binary=:all:",
        "--platform", target.wheel_tag, "--target", to, "quorumlock")
    return to


@pytest.fixture(scope="session")
def node_project(target, tmp_path_factory):
    to = tmp_path_factory.mktemp("project")
    (to / "package.json").write_text("{}")
    name = "[0-9]*" if target.node_platform == "linux-x64-glibc" else f"{target.node_platform}-*"
    [package] = PACKAGES.glob(f"quorumlock-{name}.tgz")
    run("npm", "install", "--force", "--offline", "--no-audit", package, cwd=to)  # --force: it is for another system.
    return to


@pytest.fixture(scope="session")
def remote(target, site_packages):
    """The command line of a c_interface.Client."""
    dynamic = ["-dynamic"] if target.libc == "musl" else []
    # Zig would give each thread of this program 8 MiB. Alpine's programs leave musl's 128 KiB.
    program = systems.helper(target, "remote", *dynamic, "-Wl,-z,stack-size=131072")
    return [*systems.loader(target), program, site_packages / "quorumlock/libquorumlock.so"]


@pytest.fixture(scope="session")
def certificates(tmp_path_factory):
    """NAME.pem and NAME.key for two CAs, and for each kind of key. The first CA signs."""
    to = tmp_path_factory.mktemp("certificates")

    def make(name, key, *options):
        run("openssl", "req", "-x509", "-nodes", "-days", "2", "-subj", f"/CN={name}", "-newkey", *key,
            "-keyout", f"{name}.key", "-out", f"{name}.pem", *options, cwd=to)

    for name in ("ca", "other"):
        make(name, KEYS["rsa"])
    for name, key in KEYS.items():
        make(name, key, "-CA", "ca.pem", "-CAkey", "ca.key", "-addext", "basicConstraints=CA:FALSE",
             "-addext", "subjectAltName=DNS:localhost,IP:127.0.0.1")
    return to


class Server:
    def __init__(self, directory, certificates, key, options):
        self.socket = f"{directory}/socket"
        while not self.start(directory, f"{certificates}/{key}", f"{certificates}/ca.pem", options):
            log = Path(directory, "log").read_text()
            assert "Address already in use" in log.splitlines()[-2], log

    def start(self, directory, own, ca, options):
        with socket.create_server(("127.0.0.1", 0)) as free:
            self.port = free.getsockname()[1]
        self.process = subprocess.Popen(
            ["redis-server", "--port", "0", "--bind", "127.0.0.1", "--tls-port", str(self.port), "--save", "",
             "--tls-cert-file", f"{own}.pem", "--tls-key-file", f"{own}.key", "--tls-ca-cert-file", ca,
             "--tls-auth-clients", "no", "--unixsocket", self.socket, "--logfile", "log", *options], cwd=directory)
        while self.process.poll() is None:
            with socket.socket(socket.AF_UNIX) as probe:
                if probe.connect_ex(self.socket) == 0:
                    return True
            time.sleep(0.01)
        return False

    def command(self, *words):
        return run("redis-cli", "-s", self.socket, *map(str, words)).strip()


@pytest.fixture
def start_server(certificates):
    started = []
    with tempfile.TemporaryDirectory() as parent:  # Short enough for a socket's path.
        def start(*options, key="ec"):
            started.append(Server(tempfile.mkdtemp(dir=parent), certificates, key, options))
            return started[-1]

        yield start
        for server in started:
            server.process.kill()
            server.process.wait()
