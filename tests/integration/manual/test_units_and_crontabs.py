"""Every systemd unit and crontab in the Markdown files and examples works as pasted. A search finds them, so a new one is included."""

import re
import shutil
import subprocess
import sys
import textwrap

import pytest
from project import ROOT, lacks

pytestmark = pytest.mark.ci
sys.path.append(str(ROOT / "tests/tidy"))
from tidy import own_files  # noqa: E402

FILES = sorted(path.relative_to(ROOT).as_posix() for path in own_files(ROOT))
UNIT_FILE = re.compile(r".*\.(service|timer|socket|path|target)")
BLOCK = re.compile(r'(?ms)^ *```(\w*)(?: title="([^"]*)")?[^\n]*\n(.*?)^ *```$')
UNIT_LINE = re.compile(r"(?m)^(\[(Unit|Service|Timer|Socket|Path|Install)\]$|Exec[A-Z]\w+=)")
CRON_JOB = re.compile(r"(?m)^(([\d*][\d*/,-]* ){4}\S+|@[a-z]+) .*\bquorumlock ")


def blocks(page):
    """The language, title and text of each block of code."""
    return [(language, title, textwrap.dedent(text)) for language, title, text in BLOCK.findall(page)]


def units_of(page):
    """The text of each unit by its file name. Lines without a section belong to a service."""
    units = {}
    for i, (language, title, text) in enumerate(blocks(page)):
        if language in ("ini", "systemd") or UNIT_LINE.search(text):
            kind = re.search(r"(?m)^\[(Timer|Socket|Path)\]$", text)
            name = title or f"block-{i}.{kind[1].lower() if kind else 'service'}"
            assert name not in units
            units[name] = text if re.search(r"(?m)^\[\w+\]$", text) else "[Service]\n" + text
    return units


def all_units():
    """The units of one page or directory stay together, because a timer needs its service."""
    groups = {}
    for name in FILES:
        if name.endswith(".md") and (units := units_of((ROOT / name).read_text())):
            groups[name] = units
        elif UNIT_FILE.fullmatch(name):
            directory, _, file = name.rpartition("/")
            groups.setdefault(directory, {})[file] = (ROOT / name).read_text()
    return groups


def complaints(units, directory):
    """All that systemd prints counts, because it may exit with 0 after it has ignored a line."""
    if not shutil.which("systemd-analyze"):
        lacks("systemd-analyze")
    for name, text in units.items():
        # systemd checks that each program exists.
        (directory / name).write_text(text.replace("/usr/local/bin/quorumlock ", "/bin/true "))
    # Without the last option, it would also judge the units of this machine that ours refer to.
    ended = subprocess.run(["systemd-analyze", "verify", "--man=no", "--recursive-errors=no", *(directory / name for name in units)],
                           text=True, capture_output=True, check=False)
    return ended.stdout + ended.stderr + (f"exit code {ended.returncode}" if ended.returncode else "")


UNITS = all_units()


def test_the_search_finds_whole_units_and_single_lines():
    assert len(UNITS["docs/guides/leader.md"]) >= 1
    assert {"sales.service", "sales.timer"} < UNITS["docs/guides/run-once.md"].keys()


@pytest.mark.parametrize("place", UNITS)
def test_systemd_accepts_every_line(place, directory):
    assert complaints(UNITS[place], directory) == ""


@pytest.mark.parametrize(("right", "wrong", "complaint"), [
    ("KillMode=mixed", "KilMode=mixed", "KilMode"),
    ("KillMode=mixed", "KillMode=mix", "mix"),
    ("redis://10.0.0.1", "redis://:p%40ss@10.0.0.1", "specifiers"),
    ("OnCalendar=03:00", "OnCalendar=3 o'clock", "calendar"),
    ("/usr/local/bin/quorumlock run", "/usr/local/bin/quorumlok run", "quorumlok"),
])
def test_a_broken_unit_is_found(right, wrong, complaint, directory):
    page = (ROOT / "docs/guides/run-once.md").read_text()
    assert complaint in complaints(units_of(page.replace(right, wrong)), directory)


def test_every_timer_starts_on_time():
    """By default a timer fires up to a minute late, and --once-per then skips the next run of a frequent job."""
    timers = [text for units in UNITS.values() for name, text in units.items() if name.endswith(".timer")]
    assert timers and [text for text in timers if "\nAccuracySec=1s\n" not in text] == []


def test_every_crontab_names_its_servers():
    """Cron does not have the variables of the reader's shell."""
    crontabs = [text for name in FILES if name.endswith(".md") for _, _, text in blocks((ROOT / name).read_text()) if CRON_JOB.search(text)]
    assert crontabs and [text for text in crontabs if not re.search(r"(?m)^QUORUMLOCK_NODES=|--nodes |--config ", text)] == []
