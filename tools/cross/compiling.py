"""Compiles this project for a target."""

import hashlib
from pathlib import Path

import dependencies
from cache import JOBS, ROOT, run
from toolchain import Target, macos_linker, tools


def finding_dependencies(target: Target) -> tuple[list[str], dict[str, str]]:
    """The options and the environment with which CMake finds only the target's compiler and libraries."""
    openssl, libuv, hiredis = (make(target) for make in (dependencies.openssl, dependencies.libuv, dependencies.hiredis))
    options = {
        "CMAKE_TOOLCHAIN_FILE": tools(target) / "toolchain.cmake",
        "CMAKE_PREFIX_PATH": dependencies.header_libraries(),
        "OPENSSL_ROOT_DIR": openssl,
        "OPENSSL_USE_STATIC_LIBS": "ON",
        "QUORUMLOCK_STATIC_SSL": openssl / "lib/libssl.a",
        "QUORUMLOCK_STATIC_CRYPTO": openssl / "lib/libcrypto.a",
        "QUORUMLOCK_STATIC_UV": libuv / "lib/libuv.a",
        "QUORUMLOCK_STATIC_HIREDIS": hiredis / "lib/libhiredis.a",
    }
    return [f"-D{name}={value}" for name, value in options.items()], {
        "PKG_CONFIG_LIBDIR": f"{libuv}/lib/pkgconfig:{hiredis}/lib/pkgconfig", "PKG_CONFIG_PATH": "",
        "CFLAGS": "", "CXXFLAGS": "", "LDFLAGS": ""}


def compiled(target: Target, *cmake_targets: str) -> Path:
    """Returns the build directory."""
    options, only_ours = finding_dependencies(target)
    options += [f"-D{name}={value}" for name, value in {
        "CMAKE_BUILD_TYPE": "Release",
        # Also in CMake's probes: Zig builds its runtime once with symbols and once without. With musl, it links statically.
        "CMAKE_C_FLAGS": "-s",
        # Zig defines _WIN32_WINNT too, with another spelling of the same number.
        "CMAKE_CXX_FLAGS": "-s -Wno-macro-redefined" if target.system == "windows" else "-s",
        "QUORUMLOCK_TOOLS": "ON" if target.libc == "musl" else "OFF",
        "QUORUMLOCK_BINDINGS": "ON",
        # A test installs the static library for Windows. No other build sees the warnings of these systems.
        "QUORUMLOCK_INSTALL": "ON" if target.system == "windows" else "OFF",
        **({} if target.system == "linux" else {"QUORUMLOCK_WERROR": "ON"}),
        **{f"QUORUMLOCK_{part}": "OFF" for part in ("TESTS", "BENCHMARKS", "EXAMPLES")},
        "QUORUMLOCK_CCACHE": "OFF",  # Zig has a cache of its own.
        **({"QUORUMLOCK_MACOS_LINKER": macos_linker()} if target.system == "macos" else {}),
    }.items()]
    # CMake remembers what it has found, so other dependencies need another directory.
    build = ROOT / f"build/cross/{target}-{hashlib.sha256(repr(options).encode()).hexdigest()[:8]}"
    print(f"building {' and '.join(cmake_targets)} in {build}", flush=True)
    run("cmake", "-S", ROOT, "-B", build, "-G", "Ninja", *options,
        f"-DCMAKE_USER_MAKE_RULES_OVERRIDE={ROOT}/tools/cross/zig.cmake", cwd=None, **only_ours)
    run("ninja", "-C", build, JOBS, *cmake_targets, cwd=None, **only_ours)
    return build


def c_library(target: Target) -> Path:
    """The shared library with the C interface and all dependencies."""
    return compiled(target, "quorumlock_alone") / "bindings" / ("quorumlock.dll" if target.system == "windows" else "libquorumlock.so")
