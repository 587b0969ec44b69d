"""Writes the names, versions and licences of all that is linked into a package."""

import re
import shutil
from pathlib import Path

import debian
from cache import ROOT, run
from toolchain import ZIG, Target, zig

Part = tuple[str, str, str, Path]  #: Name, version, SPDX identifier, licence text.


def found(pattern: str, text: str) -> str:
    return str(re.findall(pattern, text)[0])


def from_source(name: str, package: str, spdx: str, text: str) -> Part:
    source = debian.source(package)
    return name, source.version, spdx, source.files / text


def from_headers(name: str, package: str, spdx: str) -> Part:
    return name, run("dpkg-query", "-W", "-f", "${Version}", package), spdx, Path("/usr/share/doc", package, "copyright")


def windows_parts() -> list[Part]:
    headers = (zig() / "lib/libc/include/any-windows-any/_mingw_mac.h").read_text()
    version = found(r"define __MINGW64_VERSION_MAJOR (\d+)", headers)
    return [("mingw-w64", version, "ZPL-2.1 AND MIT AND BSD-3-Clause", zig() / "lib/libc/mingw/COPYING")]


def parts() -> list[Part]:
    runtime = zig() / "lib"
    llvm = found(r"clang version (\S+)", run(zig() / "zig", "clang", "--version"))
    musl = found(r'"(.*)"', (runtime / "libc/musl/src/internal/version.h").read_text())
    report = ROOT / "tools/cli/report"
    uplot = found(r"\(v([\d.]+)\)", (report / "uPlot.iife.min.js").read_text())
    return [
        from_source("OpenSSL", "openssl", "Apache-2.0", "LICENSE.txt"),
        from_source("libuv", "libuv1", "MIT", "debian/copyright"),
        from_source("hiredis", "hiredis", "BSD-3-Clause", "COPYING"),
        from_headers("nlohmann-json", "nlohmann-json3-dev", "MIT"),
        *((name, llvm, "Apache-2.0 WITH LLVM-exception", runtime / name / "LICENSE.TXT")
          for name in ("libcxx", "libcxxabi", "libunwind")),
        ("zig-runtime", ZIG, "MIT", zig() / "LICENSE"),
        ("musl", musl, "MIT", runtime / "libc/musl/COPYRIGHT"),
        from_headers("CLI11", "libcli11-dev", "BSD-3-Clause"),
        ("uPlot", uplot, "MIT", report / "uPlot.LICENSE"),
    ]


def write(to: Path, targets: list[Target]) -> None:
    shutil.rmtree(to, ignore_errors=True)
    to.mkdir(parents=True)
    lines = ["These binaries contain the following. musl, CLI11 and uPlot are only in the command."]
    windows = windows_parts() if any(target.system == "windows" for target in targets) else []
    if windows:
        lines.append("mingw-w64 is only in the binaries for Windows.")
    lines.append("")
    for name, version, spdx, text in parts() + windows:
        shutil.copyfile(text, to / f"LICENSE.{name}")
        lines.append(f"{name} {version}: {spdx}")
    (to / "CONTENTS").write_text("\n".join(lines) + "\n")
