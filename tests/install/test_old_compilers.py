"""A compiler or a libstdc++ that is too old gets one error that says what to do."""

import re
import shutil
from pathlib import Path

import pytest
from linking import attempt, install_the_build
from project import ROOT, lacks, output_of

pytestmark = pytest.mark.ci
TAKE_LOCK = ROOT / "tests/install/cmake_project/take_lock.cpp"


@pytest.fixture
def include(tmp_path):
    return install_the_build(tmp_path / "prefix").prefix / "include"


@pytest.fixture(params=["gcc", "clang"])
def with_libstdcxx_12(request):
    """The words that start a compiler with the libstdc++ of Debian 12."""
    for program in "g++-12", "clang++-22":
        if not shutil.which(program):
            lacks(program)
    directory = Path(output_of("g++-12", "-print-libgcc-file-name")).parent
    return {"gcc": ["g++-12"], "clang": ["clang++-22", f"--gcc-install-dir={directory}"]}[request.param]


def errors_of(*command):
    return re.findall(r"error: (.*)", attempt(*command, "-std=c++20", "-fsyntax-only").stdout)


def test_a_program_with_libstdcxx_12_is_refused(with_libstdcxx_12, include):
    for headers in include, ROOT / "include":
        (error,) = errors_of(*with_libstdcxx_12, "-isystem", headers, TAKE_LOCK)
        assert re.search(r"quorumlock was built with the libstdc\+\+ of gcc \d+, and this file uses that of gcc 12", error)


def test_each_header_with_a_stop_token_refuses(include):
    if not shutil.which("g++-12"):
        lacks("g++-12")
    headers = [header for header in include.glob("quorumlock/*.h") if "<stop_token>" in header.read_text()]
    assert headers
    for header in headers:
        assert "quorumlock was built" in output_of("g++-12", "-std=c++20", f"-I{include}", "-E", "-xc++", header), header


def test_the_c_interface_needs_no_new_compiler(with_libstdcxx_12, include):
    assert errors_of(*with_libstdcxx_12, f"-I{include}", ROOT / "examples/in_cxx17.cpp") == []


def test_a_library_from_a_newer_gcc_refuses_this_one(include):
    header = include / "quorumlock/detail/built_with.h"
    ours = int(output_of("c++", "-dumpversion").partition(".")[0])
    assert f"LIBSTDCXX {ours}\n" in header.read_text() and "WITH_LIBCXX 0\n" in header.read_text()
    header.write_text(header.read_text().replace(f"LIBSTDCXX {ours}", f"LIBSTDCXX {ours + 1}"))
    (error,) = errors_of("c++", f"-I{include}", TAKE_LOCK)
    assert f"of gcc {ours + 1}, and this file uses that of gcc {ours}" in error


def test_cmake_does_not_build_with_libstdcxx_12(with_libstdcxx_12, tmp_path):
    compiler, *flags = with_libstdcxx_12
    said = attempt("cmake", "-S", ROOT, "-B", tmp_path, f"-DCMAKE_CXX_COMPILER={compiler}", f"-DCMAKE_CXX_FLAGS={' '.join(flags)}").stdout
    assert said.count("CMake Error") == 1 and "gcc 16 or newer" in said, said
