"""`quorumlock bench` measures all servers that were named, or says which one it lacks."""

import json
import signal
import subprocess

import pytest
from project import COMMAND
from quarantined_servers import LONG, call, must, quarantine, started
from redis_servers import Server, Servers

SHORT = ("--max-ttl", "8s", "--ttl", "8s")
RUN = ("bench", "--json", "--cycles", "10", "--warmup", "0")


def notices(stderr: str) -> list[str]:
    return [json.loads(line)["notice"] for line in stderr.splitlines()]


@pytest.mark.parametrize(("first", "count", "options"), [(3, 5, []), (2, 5, ["--contended", "--processes", "2"])])
def test_servers_that_join_those_of_an_earlier_run_are_measured(first: int, count: int, options: list[str]) -> None:
    with Servers(count, probation=True) as servers:
        must(",".join(server.uri for server in servers[:first]), *RUN, *SHORT)
        # Long enough for a late server to reply.
        ended = call(servers.nodes, "bench", "--json", "--seconds", "1", "--warmup", "0", *SHORT, *options)
    assert ended.returncode == 0, ended.stderr
    assert [(each["quarantined_seconds"], each["count"] > 0) for each in json.loads(ended.stdout)["servers"]] == [(0, True)] * count
    assert len(notices(ended.stderr)) <= 1  # A slow machine may have missed the quarantine.


def test_it_shows_the_wait_for_a_late_server_and_ends_at_a_signal() -> None:
    with Servers(2) as servers, Server(late=True) as late:
        nodes = f"{servers.nodes},{late.uri}"
        must(nodes, "nodes", *LONG)
        quarantine(late, *LONG)
        with started(nodes, *RUN, *LONG) as bench:
            [notice] = notices(bench.stderr.readline())
            assert notice.startswith("waiting 3") and f"quarantine of {late.uri.removeprefix('redis://')} to end" in notice
            assert servers[1].command("KEYS", "*bench:*") == []
            bench.send_signal(signal.SIGTERM)
            assert bench.wait(60) == 143


@pytest.mark.parametrize("words", [RUN, ("bench", "--json", "--hold", "2", "--renew", "--seconds", "0.1")], ids=["cycles", "renew"])
def test_the_run_begins_when_an_operator_ends_the_quarantine(words: tuple[str, ...]) -> None:
    with Server("--save", "") as server:
        quarantine(server, *LONG)
        with started(server.uri, *words, *LONG) as bench:
            assert "quarantine" in notices(bench.stderr.readline())[0]
            must(server.uri, "nodes", "--end-quarantine", *LONG)
            assert json.loads(bench.communicate(timeout=60)[0])["clean"]


def test_it_does_not_wait_if_too_many_servers_are_down() -> None:
    with Servers(3) as servers:
        quarantine(servers[0], *LONG)
        for server in servers[1:]:
            server.kill()
        ended = subprocess.run([COMMAND, "--nodes", servers.nodes, *RUN, *LONG], capture_output=True, text=True, check=False, timeout=100)
    assert (ended.returncode, "waiting" in ended.stderr) == (69, False)


def test_it_names_a_server_that_is_down() -> None:
    with Servers(3) as servers:
        must(servers.nodes, "nodes")
        servers[0].kill()
        ended = call(servers.nodes, "bench", "--cycles", "10", "--warmup", "0")
    name = servers[0].uri.removeprefix("redis://")
    assert ended.returncode == 0, ended.stderr
    assert f"warning: the run begins without {name}: " in ended.stderr
    assert f"server {name}: not measured\n  <- was down" in ended.stdout
