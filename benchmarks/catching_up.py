"""Measures the CPU time that a program needs for each of its locks when their server stalls.

`quorumlock bench` holds renewed locks with the default TTL on one server. All renewals come due during the stall.
"""

import argparse
import json
import pathlib
import subprocess
import time

import tables
from measuring import MeasuredServers, RunFailed

COUNTS = (25_000, 250_000)
TTL = 30
FIRST_RENEWAL = 0.3  # Of the TTL.
STALL = 0.45  # Of the TTL. A renewed lock survives half of it.
MAX_GROWTH = 1.25  # It allows for noise, and for locks that no longer fit into the processor's cache.


def measure(program: pathlib.Path, count: int, ttl: float) -> dict[str, float]:
    with MeasuredServers(1) as servers:
        [server] = servers
        command = [str(program), "--nodes", servers.nodes, "bench", "--json", "--no-fence", "--hold", str(count), "--renew",
                   "--ttl", f"{ttl * 1000:.0f}ms", "--seconds", str(1.2 * ttl)]
        began = time.monotonic()
        with subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True) as bench:
            try:
                while bench.poll() is None and (time.monotonic() - began < 0.95 * FIRST_RENEWAL * ttl or server.command("DBSIZE") < count):
                    time.sleep(0.05)
                server.freeze()
                time.sleep(STALL * ttl)
                server.resume()
                output, errors = bench.communicate(timeout=300)
            finally:
                bench.kill()
    if not output:
        raise RunFailed(f"{count} locks: {errors.strip()}")
    result = json.loads(output)
    return {"locks": count, "lost": result["lost"], "cpu_us": result["cpu_percent"] * result["seconds"] * 1e4 / count}


def workload(name: str, options: argparse.Namespace) -> bool:
    few, many = results = [measure(options.bin / "quorumlock", count, TTL) for count in COUNTS]
    table = tables.markdown(["locks", "lost", "CPU time for each, µs"],
                            [[f"{each['locks']:,}", f"{each['lost']:,}", f"{each['cpu_us']:.0f}"] for each in results])
    print(table + "\n")
    tables.save(options.save, f"{name}.md", table)
    tables.save(options.save, f"{name}.json", json.dumps(results))
    met = {"no lock is lost": few["lost"] == many["lost"] == 0,
           "the CPU time for each lock does not grow": many["cpu_us"] <= MAX_GROWTH * few["cpu_us"]}
    for goal, is_met in met.items():
        print(f"{'ok' if is_met else 'MISS':4} {goal}")
    return all(met.values())
