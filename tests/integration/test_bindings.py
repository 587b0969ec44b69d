"""The Python and Node.js packages pass their own tests, installed as users install them."""

import pytest
from packages import built
from project import ROOT, output_of


@pytest.mark.parametrize("language", ["python", "node"])
def test_package(language, tmp_path, monkeypatch):
    monkeypatch.setenv("PACKAGE", str(built(language, tmp_path)))
    print(output_of(ROOT / "bindings" / language / "test"))


@pytest.mark.full
def test_python_with_other_frameworks(tmp_path, monkeypatch):
    monkeypatch.setenv("PACKAGE", str(built("python", tmp_path)))
    print(output_of(ROOT / "bindings/python/test", "--full"))
