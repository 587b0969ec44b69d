"""For each behaviour that 0.6.0 changed, the most ordinary program of 0.5.2 that relies on it.

The programs are in programs/. Those for the command and for C++ also run with 0.5.2, which shows that they are correct.
"""

import os
import re
import shutil
import subprocess
import sys
import tarfile
import zipfile
from pathlib import Path

import pytest
import releases
from packages import built
from project import BUILD, COMMAND, ROOT, output_of

pytestmark = [pytest.mark.ci, pytest.mark.full_weekly]
PROGRAMS = Path(__file__).with_name("programs")
BOTH = ["today", pytest.param("0.5.2", marks=pytest.mark.full)]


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


@cases("for_0_5.sh", r"^case_(\w+)\(")
@pytest.mark.parametrize("version", BOTH)
def test_command(version, case, succeeds, directory):
    (directory / "bin").mkdir()
    (directory / "bin/quorumlock").symlink_to(COMMAND if version == "today" else releases.command(version))
    succeeds("bash", PROGRAMS / "for_0_5.sh", case, PATH=f"{directory}/bin:{os.environ['PATH']}")


@pytest.fixture(scope="module", params=BOTH)
def cpp_program(request, tmp_path_factory):
    today = request.param == "today"
    sources, build = (ROOT, BUILD) if today else (releases.sources(request.param), releases.command(request.param).parent)
    program = tmp_path_factory.mktemp("cpp") / "program"
    output_of("g++", "-std=c++20", "-s", f"-I{sources}/include", PROGRAMS / "for_0_5.cpp", build / "libquorumlock.a",
              "-o", program, "-pthread", *output_of("pkg-config", "--libs", "libuv", "hiredis", "openssl").split())
    return program


@cases("for_0_5.cpp", r"^void case_(\w+)\(")
def test_cpp(cpp_program, case, succeeds):
    succeeds(cpp_program, case)


@pytest.fixture(scope="module")
def python_package(tmp_path_factory):
    place = tmp_path_factory.mktemp("python")
    with zipfile.ZipFile(built("python", place)) as wheel:
        wheel.extractall(place)
    return place


@cases("for_0_5.py", r"^def case_(\w+)\(")
def test_python(python_package, case, succeeds):
    succeeds(sys.executable, PROGRAMS / "for_0_5.py", case, PYTHONPATH=str(python_package))


@pytest.fixture(scope="module")
def node_program(tmp_path_factory):
    place = tmp_path_factory.mktemp("node")
    with tarfile.open(built("node", place)) as package:
        package.extractall(place / "node_modules")
    (place / "node_modules/package").rename(place / "node_modules/quorumlock")
    return shutil.copy(PROGRAMS / "for_0_5.mjs", place)


@cases("for_0_5.mjs", r"^  async (\w+)\(")
def test_node(node_program, case, succeeds):
    succeeds("node", node_program, case)
