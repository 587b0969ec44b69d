"""A key without a holder on one server of three, beside a distant server. Rule V5."""
import subprocess

from project import COMMAND
from redis_servers import Server


def test_a_new_program_runs_its_job():
    with Server() as blocked, Server() as near, Server(late=True) as distant:
        blocked.command("SET", "job", "a" * 32, "PX", 600_000)
        nodes = ",".join(each.uri for each in (blocked, near, distant))
        ended = subprocess.run([COMMAND, "--nodes", nodes, "--connect-timeout", "10s", "run", "job", "--", "echo", "ran"],
                               capture_output=True, text=True, timeout=60, check=False)
    assert (ended.returncode, ended.stdout) == (0, "ran\n"), ended.stderr
