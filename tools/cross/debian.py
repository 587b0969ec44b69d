"""Downloads Debian's packages from the machine's own apt sources, with private lists. Needs no root."""

import dataclasses
import fcntl
import functools
import hashlib
import platform
import re
import shutil
import sys
import tempfile
from collections.abc import Callable
from pathlib import Path

from cache import CACHE, Failed, cached, run

SOURCE = "source"  #: In place of an architecture: the lists of source packages.


@dataclasses.dataclass(frozen=True)
class Pin:
    release: str
    version: str
    sha256: str  #: Of the .dsc file, which has the checksums of the source and the patches. `apt-cache showsrc` prints it.


#: The sources that the packages contain. OpenSSL supports 3.5 until April 2030.
PINS = {
    "openssl": Pin("trixie", "3.5.10-1~deb13u1", "6f27da43277909bd1552ee6b8e3b004d42d49f3482366fb5a87338f354771b8f"),
    # Not a newer one: from 1.45 on, the library needs a seccomp filter to keep libuv from io_uring (docs/reference/host-process.md).
    "libuv1": Pin("bookworm", "1.44.2-1+deb12u1", "798be0a2bcbcd40bb85302f6ccbf02b240e1958d4ad9cf153b8101c3a82f21b9"),
    "hiredis": Pin("trixie", "1.2.0-6", "9e14f474f15d92c7ad1c9cb7c9ad0f1f8cc202492503103973f1fc08361d1cc6"),
}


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
            if release:  # Binary packages come without its updates, which leave the mirrors earlier.
                own = platform.freedesktop_os_release()["VERSION_CODENAME"]
                text = re.sub(rf"(?<=\s){own}(?=\s|-security)" if kind == "deb-src" else rf"(?<=\s){own}(?=\s)", release, text)
            (to / file.name).write_text(re.sub(r"(?m)^(Types: *|[ \t]*)deb( deb-src)?(?=\s)", rf"\1{kind}", text))


@functools.cache
def configuration(architecture: str, directory: Path, release: str) -> Path:
    """Also updates the lists."""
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


def from_mirror(name: str, pin: Pin, to: Path) -> None:
    apt(SOURCE, "apt-get", "source", "--download-only", f"{name}={pin.version}", cwd=to, release=pin.release)


def from_snapshots(name: str, pin: Pin, to: Path) -> None:
    """Debian's snapshot archive keeps each source under its name and version, also after the mirrors have dropped it."""
    if not shutil.which("debsnap"):
        raise Failed("to download from Debian's snapshot archive, install the package devscripts")
    run("debsnap", "--force", "--destdir", to, name, pin.version)


def from_anywhere(name: str, pin: Pin, to: Path) -> None:
    causes = []
    for download in (from_mirror, from_snapshots):
        try:
            return download(name, pin, to)
        except Failed as why:
            causes.append(str(why))
    raise Failed("\n".join([*causes, f"Could not download {name} {pin.version} from your mirror or from Debian's snapshot archive"]))


def unpack_source(name: str, pin: Pin, to: Path, download: Callable[[str, Pin, Path], None] = from_anywhere) -> None:
    with tempfile.TemporaryDirectory() as temporary:
        work = Path(temporary)
        download(name, pin, work)
        description = next(work.glob("*.dsc"), None)
        if not description:
            raise Failed(f"Could not download {name} {pin.version}: its .dsc file is missing")
        checksum = hashlib.sha256(description.read_bytes()).hexdigest()
        if checksum != pin.sha256:
            raise Failed(f"{description.name} has the SHA-256 {checksum}, but {pin.sha256} is pinned")
        run("dpkg-source", "--no-copy", "--require-strong-checksums", "-x", description, to / "tree")


def source(name: str) -> Package:
    """The pinned version of a source package, unpacked and patched."""
    pin = PINS[name]
    return Package(pin.version, cached(f"source-{name}", pin, lambda to: unpack_source(name, pin, to)) / "tree")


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
