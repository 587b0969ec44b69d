"""Debian's packages, unpacked into the user's cache. Installing them would start their services."""

from cross import debian
from project import output_of


def unpacked(*packages):
    """A root directory with these packages and all that they depend on."""
    return debian.root(output_of("dpkg", "--print-architecture").strip(), *packages)
