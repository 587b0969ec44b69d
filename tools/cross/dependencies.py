"""Builds static OpenSSL, libuv and hiredis for a target. Each function returns a prefix with include/ and lib/."""

import shutil
from collections.abc import Callable
from pathlib import Path

import debian
from cache import JOBS, cached, run
from toolchain import Target, tools

OPENSSL_OPTIONS = [
    "--openssldir=/etc/ssl", "--libdir=lib", "-O2",
    "-DOPENSSL_TLS_SECURITY_LEVEL=2",  # As in Debian.
    # The system's openssl.cnf is for the system's OpenSSL, and may name modules and options that this one lacks.
    "no-autoload-config",
    *(f"no-{part}" for part in (
        "shared module dso engine legacy deprecated apps docs tests makedepend filenames ui-console async comp "
        "thread-pool winstore "
        # Protocols and formats that a TLS client does not use.
        "cmp cms ct dgram dtls http nextprotoneg ocsp psk quic srp srtp ssl-trace ts "
        # DES stays: without it, a key that it encrypts would be reported as malformed.
        "argon2 aria bf blake2 camellia cast cmac dh dsa ec2m gost idea md4 mdc2 ocb rc2 rc4 rmd160 seed siphash siv "
        "slh-dsa sm2 sm3 sm4 whirlpool").split()),
]
# Debian's libuv asks for the policies of CMake 3.4, which CMake 4 lacks.
LIBUV_OPTIONS = ["-DCMAKE_BUILD_TYPE=None", "-DCMAKE_C_FLAGS=-O2 -s", "-DBUILD_TESTING=OFF", "-DCMAKE_POLICY_VERSION_MINIMUM=3.5"]
LIBUV_WINDOWS_LIBRARIES = ["psapi", "user32", "advapi32", "iphlpapi", "userenv", "ws2_32", "dbghelp", "ole32", "shell32"]
HIREDIS_FILES = ["alloc.c", "read.c", "sds.c"]  # We use only its parser.


def built(name: str, target: Target, options: list[str], build: Callable[[Path, Path, Path], None]) -> Path:
    source = debian.source(name)

    def fill(to: Path) -> None:
        for directory in ("work", "include", "lib/pkgconfig"):
            (to / directory).mkdir(parents=True)
        build(source.files, to / "work", to)
        shutil.rmtree(to / "work")

    return cached(f"{name}-{target}", (source.version, tools(target).name, options), fill)


def describe(prefix: Path, package: str, module: str, *libraries: str) -> None:
    version = debian.source(package).version.partition("-")[0]
    (prefix / f"lib/pkgconfig/{module}.pc").write_text(
        f"Name: {module}\nDescription: {module}\nVersion: {version}\n"
        f'Cflags: "-I{prefix}/include"\nLibs: "-L{prefix}/lib" -l{" -l".join(libraries)}\n')


def openssl(target: Target) -> Path:
    system = {"linux": f"linux-{target.processor}", "windows": "mingw64", "macos": "darwin64-arm64"}[target.system]
    options = list(OPENSSL_OPTIONS)
    if target.system == "windows":
        # Every user may create \etc\ssl on a drive, and could put a CA there.
        options[0] = "--openssldir=C:/Program Files/Common Files/SSL"
    if target.system == "macos":
        options.append("-DOPENSSL_NO_APPLE_CRYPTO_RANDOM")  # Zig has no CommonCrypto. OpenSSL then uses getentropy().

    def build(source: Path, work: Path, to: Path) -> None:
        programs = [f"{name.upper()}={tools(target) / name}" for name in ("cc", "ar", "ranlib")]
        run("perl", source / "Configure", system, "--prefix=/usr", *options, *programs, cwd=work)
        run("make", JOBS, "build_generated", cwd=work)
        run("make", JOBS, "libcrypto.a", "libssl.a", cwd=work)
        for headers in (source, work):
            shutil.copytree(headers / "include/openssl", to / "include/openssl", dirs_exist_ok=True)
        for library in ("libcrypto.a", "libssl.a"):
            shutil.copy(work / library, to / "lib")

    return built("openssl", target, options, build)


def libuv(target: Target) -> Path:
    def build(source: Path, work: Path, to: Path) -> None:
        run("cmake", "-S", source, "-B", work, "-G", "Ninja", "--toolchain", tools(target) / "toolchain.cmake",
            *LIBUV_OPTIONS)
        run("ninja", "-C", work, JOBS, "uv_a")
        shutil.copytree(source / "include", to / "include", dirs_exist_ok=True)
        shutil.copy(next(work.glob("libuv*.a")), to / "lib/libuv.a")
        describe(to, "libuv1", "libuv", "uv", *(LIBUV_WINDOWS_LIBRARIES if target.system == "windows" else []))

    return built("libuv1", target, LIBUV_OPTIONS, build)


def hiredis(target: Target) -> Path:
    def build(source: Path, work: Path, to: Path) -> None:
        for name in HIREDIS_FILES:
            run(tools(target) / "cc", "-O2", "-c", source / name, "-o", work / f"{name}.o")
        run(tools(target) / "ar", "rcs", to / "lib/libhiredis.a", *sorted(work.glob("*.o")))
        (to / "include/hiredis").mkdir()
        for header in source.glob("*.h"):
            shutil.copy(header, to / "include/hiredis")
        describe(to, "hiredis", "hiredis", "hiredis")

    return built("hiredis", target, HIREDIS_FILES, build)


def header_libraries() -> Path:
    """The machine's nlohmann-json and CLI11, away from the headers of its C library."""
    def copy(to: Path) -> None:
        for directory in ("include/nlohmann", "include/CLI", "share/cmake/nlohmann_json", "share/cmake/CLI11"):
            shutil.copytree(Path("/usr", directory), to / directory)

    return cached("headers", run("dpkg-query", "-W", "nlohmann-json3-dev", "libcli11-dev"), copy)
