#!/usr/bin/env python3
"""A primary crashes and is started again before any failover: primary_restarts.py COMMAND

Sentinels and a cluster with default settings, and the command with default options. The primary has
lost the lock. Its holder must put it back before a client that was waiting gets it."""
import concurrent.futures
import pathlib
import subprocess
import sys
import tempfile

import deployments
from deployments import until

NAME = deployments.Cluster.name


def check(command, kind):
    with tempfile.TemporaryDirectory() as folder:
        servers = kind(folder)
        clients = []

        def run(*words):
            clients.append(subprocess.Popen([command, "run", NAME, "--nodes", servers.uri, *words],
                                            stdin=subprocess.PIPE))
            return clients[-1]

        try:
            in_cluster = kind is deployments.Cluster
            primary = servers.owner() if in_cluster else servers.primary()
            began = pathlib.Path(folder) / "began"

            def job_runs() -> bool:
                # On a busy machine, a try may miss its time limit and exit.
                if not clients or clients[-1].poll() is not None:
                    run("--", "sh", "-c", f'touch "{began}"; exec cat')
                return began.exists()

            until(job_runs)
            holder = clients[-1]
            token = servers.cli(primary, "GET", NAME)[:32]
            ran = pathlib.Path(folder) / "ran"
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
        except (AssertionError, OSError, subprocess.SubprocessError):
            print(f"clients: {[client.poll() for client in clients]}", *servers.troubles(), sep="\n")
            raise
        finally:
            for client in clients:
                client.kill()
                client.wait()
            servers.stop()


def main():
    with concurrent.futures.ThreadPoolExecutor() as pool:
        kinds = (deployments.Sentinels, deployments.Cluster)
        for result in [pool.submit(check, sys.argv[1], kind) for kind in kinds]:
            result.result()


if __name__ == "__main__":
    main()
