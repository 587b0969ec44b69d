"""Makes `pip install bindings/python` build the project at the top of the repository."""

import importlib
import os
import pathlib
from typing import Any

os.chdir(pathlib.Path(__file__).resolve().parents[2])


def __getattr__(hook: str) -> Any:
    return getattr(importlib.import_module("scikit_build_core.build"), hook)
