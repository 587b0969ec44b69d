"""The command starts before its servers, and has a raised --outage-grace."""

import contextlib
import subprocess
import time

import pytest
from project import COMMAND, output_of
from redis_servers import HOST, Server, free_port


@contextlib.contextmanager
def early_runs(nodes):
    """Starts one of each kind. They must all have succeeded after the block."""
    kinds = ([], ["--shared"], ["--slots", "3", "--permits", "2"], ["--also", "other"], ["--once-per", "1h", "--wait", "0"])
    command = [COMMAND, "--nodes", nodes, "--outage-grace", "60s", "--max-ttl", "2m", "run", "--ttl", "2m"]
    with contextlib.ExitStack() as stack:
        runs = [stack.enter_context(subprocess.Popen([*command, f"job{i}", *kind, "--", "true"])) for i, kind in enumerate(kinds)]
        for run in runs:
            stack.callback(run.kill)
        yield
        assert [run.wait() for run in runs] == [0] * len(runs)


@pytest.mark.parametrize("count", [2, 3])
def test_calls_wait_for_the_last_server(count):
    ports = [free_port() for _ in range(count)]
    with contextlib.ExitStack() as stack, early_runs(",".join(f"redis://{HOST}:{port}" for port in ports)):
        for port in reversed(ports):
            time.sleep(0.7)
            stack.enter_context(Server(port=port, probation=True))


def test_calls_wait_until_a_cluster_is_created():
    places = [f"{HOST}:{free_port(with_bus=True)}" for _ in range(3)]
    with contextlib.ExitStack() as stack, early_runs("redis+cluster://" + ",".join(places)):
        for place in places:
            time.sleep(0.4)
            stack.enter_context(Server("--cluster-enabled", "yes", port=int(place.split(":")[1]), probation=True))
        output_of("redis-cli", "--cluster", "create", *places, "--cluster-yes")


def test_a_release_does_not_wait_for_the_last_server():
    ports = [free_port() for _ in range(3)]
    command = [COMMAND, "--nodes", ",".join(f"redis://{HOST}:{port}" for port in ports), "--outage-grace", "60s"]
    with subprocess.Popen([*command, "release", "job", "a" * 32], stderr=subprocess.PIPE, text=True) as release:
        time.sleep(1)
        with Server(port=ports[0]), Server(port=ports[1]):
            assert "no quorum" not in release.communicate()[1]
