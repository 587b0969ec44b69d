#!/usr/bin/env python3
"""Builds the pinned OpenSSL for this machine, and prints the directory with its archives."""

import contextlib
import platform
import sys
from pathlib import Path

sys.path.append(str(Path(__file__).resolve().parents[1]))
import dependencies
from cache import Failed
from toolchain import TARGETS, Target

target = Target(platform.machine(), "glibc" if platform.libc_ver()[0] == "glibc" else "musl")
try:
    if target not in TARGETS:
        raise Failed(f"{target} is not one of the targets")
    with contextlib.redirect_stdout(sys.stderr):
        prefix = dependencies.openssl(target)
    print(prefix / "lib")
except Failed as why:
    sys.exit(f"tools/cross/own_openssl.py: {why}")
