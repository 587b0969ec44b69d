"""Measures the memory that new names take on a Redis server, and what is left of it afterwards.

For each rate, `quorumlock bench` locks new names on three servers of its own, with the options of the
README. Then the script waits until their keys have expired. All rates run at the same time.
"""

import argparse
import concurrent.futures
import contextlib
import dataclasses
import json
import pathlib
import re
import subprocess
import time

import tables
from measuring import MeasuredServers, RunFailed

MAX_BYTES_PER_RATE = 30_000  # 30 MB at 1,000 names a second
SECONDS = 300  # More than twice the life of a counter. The keys get as long again to expire.


@dataclasses.dataclass
class Usage:
    """Of the server that has the most."""

    used: int
    resident: int
    keys: int

    @staticmethod
    def of(servers: MeasuredServers) -> Usage:
        def largest(field: str) -> int:
            return max(int(re.findall(rf"{field}:(\d+)", text)[0]) for text in infos)

        infos = servers.command("INFO", "memory")
        return Usage(largest("used_memory"), largest("used_memory_rss"), max(servers.command("DBSIZE")))


class Load:
    """One rate. Its samples count only what was added since the start."""

    def __init__(self, stack: contextlib.ExitStack, program: pathlib.Path, rate: int, seconds: float) -> None:
        self.rate = rate
        self.servers = MeasuredServers(3)
        stack.callback(self.servers.close)
        command = [str(program), "--nodes", self.servers.nodes]
        # The first client leaves its record of the servers, which is not a cost of names.
        subprocess.run([*command, "nodes"], capture_output=True, check=False)
        self.start = Usage.of(self.servers)
        self.samples: list[Usage] = []
        self.bench = stack.enter_context(subprocess.Popen(
            [*command, "bench", "--json", "--rate", str(rate), "--wait", "5s", "--warmup", "0", "--seconds", str(seconds)],
            stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True))
        stack.callback(self.bench.kill)

    def added(self) -> Usage:
        now = Usage.of(self.servers)
        return Usage(now.used - self.start.used, now.resident - self.start.resident, now.keys - self.start.keys)

    def run(self, patience: float) -> dict[str, float]:
        while True:
            with contextlib.suppress(subprocess.TimeoutExpired):
                output, errors = self.bench.communicate(timeout=1)
                break
            self.samples.append(self.added())
        if self.bench.returncode != 0:
            raise RunFailed(f"{self.rate} names a second: {errors.strip()}")
        ended = time.monotonic()
        self.samples.append(left := self.added())
        while left.keys > 0 and time.monotonic() - ended < patience:
            time.sleep(1)
            left = self.added()
        # Redis deletes expired keys in waves, so the last sample is compared with the earlier peak.
        earlier = max(each.keys for each in self.samples[:max(1, len(self.samples) * 9 // 10)])
        return {"rate": self.rate, "reached": json.loads(output)["throughput"],
                "bytes": max(each.used for each in self.samples),
                "resident_bytes": max(each.resident for each in self.samples),
                "keys": max(each.keys for each in self.samples), "still_growing": self.samples[-1].keys > 1.05 * earlier,
                "waited_seconds": time.monotonic() - ended, "keys_left": max(0, left.keys), "bytes_left": max(0, left.used)}


def table(results: list[dict[str, float]]) -> str:
    return tables.markdown(
        ["new names a second", "memory, MB", "resident, MB", "keys", "seconds after the last lock", "keys left", "MB left"],
        [[f"{each['reached']:,.0f}", f"{each['bytes'] / 1e6:.1f}", f"{each['resident_bytes'] / 1e6:.1f}", f"{each['keys']:,}",
          f"{each['waited_seconds']:.0f}", f"{each['keys_left']:,}", f"{each['bytes_left'] / 1e6:.1f}"] for each in results])


def goals(results: list[dict[str, float]]) -> dict[str, bool]:
    met = {}
    for each in results:
        at = f"{each['rate']:,} a second: "
        met[at + "the rate was reached"] = each["reached"] >= 0.98 * each["rate"]
        met[at + "the number of keys has stopped growing"] = not each["still_growing"]
        met[at + f"at most {MAX_BYTES_PER_RATE * each['rate'] / 1e6:g} MB"] = each["bytes"] <= MAX_BYTES_PER_RATE * each["rate"]
        met[at + "no key is left"] = each["keys_left"] == 0
    return met


def workload(name: str, options: argparse.Namespace) -> bool:
    seconds = options.seconds or SECONDS
    # The stack closes first, which makes the threads return.
    with concurrent.futures.ThreadPoolExecutor(len(options.rates)) as threads, contextlib.ExitStack() as stack:
        loads = [Load(stack, options.bin / "quorumlock", rate, seconds) for rate in options.rates]
        results = list(threads.map(lambda load: load.run(patience=seconds), loads))
    print(table(results) + "\n")
    tables.save(options.save, f"{name}.md", table(results))
    tables.save(options.save, f"{name}.json", json.dumps(results))
    met = goals(results)
    for goal, is_met in met.items():
        print(f"{'ok' if is_met else 'MISS':4} {goal}")
    return all(met.values())
