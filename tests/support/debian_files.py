"""Debian's packages, unpacked into the user's cache. Installing them would start their services."""

from pathlib import Path

from cache import Failed
from cross import debian
from project import lacks, output_of


def unpack_from_debian_11(to: Path, *packages: str) -> None:
    """Only these packages. A test that needs them has the marks debian_11 and full."""
    try:
        debian.apt(output_of("dpkg", "--print-architecture").strip(), "apt-get", "download", *(f"{name}/bullseye" for name in packages),
                   cwd=to, release="bullseye")
    except Failed as why:
        lacks(f"a mirror that still has Debian 11: {why}")
    for package in to.glob("*.deb"):
        output_of("dpkg-deb", "-x", package, to)


def unpacked(*packages):
    """A root directory with these packages and all that they depend on."""
    return debian.root(output_of("dpkg", "--print-architecture").strip(), *packages)
