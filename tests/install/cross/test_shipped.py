"""The formats of the shipped binaries, and the checker that reads them."""

import tarfile
from pathlib import Path

import pytest
import shipped
from cache import run
from conftest import PACKAGES
from toolchain import MACOS, WINDOWS, Target, macos_linker, tools

LINUX = Target("x86_64", "glibc")
OPENSSL = shipped.PINNED["OpenSSL"].partition("-")[0]


def test_all_packages_pass(capsys: pytest.CaptureFixture[str]) -> None:
    assert shipped.main(["--portable", str(PACKAGES)]) == 0
    assert f"OpenSSL {OPENSSL}" in capsys.readouterr().out


def faults(to: Path, target: Target, *options: str | Path, code: str = "", lacks: int = 0, contains: str = OPENSSL,
           lists: dict[str, str] = shipped.PINNED, named_for: str = "") -> str:
    """What the checker finds in an archive with a small library that has the names of the C interface."""
    name = target.library("quorumlock")
    functions = [f'const char* {each}(void) {{ return "{contains}"; }}' for each in shipped.C_FUNCTIONS[lacks:]]
    lines = [*functions, code]
    if target == WINDOWS:  # If nothing is marked, the linker also exports the start-up code.
        lines = ["#pragma clang attribute push(__attribute__((dllexport)), apply_to=function)", *lines, "#pragma clang attribute pop"]
    (to / "library.c").write_text("\n".join([*lines, ""]))
    run(tools(target) / "cc", "-O2", "-c", "library.c", "-o", "library.o", cwd=to)
    own_name = {"linux": [f"-Wl,-soname,{name}"], "windows": [], "macos": [f"-Wl,-install_name,@rpath/{name}"]}[target.system]
    linker = [macos_linker(), "-Wl,-dead_strip"] if target == MACOS else [tools(target) / "cc", "-O2", "-s"]
    run(*linker, "-shared", "library.o", "-o", name, *own_name, *options, cwd=to)
    (to / "CONTENTS").write_text("".join(f"{part} {version}: MIT\n" for part, version in lists.items()))
    package = to / f"quorumlock-{named_for or target.processor}.tar.gz"
    with tarfile.open(package, "w:gz") as archive:
        archive.add(to / name, name)
        archive.add(to / "CONTENTS", "licenses/CONTENTS")
    return "\n".join(shipped.check(package, portable=True)[0])


@pytest.mark.parametrize("system", [LINUX, WINDOWS, MACOS], ids=str)
def test_the_checker_reads_each_format(tmp_path: Path, system: Target) -> None:
    assert faults(tmp_path, system) == ""
    assert "foreign symbols, such as SSL_new" in faults(tmp_path, system, code="void SSL_new(void) {}")
    assert f"does not export {shipped.C_FUNCTIONS[0]}" in faults(tmp_path, system, lacks=1)
    assert f"does not contain OpenSSL {OPENSSL}" in faults(tmp_path, system, contains="3.0.19")
    assert "has OpenSSL 3.0.19 instead of" in faults(tmp_path, system, contains="3.0.19", lists={**shipped.PINNED, "OpenSSL": "3.0.19"})
    assert "another processor" in faults(tmp_path, system, named_for="x86_64" if system == MACOS else "aarch64")


@pytest.mark.parametrize(("code", "fault"), [
    ("void* f() { return new int; }", "needs libstdc++.so.6"),
    ("float f(__bf16* a, __bf16 b) { return *a /= b; }", "needs the libgcc of gcc 13")])
def test_the_checker_finds_the_runtime_of_our_compiler(tmp_path: Path, code: str, fault: str) -> None:
    (tmp_path / "library.cpp").write_text(code)
    run("c++", "-shared", "-fPIC", "library.cpp", "-o", "library.so", cwd=tmp_path)
    assert fault in shipped.faults(shipped.Binary(tmp_path / "library.so", "ELF"), "", portable=False)


@pytest.mark.parametrize(("system", "option", "code", "fault"), [
    (MACOS, "-Wl,-install_name,/build/libquorumlock.so", "", "calls itself /build/libquorumlock.so"),
    (MACOS, "-Wl,-rpath,/build", "", "looks for libraries in /build"),
    (MACOS, "-Wl,-no_adhoc_codesign", "", "is not signed"),
    (MACOS, "-Wl,-undefined,dynamic_lookup", "void uv_run(void); void f(void) { uv_run(); }", "expects uv_run from its host"),
    (LINUX, "-Wl,-soname,libother.so", "", "calls itself libother.so"),
    (LINUX, "-Wl,-rpath,/build", "", "looks for libraries in /build"),
    (WINDOWS, "-lwinmm", "int timeGetTime(void); int f(void) { return timeGetTime(); }", "needs WINMM.dll"),
], ids=str)
def test_the_checker_finds(tmp_path: Path, system: Target, option: str, code: str, fault: str) -> None:
    assert fault in faults(tmp_path, system, option, code=code)
