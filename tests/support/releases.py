"""The sources and commands of the released versions, from the project's history.

Each is made once, in the user's cache. OLD_COMMANDS may name a directory with quorumlock-0.5.2 and the like.
"""

import os
import pathlib
import shutil
import subprocess
import tempfile

import pytest
from cache import JOBS, cached
from project import ROOT, lacks, output_of

COMMITS = {"0.1.0": "ee0cbff", "0.2.0": "eaf9f39", "0.3.0": "e12e5ae", "0.4.0": "0d3fa1e", "0.5.0": "5e690a4",
           "0.5.1": "6a1c0be", "0.5.2": "ba2a215", "0.6.0": "8baf1c14", "0.7.0": "a31a9a95", "0.8.0": "322d84a6",
           "0.9.0": "740c7412", "0.10.0": "12f3ceda", "0.11.0": "16538bd1", "0.12.0": "9ebcc9f0", "0.13.0": "03fec2cd",
           "0.13.1": "393f882a", "0.13.2": "65dd29d1", "0.13.3": "cdbbe9bc", "0.14.0": "0938641c"}
PACKAGES = {"0.1.0": "libcurl4-openssl-dev"}  # beside those of today's version
# Their commands are built for CI. Older ones are left to tools/test --full and the weekly workflow.
RECENT = ("0.14.0",)


def each_of(*versions):
    """Parameters for a test, marked with the level at which each version is tried."""
    assert set(RECENT) <= set(versions), f"add {RECENT} to {versions}, or .ci/run leaves this test out"
    return [pytest.param(version, marks=pytest.mark.ci if version in RECENT else pytest.mark.full) for version in versions]


def since(first):
    """This release and the later ones. Don't compare versions as text: "0.10.0" sorts before "0.9.0"."""
    return list(COMMITS)[list(COMMITS).index(first):]


def sources(version):
    def unpack(directory):
        archive = subprocess.run(["git", "archive", COMMITS[version]], cwd=ROOT, capture_output=True, check=False)
        if archive.returncode != 0:
            lacks(f"commit {COMMITS[version]} of the project's history (git fetch --unshallow)")
        subprocess.run(["tar", "-x", "-C", directory], input=archive.stdout, check=True)

    return cached(f"sources-{version}", COMMITS[version], unpack)


def command(version):
    """Its libquorumlock.a is in the same directory."""
    def build(directory):
        if version in PACKAGES:
            output_of("bash", "-c", f"source tools/lib.sh && need_packages {PACKAGES[version]}", cwd=ROOT)
        # Without optimisation, clang compiles faster than gcc.
        compiler = ["-DCMAKE_CXX_COMPILER=clang++-22"] if shutil.which("clang++-22") else []
        with tempfile.TemporaryDirectory(dir=directory) as work:
            output_of("cmake", "-S", sources(version), "-B", work, "-G", "Ninja", "-DCMAKE_BUILD_TYPE=Debug",
                      "-DCMAKE_CXX_FLAGS_DEBUG=-O0 -w", *compiler,
                      *(f"-DQUORUMLOCK_{part}=OFF"
                        for part in ("WERROR", "TESTS", "BENCHMARKS", "EXAMPLES", "BINDINGS", "CCACHE")))
            output_of("nice", "-n5", "cmake", "--build", work, JOBS, "--target", "quorumlock_cli")
            for file in ("bin/quorumlock", "libquorumlock.a"):
                shutil.copy(f"{work}/{file}", directory)

    if "OLD_COMMANDS" in os.environ and (built := pathlib.Path(os.environ["OLD_COMMANDS"], f"quorumlock-{version}")).exists():
        return built.resolve()
    return cached(f"command-{version}", COMMITS[version], build) / "quorumlock"
