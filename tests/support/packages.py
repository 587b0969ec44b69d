"""Today's Python and Node.js packages."""

import shutil
from pathlib import Path

from project import BUILD, ROOT, lacks, output_of


def has_node() -> bool:
    return all(map(shutil.which, ("node", "npm"))) and int(output_of("node", "--version")[1:].partition(".")[0]) >= 26


def built(language: str, directory: Path) -> Path:
    """Packs the binaries of the build, and returns the package's file in `directory`."""
    if language == "node" and not (has_node() and (BUILD / "bindings/libquorumlock.node").exists()):
        lacks("Node.js 26 or newer, with npm and its headers")
    printed = output_of(ROOT / "bindings" / language / "build", BUILD / "bindings/libquorumlock.so", "", directory)
    return Path(printed.splitlines()[-1])
