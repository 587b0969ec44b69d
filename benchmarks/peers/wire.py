"""Counts the requests that a server receives, as MONITOR shows them. Commands inside scripts are not requests."""

import collections
import re
import socket
from collections.abc import Callable
from typing import Any

import tables
from report import label

REQUEST = re.compile(rb'\+\S+ \[\d+ (?!lua\])[^]]*\] "(\w+)"')
END = "the count ends here"


def count_requests(server: Any, run: Callable[[], dict[str, Any]]) -> dict[str, Any]:
    """Adds `requests` to the result of `run`: how often each command arrived for each of its `locks`."""
    counts: collections.Counter[str] = collections.Counter()
    with socket.create_connection((server.host, server.port), timeout=60) as monitor, monitor.makefile("rb") as lines:
        monitor.sendall(b"MONITOR\r\n")
        lines.readline()
        result = run()
        server.command("ECHO", END)
        for line in lines:
            if END.encode() in line:
                break
            if found := REQUEST.match(line):
                counts[found[1].decode().upper()] += 1
    locks = result.get("locks")
    return {**result, "requests": {name: count / locks for name, count in counts.most_common()} if locks else {}}


def markdown(results: dict[tuple[str, str], list[dict[str, Any]]]) -> str:
    counted = {name: turns[0]["requests"] for (_, name), turns in results.items() if turns[0].get("requests")}
    alike: dict[tuple[str, str], list[str]] = collections.defaultdict(list)
    for name, requests in counted.items():
        kinds = ", ".join(f"{count:.1f} `{command}`" for command, count in requests.items() if count >= 0.05)
        alike[f"{sum(requests.values()):.1f}", kinds].append(label(name))
    rows = [[", ".join(names), *cells] for cells, names in alike.items()]
    return tables.markdown(["", "requests", "of these"], rows) if rows else ""
