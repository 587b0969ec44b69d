"""The targets, and the compiler for them: Zig brings clang, libc++ and each target's C library."""

from __future__ import annotations

import dataclasses
import shlex
import sys
from pathlib import Path

from cache import CACHE, cached, run

ZIG = "0.15.2"
GLIBC = "2.28"


@dataclasses.dataclass(frozen=True)
class Target:
    processor: str  #: As `uname -m` prints it.
    libc: str

    def __str__(self) -> str:
        return f"{self.processor}-{self.libc}"

    @property
    def triple(self) -> str:
        return f"{self.processor}-linux-{'musl' if self.libc == 'musl' else f'gnu.{GLIBC}'}"

    @property
    def wheel_tag(self) -> str:
        standard = "musllinux_1_2" if self.libc == "musl" else f"manylinux_{GLIBC.replace('.', '_')}"
        return f"{standard}_{self.processor}"

    @property
    def node_platform(self) -> str:
        return f"linux-{'x64' if self.processor == 'x86_64' else 'arm64'}-{self.libc}"


TARGETS = [Target(processor, libc) for processor in ("x86_64", "aarch64") for libc in ("musl", "glibc")]


def zig() -> Path:
    """The directory with the program `zig`, its libraries and their licences."""
    return cached("zig", ZIG, lambda to: run(sys.executable, "-m", "pip", "install", "--quiet", "--no-compile",
                                             "--target", to, f"ziglang=={ZIG}")) / "ziglang"


def tools(target: Target) -> Path:
    """A directory with cc, c++, ar, ranlib and toolchain.cmake for the target."""
    flags = f"-target {target.triple} -mcpu=baseline -g0 -fPIC -ffunction-sections -fdata-sections"
    commands = {"cc": f"cc {flags}", "c++": f"c++ {flags}", "ar": "ar", "ranlib": "ranlib"}
    variables = {"C_COMPILER": "cc", "CXX_COMPILER": "c++", "AR": "ar", "RANLIB": "ranlib"}
    program, objects = (shlex.quote(str(path)) for path in (zig() / "zig", CACHE / "zig-objects"))

    def write(to: Path) -> None:
        for name, command in commands.items():
            (to / name).write_text(f"#!/bin/sh\nexport ZIG_GLOBAL_CACHE_DIR={objects} ZIG_LOCAL_CACHE_DIR={objects}\n"
                                   f'exec {program} {command} "$@"\n')
            (to / name).chmod(0o755)
        lines = ["set(CMAKE_SYSTEM_NAME Linux)", f"set(CMAKE_SYSTEM_PROCESSOR {target.processor})"]
        lines += [f'set(CMAKE_{variable} "{to / name}" CACHE FILEPATH "")' for variable, name in variables.items()]
        (to / "toolchain.cmake").write_text("\n".join(lines) + "\n")

    return cached(f"tools-{target}", (ZIG, commands), write)
