"""Scheduled jobs on Sentinels and on a cluster.

The command has default settings. Each job runs once and is listed, also after a
planned failover, and after its slot has moved."""
import concurrent.futures
import json
import pathlib
import subprocess

import deployments
import pytest
from project import COMMAND, until

# On different primaries of a cluster, with and without a hash tag.
JOBS = [deployments.Cluster.name, "nightly:sales", "a", "b", "shop:{7}:bills"]


class Machines:
    """Calls the command, and notes outside Redis which jobs have run."""

    def __init__(self, command: str, uri: str, directory: str) -> None:
        self.command = [command, "--nodes", uri]
        self.log = pathlib.Path(directory) / "runs"

    def call(self, *words: str, code: int = 0) -> str:
        ended = subprocess.run([*self.command, *words], capture_output=True, text=True, check=False, timeout=120)
        assert ended.returncode == code, f"{self.command} {words}: {ended}"
        return ended.stderr if code == 69 else ended.stdout

    def run(self, job: str, *options: str) -> None:
        self.call("run", job, "--once-per", "1h", *options, "--", "sh", "-c", 'echo "$1" >>"$2"', "sh", job, str(self.log))

    def runs(self) -> list[str]:
        return sorted(self.log.read_text().split())

    def listed(self, *options: str) -> list[str]:
        return sorted(job["job"] for job in json.loads(self.call("jobs", "--json", *options))["jobs"])

    def run_all_once(self) -> None:
        with concurrent.futures.ThreadPoolExecutor(3) as pool:
            list(pool.map(self.run, [job for job in JOBS for _ in range(3)]))
        assert self.runs() == sorted(JOBS), self.runs()
        assert self.listed() == sorted(JOBS), self.listed()


def check_records(machines: Machines) -> None:
    """Run keys, a failure, a prefix and a retired job."""
    for key in ("2026-03", "2026-03", "{x}", "{x}"):
        machines.run("monthly", "--run-key", key)
    assert machines.runs().count("monthly") == 2, machines.runs()
    for key in ("{x}", "y", "y"):
        machines.run("monthly", "--run-key", key, "--parallel")
    assert machines.runs().count("monthly") == 3, machines.runs()
    machines.call("jobs", "--check")
    machines.call("run", "failing", "--once-per", "1h", "--", "false", code=1)
    machines.call("jobs", "--check", code=1)
    assert 'quorumlock_job_failing{name="failing"} 1\n' in machines.call("jobs", "--prometheus")
    assert json.loads(machines.call("inspect", "failing", "--json"))["last_run"]["exit_code"] == 1
    machines.run("other", "--prefix", "app:", "--max-ttl", "5s")  # Nobody has ended the quarantine of this prefix.
    assert machines.listed("--prefix", "app:", "--max-ttl", "5s") == ["other"]
    for job in ("failing", "monthly"):
        machines.call("jobs", job, "--forget")
    assert machines.listed() == sorted(JOBS), machines.listed()


@pytest.mark.parametrize("kind", [deployments.Sentinels, deployments.Cluster])
def test_each_job_runs_once_and_is_listed(kind):
    with deployments.running(kind, deployments.NO_PINGS) as servers:
        machines = Machines(str(COMMAND), servers.uri, servers.folder)
        machines.run_all_once()
        if kind is deployments.Cluster:
            old = servers.owner()
            servers.planned_failover(0)
        else:
            old = servers.primary()
            servers.planned_failover(0, pause=True)
        servers.finish_failover(old)
        machines.run_all_once()
        if kind is deployments.Cluster:
            until(servers.is_whole)
            servers.reshard()
            machines.run_all_once()
        check_records(machines)
        if kind is deployments.Cluster:
            host, port = last = max(servers.primaries())
            servers.kill(last)
            assert f": failed: {host}:{port}: " in machines.call("jobs", "--check", code=69)
