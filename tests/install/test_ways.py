"""Installs quorumlock in each documented way, in an empty directory, and takes a lock on real servers.

The packages come from $PKG (build/packages, which `tools/package --all` fills), and the sources from the last commit.
Unless $CMAKE_ARGS is set, nothing is optimised.
"""

import os
import pathlib
import platform
import re
import shlex
import shutil
import signal
import subprocess
import sys

import pytest
from project import ROOT, output_of

pytestmark = pytest.mark.full
HERE = pathlib.Path(__file__).resolve().parent
PACKAGES = pathlib.Path(os.environ.get("PKG") or ROOT / "build/packages").resolve()
VERSION = re.findall(r'VERSION_STRING "(.*)"', (ROOT / "include/quorumlock/version.h").read_text())[0]
CMAKE_ARGS = shlex.split(os.environ.get("CMAKE_ARGS", "-DCMAKE_CXX_FLAGS_RELEASE=-O0"))
ONLY_SHARED = {"CMAKE_ARGS": shlex.join([*CMAKE_ARGS, *(f"-DQUORUMLOCK_STATIC_{name}=OFF"
                                                        for name in ("UV", "HIREDIS", "SSL", "CRYPTO"))])}
DEB_LIBRARIES = ("libquorumlock-c1_*.deb", "libquorumlock-dev_*.deb")
PIP = (sys.executable, "-m", "pip", "--disable-pip-version-check", "--python", "venv/bin/python", "install")
NPM = ("npm", "install", "--no-audit", "--no-fund")

IN_PYTHON = """
import quorumlock
with quorumlock.connect() as locks, locks.acquire("installed") as lock:
    print(lock.fence)
"""
IN_NODE = """
require('quorumlock').connect().using('installed', (lock) => console.log(String(lock.fence)))
"""


@pytest.fixture(autouse=True)
def in_an_empty_directory(directory, servers, monkeypatch):
    monkeypatch.chdir(directory)
    monkeypatch.setenv("QUORUMLOCK_NODES", servers.nodes)
    monkeypatch.setenv("CMAKE_ARGS", shlex.join(CMAKE_ARGS))
    monkeypatch.setenv("CMAKE_BUILD_PARALLEL_LEVEL", os.environ.get("JOBS", "2"))


def run(*command: str | pathlib.Path, **environment: str) -> str:
    return output_of(*command, env={**os.environ, **environment}, stdin=subprocess.DEVNULL, timeout=1800)


def package(pattern: str) -> pathlib.Path:
    found = sorted(PACKAGES.glob(pattern))
    assert found, f"{PACKAGES} has no {pattern}: run tools/package --all"
    return found[0]


def clone() -> pathlib.Path:
    """A repository of one commit. It is not shallow, because pip's partial clone of a shallow one forks without end."""
    run("git", "init", "--quiet", "--initial-branch=main", "clone")
    run("git", "-C", ROOT, "archive", "--output", pathlib.Path("sources.tar").resolve(), "HEAD")
    run("tar", "-xf", "sources.tar", "-C", "clone")
    run("git", "-C", "clone", "add", "--force", ".")
    run("git", "-C", "clone", "-c", "user.name=test", "-c", "user.email=test@quorumlock.invalid",
        "commit", "--quiet", "--no-gpg-sign", "--message=Sources")
    return pathlib.Path("clone").resolve()


def check_lock(*command: str | pathlib.Path, **environment: str) -> None:
    """The command prints its fencing token. Only the servers can make it grow from one process to the next."""
    first, second = (int(run(*command, **environment)) for _ in range(2))
    assert 0 < first < second, (first, second)


def check_command(program: str | pathlib.Path) -> None:
    assert VERSION in run(program, "--version")
    check_lock(program, "run", "installed", "--", "sh", "-c", "echo $QUORUMLOCK_FENCE")
    job = "trap 'exit 7' TERM; echo started; for i in $(seq 600); do sleep 0.1; done"
    with subprocess.Popen([program, "run", "installed", "--", "sh", "-c", job], stdout=subprocess.PIPE) as holder:
        assert holder.stdout and holder.stdout.readline() == b"started\n"
        holder.send_signal(signal.SIGTERM)
        assert holder.wait(60) == 7, "the job did not get the signal"


def check_pip(*what: str | pathlib.Path, **environment: str) -> None:
    run(sys.executable, "-m", "venv", "--without-pip", "venv")
    run(*PIP, *what, **environment)
    shutil.rmtree("clone", ignore_errors=True)
    check_lock("venv/bin/python", "-c", IN_PYTHON)
    check_command("venv/bin/quorumlock")
    assert any(pathlib.Path("venv").glob(f"lib/*/site-packages/quorumlock-{VERSION}.dist-info/licenses/LICENSE.uPlot"))


def check_npm(*what: str | pathlib.Path, **environment: str) -> None:
    pathlib.Path("package.json").write_text("{}")
    run(*NPM, *what, **environment)
    if not pathlib.Path("node_modules/quorumlock").is_symlink():
        shutil.rmtree("clone", ignore_errors=True)
    pathlib.Path("app.js").write_text(IN_NODE)
    check_lock("node", "app.js")
    assert run("node", "-p", "require('quorumlock/package.json').version") == f"{VERSION}\n"


def check_cmake(*options: str) -> None:
    run("cmake", "-S", HERE / "cmake_project", "-B", "build", "-DCMAKE_BUILD_TYPE=Release", *CMAKE_ARGS, *options)
    run("cmake", "--build", "build")
    check_lock("build/take_lock")


def unpack(*patterns: str) -> pathlib.Path:
    for pattern in patterns:
        run("dpkg", "-x", package(pattern), "root")
    return pathlib.Path("root/usr").resolve()


def as_on_debian(usr: pathlib.Path) -> dict[str, str]:
    """An environment that finds the unpacked packages, and Debian's runtime libraries before those of our compiler."""
    libraries = f"lib/{run('dpkg-architecture', '--query', 'DEB_HOST_MULTIARCH').strip()}"
    return {"LD_LIBRARY_PATH": f"{usr}/{libraries}:/usr/{libraries}", "PKG_CONFIG_PATH": f"{usr}/{libraries}/pkgconfig"}


def test_wheel() -> None:
    check_pip("--no-index", "--only-binary=:all:", "--find-links", PACKAGES, "quorumlock")


def test_pip_git() -> None:
    check_pip(f"git+file://{clone()}")


def test_pip_subdirectory_with_shared_libraries() -> None:
    check_pip(clone() / "bindings/python", **ONLY_SHARED)
    assert "libhiredis.so" in run("objdump", "-p", "venv/bin/quorumlock")


def test_sdist() -> None:
    run(sys.executable, "-m", "venv", "--without-pip", "venv")
    run(*PIP, "build")
    run("venv/bin/python", "-m", "build", "--sdist", "--outdir", ".", clone())
    check_pip(f"./quorumlock-{VERSION}.tar.gz")


def test_npm_package() -> None:
    check_npm(package("quorumlock-[0-9]*.tgz"))


def test_npm_git() -> None:
    check_npm(f"git+file://{clone()}")


def test_npm_directory_with_shared_libraries() -> None:
    check_npm(clone(), **ONLY_SHARED)
    assert "libuv.so" in run("objdump", "-p", "clone/bindings/node/libquorumlock.node")


def test_bundle_and_bun() -> None:
    check_npm(package("quorumlock-[0-9]*.tgz"), "esbuild", "bun")
    check_lock("node_modules/.bin/bun", "app.js")
    run("node_modules/.bin/esbuild", "app.js", "--bundle", "--platform=node", "--loader:.node=copy", "--outdir=out")
    shutil.rmtree("node_modules/quorumlock")
    check_lock("node", "out/app.js")
    check_lock("node_modules/.bin/bun", "out/app.js")


def test_missing_system_packages() -> None:
    sources = clone()
    run(sys.executable, "-m", "venv", "--without-pip", "venv")
    pathlib.Path("package.json").write_text("{}")
    for command in (PIP, NPM):
        ended = subprocess.run([*command, sources], env={**os.environ, "PKG_CONFIG_LIBDIR": os.getcwd()},
                               text=True, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, check=False)
        assert ended.returncode != 0 and "Run: apt-get install libuv1-dev libhiredis-dev\n" in ended.stdout, ended.stdout


def test_headers_of_an_older_node() -> None:
    sources = clone()
    (headers := pathlib.Path("headers").resolve()).mkdir()
    (headers / "node_api.h").touch()
    (headers / "node_version.h").write_text("#define NODE_MAJOR_VERSION 24\n")
    pathlib.Path("package.json").write_text("{}")
    ended = subprocess.run([*NPM, sources], env={**os.environ, "NODE_HEADERS": str(headers)},
                           text=True, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, check=False)
    assert ended.returncode != 0 and "without the headers of Node.js 26 or newer" in ended.stdout, ended.stdout


def test_deb_command() -> None:
    usr = unpack("quorumlock_*.deb")
    check_command(usr / "bin/quorumlock")
    assert VERSION in run(usr / "bin/quorumlock", "--version", **as_on_debian(usr))
    assert "libuv1" in run("dpkg-deb", "--field", package("quorumlock_*.deb"), "Depends")
    for part in "CLI11", "hiredis", "gcc-runtime":
        assert (usr / f"share/doc/quorumlock/LICENSE.{part}").exists()


def test_deb_find_package() -> None:
    check_cmake(f"-DCMAKE_PREFIX_PATH={unpack(*DEB_LIBRARIES)}")


def test_deb_pkg_config() -> None:
    flags = run("pkg-config", "--cflags", "--libs", "quorumlock", **as_on_debian(unpack(*DEB_LIBRARIES))).split()
    run("c++", "-std=c++20", HERE / "cmake_project/take_lock.cpp", *flags, "-o", "take_lock")
    check_lock("./take_lock")


def test_deb_c_programs_need_only_debians_compiler_and_runtime() -> None:
    usr = unpack(*DEB_LIBRARIES)
    debian = as_on_debian(usr)
    flags = run("pkg-config", "--cflags", "--libs", "quorumlock-c", **debian).split()
    run("/usr/bin/cc", HERE / "programs/cancelled.c", *flags, "-o", "cancelled", **debian)
    assert run("./cancelled", **debian) == "cancelled\n"
    assert "libstdc++" not in run("ldd", "./cancelled", **debian)

    pathlib.Path("CMakeLists.txt").write_text(f"""
        cmake_minimum_required(VERSION 3.22)
        project(user C)
        find_package(quorumlock REQUIRED)
        add_executable(in_c "{ROOT}/examples/in_c.c")
        target_link_libraries(in_c PRIVATE quorumlock::c)""")
    run("cmake", "-B", "build", f"-DCMAKE_PREFIX_PATH={usr}", CC="/usr/bin/cc")
    run("cmake", "--build", "build")
    assert "shipping with fencing token" in run("build/in_c", **debian)


def test_deb_c_library_installs_beside_the_library_package_of_0_14() -> None:
    """That package has both libraries. C++ programs that were linked with it still need theirs."""
    (ours,) = unpack(DEB_LIBRARIES[0]).glob("lib/*/libquorumlock-c.so.1")
    for_c = ours.relative_to(pathlib.Path("root").resolve())
    for_cxx = for_c.with_name("libquorumlock.so.0.14")
    architecture = run("dpkg", "--print-architecture").strip()
    control = f"Package: libquorumlock0.14\nVersion: 0.14.1-1\nArchitecture: {architecture}\nMaintainer: test\nDescription: test\n"
    for path, text in {for_c: "old", for_cxx: "old", "DEBIAN/control": control}.items():
        pathlib.Path("old", path).parent.mkdir(parents=True, exist_ok=True)
        pathlib.Path("old", path).write_text(text)
    run("dpkg-deb", "--build", "old", "old.deb")
    system = pathlib.Path("system").resolve()
    (system / "var/lib/dpkg").mkdir(parents=True)
    for file in "old.deb", package(DEB_LIBRARIES[0]):
        run("dpkg", f"--root={system}", "--log=dpkg.log", "--force-not-root,bad-path,depends", "--install", file)
    assert ((system / for_c).read_bytes(), (system / for_cxx).read_text()) == (ours.read_bytes(), "old")


def test_static_binary() -> None:
    run("tar", "-xf", package(f"quorumlock-*-linux-{platform.machine()}.tar.gz"))
    (program,) = (path.resolve() for path in pathlib.Path().rglob("quorumlock") if path.is_file())
    assert "NEEDED" not in run("objdump", "-p", program)
    check_command(program)


def test_fetch_content() -> None:
    check_cmake(f"-DCLONE={clone()}")
