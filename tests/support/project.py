"""Where the built programs are, and what every script test needs."""

import os
import subprocess
import time
from collections.abc import Callable
from pathlib import Path
from typing import Any, NoReturn

import pytest

ROOT = Path(__file__).resolve().parents[2]
BUILD = Path(os.environ.get("TEST_BUILD") or ROOT / "build/release").resolve()
BIN = BUILD / "bin"
COMMAND = BIN / "quorumlock"


def lacks(what: str) -> NoReturn:
    """Skips the test. In CI it fails instead."""
    if os.environ.get("CI"):
        pytest.fail(f"this test needs {what}")
    pytest.skip(f"this test needs {what}")


def output_of(*command: str | Path, **options: Any) -> str:
    """Returns the stdout of a command that must succeed."""
    ended = subprocess.run(command, text=True, capture_output=True, check=False, **options)
    assert ended.returncode == 0, f"{' '.join(map(str, command))}: exit code {ended.returncode}\n{ended.stdout}{ended.stderr}"
    return ended.stdout


def until[T](what: Callable[[], T], seconds: float = 90) -> T:
    """Waits until what() is true, and returns its value."""
    end = time.monotonic() + seconds
    while not (found := what()):
        if time.monotonic() > end:
            raise TimeoutError(f"{what} is still false after {seconds} s")
        time.sleep(0.05)
    return found
