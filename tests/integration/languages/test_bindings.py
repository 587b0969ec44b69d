"""The Python and Node.js packages pass their own tests, installed as users install them."""

import re

import pytest
from packages import built
from project import ROOT, output_of

pytestmark = pytest.mark.everyday

MAIN_PATHS = {"python": [f"tests/test_{name}.py" for name in ("readme", "locks", "asyncio", "jobs", "shutdown")],
              "node": [r"--test-name-pattern=^(using|tryAcquire|once|close)\(\)|leads at a time|README"]}


@pytest.mark.parametrize("language", MAIN_PATHS)
def test_main_paths(language, tmp_path, monkeypatch):
    monkeypatch.setenv("PACKAGE", str(built(language, tmp_path)))
    assert re.search(r"\b\d\d+ passed|pass \d\d", output_of(ROOT / "bindings" / language / "test", *MAIN_PATHS[language]))


@pytest.mark.ci
@pytest.mark.parametrize("language", ["python", "node"])
def test_package(language, tmp_path, monkeypatch):
    monkeypatch.setenv("PACKAGE", str(built(language, tmp_path)))
    print(output_of(ROOT / "bindings" / language / "test"))


@pytest.mark.full
def test_python_with_other_frameworks(tmp_path, monkeypatch):
    monkeypatch.setenv("PACKAGE", str(built("python", tmp_path)))
    print(output_of(ROOT / "bindings/python/test", "--full"))
