#!/usr/bin/env python3
"""Counts the tests in a JUnit file of CTest. An entry that ran pytest or GoogleTest counts as that run's tests.

The first line of the output is `PASSED FAILED SKIPPED`. The others name the entries that failed, and after `#` where they did.
With --skipped after the file, it prints what the skipped tests need instead, and with --cpu the scripts that took the most CPU time.
"""

import re
import sys
from collections import Counter
from xml.etree import ElementTree

PLACES = (
    r"^(?:\[  FAILED  \]|FAILED) (\S+\.[^\s,]+)",
    r"([^/\s]+:\d+): Failure$",
    # The suite of a package, whose output pytest quotes: Python or .NET, Node.js, and Java.
    r"^E +(?:FAILED |✖ (?!failing tests)|\[ERROR\]   (?=\w+Test))(.{1,300})",
)
#: tests/scripts.cmake adds this line to the output of each script.
CPU_TIME = r"CPU time: (\d+) s \+ (\d+) s\s*\Z"


def outcome_of(entry: ElementTree.Element) -> str:
    if entry.get("status") == "run":
        return "passed"
    # CTest also writes <skipped> for a program that it could not start.
    on_purpose = any(reason.get("message", "").startswith("SKIP_") for reason in entry.iter("skipped"))
    return "skipped" if on_purpose or entry.get("status") == "disabled" else "failed"


def counts_of(entry: ElementTree.Element) -> Counter[str]:
    output = re.sub(CPU_TIME, "", entry.findtext("system-out", ""))
    last_line = output.strip().rpartition("\n")[2]
    if re.match(r"\d+ \w+(, \d+ \w+)* in [\d.]+s", last_line):
        counts = Counter({word: int(number) for number, word in re.findall(r"(\d+) (\w+)", last_line)})
    elif totals := re.findall(r"^\[  (PASSED|SKIPPED) +\] (\d+) test", output, re.MULTILINE):
        counts = Counter({word.lower(): int(number) for word, number in totals})
    else:
        counts = Counter([outcome_of(entry)])
    if outcome_of(entry) == "failed":
        counts["failed"] = max(1, counts["failed"] + counts["error"] + counts["errors"])
    return counts


def places_of(entry: ElementTree.Element) -> list[str]:
    """The failed cases and assertions, because an entry may run hundreds of cases."""
    found = re.findall("|".join(PLACES), entry.findtext("system-out", ""), re.MULTILINE)
    return list(dict.fromkeys("".join(groups) for groups in found))


def needs_of(entry: ElementTree.Element) -> list[str]:
    """From the summary of pytest, or the message of GTEST_SKIP()."""
    return re.findall(r"(?:^SKIPPED .*: |: Skipped\n)(this test needs .*)", entry.findtext("system-out", ""), re.MULTILINE)


def cpu_seconds_of(entry: ElementTree.Element) -> int:
    found = re.search(CPU_TIME, entry.findtext("system-out", ""))
    return int(found[1]) + int(found[2]) if found else 0


def main() -> None:
    entries = list(ElementTree.parse(sys.argv[1]).iter("testcase"))
    if sys.argv[2:] == ["--skipped"]:
        for entry in entries:
            for need in dict.fromkeys(needs_of(entry)):
                print(f"skipped in {entry.get('name')}: {need}")
        return
    if sys.argv[2:] == ["--cpu"]:
        for entry in sorted(entries, key=cpu_seconds_of, reverse=True):
            if (seconds := cpu_seconds_of(entry)) >= 10:
                print(f"CPU time of {entry.get('name')}: {seconds // 60} min {seconds % 60} s")
        return
    total = sum(map(counts_of, entries), Counter[str]())
    print(total["passed"], total["failed"], total["skipped"])
    for entry in entries:
        if outcome_of(entry) == "failed":
            name = entry.get("name", "").partition(" ")[0]  # Its parameters follow a space.
            places = [place for place in places_of(entry) if not name.endswith(place)]
            print(f"{name}  # {', '.join(places[:6])}" if places else name)


if __name__ == "__main__":
    main()
