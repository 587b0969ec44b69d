"""The README's table: the time of a lock in each language, beside the fastest other library in that language."""

from __future__ import annotations

import re
import statistics

import tables
from measuring import ROOT
from ratios import Results
from report import OURS

VERSION = re.findall(r'VERSION_STRING "(.*)"', (ROOT / "include/quorumlock/version.h").read_text())[0]
LANGUAGES = ("C++", "Java", ".NET", "Node.js", "Python")
# Title -> the workload, and whether the column shows quorumlock.
COLUMNS = {"one server": ("single-work", True), "five servers": ("work", True), "five servers, 1 ms away": ("delay", True),
           "fastest other library measured in that language, one server": ("single-work", False), "the same, five servers": ("work", False)}


def cell(results: Results, language: str, workload: str, ours: bool) -> str:
    times = [(statistics.median(turn["p50"] for turn in turns), name) for (its, name), turns in results.items()
             if its == workload and f"({language}" in name and (OURS in name) == ours]
    if not times:
        return ""
    microseconds, name = min(times)
    return f"{microseconds / 1000:.2f} ms" + ("" if ours else f" ({name.split()[0]})")


def markdown(results: Results) -> str:
    rows = [[language, *(cell(results, language, *column) for column in COLUMNS.values())] for language in LANGUAGES]
    rows = [row for row in rows if any(row[1:])]
    return f"{tables.markdown(['language', *COLUMNS], rows)}\n\nMeasured on {tables.machine()}, quorumlock {VERSION}." if rows else ""
