"""Builds the site of the documentation, and looks at three pages in a browser that has no network."""

import os
import re
import shutil
import subprocess
import tempfile

import pytest
from project import COMMAND, ROOT, lacks

pytestmark = pytest.mark.ci
HTML = ROOT / "build/site/html"
# page -> what it must show when its scripts have run
PAGES = {
    "index.html?q=exit+codes": r'class="md-search-result__link"[^>]*reference/errors\.html|'
                               r'reference/errors\.html[^>]*class="md-search-result__link"',
    "start/first-hour.html": r'<div class="mermaid"',  # a <pre> before it is drawn
    "reference/cpp-locks.html": r'<h3 id="lockservice">.*bool</span>.*held',
}
FIRST_PAGE = ("<th>etcd</th>", "Choose something else", 'id="limits"', 'id="speed"', 'id="guides"')
# API reference -> a method in its index
INDEXED = {"cpp-locks": "acquire_all", "c": "ql_acquire_all", "python": "try_acquire", "node": "tryAcquire", "java": "acquireAll",
           "dotnet": "AcquireAllAsync"}
# page -> the name of the lock in each of its tabs
TABBED = {"start/first-lock": "orders:42", "guides/waiting": "printer", "guides/leader": "scheduler", "guides/semaphores": "crawler",
          "guides/read-write": "prices", "guides/run-once": "nightly:stock", "guides/several": "account:42",
          "guides/hand-over": "video:7", "guides/long-jobs": "import", "guides/database-row": "accounts:7",
          "guides/labels": "orders:42"}

# The reference has every function of these.
SOURCES = {"quorumlock/c.h": "c", "quorumlock/lock_service.h": "cpp-locks", "quorumlock/lock.h": "cpp-locks",
           "quorumlock/named_locks_interface.h": "cpp-names"}


def functions(header):
    """The names of the functions in C, or of the public methods in C++."""
    text = re.split(r"\n  (?:private|protected):", (ROOT / "include" / header).read_text(encoding="utf-8"))[0]
    indent = "" if header.endswith("/c.h") else "    "
    return re.findall(rf"^{indent}(?!return )[\w\[][^/\n]* \*?(\w+)\(", text, re.MULTILINE)


def internal_functions() -> set[str]:
    """The free functions that the public headers have in the namespace `detail`."""
    headers = "".join(path.read_text(encoding="utf-8") for path in (ROOT / "include").rglob("*.h"))
    blocks = re.findall(r"(?ms)^namespace detail \{\n(?![^\n]*\n\}\n)(.*?)^\}  // namespace detail", headers)
    return set(re.findall(r"(?m)^[\w\[][^(\n]* (\w+)\(", re.sub("//.*", "", "".join(blocks))))


def shown(browser, page, folder):
    as_root = ["--no-sandbox"] if os.geteuid() == 0 else []
    ended = subprocess.run(
        [browser, "--headless", "--disable-gpu", "--no-first-run", "--disable-background-networking", *as_root,
         "--host-resolver-rules=MAP * ~NOTFOUND", f"--user-data-dir={folder}", "--virtual-time-budget=20000",
         "--dump-dom", f"file://{HTML}/{page}"], capture_output=True, text=True, timeout=120, check=True)
    return ended.stdout


def test_the_site_is_complete_and_works_without_a_network():
    browser = shutil.which("chromium")
    if not browser:
        lacks("Chromium")
    subprocess.run([ROOT / "tools/site", COMMAND], check=True)
    faults = []
    for file in HTML.rglob("*.html"):
        for tag in re.findall(r'<(?:script|img|link)\b[^>]*\b(?:src|href)="?https?:[^>]*>', file.read_text(encoding="utf-8")):
            faults.append(f"{file.relative_to(HTML)} needs the network: {tag}")
        if re.search(r"<td>(?:(?!</td>).)*\\\|", file.read_text(encoding="utf-8")):
            faults.append(f"{file.relative_to(HTML)} shows a backslash before a bar in a table")
    for header, page in SOURCES.items():
        text = (HTML / f"reference/{page}.html").read_text(encoding="utf-8")
        faults += [f"{page} lacks {name}() of {header}" for name in functions(header) if f">{name}<" not in text]
    for page, method in INDEXED.items():
        if not re.search(rf'href="#[\w-]*-{method}"', (HTML / f"reference/{page}.html").read_text(encoding="utf-8")):
            faults.append(f"the index of {page} lacks {method}")
        if f'href="reference/{page}.html' not in (HTML / "index.html").read_text(encoding="utf-8").partition("<article")[2]:
            faults.append(f"the first page does not link to {page}")
    internal = internal_functions()
    assert "rethrow_carried" in internal
    for file in HTML.glob("reference/cpp-*.html"):
        listed = set(re.findall(r'href="#functions-(\w+)"', file.read_text(encoding="utf-8")))
        faults += [f"{file.name} lists the internal {name}()" for name in listed & internal]
    exported = (ROOT / "bindings/python/src/quorumlock/__init__.py").read_text(encoding="utf-8").partition("__all__")[2]
    python = (HTML / "reference/python.html").read_text(encoding="utf-8")
    faults += [f"python must have {name} once" for name in re.findall(r'"(\w+)",', exported)
               if len(re.findall(f"<h3[^>]*>{name}<", python)) != 1]
    first = (HTML / "index.html").read_text(encoding="utf-8")
    faults += [f"the first page lacks: {text}" for text in FIRST_PAGE if text not in first]
    for page, work in TABBED.items():
        text = (HTML / f"{page}.html").read_text(encoding="utf-8")
        labels = re.findall(r'<label for="__tabbed[^>]*>(.*?)<', text)
        examples = [re.sub(r"<[^>]*>", "", tab.partition("</code>")[0]) for tab in text.split('class="tabbed-block"')[1:]]
        if labels[:5] != ["C++", "Python", "Node.js", ".NET", "Java"] or "8&lt;" in text or not all(work in each for each in examples):
            faults.append(f"{page} does not show its example in each language: {labels}")
    with tempfile.TemporaryDirectory() as folder:
        for page, expected in PAGES.items():
            if not re.search(expected, shown(browser, page, folder), re.DOTALL):
                faults.append(f"{page} does not show {expected}")
    assert not faults
