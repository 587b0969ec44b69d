"""The tables that benchmarks save for `publish`."""

from __future__ import annotations

import os
import pathlib
import re
import subprocess
import time
from collections.abc import Sequence

SAVE_HELP = "also save the tables in this directory, for benchmarks/publish"


def markdown(head: Sequence[str], rows: Sequence[Sequence[str]]) -> str:
    return "\n".join(f"| {' | '.join(line)} |" for line in [head, ["---"] * len(head), *rows])


def save(directory: str | None, name: str, text: str) -> None:
    if directory:
        os.makedirs(directory, exist_ok=True)
        pathlib.Path(directory, name).write_text(text.rstrip("\n") + "\n", encoding="utf-8")


def machine() -> str:
    """The date, the processor and the server."""
    processor = re.search(r"model name\s*: (.*)", pathlib.Path("/proc/cpuinfo").read_text())
    redis = re.search(r"v=(\S+)", subprocess.check_output(["redis-server", "--version"], text=True))
    return (f"{time.strftime('%Y-%m-%d')}, {os.cpu_count()} cores of {processor[1] if processor else os.uname().machine}, "
            f"Redis {redis[1] if redis else '?'}")
