"""tools/compare finds no difference where there is none, and shows one where there is."""

import re
import shlex
import subprocess

import pytest
from project import BIN, ROOT, output_of

SIMULATION = BIN / "quorumlock_sim"


def compare(*arguments):
    return subprocess.run([ROOT / "tools/compare", *arguments], text=True, capture_output=True, check=False)


def program(tmp_path, script):
    path = tmp_path / "simulation"
    path.write_text(f"#!/bin/sh\n{script}\n")
    path.chmod(0o755)
    return path


def test_two_runs_of_one_program_do_not_differ():
    ended = compare("--programs", SIMULATION, SIMULATION, "--seeds", "32")
    assert ended.returncode == 0, ended.stdout + ended.stderr
    assert re.search(r"(?m)^closings +8 +0$", ended.stdout)
    assert ended.stdout.endswith("32 seeds, 0 differ\n")


def test_a_difference_shows_with_its_line_and_the_totals(tmp_path):
    edits = r'/"seed": 7,/{s/"hash": "/&x/; s/"lost locks": /&9/}; s/^#\(.*\) the servers are back/#x\1 something else/'
    changed = program(tmp_path, f'{shlex.quote(str(SIMULATION))} "$@" | sed {shlex.quote(edits)}')
    ended = compare("--programs", SIMULATION, changed, "--seeds", "8", "--only", "closings")
    assert ended.returncode == 1, ended.stderr
    assert re.search(r"(?m)^closings +2 +1$", ended.stdout)
    assert re.search(r"seed 7 first differs in line \d+\n- .* the servers are back\n\+ .* something else\n", ended.stdout)
    before, after = re.search(r"(?m)^lost locks +(\d+) +(\d+)", ended.stdout).groups()
    assert int(after) >= int(before) + 90


def test_the_digest_has_results_warnings_and_events():
    traces = "".join(output_of(SIMULATION, "--digests", "--only", "closings", "--replay", str(seed)) for seed in range(3, 200, 4))
    for words in ("result: ok", "result: closed", "result of a recipe:", "warns:", "is warned:", "observes release", "observes gauges"):
        assert re.search(rf"(?m)^#\w{{16}} .* {words}", traces), words


@pytest.mark.parametrize(("arguments", "cause"), [
    (["no-such-commit"], "no commit"),
    (["--seeds", "0"], "not a positive number"),
    (["--programs", SIMULATION, SIMULATION, "--only", "hicups"], "hiccups"),
    (["--programs", SIMULATION, SIMULATION, "--only", "closings", "--seeds", "1"], "raise --seeds"),
])
def test_a_mistake_is_named(arguments, cause):
    ended = compare(*arguments)
    assert ended.returncode == 2
    assert cause in ended.stderr


def test_a_crash_is_not_taken_for_a_result(tmp_path):
    ended = compare("--programs", SIMULATION, program(tmp_path, "echo crashed in seed 1 >&2; exit 134"), "--seeds", "1")
    assert (ended.returncode, ended.stderr) == (2, "compare: new: crashed in seed 1\n")
