"""The tables that benchmarks save, and their places in the docs."""

import os
import pathlib
import re
import shutil
import subprocess
import time
from collections.abc import Sequence

from measuring import ROOT

VERSION = re.findall(r'VERSION_STRING "(.*)"', (ROOT / "include/quorumlock/version.h").read_text())[0]
GENERATED = re.compile(r"(<!-- begin ([\w-]+) -->\n).*?(<!-- end \2 -->)", re.DOTALL)
SAVE_HELP = "also save the tables in this directory"


def markdown(head: Sequence[str], rows: Sequence[Sequence[str]]) -> str:
    return "\n".join(f"| {' | '.join(line)} |" for line in [head, ["---"] * len(head), *rows])


def save(directory: str | None, name: str, text: str, has_date: bool = False) -> None:
    """The tables of a page come from different runs, so each gets a date, unless it has one already."""
    if directory:
        if name.endswith(".md") and not has_date:
            text += f"\n\n{origin()}"
        os.makedirs(directory, exist_ok=True)
        pathlib.Path(directory, name).write_text(text.rstrip("\n") + "\n", encoding="utf-8")


def machine() -> str:
    """The date, the processor and the server."""
    processor = re.search(r"model name\s*: (.*)", pathlib.Path("/proc/cpuinfo").read_text())
    redis = re.search(r"v=(\S+)", subprocess.check_output(["redis-server", "--version"], text=True))
    return (f"{time.strftime('%Y-%m-%d')}, {os.cpu_count()} cores of {processor[1] if processor else os.uname().machine}, "
            f"Redis {redis[1] if redis else '?'}")


def origin(*others: str) -> str:
    """`others`: more libraries, each with its version."""
    return f"Measured on {', '.join([machine(), f'quorumlock {VERSION}', *others])}."


def publish(saved: pathlib.Path, docs: pathlib.Path) -> None:
    """A table that was not saved stays as it is."""
    def fill(found: re.Match[str]) -> str:
        table = saved / f"{found[2]}.md"
        if table.exists():
            return found[1] + table.read_text(encoding="utf-8") + found[3]
        print(f"no new figures for {found[2]}")
        return found[0]

    for page in [docs.parent / "README.md", *sorted(docs.glob("internals/*.md"))]:
        page.write_text(GENERATED.sub(fill, page.read_text(encoding="utf-8")), encoding="utf-8")
    for picture in saved.glob("*.svg"):
        shutil.copyfile(picture, docs / "pictures" / picture.name)
