"""`quorumlock bench` leaves servers with a maxmemory working. bench_memory_test.cpp has the rules."""

import json
import re
import subprocess

import pytest
from project import COMMAND, output_of, until
from redis_servers import Server

PATIENT = ["--node-timeout", "10s", "--connect-timeout", "20s"]


def leave_free(server, size):
    # Redis allocates statistics at the first use of each command.
    bench(server.uri, "--cycles 5")
    used = int(re.search(r"used_memory:(\d+)", server.command("INFO", "memory"))[1])
    server.command("CONFIG", "SET", "maxmemory", used + size)


def bench(uri, options):
    """The long prefix fills a server in few cycles."""
    return subprocess.run([COMMAND, "bench", "--nodes", uri, *PATIENT, "--json", "--warmup", "0", "--prefix", "p" * 200, *options.split()],
                          capture_output=True, text=True, check=False, timeout=100)


def make_a_cluster_of(server):
    server.command("CLUSTER", "ADDSLOTS", *range(16384))
    until(lambda: "cluster_state:ok" in server.command("CLUSTER", "INFO"))
    server.uri = server.uri.replace("redis", "redis+cluster")


@pytest.mark.parametrize("cluster", [False, True])
def test_a_run_ends_before_a_server_is_full(cluster):
    with Server(*(["--cluster-enabled", "yes"] if cluster else [])) as server:
        if cluster:
            make_a_cluster_of(server)
        leave_free(server, 500_000)
        assert bench(server.uri, "--cycles 20").returncode == 0
        ended = bench(server.uri, "--rate 400 --workers 1 --seconds 600")
        output_of(COMMAND, "run", "another", "--nodes", server.uri, *PATIENT, "--", "true")
    run = json.loads(ended.stdout)
    assert (ended.returncode, run["failed"], run["clean"], run["verdicts"][0]["kind"]) == (69, 0, False, "error")
    assert run["cycles"] > 0
    assert re.search(f"{server.port} is near its maxmemory.*--rate.*--reuse-names", run["headline"])


def test_held_locks_count_too():
    with Server() as server:
        leave_free(server, 1_000_000)
        ended = bench(server.uri, "--hold 100000 --renew --wait 2s")
    assert (ended.returncode, "lower --hold" in ended.stderr) == (69, True)
    assert json.loads(ended.stdout)["rss_held_kib"] > 0
    assert {json.loads(line)["exit_code"] for line in ended.stderr.splitlines() if "exit_code" in line} == {69}


@pytest.mark.parametrize("mode", ["--renew", "--contended --processes 3"])
def test_the_end_of_a_run_cancels_the_locks_that_wait_for_memory(mode):
    with Server("--maxmemory", "1") as server, subprocess.Popen(
            [COMMAND, "bench", "--nodes", server.uri, *PATIENT, "--hold", "5", *mode.split(), "--wait", "10m"],
            stderr=subprocess.PIPE, text=True) as run:
        try:
            until(lambda: re.search(r"errorstat_\w+:count=\d\d", server.command("INFO", "errorstats")))
            run.terminate()
            assert "ended before all locks were held" in run.communicate(timeout=60)[1]
            assert run.returncode == 143
        finally:
            run.kill()


def evicted_keys(server):
    return int(re.search(r"evicted_keys:(\d+)", server.command("INFO", "stats"))[1])


def test_a_nearly_full_cache_is_measured_only_with_few_names():
    with Server("--maxmemory-policy", "volatile-lru") as server:
        leave_free(server, 5_000_000)
        assert bench(server.uri, "--cycles 50").stderr == ""
        leave_free(server, 500_000)
        keys = server.command("DBSIZE")
        ended = bench(server.uri, "--cycles 50")
        assert ended.returncode == 69 and re.search("would evict.*--reuse-names", ended.stderr)
        assert server.command("DBSIZE") <= keys
        assert bench(server.uri, "--cycles 5 --reuse-names").stderr == ""
        ended = bench(server.uri, "--cycles 5000 --reuse-names --workers 5000")
        assert ended.returncode == 69 and "raise maxmemory" in ended.stderr
        assert evicted_keys(server) == 0


def test_a_cache_needs_room_for_larger_hash_tables_only_if_the_run_can_double_them():
    with Server("--maxmemory-policy", "volatile-lru") as server:
        server.command("EVAL", "for i = 1, 2^17 - 1000 do redis.call('SET', i, 1, 'EX', 3600) end", 0)
        leave_free(server, 3_000_000)
        assert bench(server.uri, "--cycles 100").returncode == 0
        ended = bench(server.uri, "--cycles 2000")
        assert (ended.returncode, "would evict" in ended.stderr, evicted_keys(server)) == (69, True, 0)


@pytest.mark.parametrize("options", ["", "--reuse-names --workers 1"])
def test_a_full_cache_gets_no_advice_that_cannot_help(options):
    with Server("--maxmemory-policy", "allkeys-lru") as server:
        server.command("EVAL", "for i = 1, 20000 do redis.call('SET', i, 1) end", 0)
        leave_free(server, -200_000)
        ended = bench(server.uri, f"--cycles 5 {options}")
    assert ended.returncode == 69 and "raise maxmemory or measure another server" in ended.stderr
    assert not re.search("--reuse-names|--workers", ended.stderr)


@pytest.mark.parametrize(("cluster", "options"), [
    (False, "--workers 16"), (True, "--rate 2000"), (False, "--hold 20000 --renew --ttl 10m"),
    (False, "--hold 10000 --contended --processes 2 --ttl 10m")])
def test_a_run_ends_before_a_cache_evicts(cluster, options):
    with Server("--maxmemory-policy", "volatile-lru", *(["--cluster-enabled", "yes"] if cluster else [])) as server:
        if cluster:
            make_a_cluster_of(server)
        leave_free(server, 3_000_000)
        ended = bench(server.uri, f"--seconds 600 {options}")
        assert (ended.returncode, "would evict" in ended.stderr, evicted_keys(server)) == (69, True, 0)
        assert server.command("DBSIZE") > 100


def test_a_server_that_refuses_info_is_not_asked_again():
    with Server("--maxmemory", "100mb", "--maxmemory-policy", "volatile-lru") as server:
        server.command("ACL", "SETUSER", "default", "-info")

        def refusals(options):
            server.command("ACL", "LOG", "RESET")
            ended = bench(server.uri, options)
            assert (ended.returncode, ended.stderr) == (0, "")
            return sum(entry[1] for entry in server.command("ACL", "LOG"))

        assert refusals("--cycles 5") == refusals("--cycles 5 --reuse-names")
