"""The table that compares each language of quorumlock with its best peer."""

import statistics
from typing import Any

import tables
from report import FLOOR, OURS, PLAIN, is_other_library

Results = dict[tuple[str, str], list[dict[str, Any]]]

# Our language, the peer, and the title. The peer is one of our own programs, or a word in the names of other libraries.
ROWS = [("C++", "", "C++ / the best library"), ("C++", "C++", "C++ / the best in C++"),
        ("C++", PLAIN, "C++ / our minimal client"), ("C++", FLOOR, "C++ / the floor"),
        ("Node.js", "Node.js", "Node.js / the best in Node.js"), ("Python", "Python", "Python / the best in Python"),
        ("Python", "", "Python / the best library"),
        ("Java", "Java", "Java / Redisson"), ("Java", f"{OURS} (C++)", "Java / quorumlock in C++"),
        (".NET", f"{OURS} (C++)", ".NET / quorumlock in C++")]
COLUMNS = {"five servers: p50": ("work", "p50"), "p99": ("work", "p99"), "32 workers, rate": ("many", "rate"),
           "one server: p50": ("single-work", "p50"), "its p99": ("single-work", "p99"), "its rate": ("single-many", "rate")}


def ratio(results: Results, language: str, word: str, workload: str, metric: str) -> str:
    """The median of the ratios within each round. The best peer has the lowest p50, or the highest rate."""
    peers = [turns for (its, name), turns in results.items()
             if its == workload and (name == word or (word in name and is_other_library(name)))]
    best = min(peers, default=[],
               key=lambda turns: statistics.median(-turn["rate"] if metric == "rate" else turn["p50"] for turn in turns))
    pairs = zip(results.get((workload, f"{OURS} ({language})"), []), best, strict=False)
    found = [ours[metric] / theirs[metric] for ours, theirs in pairs if theirs.get(metric)]
    return f"{statistics.median(found):.2f}" if found else ""


def markdown(results: Results) -> str:
    rows = [[title, *(ratio(results, language, word, *column) for column in COLUMNS.values())] for language, word, title in ROWS]
    rows = [row for row in rows if any(row[1:])]
    return tables.markdown(["", *COLUMNS], rows) if rows else ""
