#!/usr/bin/env python3
"""Runs the .NET or Java program of windows/ against a new Redis server. Needs only Python and redis-server.

usage: program.py COMMAND...
"""

from __future__ import annotations  # The workflow for Windows runs this with Ubuntu's older Python.

import subprocess
import sys
from pathlib import Path

sys.path.append(str(Path(__file__).resolve().parents[2] / "support"))
from redis_servers import Server

LIMIT = 300  #: Seconds after which a program counts as hung.


def check_program(command: list[str | Path], server: Server) -> None:
    """It takes two locks, loses one, and releases the other as it exits."""
    with subprocess.Popen(command, stdout=subprocess.PIPE, text=True, encoding="utf-8") as program:
        assert program.stdout
        assert [program.stdout.readline() for _ in range(2)] == ["token grows: true\n", "holding\n"]
        assert server.command("EXISTS", "grüße") == 1
        assert server.command("SET", "doomed", "another holder") == "OK"
        assert program.stdout.readline() == "lost\n"
        assert program.wait(LIMIT) == 0
    assert server.command("EXISTS", "grüße") == 0


if __name__ == "__main__":
    if len(sys.argv) < 2:
        sys.exit(__doc__)
    with Server() as started:
        check_program([*sys.argv[1:], started.uri], started)
    print("1 passed")
