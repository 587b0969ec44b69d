"""The most ordinary program for each of several behaviours that users rely on. The programs are in ordinary/."""

import os
import re
import shutil
import subprocess
import sys
import tarfile
import zipfile
from pathlib import Path

import pytest
from packages import built
from project import BUILD, COMMAND, ROOT, output_of

pytestmark = pytest.mark.ci
PROGRAMS = Path(__file__).with_name("ordinary")


def cases(file, pattern):
    names = re.findall(pattern, (PROGRAMS / file).read_text(), re.MULTILINE)
    assert names, file
    return pytest.mark.parametrize("case", names)


@pytest.fixture
def succeeds(servers, directory):
    def run(*command, **environment):
        # Files, because a process that a failing program leaves behind would keep a pipe open.
        with (directory / "output").open("w+") as output:
            ended = subprocess.run(["timeout", "120", *command], cwd=directory, stdin=subprocess.DEVNULL, stdout=output,
                                   stderr=output, env={**os.environ, "QUORUMLOCK_NODES": servers.nodes, **environment},
                                   check=False)
        assert ended.returncode == 0, (directory / "output").read_text()[-4000:]
    return run


@cases("cases.sh", r"^case_(\w+)\(")
def test_command(case, succeeds, directory):
    (directory / "bin").mkdir()
    (directory / "bin/quorumlock").symlink_to(COMMAND)
    succeeds("bash", PROGRAMS / "cases.sh", case, PATH=f"{directory}/bin:{os.environ['PATH']}")


@pytest.fixture(scope="module")
def cpp_program(tmp_path_factory):
    program = tmp_path_factory.mktemp("cpp") / "program"
    output_of("g++", "-std=c++20", "-s", f"-I{ROOT}/include", PROGRAMS / "cases.cpp", BUILD / "libquorumlock.a",
              "-o", program, "-pthread", *output_of("pkg-config", "--libs", "libuv", "hiredis", "openssl").split())
    return program


@cases("cases.cpp", r"^void case_(\w+)\(")
def test_cpp(cpp_program, case, succeeds):
    succeeds(cpp_program, case)


@pytest.fixture(scope="module")
def python_package(tmp_path_factory):
    place = tmp_path_factory.mktemp("python")
    with zipfile.ZipFile(built("python", place)) as wheel:
        wheel.extractall(place)
    return place


@cases("cases.py", r"^def case_(\w+)\(")
def test_python(python_package, case, succeeds):
    succeeds(sys.executable, PROGRAMS / "cases.py", case, PYTHONPATH=str(python_package))


@pytest.fixture(scope="module")
def node_program(tmp_path_factory):
    place = tmp_path_factory.mktemp("node")
    with tarfile.open(built("node", place)) as package:
        package.extractall(place / "node_modules")
    (place / "node_modules/package").rename(place / "node_modules/quorumlock")
    return shutil.copy(PROGRAMS / "cases.mjs", place)


@cases("cases.mjs", r"^  async (\w+)\(")
def test_node(node_program, case, succeeds):
    succeeds("node", node_program, case)
