"""examples/grpc builds against an installed quorumlock, and a missing or broken gRPC stops no other build."""

import os
import shutil

import pytest
from cache import JOBS
from linking import UNOPTIMISED, attempt, install_the_build
from project import BIN, ROOT, lacks, output_of

pytestmark = [pytest.mark.ci, pytest.mark.weekly]
# Its code is for another version of protobuf.
OTHER_PROTOC = """#!/bin/sh
protoc "$@" || exit
for word; do case $word in --cpp_out=*) echo '#error incompatible' >>"${word#*=}/orders.pb.h" ;; esac; done
"""


@pytest.fixture(autouse=True)
def grpc():
    if not (BIN / "examples/grpc_server").exists():
        lacks("gRPC: see examples/README.md")


def test_a_copy_builds_against_the_installed_library(tmp_path):
    installed = install_the_build(tmp_path / "prefix")
    copy = shutil.copytree(ROOT / "examples/grpc", tmp_path / "my server")
    output_of("cmake", "-B", "build", *UNOPTIMISED, f"-DCMAKE_PREFIX_PATH={installed.prefix}", cwd=copy)
    output_of("cmake", "--build", "build", JOBS, cwd=copy)
    ended = attempt(copy / "build/grpc_server", QUORUMLOCK_NODES="")
    assert ended.returncode == 1 and "QUORUMLOCK_NODES" in ended.stdout, ended.stdout


def test_only_a_working_grpc_adds_the_example(tmp_path):
    (tmp_path / "grpc++.pc").write_text("Name: gRPC++\nDescription: partial\nVersion: 1.51.1\nRequires: absent\n")
    (tmp_path / "protoc").write_text(OTHER_PROTOC)
    (tmp_path / "protoc").chmod(0o755)

    def configure(protoc="protoc", plugin="grpc_cpp_plugin", **environment):
        """All calls use one directory, so a cached result must not outlive a change of the installation."""
        printed = output_of("cmake", "--preset", "release", "-B", tmp_path / "build", "-DQUORUMLOCK_TESTS=OFF",
                            f"-DQUORUMLOCK_PROTOC={shutil.which(protoc) or tmp_path / protoc}",
                            f"-DQUORUMLOCK_GRPC_PLUGIN={shutil.which(plugin) or tmp_path / plugin}",
                            cwd=ROOT, env={**os.environ, **environment})
        has_it = "examples/grpc/server.cpp" in (tmp_path / "build/compile_commands.json").read_text()
        assert has_it != ("The gRPC example is not built" in printed)
        return has_it

    assert not configure(PKG_CONFIG_PATH=str(tmp_path))
    assert not configure(protoc="absent")
    assert not configure(plugin="absent")
    assert configure()
    assert not configure(protoc=tmp_path / "protoc")
