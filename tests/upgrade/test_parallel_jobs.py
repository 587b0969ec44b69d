"""Run keys side by side, while the command of 0.5.2 runs the same keys."""
import concurrent.futures
import json
import pathlib

import pytest
import releases
from project import COMMAND, output_of

pytestmark = [pytest.mark.full, pytest.mark.full_weekly]


def test_each_key_runs_once_and_the_old_command_runs_alone(servers, directory):
    log, old = pathlib.Path(directory) / "runs", releases.command("0.5.2")
    job = 'echo "+ $1 $QUORUMLOCK_RUN_KEY" >>"$0"; sleep 0.3; echo "- $1 $QUORUMLOCK_RUN_KEY" >>"$0"'

    def run(call):
        kind, key = call
        start = [old, "run"] if kind == "old" else [COMMAND, "run", "--parallel"]
        output_of(*start, "pay", "--nodes", servers.nodes, "--once-per", "7d", "--run-key", str(key),
                  "--", "sh", "-c", job, log, kind, timeout=100)

    calls = [(kind, key + offset) for key in range(8) for kind, offset in (("new", 0), ("old", 2), ("new", 0))]
    with concurrent.futures.ThreadPoolExecutor(len(calls)) as pool:
        list(pool.map(run, calls))
    running, finished = [], []
    for sign, kind, key in map(str.split, log.read_text().splitlines()):
        if sign == "+":
            running.append(kind)
            assert running == ["old"] or "old" not in running
        else:
            running.remove(kind)
            finished.append(int(key))
    assert sorted(finished) == list(range(10))
    for command in old, COMMAND:
        history = json.loads(output_of(command, "jobs", "pay", "--json", "--nodes", servers.nodes))["jobs"][0]
        assert {each["outcome"] for each in history["runs"]} == {"succeeded"}
