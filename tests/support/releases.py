"""The sources and the command of the last release, from the project's history. Each is made once, in the user's cache."""

import shutil
import subprocess
import tempfile

from cache import JOBS, cached
from project import ROOT, lacks, output_of

VERSION, COMMIT = "0.14.1", "8c17d305"


def sources():
    def unpack(directory):
        archive = subprocess.run(["git", "archive", COMMIT], cwd=ROOT, capture_output=True, check=False)
        if archive.returncode != 0:
            lacks(f"commit {COMMIT} of the project's history (git fetch --unshallow)")
        subprocess.run(["tar", "-x", "-C", directory], input=archive.stdout, check=True)

    return cached(f"sources-{VERSION}", COMMIT, unpack)


def command():
    """Its libquorumlock.a is in the same directory. The build takes minutes, so mark the test `full`."""
    def build(directory):
        # Without optimisation, clang compiles faster than gcc.
        compiler = ["-DCMAKE_CXX_COMPILER=clang++-22"] if shutil.which("clang++-22") else []
        with tempfile.TemporaryDirectory(dir=directory) as work:
            output_of("cmake", "-S", sources(), "-B", work, "-G", "Ninja", "-DCMAKE_BUILD_TYPE=Debug",
                      "-DCMAKE_CXX_FLAGS_DEBUG=-O0 -w", *compiler,
                      *(f"-DQUORUMLOCK_{part}=OFF"
                        for part in ("WERROR", "TESTS", "BENCHMARKS", "EXAMPLES", "BINDINGS", "CCACHE")))
            output_of("nice", "-n5", "cmake", "--build", work, JOBS, "--target", "quorumlock_cli")
            for file in ("bin/quorumlock", "libquorumlock.a"):
                shutil.copy(f"{work}/{file}", directory)

    return cached(f"command-{VERSION}", COMMIT, build) / "quorumlock"
