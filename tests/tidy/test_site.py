"""Builds the site of the documentation, and looks at three pages in a browser that has no network."""

import os
import re
import shutil
import subprocess
import tempfile

import pytest
from project import COMMAND, ROOT, lacks

HTML = ROOT / "build/site/html"
# page -> what it must show when its scripts have run
PAGES = {
    "index.html?q=exit+codes": r'class="md-search-result__link"[^>]*reference/errors\.html|'
                               r'reference/errors\.html[^>]*class="md-search-result__link"',
    "start/first-hour.html": r'<div class="mermaid"',  # a <pre> before it is drawn
    "reference/cpp-locks.html": r'<h3 id="lockservice">.*bool</span>.*held',
}


# The reference has every function of these.
SOURCES = {"quorumlock/c.h": "c", "quorumlock/lock_service.h": "cpp-locks", "quorumlock/lock.h": "cpp-locks",
           "quorumlock/named_locks_interface.h": "cpp-names"}


def functions(header):
    """The names of the functions in C, or of the public methods in C++."""
    text = re.split(r"\n  (?:private|protected):", (ROOT / "include" / header).read_text(encoding="utf-8"))[0]
    indent = "" if header.endswith("/c.h") else "    "
    return re.findall(rf"^{indent}(?!return )[\w\[][^/\n]* \*?(\w+)\(", text, re.MULTILINE)


def shown(browser, page, folder):
    as_root = ["--no-sandbox"] if os.geteuid() == 0 else []
    ended = subprocess.run(
        [browser, "--headless", "--disable-gpu", "--no-first-run", "--disable-background-networking", *as_root,
         "--host-resolver-rules=MAP * ~NOTFOUND", f"--user-data-dir={folder}", "--virtual-time-budget=20000",
         "--dump-dom", f"file://{HTML}/{page}"], capture_output=True, text=True, timeout=120, check=True)
    return ended.stdout


@pytest.mark.ci
def test_the_site_is_complete_and_works_without_a_network():
    browser = shutil.which("chromium")
    if not browser:
        lacks("Chromium")
    subprocess.run([ROOT / "tools/site", COMMAND], check=True)
    faults = []
    for file in HTML.rglob("*.html"):
        for tag in re.findall(r'<(?:script|img|link)\b[^>]*\b(?:src|href)="?https?:[^>]*>', file.read_text(encoding="utf-8")):
            faults.append(f"{file.relative_to(HTML)} needs the network: {tag}")
    for header, page in SOURCES.items():
        text = (HTML / f"reference/{page}.html").read_text(encoding="utf-8")
        faults += [f"{page} lacks {name}() of {header}" for name in functions(header) if f">{name}<" not in text]
    with tempfile.TemporaryDirectory() as folder:
        for page, expected in PAGES.items():
            if not re.search(expected, shown(browser, page, folder), re.DOTALL):
                faults.append(f"{page} does not show {expected}")
    assert not faults
