"""Draws the README's chart, on a background of its own so that it can be read on a dark page too."""

import html
from typing import Any

# The library, the place, the servers and the threads -> the run of Google Benchmark, or None if it failed.
Figures = dict[tuple[str, str, int, int], dict[str, Any] | None]

OURS, RIVAL = "quorumlock", "redis-plus-plus"
COLOURS = {OURS: "#1a7f37", RIVAL: "#8c959f"}
PLACES = {"loopback": "Servers on the same machine", "1ms": "A proxy simulates a round trip of 1 ms"}
COUNTS = (1, 3, 5, 7)
TITLE = "Milliseconds to acquire and release a lock (median): shorter is better"
BASE, TALLEST = 280, 150


def text(x: float, y: float, words: str, style: str = 'text-anchor="middle"') -> str:
    return f'<text x="{x:.0f}" y="{y:.0f}" {style}>{html.escape(words)}</text>'


def panel(found: Figures, place: str, left: int) -> list[str]:
    times = {(library, count): run["p50_us"] / 1000 for library in COLOURS for count in COUNTS if (run := found.get((library, place, count, 1)))}
    middles = {count: left + 50 + 100 * index for index, count in enumerate(COUNTS)}
    parts = [text(left + 200, 96, PLACES[place], 'text-anchor="middle" font-weight="bold"'),
             f'<path d="M{left} {BASE}h400" stroke="#8c959f"/>',
             *(text(x, BASE + 20, f"{count} server{'s' * (count > 1)}") for count, x in middles.items())]
    for (library, count), ms in times.items():
        x, height = middles[count] + (-20 if library == OURS else 20), TALLEST * ms / max(times.values())
        parts += [f'<rect x="{x - 18}" y="{BASE - height:.1f}" width="36" height="{height:.1f}" fill="{COLOURS[library]}"/>',
                  text(x, BASE - height - 6, f"{ms:.{2 if ms < 2 else 1}f}")]
    return parts


def draw(found: Figures, origin: str) -> str:
    parts = ['<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 880 345" width="880" height="345" '
             'role="img" font-family="sans-serif" font-size="14" fill="#1f2328">', f"<title>{TITLE}</title>",
             '<rect width="880" height="345" rx="10" fill="#f6f8fa"/>', text(20, 30, TITLE, 'font-size="16" font-weight="bold"'),
             text(860, 56, "Each half has its own scale.", 'text-anchor="end" font-size="11" fill="#57606a"')]
    for x, library, how in ((20, OURS, "all servers at once"), (320, RIVAL, "one server after another")):
        if any(key[0] == library for key in found):
            parts += [f'<rect x="{x}" y="44" width="14" height="14" fill="{COLOURS[library]}"/>', text(x + 20, 56, f"{library} asks {how}", "")]
    for index, place in enumerate(PLACES):
        parts += panel(found, place, 20 + 440 * index)
    return "\n".join([*parts, text(20, 331, origin, 'font-size="11" fill="#57606a"'), "</svg>"])
