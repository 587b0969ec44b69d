"""Other versions of Redis and Valkey. micromamba installs each once from conda-forge, into the user's cache."""

import shutil

from cache import cached, run
from project import lacks

SERVERS = {  # name: the package, which is also the name of the program, and its version
    "valkey-9.1": ("valkey-server", "9.1"),
    "redis-8.8": ("redis-server", "8.8"),
    "redis-6.2": ("redis-server", "6.2"),
}


def from_conda(package, version):
    """The program that has the name of its package."""
    def install(to):
        if not shutil.which("micromamba"):
            lacks("micromamba")
        run("micromamba", "create", "--yes", "--quiet", "--prefix", to / "prefix", "--override-channels",
            "--channel", "conda-forge", f"{package}={version}")

    return cached(package, version, install) / "prefix/bin" / package


def folder_of(name):
    """With the server in it, called redis-server whatever its kind."""
    program = from_conda(*SERVERS[name])
    return cached(name, program, lambda to: (to / "redis-server").symlink_to(program))
