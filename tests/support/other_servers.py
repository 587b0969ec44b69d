"""Other versions of Redis and Valkey. micromamba installs each once from conda-forge, into the user's cache.

Redis 6.0 is that of Debian 11.
"""

import shlex
import shutil
from pathlib import Path

from cache import cached, run
from cross.debian import apt
from project import lacks

SERVERS = {  # name: the package, which is also the name of the program, and its version
    "valkey-9.1": ("valkey-server", "9.1"),
    "redis-8.8": ("redis-server", "8.8"),
    "redis-6.2": ("redis-server", "6.2"),
    "redis-6.0": None,
}


def from_conda(package, version):
    """The program that has the name of its package."""
    def install(to):
        if not shutil.which("micromamba"):
            lacks("micromamba")
        run("micromamba", "create", "--yes", "--quiet", "--prefix", to / "prefix", "--override-channels",
            "--channel", "conda-forge", f"{package}={version}")

    return cached(package, version, install) / "prefix/bin" / package


def unpack_debian_11(to: Path) -> None:
    packages = "redis-tools libssl1.1 liblua5.1-0 lua-bitop lua-cjson liblzf1 libjemalloc2".split()
    apt(run("dpkg", "--print-architecture").strip(), "apt-get", "download", *(f"{name}/bullseye" for name in packages),
        cwd=to, release="bullseye")
    for package in to.glob("*.deb"):
        run("dpkg-deb", "-x", package, to)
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
