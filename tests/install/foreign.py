"""What a user's program may bring: other libraries and compilers, from conda-forge and Debian. They stay in the cache."""

import shutil
import sys
from pathlib import Path

from cache import cached, run
from cross.debian import apt
from debian_files import unpack_from_debian_11
from project import lacks


def from_conda(package: str, version: str) -> Path:
    """A prefix with only this package."""
    def install(to: Path) -> None:
        if not shutil.which("micromamba"):
            lacks("micromamba")
        run("micromamba", "create", "--yes", "--quiet", "--no-deps", "--prefix", to / "prefix", "--override-channels",
            "--channel", "conda-forge", f"{package}={version}")

    return cached(f"only-{package}", version, install) / "prefix"


def from_debian(*packages: str) -> Path:
    """The directory usr of only these packages."""
    def unpack(to: Path) -> None:
        apt(run("dpkg", "--print-architecture").strip(), "apt-get", "download", *packages, cwd=to)
        for package in to.glob("*.deb"):
            run("dpkg-deb", "-x", package, to)
            package.unlink()

    return cached(f"only-{packages[0]}", packages, unpack) / "usr"


def static_openssl_1() -> Path:
    """A prefix with the archives of OpenSSL 1.1, which conda-forge's package lacks."""
    return cached("static-openssl", "1.1", lambda to: unpack_from_debian_11(to, "libssl-dev")) / "usr"


def static_hiredis_1() -> Path:
    """A prefix with libhiredis.a. Debian 12 and conda-forge have none of 1.x, but its makers' Python package has the sources."""
    def build(to: Path) -> None:
        run(sys.base_prefix + "/bin/python3", "-m", "pip", "download", "--no-deps", "--no-binary", "hiredis", "hiredis==3.5.0", cwd=to)
        run("tar", "-xf", next(to.glob("*.tar.gz")), "--strip-components=1", cwd=to)
        (to / "lib").mkdir()
        (to / "include").symlink_to("vendor")
        names = ("alloc", "async", "hiredis", "net", "read", "sds")
        run("cc", "-fPIC", "-c", *(f"vendor/hiredis/{name}.c" for name in names), cwd=to)
        run("ar", "rcs", "lib/libhiredis.a", *(f"{name}.o" for name in names), cwd=to)

    return cached("static-hiredis", "3.5.0", build)


def clang_with_libcxx(version: int) -> Path:
    """A clang++ that uses its own libc++. Both come from Debian. Only version 19 can link programs."""
    names = "clang-{0} libclang-cpp{0} libllvm{0} libclang-common-{0}-dev libc++-{0}-dev libc++abi-{0}-dev"
    usr = from_debian(*names.format(version).split(), "libc++1-19", "libc++abi1-19", "libunwind-19", "libunwind-19-dev")
    libraries = f"{usr}/lib/llvm-{version}/lib:{usr}/lib/llvm-19/lib:{next(usr.glob('lib/*-linux-*'))}"

    def wrap(to: Path) -> None:
        (to / "clang++").write_text(f"""#!/bin/sh
LD_LIBRARY_PATH={libraries} exec {usr}/lib/llvm-{version}/bin/clang++ --start-no-unused-arguments -stdlib=libc++ \\
    -L{usr}/lib/llvm-{version}/lib -Wl,--disable-new-dtags,-rpath,{libraries} --end-no-unused-arguments "$@"
""")
        (to / "clang++").chmod(0o755)

    return cached(f"clang-{version}", libraries, wrap) / "clang++"
