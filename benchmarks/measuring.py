"""Runs the programs that the benchmarks measure."""

import json
import pathlib
import subprocess
import sys
from typing import Any

ROOT = pathlib.Path(__file__).resolve().parents[1]
sys.path.append(str(ROOT / "tests/support"))

from redis_servers import NO_PERSISTENCE, Servers  # noqa: E402


class RunFailed(Exception):
    pass


class MeasuredServers(Servers):
    """They take no snapshots, which would disturb a run."""

    def __init__(self, count: int) -> None:
        super().__init__(count, *NO_PERSISTENCE)

    def delete_counters(self) -> None:
        """Deletes the fencing counters of a run, so that they don't expire during the next one."""
        self.command("EVAL", "for _, key in ipairs(redis.call('KEYS', '*fence:*')) do redis.call('DEL', key) end", 0)


def measure(command: list[str], limit: float = 300) -> dict[str, Any]:
    """Runs a program that prints one JSON object, and adds its stderr to that."""
    try:
        ended = subprocess.run(command, stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=limit, check=False)
        result = json.loads(ended.stdout)
    except subprocess.TimeoutExpired:
        raise RunFailed(f"{command[0]}: still not done after {limit:g} s") from None
    except ValueError:
        raise RunFailed(f"{command[0]}: exit code {ended.returncode}: {ended.stderr.strip()}") from None
    if result.get("p50_us") == 0:
        raise RunFailed(f"{command[0]}: measured no cycle, {result['errors']} errors: {ended.stderr.strip()}")
    return {**result, "stderr": ended.stderr.strip()}
