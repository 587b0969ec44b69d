"""The README's table: the time of a lock in each language, beside the fastest other library in that language."""

from __future__ import annotations

import statistics

import tables
from ratios import Results
from report import OURS, is_other_library

LANGUAGES = ("C++", "Java", ".NET", "Node.js", "Python")
# Title -> the workload, and whether the column shows quorumlock.
COLUMNS = {"one server": ("single-work", True), "five servers": ("work", True), "five servers, 1 ms away": ("delay", True),
           "fastest other library measured in that language, one server": ("single-work", False), "the same, five servers": ("work", False)}


def fastest(results: Results, language: str, workload: str, ours: bool) -> tuple[float, str] | None:
    """The median in microseconds, and the library."""
    return min(((statistics.median(turn["p50"] for turn in turns), name.split()[0]) for (its, name), turns in results.items()
                if its == workload and f"({language}" in name and (OURS in name if ours else is_other_library(name))), default=None)


def cell(found: tuple[float, str] | None) -> str:
    if not found:
        return ""
    microseconds, library = found
    return f"{microseconds / 1000:.2f} ms" + ("" if library == OURS else f" ({library})")


def markdown(results: Results, versions: dict[str, str]) -> str:
    found = {language: [fastest(results, language, *column) for column in COLUMNS.values()] for language in LANGUAGES}
    rows = [[language, *map(cell, row)] for language, row in found.items() if any(row)]
    shown = [each[1] for row in found.values() for each in row if each]
    footer = tables.origin(*(f"{name} {versions[name]}" for name in dict.fromkeys(shown) if name != OURS and name in versions))
    return f"{tables.markdown(['language', *COLUMNS], rows)}\n\n{footer}" if rows else ""
