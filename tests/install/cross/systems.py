"""The words that start a program on each target: its emulator, its loader and its interpreters."""

import platform
import sys
from pathlib import Path

import debian
from cache import cached, run
from toolchain import GLIBC, tools

HERE = Path(__file__).parent
DEBIAN = {"x86_64": "amd64", "aarch64": "arm64"}
CONDA = {"x86_64": "linux-64", "aarch64": "linux-aarch64"}


def pytest_directory():
    """Pure Python, so the interpreters of all targets can use it."""
    wanted = "pytest==9.2.0"
    return cached("pytest", wanted, lambda to: run(sys.executable, "-m", "pip", "install", "--target", to, wanted))


def conda(processor, *packages):
    """micromamba cannot see the glibc of another processor, so it is told the oldest one that the packages promise."""
    return cached("conda", (processor, packages), lambda to: run(
        "micromamba", "create", "--yes", "--quiet", "--no-pyc", "--prefix", to / "prefix", "--platform", CONDA[processor],
        "--override-channels", "--channel", "conda-forge", *packages, CONDA_OVERRIDE_GLIBC=GLIBC)) / "prefix"


def emulator(processor):
    return [] if processor == platform.machine() else [f"qemu-{processor}-static"]


def loader(target):
    """With the oldest glibc that the packages promise, or with Debian's musl."""
    if target.libc == "musl":
        root = debian.root(DEBIAN[target.processor], "musl")
        return [*emulator(target.processor), root / f"lib/{target.processor}-linux-musl/libc.so"]
    sysroot = conda(platform.machine(), f"sysroot_{CONDA[target.processor]}={GLIBC}") / f"{target.processor}-conda-linux-gnu/sysroot"
    return [*emulator(target.processor), sysroot / f"lib64/ld-{GLIBC}.so", "--inhibit-cache",
            "--library-path", sysroot / "lib64"]


def interpreter(target, name):
    """`python3` or `node`, for glibc. Neither Debian nor conda-forge has them for musl."""
    if name == "python3" or not emulator(target.processor):
        return [*loader(target), conda(target.processor, {"python3": "python=3.15", "node": "nodejs=26"}[name]) / "bin" / name]
    root = debian.root(DEBIAN[target.processor], "nodejs")  # It is older than the package requires.
    return [*emulator(target.processor), "-L", root, root / "usr/bin" / name]


def helper(target, name, *options):
    """One of the C programs of this directory."""
    source = HERE / f"{name}.c"
    file = f"{name}.exe" if target.system == "windows" else name
    return cached(f"{name}-{target}", (source.read_text(), tools(target).name, options),
                  lambda to: run(tools(target) / "cc", "-O2", "-s", *options, source, "-o", to / file)) / file
