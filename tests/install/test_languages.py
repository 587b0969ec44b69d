"""Programs in C, in older C++, and with libc++."""

import json
import re
from pathlib import Path

import pytest
from cache import JOBS, cached
from foreign import clang_with_libcxx, from_conda
from linking import UNOPTIMISED, Installed, attempt, build_and_install, cmake_project, install_the_build
from project import ROOT, output_of
from redis_servers import Servers

pytestmark = pytest.mark.ci
TAKE_LOCK = ROOT / "tests/install/cmake_project/take_lock.cpp"
RAII = ROOT / "examples/in_cxx17.cpp"


@pytest.fixture(scope="module")
def installed(tmp_path_factory: pytest.TempPathFactory) -> Installed:
    return install_the_build(tmp_path_factory.mktemp("prefix"))


def standards(build: Path) -> dict[str, list[str]]:
    """The options -std= of each target."""
    commands = [entry["command"] for entry in json.loads((build / "compile_commands.json").read_text())]
    return {re.findall(r"CMakeFiles/(\w+)\.dir", command)[0]: re.findall(r"-std=\w+\+\+(\d+)", command) for command in commands}


def test_the_c_target_leaves_the_standard_alone(installed: Installed, servers: Servers, directory: Path) -> None:
    build = cmake_project(directory, f"""
        project(app CXX)
        find_package(quorumlock REQUIRED)
        link_libraries(quorumlock::c)
        foreach(name IN ITEMS unset property feature option)
            add_executable(${{name}} {RAII})
        endforeach()
        set_target_properties(property PROPERTIES CXX_STANDARD 17 CXX_EXTENSIONS OFF)
        target_compile_options(property PRIVATE -Wall -Wextra -Wpedantic -Werror)
        target_link_options(property PRIVATE -static-libstdc++)
        target_compile_features(feature PRIVATE cxx_std_17)
        target_compile_options(option PRIVATE -std=c++14)""", f"-DCMAKE_PREFIX_PATH={installed.prefix}")
    found = standards(build)
    assert set(found.pop("feature")) <= {"17"}
    assert found == {"unset": [], "property": ["17"], "option": ["14"]}
    output_of("cmake", "--build", build, "--target", "property")
    assert "libstdc++" not in output_of("objdump", "-p", build / "property")
    # Its second acquire succeeds only if the first lock was released.
    assert attempt(build / "property", QUORUMLOCK_NODES=servers.nodes).stdout.count("shipping\n") == 2
    assert servers.command("EXISTS", "orders:42") == [0, 0, 0]


def errors_of(*command: str | Path) -> list[str]:
    return re.findall(r"error: (.*)", attempt(*command, "-std=c++20", "-fsyntax-only").stdout)


@pytest.mark.full
def test_versions_of_libcxx(installed: Installed) -> None:
    program = (f"-I{ROOT}/include", TAKE_LOCK)
    assert errors_of(clang_with_libcxx(22), *program) == []
    for headers in [], ["-nostdinc++", f"-isystem{from_conda('libcxx-devel', '18')}/include/c++/v1"]:
        (error,) = errors_of(clang_with_libcxx(19), *headers, *program)
        assert "add the option -fexperimental-library" in error
        assert errors_of(clang_with_libcxx(19), *headers, "-fexperimental-library", *program) == []
    (error,) = errors_of(clang_with_libcxx(22), f"-I{installed.prefix}/include", TAKE_LOCK)
    assert "was built with libstdc++" in error


@pytest.fixture(scope="module")
def with_libcxx() -> Installed:
    """The library and the conformance tests, with libc++ 19 and no option for it."""
    compiler = f"-DCMAKE_CXX_COMPILER={clang_with_libcxx(19)}"

    def build_googletest(to: Path) -> None:
        output_of("cmake", "-S", "/usr/src/googletest", "-B", to / "build", *UNOPTIMISED, compiler, f"-DCMAKE_INSTALL_PREFIX={to}")
        output_of("cmake", "--build", to / "build", JOBS, "--target", "install")

    googletest = cached("googletest", compiler, build_googletest)
    return build_and_install("libcxx", compiler, f"-DCMAKE_PREFIX_PATH={googletest}", "-DQUORUMLOCK_TESTS=ON",
                             "-DQUORUMLOCK_WERROR=ON", target="conformance_tests")


@pytest.mark.full
def test_conformance_with_libcxx(with_libcxx: Installed) -> None:
    program = with_libcxx.prefix.parent / "bin/conformance_tests"
    assert "libstdc++" not in output_of("objdump", "-p", program)
    print(output_of(program, "--gtest_brief=1", "--gtest_filter=-Full*:*Dapr*:*dapr*"))


@pytest.mark.full
def test_programs_with_libcxx(with_libcxx: Installed, servers: Servers, directory: Path) -> None:
    build = cmake_project(directory, f"""
        project(app CXX)
        find_package(quorumlock REQUIRED)
        add_executable(app {TAKE_LOCK})
        target_link_libraries(app PRIVATE quorumlock::quorumlock)""",
                          f"-DCMAKE_PREFIX_PATH={with_libcxx.prefix}", f"-DCMAKE_CXX_COMPILER={clang_with_libcxx(19)}")
    output_of("cmake", "--build", build)
    output_of(clang_with_libcxx(19), "-std=c++20", TAKE_LOCK, *with_libcxx.flags("quorumlock", "--cflags", "--libs"),
              "-o", directory / "app")
    for program in build / "app", directory / "app":
        ended = attempt(program, QUORUMLOCK_NODES=servers.nodes)
        assert ended.returncode == 0, ended.stdout
    assert "was built with libc++" in attempt("c++", "-std=c++20", "-E", "-o/dev/null", TAKE_LOCK,
                                              f"-I{with_libcxx.prefix}/include").stdout
