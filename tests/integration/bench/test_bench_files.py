"""Others can read what `quorumlock bench` writes: HdrHistogram's reader its log, a browser its page.

Node.js stands in for a browser.
"""

import json
import os
import pathlib
import re
import shutil
import subprocess
import sys

import pytest
from cache import cached
from project import COMMAND, lacks, output_of


@pytest.fixture
def run(tmp_path):
    return json.loads(output_of(COMMAND, "bench", "--nodes", "memory:?name=one,memory:?name=two", "--seconds", "1",
                                "--json", "--hdr", tmp_path / "log", "--html", tmp_path / "page.html",
                                env={**os.environ, "QUORUMLOCK_CONFIG": ""}))


def read_log(log):
    # Not in requirements.txt: it has no wheel for Python 3.15, and its build needs Python's headers.
    wanted = "hdrhistogram==0.10.8"
    sys.path.append(str(cached("hdrhistogram", (wanted, sys.version),
                               lambda to: output_of(sys.executable, "-m", "pip", "install", "--target", to, wanted))))
    from hdrh.histogram import HdrHistogram
    from hdrh.log import HistogramLogReader

    def new():
        return HdrHistogram(1, 2**40 - 1, 2)

    reader, totals = HistogramLogReader(log, new()), {}
    while (interval := reader.get_next_interval_histogram()) is not None:
        totals.setdefault(interval.get_tag(), new()).add(interval)
    return {tag: [total.get_total_count(), total.get_value_at_percentile(50) / 1e3, total.get_max_value() / 1e3]
            for tag, total in totals.items()}


def test_the_log_has_the_same_figures(run, tmp_path):
    read = read_log(tmp_path / "log")
    series = {"acquire": run["acquire"], "release": run["release"],
              **{server["node"]: server for server in run["servers"]}}
    assert read.keys() == series.keys(), read.keys()
    for name, expected in series.items():
        count, p50, largest = read[name]
        assert count == expected["count"], (name, count, expected["count"])
        for value, key in ((p50, "p50_us"), (largest, "max_us")):
            assert abs(value - expected[key]) <= 0.02 * expected[key] + 0.1, (name, key, value)


def show(page):
    if not shutil.which("node"):
        lacks("Node.js")
    return json.loads(output_of("node", str(pathlib.Path(__file__).with_name("show_page.mjs")), page))


def test_the_page_draws_its_charts(run, tmp_path):
    shown = show(tmp_path / "page.html")
    assert shown["headline"] == run["headline"]
    assert " locks a second" in shown["lead"], shown
    assert shown["charts"] == 3, shown
    assert {"Median (p50)", "Slowest (max)", "Whole cycle", "Server one"} <= set(shown["colors"])


def test_the_page_has_the_whole_cycle_of_the_json(run, tmp_path):
    data = json.loads(re.search(r'id="data">(.*?)</script>', (tmp_path / "page.html").read_text())[1])
    whole = data["whole_cycle"]
    assert whole["count"] == run["cycles"] == sum(row[1] for row in whole["slices"])
    assert whole["p50_us"] == pytest.approx(run["p50_us"], abs=0.11)
    assert "whole_cycle" not in run


@pytest.mark.usefixtures("run")
def test_the_page_has_a_color_for_each_flagged_server_and_the_units_of_the_text(tmp_path):
    page = tmp_path / "page.html"
    page.write_text(page.read_text().replace('"verdict":""', '"verdict":"stalls"'))
    colors = show(page)["colors"]
    assert len({colors[line] for line in ("Server one", "Server two", "Whole cycle", "Acquire", "Release")}) == 5
    assert "\N{MICRO SIGN}s" not in page.read_text()


@pytest.mark.weekly
def test_compare_reads_the_longest_run_and_refuses_millions_of_values(run, tmp_path):
    # A run has at most 600 slices and 32 servers.
    starts = [i / 10 for i in range(600)]
    for series in (run["acquire"], run["release"], run["servers"][0]):
        series["slices"] = [[start, *series["slices"][0][1:]] for start in starts]
    run["client_pauses"]["slices"] = run["servers"][0]["slices"]
    run.update(seconds=60, outcomes=[[start, 1, 0] for start in starts], servers=[{**run["servers"][0], "unanswered_at": starts}] * 32)
    run["readers"] = run["writers"] = {key: run[key] for key in ("cycles", "throughput", "failed", "outcomes", "acquire", "release")}
    (tmp_path / "longest").write_text(json.dumps(run))
    (tmp_path / "huge").write_text(json.dumps({"a": [""] * 2_000_000}))
    # It stops at the first file that it cannot read.
    ended = subprocess.run([COMMAND, "bench", "compare", "longest", "huge"], cwd=tmp_path, capture_output=True, text=True, check=False)
    assert (ended.returncode, "huge: has more than 500000 values" in ended.stderr) == (64, True)


def test_a_server_that_replies_after_the_release_counts_as_answering(servers):
    # The limits are wide, so that a busy machine does not exceed them.
    run = json.loads(output_of(COMMAND, "bench", "--nodes", servers.nodes, "--node-timeout", "5s", "--threads", "32",
                               "--max-backlog", "1000000", "--seconds", "2", "--json"))
    # At the end of the run, the service may close before a late server has replied.
    assert [at for server in run["servers"] for at in server["unanswered_at"] if at < 1.5] == []
    assert [server["unanswered"] for server in run["servers"]].count(0) >= 2
