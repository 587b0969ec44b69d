"""The command on real servers, each behind a proxy that behaves like Envoy."""

import contextlib
import json
import subprocess
import time

import pytest
from project import COMMAND, output_of, until
from redis_proxy import Proxy
from redis_servers import Server

PATIENT = ("--connect-timeout", "20s", "--node-timeout", "5s")


@pytest.mark.parametrize("summarises", [False, True], ids=["1.36", "1.40"])
def test_servers_that_restart_behind_a_proxy_do_not_grant_a_held_lock(summarises):
    with contextlib.ExitStack() as stack:
        servers = [stack.enter_context(Server()) for _ in range(3)]
        proxies = [stack.enter_context(Proxy(server.port, summarises)) for server in servers]
        command = [COMMAND, "--nodes", ",".join(proxy.uri for proxy in proxies)]
        output_of(*command, "acquire", "job", "--ttl", "1m", "--wait", "1m")
        waiter = stack.enter_context(subprocess.Popen([*command, "run", "job", "--wait", "5m", "--", "true"]))
        stack.callback(waiter.kill)
        until(lambda: json.loads(output_of(*command, "inspect", "job", "--json")).get("waiting"))

        seen = [proxy.handshakes for proxy in proxies]
        for server in servers[:2]:
            server.kill()
            server.start()
        until(lambda: waiter.poll() is not None or all(proxies[i].handshakes > seen[i] for i in range(2)))
        time.sleep(1)
        assert waiter.poll() is None


def said_by(proxy, *words):
    return subprocess.run([COMMAND, "--nodes", proxy.uri, *words, *PATIENT], text=True, check=False,
                          stdout=subprocess.PIPE, stderr=subprocess.STDOUT).stdout


def bench(proxy, cycles):
    """Returns how many plain INFO commands the proxy got for these locks, which must all succeed."""
    before = proxy.plain_infos
    output_of(COMMAND, "--nodes", proxy.uri, "bench", "--cycles", str(cycles), "--warmup", "1", *PATIENT)
    return proxy.plain_infos - before


@pytest.mark.parametrize("summarises", [False, True], ids=["1.36", "1.40"])
def test_a_vote_costs_the_proxy_no_info(summarises):
    with Server() as server, Proxy(server.port, summarises) as proxy:
        assert bench(proxy, 300) < 100


def test_a_user_without_eval_gets_locks_and_is_not_refused_for_each_vote():
    with Server() as server, Proxy(server.port, summarises=True) as proxy:
        server.command("ACL", "SETUSER", "default", "-eval")
        assert bench(proxy, 300) >= 300
        assert sum(entry[1] for entry in server.command("ACL", "LOG") if "eval" in entry) < 100


def test_a_proxy_that_hides_failovers_gives_locks_with_a_warning_and_strict_refuses_it():
    with Server() as server, Proxy(server.port, summarises=True) as proxy:
        def run(*words):
            return subprocess.run([COMMAND, "--nodes", proxy.uri, *words], text=True, capture_output=True, check=False)

        job = run("run", "job", "--wait", "1m", "--", "true")
        assert job.returncode == 0, job.stderr
        assert "does not report master_replid2" in job.stderr
        assert "redis+cluster" not in run("doctor").stdout
        strict = run("run", "job", "--restart-guard", "strict", "--", "true")
        assert strict.returncode == 69
        assert "strict would miss a restart or failover" in strict.stderr


@pytest.mark.parametrize("database", [0, 3])
@pytest.mark.parametrize("options", [[], ["--no-fence"]], ids=["fence", "plain"])
def test_another_programs_select_does_not_move_a_waiter_to_another_database(database, options):
    with Server() as server, Proxy(server.port, summarises=False) as proxy:
        command = [COMMAND, "--nodes", f"{proxy.uri}/{database}"]
        output_of(*command, "acquire", "job", "--ttl", "1m", "--wait", "1m", *options)
        before = proxy.handshakes
        with subprocess.Popen([*command, "run", "job", "--quiet", "--wait", "2s", *options, "--", "true"]) as waiter:
            until(lambda: proxy.handshakes > before)
            output_of("redis-cli", "-u", proxy.uri, "SELECT", "5")
            assert waiter.wait() == 75
        assert "db5:" not in output_of("redis-cli", "-u", proxy.uri, "INFO", "keyspace")


def test_doctor_says_that_a_proxy_may_forget_the_database():
    with Server() as server, Proxy(server.port, summarises=False) as proxy:
        def doctor(uri):
            return subprocess.run([COMMAND, "--nodes", uri, "doctor", "--json"], text=True, capture_output=True, check=False).stdout

        assert "may forget the database" in doctor(f"{proxy.uri}/3")
        assert "may forget the database" not in doctor(proxy.uri)
        assert "may forget the database" not in doctor(f"redis://127.0.0.1:{server.port}/3")


@pytest.mark.parametrize("has_record", ["proxied", "direct"])
def test_wait_ready_selects_no_other_database_behind_a_proxy(has_record):
    with Server() as hidden, Server() as direct, Proxy(hidden.port, summarises=False) as proxy:
        server = hidden if has_record == "proxied" else direct
        output_of(COMMAND, "--nodes", f"{server.uri}/5", "run", "pay", "--once-per", "7d", *PATIENT, "--", "true")
        unselected = proxy.select
        said = output_of(COMMAND, "--nodes", f"{proxy.uri},{direct.uri}", "nodes", "--wait-ready", "--max-ttl", "1s", "--json", *PATIENT[:2])
        assert proxy.select == unselected
        assert any("restored only in the database" in each for each in json.loads(said)["notices"])


def test_doctor_reports_the_client_commands_that_a_proxy_refuses():
    with Server() as server, Proxy(server.port, summarises=True) as proxy:
        said = said_by(proxy, "doctor")
        assert all(f"lacks +client|{each}" in said for each in ("id", "kill", "caching")), said


def test_a_proxy_that_shards_is_named_and_still_gives_locks():
    with Server() as first, Server() as second, Proxy(first.port, summarises=True) as proxy:
        assert "shards" not in said_by(proxy, "doctor")
        proxy.second_shard = second.port
        for subcommand in ("list", "jobs"):
            assert "a proxy shards the keys" in said_by(proxy, subcommand)
        assert "is a proxy that shards" in said_by(proxy, "doctor")
        for name in "ad":
            output_of(COMMAND, "--nodes", proxy.uri, "acquire", name, "--ttl", "1m", *PATIENT)
        assert [server.command("EXISTS", "a", "d") for server in (first, second)] == [1, 1]


def test_doctor_reports_a_proxy_that_passes_info_and_the_locks_to_different_servers():
    with Server() as first, Server() as second, Proxy(first.port, summarises=True) as proxy:
        proxy.second_shard, proxy.is_in_second_shard = second.port, lambda key: key.startswith(b"locks:")
        assert "different run_ids" not in said_by(proxy, "doctor", "--prefix", "other:")
        assert "different run_ids" in said_by(proxy, "doctor", "--prefix", "locks:")
        assert "is a proxy that shards" in said_by(proxy, "doctor", "--resource", "locks:a")


@pytest.mark.parametrize("summarises", [False, True], ids=["1.36", "1.40"])
def test_a_program_warns_once_of_a_proxy_that_passes_info_and_its_lock_to_different_servers(summarises):
    with Server() as first, Server() as second, Proxy(first.port, summarises) as proxy:
        proxy.second_shard, proxy.is_in_second_shard = second.port, lambda key: key.startswith(b"locks:")

        def warnings(*words):
            ended = subprocess.run([COMMAND, "--nodes", proxy.uri, *PATIENT, *words], text=True, capture_output=True, check=True)
            return ended.stderr.count("different run_ids")

        assert warnings("acquire", "locks:a") == 1
        assert warnings("run", "locks:b", "--also", "locks:c", "--", "true") == 1
        assert warnings("acquire", "other:a") == 0
        assert warnings("acquire", "locks:d", "--restart-guard", "off") == 0
