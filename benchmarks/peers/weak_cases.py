"""The table of the ways to call C++ that cost quorumlock the most, beside our minimal client."""

import statistics

import report
import tables
from ratios import Results
from report import PLAIN

# Workload -> its title. The first is a good case, for comparison.
ROWS = {"dropped": "one worker thread, with the destructor",
        "main": "the main thread, alone",
        "main-dropped": "the main thread, alone, with the destructor",
        "main-beside": "the main thread, beside an idle thread",
        "main-handler": "the main thread, beside an idle thread, with a signal handler",
        "main-trusted": "the main thread, beside an idle thread, after `ql_trust_signal_handlers()`",
        "single-pool": "32 threads, random pauses",
        "single-bursts": "32 threads, equal pauses",
        "pool": "32 threads, random pauses, five servers",
        "bursts": "32 threads, equal pauses, five servers"}
HEAD = ["", "quorumlock, p50, µs", "our minimal client, p50, µs", "ratio", "ratios of all rounds"]


def cells(results: Results, workload: str, name: str) -> list[str]:
    both = results[workload, name], results[workload, PLAIN]
    p50 = [report.number(statistics.median(turn["p50"] for turn in turns)) for turns in both]
    ratios = [ours["p50"] / theirs["p50"] for ours, theirs in zip(*both, strict=False)]
    return [*p50, f"{statistics.median(ratios):.2f}", f"{min(ratios):.2f} to {max(ratios):.2f}"]


def markdown(results: Results) -> str:
    builds = {f"{report.OURS} (C++)": "", report.OTHER_BUILD: " (other build)"}
    rows = [[title + suffix, *cells(results, workload, name)] for workload, title in ROWS.items() for name, suffix in builds.items()
            if (workload, name) in results and (workload, PLAIN) in results]
    failures = [line for workload in ROWS for line in report.failures(results, workload)]
    return "\n".join([tables.markdown(HEAD, rows), *failures]) if rows else ""
