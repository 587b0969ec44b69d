#!/usr/bin/env python3
"""quorumlock_delay delays every round trip, and counts those that follow each other.

usage: delay_counts_round_trips.py QUORUMLOCK_DELAY
"""

import contextlib
import pathlib
import sys
import time

sys.dont_write_bytecode = True
BENCHMARKS = pathlib.Path(__file__).resolve().parents[2] / "benchmarks"
sys.path[:0] = [str(BENCHMARKS), str(BENCHMARKS / "peers")]

from compare_nodes import ask  # noqa: E402
from servers import DelayedRedis  # noqa: E402

with contextlib.closing(DelayedRedis(sys.argv[1], 20_000)) as servers:
    start = time.monotonic()
    for port in servers.proxy_ports:
        assert ask(int(port), "PING") == "PONG"
    assert time.monotonic() - start >= 5 * 0.02
    assert servers.round_trips() == 5
