"""Other versions of Redis and Valkey. micromamba installs each once from conda-forge, into the user's cache.

Redis 6.0 is that of Debian 11.
"""

import shlex
import shutil
from pathlib import Path

import pytest
from cache import cached, run
from debian_files import unpack_from_debian_11
from project import lacks

SERVERS = {  # name: the package, which is also the name of the program, and its version
    "valkey-9.1": ("valkey-server", "9.1"),
    "redis-8.8": ("redis-server", "8.8"),
    "redis-6.2": ("redis-server", "6.2"),
    "redis-6.0": None,
}
EACH_SERVER = [pytest.param(name, marks=[] if package else [pytest.mark.debian_11, pytest.mark.full]) for name, package in SERVERS.items()]


def from_conda(package, version):
    """The program that has the name of its package."""
    def install(to):
        if not shutil.which("micromamba"):
            lacks("micromamba")
        run("micromamba", "create", "--yes", "--quiet", "--prefix", to / "prefix", "--override-channels",
            "--channel", "conda-forge", f"{package}={version}")

    return cached(package, version, install) / "prefix/bin" / package


def unpack_debian_11(to: Path) -> None:
    unpack_from_debian_11(to, "redis-tools", "libssl1.1", "liblua5.1-0", "lua-bitop", "lua-cjson", "liblzf1", "libjemalloc2")
    program, libraries = to / "usr/bin/redis-server", next(to.glob("usr/lib/*-linux-*"))
    program.symlink_to("redis-check-rdb")
    (to / "redis-server").write_text(f'#!/bin/sh\nLD_LIBRARY_PATH={shlex.quote(str(libraries))} exec {shlex.quote(str(program))} "$@"\n')
    (to / "redis-server").chmod(0o755)


def folder_of(name):
    """With the server in it, called redis-server whatever its kind."""
    if SERVERS[name] is None:
        return cached(name, "bullseye", unpack_debian_11)
    program = from_conda(*SERVERS[name])
    return cached(name, program, lambda to: (to / "redis-server").symlink_to(program))
