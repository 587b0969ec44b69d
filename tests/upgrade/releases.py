#!/usr/bin/env python3
"""The sources and commands of the released versions, from the project's history.

usage: releases.py VERSION      prints the path of that version's command

Each is made once, in the user's cache. OLD_QUORUMLOCK may name a command of 0.2.0 that is built already.
"""

import contextlib
import fcntl
import os
import pathlib
import shutil
import subprocess
import sys
import tempfile

ROOT = pathlib.Path(__file__).resolve().parents[2]
CACHE = pathlib.Path(os.environ.get("XDG_CACHE_HOME") or pathlib.Path.home() / ".cache") / "quorumlock"
NEW = pathlib.Path(os.environ.get("NEW_QUORUMLOCK") or ROOT / "build/release/bin/quorumlock")
COMMITS = {"0.1.0": "ee0cbff", "0.2.0": "eaf9f39", "0.3.0": "e12e5ae", "0.4.0": "0d3fa1e", "0.5.0": "5e690a4",
           "0.5.1": "6a1c0be", "0.5.2": "ba2a215"}
PACKAGES = {"0.1.0": "libcurl4-openssl-dev"}  # beside those of today's version


def lacks(what):
    """Ends the test as skipped. In CI that is a failure."""
    print(f"{'FAILED' if os.environ.get('CI') else 'SKIPPED'}: this test needs {what}")
    sys.exit(1 if os.environ.get("CI") else 77)


def output_of(*command, **options):
    ended = subprocess.run(command, text=True, capture_output=True, check=False, **options)
    if ended.returncode != 0:
        sys.exit(f"{' '.join(map(str, command))}: exit code {ended.returncode}\n{ended.stdout}{ended.stderr}")
    return ended.stdout


def made_once(name, make):
    """Tests that run at the same time wait for the one that makes it."""
    directory = CACHE / name
    CACHE.mkdir(parents=True, exist_ok=True)
    with open(CACHE / f"{name}.lock", "w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        if not (directory / "complete").exists():
            shutil.rmtree(directory, ignore_errors=True)
            directory.mkdir()
            make(directory)
            (directory / "complete").touch()
    return directory


def sources(version):
    def unpack(directory):
        archive = subprocess.run(["git", "archive", COMMITS[version]], cwd=ROOT, capture_output=True, check=False)
        if archive.returncode != 0:
            lacks(f"commit {COMMITS[version]} of the project's history (git fetch --unshallow)")
        subprocess.run(["tar", "-x", "-C", directory], input=archive.stdout, check=True)

    return made_once(f"sources-{COMMITS[version]}", unpack)


def command(version="0.2.0"):
    def build(directory):
        if version in PACKAGES:
            output_of("bash", "-c", f"source tools/lib.sh && need_packages {PACKAGES[version]}", cwd=ROOT)
        with tempfile.TemporaryDirectory(dir=directory) as work:
            output_of("cmake", "-S", sources(version), "-B", work, "-G", "Ninja", "-DCMAKE_BUILD_TYPE=Debug",
                      "-DCMAKE_CXX_FLAGS_DEBUG=-O0",
                      *(f"-DQUORUMLOCK_{part}=OFF" for part in ("WERROR", "TESTS", "BENCHMARKS", "EXAMPLES")))
            output_of("cmake", "--build", work, "-j2", "--target", "quorumlock_cli")
            shutil.copy(f"{work}/bin/quorumlock", directory)

    if version == "0.2.0" and os.environ.get("OLD_QUORUMLOCK"):
        return pathlib.Path(os.environ["OLD_QUORUMLOCK"]).resolve()
    return made_once(f"command-{COMMITS[version]}", build) / "quorumlock"


@contextlib.contextmanager
def servers(program, *options):
    """Local servers with default settings. Yields their URIs."""
    with tempfile.TemporaryDirectory() as place:
        cluster = [program, "cluster", "--dir", f"{place}/servers"]
        exported = output_of(*cluster, "up", "--export", *options)
        try:
            yield exported.split("=", 1)[1].strip().strip("'\"")
        finally:
            output_of(*cluster, "down")


if __name__ == "__main__":
    if len(sys.argv) != 2 or sys.argv[1] not in COMMITS:
        sys.exit(__doc__)
    print(command(sys.argv[1]))
