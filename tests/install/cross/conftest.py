"""The installed packages, certificates, and Redis servers that speak TLS."""

import contextlib
import os
import sys
from pathlib import Path

import pytest
import systems
from cache import run
from redis_servers import Server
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


@pytest.fixture
def start_server(certificates):
    with contextlib.ExitStack() as started:
        def start(*options, key="ec"):
            return started.enter_context(Server("--tls-ca-cert-file", certificates / "ca.pem", *options,
                                                tls=(certificates / f"{key}.pem", certificates / f"{key}.key")))

        yield start
