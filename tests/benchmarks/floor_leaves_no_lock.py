#!/usr/bin/env python3
"""The floor gives its locks back on a slow server too: what it leaves fails the cycles of others.

usage: floor_leaves_no_lock.py QUORUMLOCK_FLOOR
"""

import os
import subprocess
import sys
import threading

sys.dont_write_bytecode = True
sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../benchmarks"))

from compare_nodes import Servers, ask


def main():
    servers = Servers(3)
    try:
        floor = subprocess.Popen([sys.argv[1], "--nodes", ",".join(servers.uris()), "--workers",
                                  "32", "--seconds", "0.5", "--warmup", "0", "--json"])
        # Frozen when the others are done, and back in time for what it still has to read.
        threading.Timer(0.3, servers.freeze, [2]).start()
        threading.Timer(0.9, servers.thaw, [2]).start()
        code = floor.wait()
        servers.delete_counters()
        left = [ask(port, "DBSIZE") for port in servers.ports]
    finally:
        servers.close()
    print("exit code %d, locks left: %s" % (code, left))
    return 0 if code == 0 and left == ["0", "0", "0"] else 1


if __name__ == "__main__":
    sys.exit(main())
