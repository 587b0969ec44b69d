"""`nodes --wait-ready` allows a restart only if every server would vote for a new lock."""

import hashlib
import json
import os
import re
import subprocess

import pytest
from other_servers import folder_of
from project import BIN, COMMAND, until
from redis_proxy import Proxy
from redis_servers import HOST, Server, Servers

pytestmark = pytest.mark.ci

PATIENT = ("--connect-timeout", "20s")


def wait_ready(nodes, timeout, *options):
    return subprocess.run([COMMAND, "nodes", "--wait-ready", "--json", "--nodes", nodes, "--timeout", timeout, *options],
                          capture_output=True, text=True, check=False, timeout=300)


def obstacles(servers, *options):
    """The reasons to wait that don't pass by themselves, by the server's index."""
    while True:
        reasons = json.loads(wait_ready(",".join(each.uri for each in servers), "0", *PATIENT, *options).stderr)["nodes"]
        if not any("has not answered yet" in each["cause"] for each in reasons):
            return {index: each["cause"] for index, server in enumerate(servers) for each in reasons
                    if server.uri.endswith(each["node"]) and "started recently" not in each["cause"]}


@pytest.mark.parametrize("rule", ["-set", "-get", "-del", "-incr", "-pexpire", "-time", "-evalsha", "-eval -script", "resetkeys"])
def test_a_refusal_counts_unless_all_servers_give_it(rule):
    with Servers(3) as servers:
        for count, server in enumerate(servers, 1):
            server.command("ACL", "SETUSER", "default", *rule.split())
            assert list(obstacles(servers)) == (list(range(count)) if count < 3 else [])


@pytest.mark.parametrize(("command", "only_for_fencing"), [("EVALSHA", False), ("TIME", True), ("INCR", True)])
def test_a_removed_command_counts(command, only_for_fencing):
    with Servers(2) as others, Server("--rename-command", command, "") as hardened:
        [(index, reason)] = obstacles([hardened, *others]).items()
        assert index == 0 and command in reason.upper()
        assert bool(obstacles([hardened, *others], "--no-fence")) != only_for_fencing
        assert bool(obstacles([hardened])) != only_for_fencing


def test_a_provider_that_refuses_time_in_scripts_counts():
    with Servers(3) as servers, Proxy(servers[0].port, False) as provider:
        nodes = [provider, *servers[1:]]
        assert not any("TIME" in each for each in obstacles(nodes).values())
        provider.scripts_lack_time = True
        [(index, reason)] = obstacles(nodes).items()
        assert index == 0 and "TIME in scripts" in reason
        assert not any("TIME" in each for each in obstacles(nodes, "--no-fence").values())


def test_the_uri_is_not_blamed_for_another_database():
    with Server() as server:
        server.command("EVAL", "redis.call('SELECT', 3) return redis.call('SET', 'cart', 1)", 0)
        server.command("ACL", "SETUSER", "default", "-select")
        said = wait_ready(server.uri, "1m", "--max-ttl", "1s", *PATIENT)
        assert "in database 3" in said.stdout + said.stderr and "node URI" not in said.stdout + said.stderr


def test_the_prefix_is_not_blamed_for_a_key_that_another_server_accepts():
    with Servers(3) as servers:
        servers[0].command("ACL", "SETUSER", "default", "resetkeys", "~*orders:*")
        [reason] = obstacles(servers).values()
        assert "quorumlock:restarts" in reason and "same key patterns" in reason and "prefix" not in reason


def test_a_user_with_only_some_keys_is_refused_one_read_and_one_write():
    with Server() as server:
        server.command("ACL", "SETUSER", "default", "resetkeys", "~*orders:*")
        shown(server.uri)
        refused = re.findall(r"cmdstat_(\w+):.*rejected_calls=[1-9]", server.command("INFO", "commandstats"))
        assert sorted(refused) == ["get", "set"]


def test_only_the_wait_spends_a_round_trip_on_time_in_scripts():
    script = hashlib.sha1(b"return redis.call('TIME')", usedforsecurity=False).hexdigest()
    with Server() as server:
        shown(server.uri)
        assert server.command("SCRIPT", "EXISTS", script) == [0]
        obstacles([server])
        assert server.command("SCRIPT", "EXISTS", script) == [1]


def test_a_reader_can_wait_but_not_past_a_server_without_scripts():
    reader = "--user reader on >secret %R~* +@read +@connection +info".split()
    with Servers(3, *reader) as servers, Server(*reader, "--rename-command", "EVALSHA", "") as hardened:
        for each in *servers, hardened:
            each.uri = each.uri.replace("//", "//reader:secret@")
        assert obstacles(servers) == {}
        assert list(obstacles([hardened, *servers[1:]])) == [0]


def garbling(command):
    """The options of a server that answers this command with an error that quorumlock does not know."""
    return "--rename-command", command, "", "--rename-command", "DBSIZE", command


def shown(nodes):
    """What plain `nodes` says, once its check has finished in time."""
    def look():
        said = subprocess.run([COMMAND, "nodes", "--json", "--nodes", nodes, *PATIENT], capture_output=True, text=True, check=False, timeout=300)
        return said.returncode == 0 and "took too long" not in said.stdout and json.loads(said.stdout)
    return until(look)


@pytest.mark.parametrize("command", ["SET", "EVALSHA", "EVAL"])
def test_an_unknown_error_is_shown_and_counts_unless_all_servers_give_it(command):
    with Servers(2, *garbling(command)) as odd, Server() as healthy:
        found = obstacles([*odd, healthy])
        assert list(found) == [0, 1] and f"answers {command} with an error: ERR wrong number" in found[0]
        assert obstacles(odd) == {}
        assert all("wrong number" in each["cause"] for each in shown(odd.nodes)["nodes"])


def test_an_unknown_error_of_all_servers_is_shown_after_the_wait():
    with Server(*garbling("SET")) as server:
        waited = wait_ready(server.uri, "2m", "--max-ttl", "100ms", *PATIENT)
        assert "wrong number" in json.loads(waited.stdout)["nodes"][0]["cause"]


def test_servers_that_load_scripts_in_other_ways_are_no_obstacle():
    with Server(*garbling("SCRIPT")) as odd, Server(program=folder_of("redis-6.2") / "redis-server") as old, Server() as new:
        assert obstacles([odd, old, new]) == {}
        report = shown(",".join(each.uri for each in (odd, old, new)))
        assert not any(each.get("cause") for each in report["nodes"])
        assert sum("wrong number" in each for each in report["notices"]) == 1


def test_the_check_uses_the_database_of_the_uri():
    with Servers(3, *"--user locks on >secret ~* &* +@all db=3".split(), program=folder_of("valkey-9.1") / "redis-server") as servers:
        for each in servers:
            each.uri = each.uri.replace("//", "//locks:secret@")
        assert ["database" in each for each in obstacles(servers).values()] == [True] * 3
        nodes = ",".join(f"{each.uri}/3" for each in servers)
        assert "NOPERM" not in json.dumps(shown(nodes))
        servers[0].command("CONFIG", "SET", "maxmemory", 1)
        until(lambda: wait_ready(nodes, "0", *PATIENT).stderr.count("grants nothing: OOM") == 1)


def test_the_check_uses_the_database_in_a_cluster():
    with Server("--cluster-enabled", "yes", "--cluster-databases", "4", "--cluster-announce-ip", HOST,
                *"--user locks on >secret ~* &* +@all db=3".split(), program=folder_of("valkey-9.1") / "redis-server") as member:
        member.command("CLUSTER", "ADDSLOTSRANGE", 0, 16383)
        until(lambda: "cluster_state:ok" in member.command("CLUSTER", "INFO"))
        member.command("CONFIG", "SET", "maxmemory", 1)
        assert "OOM" in shown(f"redis+auto://locks:secret@{HOST}:{member.port}/3")["nodes"][0]["cause"]


def test_a_database_that_is_withdrawn_during_the_wait_counts():
    with Server() as server, subprocess.Popen([COMMAND, "nodes", "--wait-ready", "--nodes", f"{server.uri}/3", *PATIENT],
                                              stderr=subprocess.PIPE, text=True) as waiter:
        try:
            assert any("started recently" in line for line in waiter.stderr)
            server.command("ACL", "SETUSER", "default", "-select")
            assert any("grants nothing: NOPERM" in line for line in waiter.stderr)
        finally:
            waiter.kill()


def test_a_valkey_without_lua_counts():
    with Servers(3, "--enable-module-command", "yes", program=folder_of("valkey-9.1") / "redis-server") as servers:
        for count, server in enumerate(servers, 1):
            server.command("MODULE", "UNLOAD", "lua")
            until(lambda server=server: "name=lua" not in server.command("INFO", "modules"))
            found = obstacles(servers)
            assert list(found) == list(range(count)) and "Lua module" in found[0]


@pytest.mark.parametrize(("shifts", "blamed"), [
    ((0, 0, 60), [2]), ((-60, 0, 0), [0]), ((60, 60, 60), []), ((60, 0, 60), [1]), ((60,), []),
    ((0, 7, 14), [2]), ((60, 67, 74), [0, 2]), ((0, 0, 0, 60, 60), [3, 4]), ((60, 60), []), ((60,) * 5, [])])
def test_a_clock_counts_if_a_restart_may_leave_none_that_agrees_with_it(shifts, blamed, monkeypatch):
    with Servers(0) as servers:
        with monkeypatch.context() as patch:
            patch.setenv("LD_LIBRARY_PATH", str(BIN))  # LD_PRELOAD cannot hold a path with a space.
            patch.setenv("LD_PRELOAD", "libclock_shift.so")
            for shift in shifts:
                patch.setenv("CLOCK_SHIFT_S", str(shift))
                servers.append(Server())
        found = obstacles(servers)
        assert list(found) == blamed and all("has a clock" in each and "--no-fence" in each for each in found.values())
        assert obstacles(servers, "--no-fence") == {}


def test_with_json_only_a_terminal_gets_the_reasons():
    with Server() as server:
        assert json.loads(wait_ready(server.uri, "2s").stderr)["error"] == "timed_out"
        ours, theirs = os.openpty()
        with open(ours) as screen, subprocess.Popen([COMMAND, "nodes", "--wait-ready", "--json", "--nodes", server.uri], stderr=theirs) as waiter:
            os.close(theirs)
            try:
                assert "waiting: " in screen.readline()
            finally:
                waiter.kill()
