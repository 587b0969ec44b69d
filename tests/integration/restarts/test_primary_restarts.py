"""A primary crashes and is started again before any failover.

Sentinels and a cluster with default settings. The primary has lost the lock, and its holder puts it back.
A client that was waiting gets it after the holder and the quarantine, which a small max_ttl shortens."""
import subprocess

import deployments
import pytest
from project import COMMAND, until

NAME = deployments.Cluster.name


@pytest.mark.parametrize("kind", [deployments.Sentinels, deployments.Cluster])
def test_the_holder_keeps_its_lock(kind):
    with deployments.running(kind) as servers:
        clients = []

        def run(*words):
            clients.append(subprocess.Popen([COMMAND, "run", NAME, "--nodes", servers.uri, "--max-ttl", "15s", *words],
                                            stdin=subprocess.PIPE))
            return clients[-1]

        try:
            in_cluster = kind is deployments.Cluster
            primary = servers.owner() if in_cluster else servers.primary()
            began = servers.folder / "began"

            def job_runs() -> bool:
                # On a busy machine, a try may miss its time limit and exit.
                if not clients or clients[-1].poll() is not None:
                    run("--", "sh", "-c", f'touch "{began}"; exec cat')
                return began.exists()

            until(job_runs)
            holder = clients[-1]
            token = servers.cli(primary, "GET", NAME)[:32]
            ran = servers.folder / "ran"
            waiter = run("--wait", "2m", "--", "touch", str(ran))
            until(lambda: "__redis__:invalidate" in servers.cli(primary, "PUBSUB", "CHANNELS"))

            servers.kill(primary)
            (servers.start_member if in_cluster else servers.start_server)(primary)
            until(lambda: ran.exists() or servers.cli(primary, "EXISTS", NAME) == "1")
            assert not ran.exists(), f"{kind.__name__}: two holders"
            assert servers.cli(primary, "GET", NAME)[:32] == token, f"{kind.__name__}: two holders"

            holder.stdin.close()
            assert holder.wait(60) == 0
            assert waiter.wait(60) == 0 and ran.exists()
        finally:
            print(f"clients: {[client.poll() for client in clients]}")
            for client in clients:
                client.kill()
                client.wait()
