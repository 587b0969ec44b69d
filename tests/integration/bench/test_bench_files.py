"""Others can read what `quorumlock bench` writes: HdrHistogram's reader its log, a browser its page.

Node.js stands in for a browser.
"""

import json
import os
import pathlib
import shutil

import pytest
from project import COMMAND, lacks, output_of


@pytest.fixture
def run(tmp_path):
    return json.loads(output_of(COMMAND, "bench", "--nodes", "memory:?name=one,memory:?name=two", "--seconds", "1",
                                "--json", "--hdr", tmp_path / "log", "--html", tmp_path / "page.html",
                                env={**os.environ, "QUORUMLOCK_CONFIG": ""}))


def read_log(log):
    try:
        from hdrh.histogram import HdrHistogram
        from hdrh.log import HistogramLogReader
    except ModuleNotFoundError:
        lacks("hdrhistogram, which has no wheel for this Python or processor")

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


def test_the_page_draws_its_charts(run, tmp_path):
    if not shutil.which("node"):
        lacks("Node.js")
    page = tmp_path / "page.html"
    shown = json.loads(output_of("node", str(pathlib.Path(__file__).with_name("show_page.mjs")), page))
    assert shown["headline"] == run["headline"]
    assert " locks a second" in shown["lead"], shown
    assert shown["charts"] == 2, shown


def test_a_server_that_replies_after_the_release_counts_as_answering(servers):
    # The limits are wide, so that a busy machine does not exceed them.
    run = json.loads(output_of(COMMAND, "bench", "--nodes", servers.nodes, "--node-timeout", "5s", "--threads", "32",
                               "--max-backlog", "1000000", "--seconds", "2", "--json"))
    # At the end of the run, the service may close before a late server has replied.
    assert [at for server in run["servers"] for at in server["unanswered_at"] if at < 1.5] == []
    assert [server["unanswered"] for server in run["servers"]].count(0) >= 2
