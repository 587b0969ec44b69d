"""How examples/grpc finds gRPC. pkg-config can take many minutes for a current version, so it is the last choice."""

import os
import shutil

import pytest
from cache import JOBS
from linking import UNOPTIMISED, attempt, install_the_build
from project import ROOT, lacks, output_of

pytestmark = [pytest.mark.ci, pytest.mark.weekly]


@pytest.fixture
def installed(tmp_path):
    if not shutil.which("grpc_cpp_plugin"):
        lacks("gRPC: see examples/README.md")
    return f"-DCMAKE_PREFIX_PATH={install_the_build(tmp_path / 'prefix').prefix}"


def asks_pkg_config_for_grpc(source, directory, *options):
    spy = directory / "pkg-config"
    spy.write_text('#!/bin/sh\necho "$*" >>"$0.log"\nexec pkg-config "$@"\n')
    spy.chmod(0o755)
    output_of("cmake", "-S", source, "-B", directory / "build", *UNOPTIMISED, *options, env={**os.environ, "PKG_CONFIG": str(spy)})
    return "grpc++" in spy.with_suffix(".log").read_text()


def test_our_own_build_does_not_look_for_grpc(tmp_path):
    assert not asks_pkg_config_for_grpc(ROOT, tmp_path, "-DQUORUMLOCK_TESTS=OFF", "-DQUORUMLOCK_EXAMPLES=ON")


def test_the_example_prefers_the_cmake_files_of_grpc(tmp_path, installed):
    assert not asks_pkg_config_for_grpc(ROOT / "examples/grpc", tmp_path, installed)


def test_without_them_it_builds_with_pkg_config(tmp_path, installed):
    assert asks_pkg_config_for_grpc(ROOT / "examples/grpc", tmp_path, installed, "-DCMAKE_DISABLE_FIND_PACKAGE_gRPC=ON",
                                    "-DCMAKE_CXX_FLAGS=-Wall -Wextra -Wshadow")
    printed = output_of("cmake", "--build", tmp_path / "build", JOBS)
    assert not [line for line in printed.splitlines() if "server.cpp:" in line and "warning:" in line]
    ended = attempt(tmp_path / "build/grpc_server", QUORUMLOCK_NODES="")
    assert ended.returncode == 1 and "QUORUMLOCK_NODES" in ended.stdout, ended.stdout
