"""`doctor` says that a default failover outlasts a job's lock, and each of its cures keeps a job through a crash."""

import json
import re
import subprocess

import pytest
from deployments import Cluster, Sentinels, running
from project import COMMAND, until

pytestmark = pytest.mark.ci

QUICK_SYNC = ("--repl-diskless-sync-delay", "0")
JOB = Cluster.name


def doctor(deployment):
    """Returns the exit code, and the notes about the time of a failover."""
    ended = subprocess.run([COMMAND, "--nodes", deployment.uri, "--connect-timeout", "20s", "doctor", "--json"],
                           capture_output=True, text=True, check=False, timeout=120)
    return ended.returncode, [each for each in json.loads(ended.stdout)["findings"] if "the failover takes" in each["means"]]


def keeps_a_job_through_a_crash(deployment, *options):
    primary = deployment.owner if isinstance(deployment, Cluster) else deployment.primary
    line = [COMMAND, "--nodes", deployment.uri, "run", JOB, "--wait", "1m", *options, "--", "sh", "-c", "echo started; cat"]
    with subprocess.Popen(line, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as job:
        try:
            assert job.stdout.readline() == "started\n"
            old = primary()
            replicas = [each for each in deployment.servers if f"master_port:{old[1]}" in deployment.cli(each, "INFO").split()]
            written = deployment.offset(old)
            until(lambda: min(map(deployment.offset, replicas)) >= written)
            deployment.kill(old)
            new = until(lambda: (found := primary()) not in (old, None) and deployment.is_primary(found) and found)
            expiry = deployment.cli(new, "PEXPIRETIME", JOB)
            until(lambda: job.poll() is not None or deployment.cli(new, "PEXPIRETIME", JOB) != expiry)
            job.stdin.close()
            return job.wait(timeout=60) == 0
        finally:
            job.terminate()


@pytest.mark.parametrize("kind", [Sentinels, pytest.param(Cluster, marks=pytest.mark.full)])
def test_the_advised_timeout_keeps_a_job(kind):
    with running(kind, QUICK_SYNC) as deployment:
        code, [note] = doctor(deployment)
        assert note["severity"] == "note"
        command = re.search(r"run (.*? \d+) ", note["advice"])[1].split()
        for place in deployment.sentinels if kind is Sentinels else deployment.servers:
            assert deployment.cli(place, *command) == "OK"
        assert doctor(deployment) == (code, [])
        assert keeps_a_job_through_a_crash(deployment)


@pytest.mark.full
@pytest.mark.parametrize("kind", [Sentinels, Cluster])
def test_the_advised_ttl_keeps_a_job(kind):
    with running(kind, QUICK_SYNC) as deployment:
        _, [note] = doctor(deployment)
        assert keeps_a_job_through_a_crash(deployment, *" ".join(re.findall(r"--(?:max-)?ttl \w+", note["advice"])).split())


@pytest.mark.full
def test_without_a_cure_the_job_is_stopped():
    with running(Sentinels, QUICK_SYNC) as deployment:
        assert not keeps_a_job_through_a_crash(deployment)
