"""Downloads Debian's packages from the machine's own apt sources, with private lists. Needs no root."""

from __future__ import annotations

import dataclasses
import fcntl
import functools
import platform
import re
import shutil
import sys
import tempfile
from pathlib import Path

from cache import CACHE, Failed, cached, run

SOURCE = "source"  #: In place of an architecture: the lists of source packages.


@dataclasses.dataclass(frozen=True)
class Package:
    version: str
    files: Path


def apt(architecture: str, program: str, *arguments: str, cwd: Path | None = None, release: str = "") -> str:
    """`release`: the code name of another Debian release than the machine's."""
    directory = CACHE / f"apt-{architecture}{release}"
    directory.mkdir(parents=True, exist_ok=True)
    with open(directory / "lock", "w") as lock:  # apt fails instead of waiting for another apt.
        fcntl.flock(lock, fcntl.LOCK_EX)
        return run(program, "-c", configuration(architecture, directory, release), *arguments, cwd=cwd)


def copy_sources(kind: str, to: Path, release: str) -> None:
    """Copies the machine's sources of binary packages, as sources of the given kind."""
    shutil.rmtree(to, ignore_errors=True)
    to.mkdir()
    for file in [*Path("/etc/apt").glob("sources.list"), *Path("/etc/apt/sources.list.d").glob("*")]:
        if file.suffix in (".list", ".sources"):
            text = re.sub(r"(?m)^\s*deb-src\s.*", "", file.read_text())
            if release:  # Without its updates, which leave the mirrors earlier.
                own = platform.freedesktop_os_release()["VERSION_CODENAME"]
                text = re.sub(rf"(?<=\s){own}(?=\s)", release, text)
            (to / file.name).write_text(re.sub(r"(?m)^(Types: *|[ \t]*)deb( deb-src)?(?=\s)", rf"\1{kind}", text))


@functools.cache
def configuration(architecture: str, directory: Path, release: str) -> Path:
    """Also updates the lists, so that a release gets the latest security fixes."""
    for name in ("lists/partial", "cache/archives/partial"):
        (directory / name).mkdir(parents=True, exist_ok=True)
    (directory / "status").touch()
    copy_sources("deb-src" if architecture == SOURCE else "deb", directory / "sources", release)
    paths = {"Etc::SourceList": "none", "Etc::SourceParts": "sources", "State::Lists": "lists",
             "State::status": "status", "Cache": "cache"}
    # The machine's hooks would work on the machine's own lists and caches.
    lines = [f"#clear {name};" for name in ("APT::Update", "DPkg", "APT::Architectures")]
    lines += [f'Dir::{name} "{directory / path}";' for name, path in paths.items()]
    lines += ['Acquire::IndexTargets::deb::DEP-11::DefaultEnabled "false";', 'Acquire::Languages "none";']
    if architecture != SOURCE:
        lines += [f'APT::Architecture "{architecture}";', f'APT::Architectures {{ "{architecture}"; }};']
    file = directory / "apt.conf"
    file.write_text("\n".join(lines) + "\n")
    try:
        run("apt-get", "-c", file, "update", "-qq")
    except Failed as why:  # One of many sources may be down, or have no such packages.
        print(why, file=sys.stderr)
    return file


def unpack_source(name: str, version: str, to: Path) -> None:
    with tempfile.TemporaryDirectory() as temporary:
        work = Path(temporary)
        try:
            apt(SOURCE, "apt-get", "source", "--download-only", f"{name}={version}", cwd=work)
        except Failed:
            # Only for OpenSSL: Debian follows its releases, so the latest one beats an older one with patches.
            if name != "openssl":
                raise
            apt(SOURCE, "apt-get", "source", "--download-only", "--tar-only", f"{name}={version}", cwd=work)
            (to / "tree").mkdir()
            run("tar", "xf", next(work.glob("*.orig.tar.?z")), "--strip-components=1", "-C", to / "tree")
            version = version.rpartition("-")[0]
        else:
            run("dpkg-source", "--no-copy", "-x", next(work.glob("*.dsc")), to / "tree")
    (to / "version").write_text(version)


@functools.cache
def source(name: str) -> Package:
    """The latest version of a source package, unpacked and patched."""
    versions = re.findall(r"(?m)^Version: (.*)", apt(SOURCE, "apt-cache", "showsrc", "--only-source", name))
    if not versions:
        raise Failed(f"the apt sources of this machine have no source package {name}")
    latest = max(versions, key=functools.cmp_to_key(compare_versions))
    directory = cached(f"source-{name}", latest, lambda to: unpack_source(name, latest, to))
    version = (directory / "version").read_text()
    if version != latest:
        print(f"warning: Debian's patches for {name} {latest} could not be downloaded, so this is plain {version}. "
              f"To try again, remove {directory}", file=sys.stderr)
    return Package(version, directory / "tree")


def compare_versions(one: str, other: str) -> int:
    try:
        run("dpkg", "--compare-versions", one, "gt", other)
    except Failed:
        return -1
    return 1


def root(architecture: str, *names: str) -> Path:
    """A directory with these binary packages and all that they depend on. No script of theirs runs."""
    def unpack(to: Path) -> None:
        (to / "archives/partial").mkdir(parents=True)
        apt(architecture, "apt-get", "install", "-y", "--download-only", "--no-install-recommends",
            "-o", f"Dir::Cache::archives={to / 'archives'}", *names)
        for package in (to / "archives").glob("*.deb"):
            run("dpkg-deb", "-x", package, to)
        shutil.rmtree(to / "archives")

    return cached(f"debian-{architecture}", names, unpack)
