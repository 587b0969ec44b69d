"""Keeps a list of an interface in a file."""

from collections.abc import Iterable, Iterator, Sequence
from pathlib import Path

#: Pairs of what programs rely on, and details that may change.
Entries = Iterable[tuple[str, str]]
HEADING = "# Written by tools/interfaces, which explains the lines.\n"
DETAILS = "  # "


def calls(name: str, parameters: Sequence[str], required: int) -> Iterator[str]:
    """One line for each number of arguments, so that a new optional parameter only adds a line."""
    for count in range(required, len(parameters) + 1):
        yield f"{name}({', '.join(parameters[:count])})"


def update(path: Path, entries: Entries, version: str, write: bool) -> list[str]:
    """Returns what is wrong. `version` is the one that is not released yet."""
    before = path.read_text() if path.exists() else HEADING
    released = {}
    for line in before.splitlines()[1:]:
        since, _, rest = line.partition(" ")
        if since != version:
            released[rest.partition(DETAILS)[0]] = since
    today: dict[str, list[str]] = {}
    for key, details in entries:
        today.setdefault(key, []).extend([details] if details else [])
    gone = [f"{path.name}: released in {since}, and now gone: {key}" for key, since in released.items() if key not in today]
    lines = (f"{released.get(key, version)} {key}{DETAILS if today.get(key) else ''}{' | '.join(today.get(key, ()))}\n"
             for key in sorted({*today, *released}))
    after = HEADING + "".join(lines)
    if write:
        path.write_text(after)
    elif after != before and not gone:
        changes = sorted(set(after.splitlines()) ^ set(before.splitlines()))
        return [f"{path.name} is stale: run tools/interfaces. These lines differ:", *changes]
    return gone
