"""Runs jobs of the last release beside those of this one, on the same servers: never two at once,
and each fencing token larger than the one before.
"""

import subprocess
import threading
import time

import pytest
import releases
from project import COMMAND

pytestmark = [pytest.mark.full, pytest.mark.full_weekly]
JOB = """
mkdir inside || echo "$0" >> doubles
echo "$QUORUMLOCK_FENCE $0" >> fences
sleep 0.01
rmdir inside
"""


def test_old_and_new_jobs_take_turns(servers, tmp_path):
    programs = {"old": releases.command(), "new": COMMAND}
    failed = []
    end = time.monotonic() + 20

    def work(name):
        while time.monotonic() < end and not failed:
            ended = subprocess.run(
                [programs[name], "run", "upgrade", "--wait", "60s", "--nodes", servers.nodes,
                 "--", "sh", "-c", JOB, name], cwd=tmp_path, capture_output=True, text=True)
            if ended.returncode != 0:
                failed.append(f"{name}: exit code {ended.returncode}: {ended.stderr}")

    threads = [threading.Thread(target=work, args=(name,)) for name in ("old", "new") * 4]
    for thread in threads:
        thread.start()
    for thread in threads:
        thread.join()
    assert not failed
    assert not (tmp_path / "doubles").exists()
    grants = [line.split() for line in (tmp_path / "fences").read_text().splitlines()]
    numbers = [int(fence) for fence, _ in grants]
    assert numbers == sorted(set(numbers))
    assert {who for _, who in grants} == set(programs)
