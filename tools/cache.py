"""Runs commands, and keeps what they made in the user's cache."""

import fcntl
import hashlib
import os
import shlex
import shutil
import subprocess
from collections.abc import Callable
from pathlib import Path

ROOT = Path(__file__).resolve().parents[1]
CACHE = Path(os.environ.get("XDG_CACHE_HOME") or Path.home() / ".cache") / "quorumlock"
JOBS = f"-j{os.environ.get('JOBS', 2)}"  # See lib.sh.


class Failed(Exception):
    """A step failed. The message says why."""


def run(*command: str | Path, cwd: Path | None = None, **env: str) -> str:
    """Returns the command's stdout. Its stderr is shown only if it fails."""
    try:
        ended = subprocess.run(command, cwd=cwd, env={**os.environ, **env}, text=True, errors="replace", check=False,
                               stdin=subprocess.DEVNULL, capture_output=True)
    except FileNotFoundError:
        raise Failed(f"{command[0]} is not installed") from None
    if ended.returncode != 0:
        tail = [line[:500] for text in (ended.stdout, ended.stderr) for line in text.splitlines()[-40:]]
        raise Failed("\n".join([f"{shlex.join(map(str, command))} failed:", *tail]))
    return ended.stdout


def place_of(name: str, recipe: object) -> Path:
    """Where `cached` keeps it. The file `complete` in there says that it has been made."""
    return CACHE / f"{name}-{hashlib.sha256(repr(recipe).encode()).hexdigest()[:12]}"


def cached(name: str, recipe: object, fill: Callable[[Path], object]) -> Path:
    """Returns the directory that `fill` made. It runs once for each recipe, whichever checkout asks."""
    directory = place_of(name, recipe)
    CACHE.mkdir(parents=True, exist_ok=True)
    with open(f"{directory}.lock", "w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        if not (directory / "complete").exists():
            print(f"preparing {directory}", flush=True)
            shutil.rmtree(directory, ignore_errors=True)
            directory.mkdir()
            fill(directory)
            (directory / "complete").touch()
    return directory
