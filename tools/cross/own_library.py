#!/usr/bin/env python3
"""Builds a pinned library for this machine, and prints the directory with its archives.

usage: tools/cross/own_library.py openssl|hiredis
"""

import contextlib
import platform
import sys
from pathlib import Path

sys.path.append(str(Path(__file__).resolve().parents[1]))
import dependencies
from cache import Failed
from toolchain import TARGETS, Target

if sys.argv[1:] not in (["openssl"], ["hiredis"]):
    sys.exit(__doc__)
target = Target(platform.machine(), "glibc" if platform.libc_ver()[0] == "glibc" else "musl")
try:
    if target not in TARGETS:
        raise Failed(f"{target} is not one of the targets")
    with contextlib.redirect_stdout(sys.stderr):
        prefix = getattr(dependencies, sys.argv[1])(target)
    print(prefix / "lib")
except Failed as why:
    sys.exit(f"tools/cross/own_library.py: {why}")
