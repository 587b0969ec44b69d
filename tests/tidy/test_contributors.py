"""The files and presets that contributors use."""

import json
from pathlib import Path

import pytest
from other_servers import from_conda
from project import ROOT, output_of

pytestmark = pytest.mark.ci


def test_the_workflows_are_valid():
    assert output_of(from_conda("actionlint", "1.7"), *ROOT.glob(".github/workflows/*.yml")) == ""


def test_the_dev_preset_has_a_command_for_every_file(tmp_path):
    output_of("cmake", "--preset", "dev", "-B", tmp_path, cwd=ROOT)
    known = {Path(entry["file"]) for entry in json.loads((tmp_path / "compile_commands.json").read_text())}
    sources = {path for directory in ("lib", "tools", "tests", "examples", "benchmarks", "bindings")
               for pattern in ("*.cpp", "*.c") for path in (ROOT / directory).rglob(pattern)}
    sources.remove(ROOT / "examples/grpc/server.cpp")  # It is a project of its own.
    assert {path for path in sources - known if path.parent != ROOT / "lib/env/os/windows"} == set()  # Only the build for Windows compiles these.
