"""Short-lived commands while servers start, stall or are frozen."""

import json
import subprocess
import time

import pytest
from project import COMMAND, output_of, until
from redis_servers import Server, Servers


def start(subcommand, nodes, *words, **options):
    return subprocess.Popen([COMMAND, subcommand, "--nodes", nodes, *words], text=True, stdout=subprocess.PIPE, **options)


def exit_code(process):
    process.communicate(timeout=60)
    return process.returncode


@pytest.mark.parametrize("scheme", ["redis", "redis+auto"])
def test_a_longer_grace_covers_the_start(scheme):
    with Server() as server:
        uri = server.uri.replace("redis", scheme)
        tokens = {name: output_of(COMMAND, "acquire", name, "--nodes", uri, "--wait", "30s", "--only-token").strip() for name in "ab"}
        server.command("CONFIG", "SET", "port", 0)
        patient = [start(subcommand, uri, "--outage-grace", "15s", *words) for subcommand, *words in (
            ("run", "c", "--", "true"), ("acquire", "d"), ("extend", "a", tokens["a"], "--ttl", "1m"), ("release", "b", tokens["b"]))]
        assert exit_code(start("acquire", uri, "e")) == 69
        assert exit_code(start("acquire", uri, "e", "--outage-grace", "15s", "--wait", "1s")) == 69
        server.command("CONFIG", "SET", "port", server.port)
        assert [exit_code(each) for each in patient] == [0] * 4


@pytest.mark.parametrize("scheme", ["redis", "redis+auto"])
def test_a_server_that_is_loading_gets_the_default_grace(scheme):
    with Server("--key-load-delay", "10000", "--loading-process-events-interval-bytes", "1024", "--rdbcompression", "no") as server:
        server.command("MSET", *(word for i in range(150) for word in (i, "x" * 1024)))
        server.command("SAVE")
        server.kill()
        server.start()
        assert "loading:1" in server.command("INFO", "persistence").split()
        assert exit_code(start("acquire", server.uri.replace("redis", scheme), "a")) == 0


def test_a_key_that_expires_after_the_job_is_no_loss():
    with Server() as server:
        job = start("run", server.uri, "job", "--ttl", "3s", "--node-timeout", "30s", "--wait", "30s", "--",
                    "sh", "-c", f"kill -STOP {server.process.pid}; echo done")
        assert job.stdout.readline() == "done\n"
        time.sleep(3.2)
        server.resume()
        assert exit_code(job) == 0


def test_acquire_waits_briefly_for_its_third_vote(monkeypatch):
    monkeypatch.delenv("TEST_LATE_SERVER", raising=False)  # The brief wait is too short for a late server.

    def votes_beside_a_rival():
        name = str(time.monotonic_ns())
        servers[2].command("SET", name, "a" * 32, "PX", 60_000)
        process = start("acquire", servers.nodes, name, "--wait", "30s")
        until(lambda: servers[0].command("EXISTS", name))
        servers[2].command("DEL", name)
        return len(json.loads(process.communicate(timeout=60)[0])["nodes"])

    with Servers(3) as servers:
        # On a busy machine, the rival may undo its attempt too late.
        assert any(votes_beside_a_rival() == 3 for _ in range(10))
