#!/usr/bin/env python3
"""Checks that Debian's snapshot archive has each pinned source, so that builds outlive the versions on the mirrors."""

import sys
import tempfile
from pathlib import Path

sys.path.append(str(Path(__file__).resolve().parents[1]))
import debian
from cache import Failed

try:
    for name, pin in debian.PINS.items():
        with tempfile.TemporaryDirectory() as temporary:
            debian.unpack_source(name, pin, Path(temporary), debian.from_snapshots)
        print(f"{name} {pin.version} is in the archive")
except Failed as why:
    sys.exit(f"tools/cross/check_snapshots.py: {why}")
