"""Installs the library in its several forms, and builds and runs programs against them."""

import dataclasses
import fcntl
import os
import subprocess
from pathlib import Path

from cache import JOBS
from project import BUILD, ROOT, output_of

PROGRAMS = Path(__file__).resolve().parent / "programs"
UNOPTIMISED = ("-G", "Ninja", "-DCMAKE_BUILD_TYPE=Debug", "-DCMAKE_CXX_FLAGS_DEBUG=-O0")
ONLY_THE_LIBRARY = tuple(f"-DQUORUMLOCK_{part}=OFF" for part in ("TESTS", "TOOLS", "BENCHMARKS", "EXAMPLES"))


@dataclasses.dataclass
class Installed:
    prefix: Path
    #: Where pkg-config finds dependencies other than the system's.
    dependencies: Path | None = None

    def flags(self, module: str, *kinds: str) -> list[str]:
        directory = next(self.prefix.glob("lib*/**/quorumlock.pc")).parent
        path = [directory, *([self.dependencies / "lib/pkgconfig"] if self.dependencies else [])]
        words = output_of("pkg-config", *kinds, module, env={**os.environ, "PKG_CONFIG_PATH": ":".join(map(str, path))}).split()
        return words + [f"-Wl,-rpath,{word[2:]}" for word in words if word.startswith("-L") and not word.startswith("-L/usr/")]


def install_the_build(prefix: Path) -> Installed:
    output_of("cmake", "--install", BUILD, "--prefix", prefix, "--component", "development")
    return Installed(prefix)


def build_and_install(name: str, *options: str, target: str = "all", dependencies: Path | None = None) -> Installed:
    """The directory stays, so that the next run compiles only what has changed."""
    build = ROOT / "build/linking" / name
    build.mkdir(parents=True, exist_ok=True)
    environment = {**os.environ, **({"PKG_CONFIG_PATH": str(dependencies / "lib/pkgconfig")} if dependencies else {})}
    with open(build / "lock", "w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        output_of("cmake", "-S", ROOT, "-B", build, *UNOPTIMISED, *ONLY_THE_LIBRARY, *options, env=environment)
        output_of("cmake", "--build", build, JOBS, "--target", target)
        output_of("cmake", "--install", build, "--prefix", build / "prefix")
    return Installed(build / "prefix", dependencies)


def cmake_project(directory: Path, text: str, *options: str) -> Path:
    """Configures a project with this CMakeLists.txt, and returns its build directory."""
    (directory / "CMakeLists.txt").write_text(f"cmake_minimum_required(VERSION 3.22)\n{text}\n")
    output_of("cmake", "-S", directory, "-B", directory / "out", *UNOPTIMISED, "-DCMAKE_EXPORT_COMPILE_COMMANDS=ON", *options)
    return directory / "out"


def attempt(*command: str | Path, **environment: str) -> subprocess.CompletedProcess[str]:
    """The command may fail. Its stdout has stderr too."""
    return subprocess.run(command, env={**os.environ, **environment}, text=True, check=False, timeout=300,
                          stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
