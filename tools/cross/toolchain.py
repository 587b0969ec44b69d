"""The targets, and their compilers. Zig brings clang, libc++ and each target's C library."""

import dataclasses
import functools
import re
import shlex
import shutil
import sys
from pathlib import Path

from cache import CACHE, Failed, cached, run

ZIG = "0.17.1"
GLIBC = "2.28"
LLVM = "19"  #: Of Debian's packages lld-N and llvm-N.
OLDEST_MACOS = "13.0"


@dataclasses.dataclass(frozen=True)
class Target:
    processor: str  #: As `uname -m` prints it.
    libc: str = ""  #: Only for Linux.
    system: str = "linux"

    def __str__(self) -> str:
        return f"{self.processor}-{self.libc or self.system}"

    @property
    def triple(self) -> str:
        if self.system == "windows":
            return f"{self.processor}-windows.win10-gnu"
        if self.system == "macos":
            return f"{self.processor}-macos.{OLDEST_MACOS}"
        return f"{self.processor}-linux-{'musl' if self.libc == 'musl' else f'gnu.{GLIBC}'}"

    @property
    def wheel_tag(self) -> str:
        if self.system != "linux":
            return {"windows": "win_amd64", "macos": f"macosx_{OLDEST_MACOS.replace('.', '_')}_arm64"}[self.system]
        standard = "musllinux_1_2" if self.libc == "musl" else f"manylinux_{GLIBC.replace('.', '_')}"
        return f"{standard}_{self.processor}"

    @property
    def node_platform(self) -> str:
        system = {"linux": "linux", "windows": "win32", "macos": "darwin"}[self.system]
        return "-".join(filter(None, (system, "x64" if self.processor == "x86_64" else "arm64", self.libc)))

    @property
    def dotnet_runtime(self) -> str:
        system = {"linux": "linux-musl" if self.libc == "musl" else "linux", "windows": "win", "macos": "osx"}[self.system]
        return f"{system}-{'x64' if self.processor == 'x86_64' else 'arm64'}"

    @property
    def java_platform(self) -> str:
        return f"{self.system}-{self.processor}{'-musl' if self.libc == 'musl' else ''}"

    def library(self, name: str) -> str:
        """The file name of a shared library."""
        return {"linux": f"lib{name}.so", "windows": f"{name}.dll", "macos": f"lib{name}.dylib"}[self.system]


TARGETS = [Target(processor, libc) for processor in ("x86_64", "aarch64") for libc in ("musl", "glibc")]
#: These get everything but the command.
WINDOWS, MACOS = Target("x86_64", system="windows"), Target("aarch64", system="macos")


def zig() -> Path:
    """The directory with the program `zig`, its libraries and their licences."""
    return cached("zig", ZIG, lambda to: run(sys.executable, "-m", "pip", "install", "--quiet", "--no-compile",
                                             "--target", to, f"ziglang=={ZIG}")) / "ziglang"


def write_tools(to: Path, target: Target, commands: dict[str, str], preamble: str = "") -> None:
    for name, command in commands.items():
        (to / name).write_text(f'#!/bin/sh\n{preamble}exec {command} "$@"\n')
        (to / name).chmod(0o755)
    system = {"linux": "Linux", "windows": "Windows", "macos": "Darwin"}[target.system]
    variables = {"cc": "C_COMPILER", "c++": "CXX_COMPILER", "ar": "AR", "ranlib": "RANLIB", "windres": "RC_COMPILER",
                 "install_name_tool": "INSTALL_NAME_TOOL"}
    lines = [f"set(CMAKE_SYSTEM_NAME {system})", f"set(CMAKE_SYSTEM_PROCESSOR {target.processor})"]
    lines += [f'set(CMAKE_{variables[name]} "{to / name}" CACHE FILEPATH "")' for name in commands]
    (to / "toolchain.cmake").write_text("\n".join(lines) + "\n")


@functools.cache
def tools(target: Target) -> Path:
    """A directory with cc, c++, ar, ranlib and toolchain.cmake for the target."""
    flags = f"-target {target.triple} -mcpu=baseline -g0 -fPIC -ffunction-sections -fdata-sections"
    commands = {"cc": f"cc {flags}", "c++": f"c++ {flags}", "ar": "ar", "ranlib": "ranlib"}
    program, objects = (shlex.quote(str(path)) for path in (zig() / "zig", CACHE / "zig-objects"))
    scripts = {name: f"{program} {command}" for name, command in commands.items()}
    if target.system == "windows":
        scripts["windres"] = "false"  # CMake wants to know it. Nothing has resources, so nothing calls it.
    if target.system == "macos":
        scripts["install_name_tool"] = "false"  # CMake wants to know it. Nothing is installed, so nothing calls it.
    preamble = f"export ZIG_GLOBAL_CACHE_DIR={objects} ZIG_LOCAL_CACHE_DIR={objects}\n"
    return cached(f"tools-{target}", (ZIG, commands), lambda to: write_tools(to, target, scripts, preamble))


def macos_linker() -> Path:
    """A program that links like `c++`, but with LLVM's linker. Zig's own has no list of exports, and exports all dependencies."""
    lld = shutil.which(f"ld64.lld-{LLVM}")
    if not lld:
        raise Failed(f"ld64.lld-{LLVM} is not installed: run apt-get install lld-{LLVM}")
    driver = [zig() / "zig", "clang", "-target", f"arm64-apple-macos{OLDEST_MACOS}", "-Qunused-arguments", "-nostdlib",
              "-fuse-ld=lld", f"--ld-path={lld}", "-Wl,-x"]
    system = zig() / "lib/libc/darwin/libSystem.tbd"
    unknown = r",\s+arm64e\.x1-\w+"

    def fill(to: Path) -> None:
        # Zig builds its runtime on demand, and names the archives when it links.
        (to / "probe.cpp").write_text(f"// {to.stat().st_mtime_ns}\nvoid probe() {{ throw 1; }}\n")
        said = run("sh", "-c", '"$0" -O3 -s -v -shared probe.cpp -o probe.dylib 2>&1', tools(MACOS) / "c++", cwd=to)
        *cxx, builtins = re.findall(r"(?<= )/.+?\.a(?= |$)", re.findall(r"(?m)^zig ld .*probe\.o( .*)", said)[0])
        # The builtins come last, so that memcpy() and the like are the system's.
        runtime = [shutil.copy(file, to) for file in (*cxx, system, builtins)]
        # This linker refuses the whole file for a processor that it does not know.
        (to / system.name).write_text(re.sub(unknown, "", system.read_text()))
        (to / "link").write_text(f'#!/bin/sh\nexec {shlex.join(map(str, driver))} "$@" {shlex.join(map(str, runtime))}\n')
        (to / "link").chmod(0o755)

    return cached("linker-macos", (tools(MACOS).name, driver, system, unknown), fill) / "link"
