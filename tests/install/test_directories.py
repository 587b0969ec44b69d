"""A packager chooses the install directories, and a project installs its own copy of quorumlock."""

import os
import shlex
import shutil

import pytest
from cache import JOBS
from linking import ONLY_THE_LIBRARY, UNOPTIMISED, cmake_project
from project import ROOT, output_of

pytestmark = [pytest.mark.ci, pytest.mark.full_weekly]
MODULES = ("quorumlock", "quorumlock-c")
IN_CPP, IN_C = ROOT / "examples/basic.cpp", ROOT / "examples/guides/hello.c"


def flags(libdir, module):
    environment = {**os.environ, "PKG_CONFIG_PATH": str(libdir / "pkgconfig")}
    return shlex.split(output_of("pkg-config", "--cflags", "--libs", module, env=environment))


def check_lock(program, servers):
    assert "fencing token" in output_of(program, env={**os.environ, "QUORUMLOCK_NODES": servers.nodes})


def test_pkg_config_names_absolute_and_relative_directories(directory):
    prefix, build = directory / "prefix", directory / "build"
    libraries, headers = directory / "the libraries", directory / "the headers"
    for libdir, includedir, root in [(libraries, headers, prefix), (libraries, "include", prefix), ("lib", headers, prefix),
                                     ("lib/deeper", "include", directory / "moved")]:
        output_of("cmake", "-S", ROOT, "-B", build, *UNOPTIMISED, *ONLY_THE_LIBRARY, f"-DCMAKE_INSTALL_PREFIX={prefix}",
                  f"-DCMAKE_INSTALL_LIBDIR:PATH={libdir}", f"-DCMAKE_INSTALL_INCLUDEDIR:PATH={includedir}")
        (root / libdir / "pkgconfig").mkdir(parents=True, exist_ok=True)
        for module in MODULES:
            shutil.copy(build / f"{module}.pc", root / libdir / "pkgconfig")
            found = {word[:2] + os.path.normpath(word[2:]) for word in flags(root / libdir, module)}
            assert {f"-I{root / includedir}", f"-L{root / libdir}"} <= found


def test_cmake_says_how_to_install_a_shared_copy(directory):
    (directory / "CMakeLists.txt").write_text(f"""
        cmake_minimum_required(VERSION 3.22)
        project(app CXX)
        add_subdirectory("{ROOT}" quorumlock)""")
    for shared, installs in [(False, False), (True, False), (True, True)]:
        printed = output_of("cmake", "-B", "out", *UNOPTIMISED, f"-DBUILD_SHARED_LIBS={shared}", f"-DQUORUMLOCK_INSTALL={installs}",
                            cwd=directory)
        assert ("set(QUORUMLOCK_INSTALL ON)" in printed) == (shared and not installs)


@pytest.mark.full
def test_programs_link_a_library_in_absolute_directories(directory, servers):
    build, libdir = directory / "build", directory / "LIBDIR"
    output_of("cmake", "-S", ROOT, "-B", build, *UNOPTIMISED, *ONLY_THE_LIBRARY, "-DBUILD_SHARED_LIBS=ON",
              *(f"-DCMAKE_INSTALL_{name}={directory / name}" for name in ("PREFIX", "LIBDIR", "INCLUDEDIR", "DOCDIR")))
    output_of("cmake", "--build", build, JOBS)
    output_of("cmake", "--install", build)
    shutil.rmtree(build)
    assert not (directory / "PREFIX").exists()

    for module, compiler in zip(MODULES, [("c++", "-std=c++20", IN_CPP), ("cc", IN_C)], strict=False):
        output_of(*compiler, *flags(libdir, module), f"-Wl,-rpath,{libdir}", "-o", directory / module)
        check_lock(directory / module, servers)
    out = cmake_project(directory, f"""
        project(app C CXX)
        find_package(quorumlock REQUIRED)
        add_executable(in_cpp {IN_CPP})
        target_link_libraries(in_cpp PRIVATE quorumlock::quorumlock)
        add_executable(in_c {IN_C})
        target_link_libraries(in_c PRIVATE quorumlock::c)""", f"-Dquorumlock_DIR={libdir}/cmake/quorumlock")
    output_of("cmake", "--build", out, JOBS)
    check_lock(out / "in_cpp", servers)
    check_lock(out / "in_c", servers)


@pytest.mark.full
@pytest.mark.parametrize("shared", ["OFF", "ON"])
def test_a_project_with_fetch_content_installs_itself(shared, directory, servers):
    team, prefix = directory / "team", directory / "prefix"
    team.mkdir()
    (team / "LICENSE").write_text("the team's license")
    (team / "teamConfig.cmake").write_text("""
        include(CMakeFindDependencyMacro)
        find_dependency(quorumlock)
        include(${CMAKE_CURRENT_LIST_DIR}/team.cmake)""")
    (directory / "main.cpp").write_text("int work();\nint main() { return work(); }\n")
    (team / "work.cpp").write_text("""
        #include <quorumlock/lock_service.h>
        #include <iostream>
        int work() {
            auto locks = quorumlock::LockService::open().value();
            std::cout << "fencing token " << locks.acquire("team", {.wait = std::chrono::minutes(1)}).get().value().fence();
            return 0;
        }""")
    build = cmake_project(team, f"""
        project(team CXX)
        include(GNUInstallDirs)
        install(FILES LICENSE DESTINATION ${{CMAKE_INSTALL_DOCDIR}})
        include(FetchContent)
        FetchContent_Declare(quorumlock SOURCE_DIR {ROOT})
        set(QUORUMLOCK_INSTALL ON)
        FetchContent_MakeAvailable(quorumlock)
        add_library(team work.cpp)
        target_link_libraries(team PRIVATE quorumlock::quorumlock)
        add_executable(tool ../main.cpp)
        target_link_libraries(tool PRIVATE team)
        install(TARGETS team tool EXPORT team)
        install(EXPORT team DESTINATION lib/cmake/team)
        install(FILES teamConfig.cmake DESTINATION lib/cmake/team)""",
        f"-DBUILD_SHARED_LIBS={shared}", "-DCMAKE_INSTALL_LIBDIR=lib", f"-DCMAKE_INSTALL_RPATH={prefix}/lib")
    output_of("cmake", "--build", build, JOBS)
    output_of("cmake", "--install", build, "--prefix", prefix)
    shutil.rmtree(team)
    check_lock(prefix / "bin/tool", servers)
    assert (prefix / "share/doc/team/LICENSE").read_text() == "the team's license"
    assert (prefix / "share/doc/quorumlock/LICENSE").read_text() == (ROOT / "LICENSE").read_text()

    out = cmake_project(directory, """
        project(app CXX)
        find_package(team REQUIRED)
        add_executable(app main.cpp)
        target_link_libraries(app PRIVATE team)""", f"-DCMAKE_PREFIX_PATH={prefix}")
    output_of("cmake", "--build", out, JOBS)
    check_lock(out / "app", servers)
