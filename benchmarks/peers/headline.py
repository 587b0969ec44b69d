"""The README's table: the time of a lock in each language, beside the fastest other library in that language."""

import statistics

import tables
from ratios import Results
from report import OURS, is_other_library

LANGUAGES = ("C++", "Java", ".NET", "Node.js", "Python")
COLUMNS = {"one server": "single-work", "five servers": "work"}  # Title -> the workload.


def fastest(results: Results, language: str, workload: str, ours: bool) -> tuple[float, str] | None:
    """The median in microseconds, and the library."""
    return min(((statistics.median(turn["p50"] for turn in turns), name.split()[0]) for (its, name), turns in results.items()
                if its == workload and f"({language}" in name and (OURS in name if ours else is_other_library(name))), default=None)


def cell(ours: tuple[float, str] | None, other: tuple[float, str] | None) -> str:
    return " ".join([*([f"**{ours[0] / 1000:.2f}**"] if ours else []), *([f"({other[1]} {other[0] / 1000:.2f})"] if other else [])])


def markdown(results: Results, versions: dict[str, str]) -> str:
    found = {language: [(fastest(results, language, workload, ours=True), fastest(results, language, workload, ours=False))
                        for workload in COLUMNS.values()] for language in LANGUAGES}
    rows = [[language, *(cell(*pair) for pair in row)] for language, row in found.items() if any(map(any, row))]
    shown = dict.fromkeys(other[1] for row in found.values() for _, other in row if other)
    footer = tables.origin(*(f"{name} {versions[name]}" for name in shown if name in versions))
    return f"{tables.markdown(['milliseconds', *COLUMNS], rows)}\n\n{footer}" if rows else ""
