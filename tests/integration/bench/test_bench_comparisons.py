"""What the report of `quorumlock bench compare` says about runs whose latencies are known."""

import base64
import json
import struct
import subprocess
import zlib
from collections.abc import Sequence
from pathlib import Path
from typing import Any

import pytest
from project import COMMAND
from test_bench_files import show

type Run = dict[str, Any]


def histogram(micros: int) -> str:
    """An encoded HdrHistogram with 100 values of about this latency."""
    def varint(number: int) -> bytes:
        number = (number << 1) ^ (number >> 63)
        groups = [number >> shift & 127 for shift in range(0, max(number.bit_length(), 1), 7)]
        return bytes([*(group | 128 for group in groups[:-1]), groups[-1]])

    nanos = micros * 1000
    bucket = max(nanos.bit_length() - 8, 0)
    counts = varint(-(bucket * 128 + (nanos >> bucket))) + varint(100)
    packed = zlib.compress(struct.pack(">IIIIQQd", 0x1C849313, len(counts), 0, 2, 1, 2**40 - 1, 1.0) + counts, level=0)
    return base64.b64encode(struct.pack(">II", 0x1C849314, len(packed)) + packed).decode()


def run_of(acquires: Sequence[int], release: int = 100, seconds: float = 3) -> Run:
    """`acquires` has the microseconds of each slice."""
    def series(latencies: Sequence[int]) -> Run:
        return {"slices": [[index / 10, 100, 0, 0, 0, histogram(micros)] for index, micros in enumerate(latencies)]}

    return {"slice_seconds": 0.1, "seconds": seconds, "acquire": series(acquires), "release": series([release] * len(acquires))}


def compare(directory: Path, *runs: Run) -> Run:
    names = "abc"[:len(runs)]
    for name, run in zip(names, runs, strict=True):
        (directory / name).write_text(json.dumps(run))
    ended = subprocess.run([COMMAND, "bench", "compare", *names, "--json", "--html", "page"], cwd=directory, capture_output=True,
                           text=True, check=False)
    assert ended.returncode in (0, 1), ended.stderr
    return json.loads(ended.stdout)


FAST, SLOW = run_of([100] * 30), run_of([200] * 30)
ALIKE, UNCLEAR = "No run differs from a by more than the noise", "No run is a clear winner"


@pytest.mark.parametrize(("runs", "headline"), [
    pytest.param([FAST, FAST], ALIKE, id="a copy"),
    pytest.param([FAST, run_of([100] * 29 + [150])], ALIKE, id="one busy slice"),
    pytest.param([FAST, run_of([98] * 30)], UNCLEAR, id="below the threshold"),
    pytest.param([SLOW, run_of([100] * 30, release=300)], UNCLEAR, id="its releases are slower"),
    pytest.param([run_of([100] * 30, release=300), SLOW], UNCLEAR, id="the releases of the first are slower"),
    pytest.param([SLOW, FAST, FAST], UNCLEAR, id="two are equally fast"),
    pytest.param([FAST, SLOW], "a has the lowest p99: 100 us", id="the first wins"),
    pytest.param([SLOW, SLOW, FAST], "c has the lowest p99: 100 us", id="the last wins")])
def test_a_winner_is_named_only_if_it_is_certain(runs: list[Run], headline: str, tmp_path: Path) -> None:
    compare(tmp_path, *runs)
    assert show(tmp_path / "page")["headline"] == headline


def test_a_run_has_one_p99_which_includes_its_last_moments(tmp_path: Path) -> None:
    result = compare(tmp_path, FAST, run_of([100] * 30 + [3550], seconds=3.05))
    rows = {each["what"]: each for each in result["differences"]}
    assert rows["acquire, p99"]["after"] / 1e3 == result["runs"][1]["acquire_p99_us"] == pytest.approx(3550, rel=0.01)
    assert rows["cycles a second"]["change"] == 0
