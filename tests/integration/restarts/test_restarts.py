"""Long locks and restarts, with the command on real servers.

A default quarantine lasts a minute, so the tests that wait for its end set a small max_ttl.
"""

import contextlib
import signal
import subprocess
import time

import pytest
import releases
from project import COMMAND, until
from redis_servers import ReplyError, Servers

pytestmark = pytest.mark.full_weekly
BRIEF = ("--max-ttl", "6s")


def call(servers, *words, command=COMMAND):
    return subprocess.run([command, "--nodes", servers.nodes, *words], text=True, capture_output=True, check=False)


@contextlib.contextmanager
def job(servers, *words):
    command = [COMMAND, "--nodes", servers.nodes, "run", "r", "--wait", "1m", *words, "--", "sleep", "300"]
    with subprocess.Popen(command) as process:
        try:
            until(lambda: all(servers.command("EXISTS", "r")))
            yield process
        finally:
            process.send_signal(signal.SIGCONT)
            process.terminate()


def restart(*servers):
    for server in servers:
        server.kill()
        server.start()


def test_the_servers_get_the_whole_ttl(servers):
    token = call(servers, "acquire", "r", "--ttl", "10m", "--wait", "1m", "--only-token").stdout.strip()
    assert sorted(servers.command("PTTL", "r"))[1] > 500_000
    assert call(servers, "extend", "r", token, "--ttl", "24h").returncode == 0
    assert sorted(servers.command("PTTL", "r"))[1] > 86_000_000


def test_lead_says_that_max_ttl_shortens_the_outage_that_it_survives(servers):
    def start(*words):
        return subprocess.Popen([COMMAND, "--nodes", servers.nodes, "lead", "r", *words], text=True,
                                stdout=subprocess.PIPE, stderr=subprocess.PIPE)

    assert "outage of only 29s, because --max-ttl is 60s" in start("--ttl", "137s", "--", "true").communicate()[1]
    assert "outage" not in start("--ttl", "137s", "--max-ttl", "137s", "--", "true").communicate()[1]
    assert "outage" not in call(servers, "run", "r", "--ttl", "137s", "--", "true").stderr, "cron would mail it"
    with start("--ttl", "1h", *BRIEF, "--quiet", "--", "sh", "-c", "echo; exec sleep 300") as leader:
        try:
            leader.stdout.readline()
            for server in servers:
                server.kill()
            loss = next(line for line in leader.stderr if "stopping the command" in line)
        finally:
            leader.terminate()
    assert "--max-ttl" in loss
    assert "expire" not in loss


@pytest.mark.ci
def test_a_long_quarantine_is_explained_and_can_be_ended(servers):
    assert call(servers, "run", "r", "--ttl", "1h", "--max-ttl", "1h", "--wait", "1m", "--", "true").returncode == 0
    restart(*servers[:2])
    for words in (["acquire", "r", "--wait", "0"], ["nodes"], ["doctor"]):
        ended = call(servers, *words)
        assert "larger max_ttl" in " ".join((ended.stdout + ended.stderr).split()), words
    servers.command("DEL", "quorumlock:restarts")
    assert call(servers, "acquire", "r", "--wait", "70s").returncode == 0


@pytest.mark.ci
@pytest.mark.parametrize("version", ["today", pytest.param("released", marks=pytest.mark.full)])
def test_a_long_lock_keeps_a_rival_out_through_a_rolling_restart(servers, version):
    rival = COMMAND if version == "today" else releases.command()
    with job(servers, "--ttl", "1h", *BRIEF) as holder:
        for server in servers:
            restart(server)
            assert call(servers, "acquire", "r", "--wait", "10s", *BRIEF, command=rival).returncode == 75
            assert server.command("PTTL", "r") > 3_000_000
        assert holder.poll() is None


@pytest.mark.ci
def test_wait_ready_waits_for_a_lock_that_a_server_lacks(servers):
    def wait_ready(timeout):
        return call(servers, "nodes", "--wait-ready", "--timeout", timeout, "--max-ttl", "1s")

    assert wait_ready("2m").returncode == 0
    assert call(servers, "acquire", "r", "--ttl", "1h", "--prefix", "app:", "--max-ttl", "1s").returncode == 0
    until(lambda: servers[0].command("DEL", "app:r"))
    refused = wait_ready("2s")
    assert refused.returncode != 0
    assert "lacks the lock app:r" in refused.stderr
    servers.command("DEL", "app:r")
    assert wait_ready("2m").returncode == 0


@pytest.mark.parametrize("replies_every", ["1024", "2097152"])
def test_a_holder_keeps_its_key_and_note_while_the_only_server_loads_slowly(replies_every):
    options = ("--key-load-delay", "1000", "--loading-process-events-interval-bytes", replies_every)
    with Servers(1, *options) as servers:
        def value():
            with contextlib.suppress(ReplyError):
                return servers[0].command("GET", "r")

        servers.command("EVAL", "for i = 1, 3000 do redis.call('SET', 'data:' .. i, i) end", 0)
        servers.command("SAVE")
        with job(servers, "--ttl", "10m", "--label", "report") as holder:
            before = value()
            time.sleep(1)  # A new note would have another time.
            restart(*servers)
            assert until(value, 60) == before
            assert call(servers, "acquire", "r", "--wait", "1s").returncode == 69, "the server is in quarantine"
            assert holder.poll() is None
