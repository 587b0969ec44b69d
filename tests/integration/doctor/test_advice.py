"""Carries out what `doctor`, errors and the manual advise, and then stages the failure that the advice is for."""

import contextlib
import json
import os
import re
import shlex
import signal
import subprocess

import pytest
from project import BIN, COMMAND, ROOT, output_of, until
from redis_proxy import Proxy
from redis_servers import HOST, ReplyError, Server, Servers, free_port

pytestmark = pytest.mark.ci

PATIENT = ("--connect-timeout", "20s")
QUICK_SYNC = ("--repl-diskless-sync-delay", "0")
NAMES = ["a b;touch hit", "$(touch hit)`touch hit`", "it's \\' \"*[!", "-rf", "line\n'touch hit\n", "\udcff\u202e", "long " * 400]


def call(nodes, *words):
    return subprocess.run([COMMAND, "--nodes", nodes, *words], capture_output=True, text=True, check=False, timeout=120)


def grants(nodes, *options):
    return call(nodes, "run", "job", "--wait", "1m", *options, "--", "true").returncode == 0


def grants_when_promoted(nodes):
    """Without the quarantine, which follows every failover."""
    return grants(nodes, "--restart-guard", "off")


def findings(nodes, check, *options):
    report = json.loads(call(nodes, "doctor", "--json", *options).stdout)
    return [each for each in report["findings"] if each["check"] == check and each["severity"] != "ok"]


def listed(*ports, login=""):
    return f"redis+auto://{login}" + ",".join(f"{HOST}:{port}" for port in ports)


def follow(replica, primary):
    replica.command("REPLICAOF", HOST, primary.port)
    until(lambda: f"port={replica.port},state=online" in primary.command("INFO") and "link_status:up" in replica.command("INFO"))


def paste(line, directory, nodes=""):
    variables = {**os.environ, "PATH": f"{BIN}:{os.environ['PATH']}", "QUORUMLOCK_NODES": nodes}
    said = output_of("bash", "-c", line.replace("quorumlock break", "quorumlock break --yes", 1), cwd=directory, env=variables)
    assert not (directory / "hit").exists()
    return said


@pytest.fixture
def server():
    with Server(*QUICK_SYNC) as started:
        yield started


@pytest.fixture
def replica(server):
    with Server(*QUICK_SYNC) as started:
        follow(started, server)
        yield started


@pytest.mark.parametrize("count", [2, 3, 4])
def test_the_settings_for_a_cut_off_primary_leave_its_successor_writable(count):
    with Servers(count, *QUICK_SYNC) as servers:
        old, new, *others = servers
        for each in servers[1:]:
            follow(each, old)
        nodes = listed(*(each.port for each in servers))
        [finding] = findings(nodes, "failover")
        for setting in re.findall(r"(min-replicas-\S+) (\d+)", finding["advice"]):
            servers.command("CONFIG", "SET", *setting)
        assert not findings(nodes, "failover") if others else "add a second replica" in finding["advice"]
        new.command("REPLICAOF", "NO", "ONE")
        for each in others:
            follow(each, new)
        if others:
            until(lambda: "connected_slaves:0" in old.command("INFO"))
            with pytest.raises(ReplyError, match="NOREPLICAS"):
                old.command("SET", "cart", "1")
        old.kill()
        assert grants_when_promoted(nodes)
        assert new.command("SET", "cart", "1") == "OK"


def test_doctor_finds_a_setting_that_would_stop_all_writes(server, replica):
    for each, check in (replica, "endpoint"), (server, "failover"):
        each.command("CONFIG", "SET", "min-replicas-to-write", 1)
        assert "all writes fail" in findings(listed(server.port, replica.port), check)[0]["means"]


def test_doctor_leads_to_an_endpoint_that_can_take_over(server, replica, directory):
    user = ("ACL", "SETUSER", "app", "on", ">secret", "~*", "&*", "+@all")
    server.command(*user)
    typo = free_port()
    login, reach = findings(listed(replica.port, server.port, typo, login="app:secret@"), "endpoint")
    assert re.search(f":{replica.port}: .*WRONGPASS", login["means"])
    assert f":{typo}: " in reach["means"]
    nodes = listed(server.port, replica.port, login="app:secret@")
    replica.command(*user, "-evalsha", "-script|load")
    for finding in findings(nodes, "endpoint"):
        paste(f"redis-cli -s {replica.socket} " + re.search("ACL SETUSER.*", finding["advice"])[0], directory)
    assert findings(nodes, "endpoint") == []
    server.kill()
    replica.command("REPLICAOF", "NO", "ONE")
    assert grants(nodes, "--max-ttl", "5s")


def test_doctor_finds_an_endpoint_that_follows_another_primary(server, replica):
    with Server() as other:
        assert "is not in sync" in findings(listed(other.port, replica.port), "endpoint")[0]["means"]
    assert findings(listed(server.port, replica.port), "endpoint") == []


def test_doctor_recommends_the_sentinels_and_checks_what_they_would_promote(server, replica, directory):
    nodes = listed(server.port, replica.port)
    assert findings(nodes, "sentinel") == []
    (directory / "conf").write_text(f"sentinel monitor main {HOST} {server.port} 1\n")
    with Server(directory / "conf", "--sentinel") as sentinel:
        [finding] = until(lambda: findings(nodes, "sentinel"))
        server.command("ACL", "SETUSER", "default", "-pubsub")
        assert findings(nodes, "sentinel")[0]["advice"] == finding["advice"]
        typo = free_port()
        nodes = finding["advice"].split()[-1].replace("HOST,HOST,HOST/NAME", f"{HOST}:{sentinel.port},{HOST}:{typo}/main")
        assert grants(nodes)
        replica.command("CONFIG", "SET", "maxmemory-policy", "allkeys-lru")
        seed, evicts = findings(nodes, "endpoint")
        assert f":{typo} cannot be used" in seed["means"]
        assert f":{replica.port}: maxmemory-policy" in evicts["means"]


def test_doctor_finds_too_few_sentinels_unless_they_refuse_the_question(server, directory):
    (directory / "conf").write_text(f"sentinel monitor main {HOST} {server.port} 2\n")
    with Server(directory / "conf", "--sentinel") as sentinel:
        nodes = f"redis+sentinel://{HOST}:{sentinel.port}/main"
        [finding] = findings(nodes, "sentinel")
        assert finding["severity"] == "warning" and "NOQUORUM" in finding["means"]
        [size] = findings(nodes, "size")
        assert "one server may fail" not in size["means"]
        assert "the new primary grants none" in size["means"] and "--end-quarantine" in size["advice"]
        sentinel.command("ACL", "SETUSER", "default", "-sentinel", "+sentinel|get-master-addr-by-name")
        assert findings(nodes, "sentinel") == findings(nodes, "endpoint") == []
        sentinel.command("ACL", "SETUSER", "default", "+@all", ">secret")
        server.command("ACL", "SETUSER", "default", ">secret")
        assert findings(nodes.replace("//", "//:secret@"), "sentinel") == [finding]


@pytest.mark.parametrize("has_aclfile", [False, True])
def test_the_manuals_user_of_a_sentinel_survives_a_restart(has_aclfile, server, directory):
    section = (ROOT / "docs/operations/replication.md").read_text().partition("\n## Sentinel\n")[2].partition("\n## ")[0]
    commands = re.search(r"(?s)```\n(ACL SETUSER .*?)```", section)[1].splitlines()
    settings = f"sentinel monitor main {HOST} {server.port} 1\n"
    if has_aclfile:
        (directory / "users").touch()
        settings += f"aclfile {directory / 'users'}\n"
        commands[1:] = [re.search(r"`aclfile`, run `(.*?)` instead", section)[1]]
    (directory / "conf").write_text(settings)
    with Server(directory / "conf", "--sentinel") as sentinel:
        for command in commands:
            sentinel.command(*shlex.split(command))
        sentinel.kill()
        sentinel.start()
        assert "locks" in sentinel.command("ACL", "USERS")
        assert grants(f"redis+sentinel://{HOST}:{sentinel.port}/main?sentinel_user=locks&sentinel_password=PASSWORD")
        assert sentinel.command("ACL", "LOG") == []


def test_doctor_finds_a_sentinel_that_cannot_log_in(server, directory):
    server.command("CONFIG", "SET", "requirepass", "secret")
    (directory / "conf").write_text(f"sentinel monitor main {HOST} {server.port} 1\nsentinel down-after-milliseconds main 500\n")
    with Server(directory / "conf", "--sentinel") as sentinel:
        nodes = f"redis+sentinel://:secret@{HOST}:{sentinel.port}/main"
        [warning] = until(lambda: [each for each in findings(nodes, "sentinel") if each["severity"] == "warning"])
        assert "auth-pass" in warning["advice"]
        sentinel.command("SENTINEL", "SET", "main", "auth-pass", "secret")
        until(lambda: [each["severity"] for each in findings(nodes, "sentinel")] == ["note"])


@pytest.mark.parametrize(("count", "quorum", "spare"), [(1, 1, False), (2, 1, False), (2, 2, False), (3, 3, False), (3, 2, True)])
@pytest.mark.usefixtures("replica")
def test_doctor_notes_that_no_sentinel_is_spare(count, quorum, spare, server, directory):
    others = "".join(f"sentinel known-sentinel main {HOST} {free_port()} {str(each) * 40}\n" for each in range(1, count))
    (directory / "conf").write_text(f"sentinel monitor main {HOST} {server.port} {quorum}\nsentinel down-after-milliseconds main 600000\n{others}")
    with Server(directory / "conf", "--sentinel") as sentinel:
        nodes = f"redis+sentinel://{HOST}:{sentinel.port}/main"
        found = [(each["severity"], each["means"].split(":")[0]) for each in findings(nodes, "sentinel", *PATIENT)]
        assert found == ([] if spare else [("note", "no Sentinel is spare")])
        assert ("one server may fail" in findings(nodes, "size", *PATIENT)[0]["means"]) == spare


def test_only_the_text_of_nodes_names_bind():
    nodes = f"redis://{HOST}:{free_port()}"
    until(lambda: "bind setting" in call(nodes, "nodes").stdout)
    assert "bind" not in call(nodes, "nodes", "--json").stdout


def test_an_announced_address_that_cannot_be_reached_can_be_mapped(server, directory):
    inner = free_port()
    (directory / "conf").write_text(f"sentinel monitor main {HOST} {inner} 2\n")
    with Server(directory / "conf", "--sentinel") as sentinel:
        nodes = f"redis+sentinel://{HOST}:{sentinel.port}/main"
        assert re.search("^start the server.*add map=", findings(nodes, "reach")[0]["advice"])
        assert grants(f"{nodes}?map={HOST}:{inner}={HOST}:{server.port}")


@pytest.mark.parametrize("source", ["doctor", "manual"])
def test_turning_persistence_on_keeps_the_data_through_a_crash(source, directory):
    (directory / "conf").write_text('save ""\n')
    with Server(directory / "conf") as server:
        job = ("run", "daily", "--once-per", "24h", "--", "echo", "ran")
        assert call(server.uri, *job).stdout == "ran\n"
        server.command("SET", "cart", "1")
        text = (findings(server.uri, "records")[0]["advice"] if source == "doctor"
                else (ROOT / "docs/operations/choosing-servers.md").read_text())
        for command in re.findall(r"CONFIG (?:SET \S+ \w+|REWRITE)", text):
            server.command(*command.split())
        until(lambda: "aof_rewrite_in_progress:0" in server.command("INFO"))
        server.kill()
        server.start()
        assert "already ran" in call(server.uri, *job).stderr
        assert server.command("GET", "cart") == "1"


@pytest.mark.parametrize("options", [
    ("--rename-command", "CONFIG", ""), *(f"--user default on nopass ~* &* +@all {rule}".split() for rule in ("-config", "-config|set"))])
def test_doctor_advises_no_config_set_where_that_is_refused(options, directory):
    certificate, key = directory / "cert", directory / "key"
    output_of("openssl", "req", "-x509", "-newkey", "ed25519", "-nodes", "-subj", "/CN=redis", "-days", "2", "-out", certificate, "-keyout", key)
    with Server("--save", "", *options, tls=(certificate, key)) as server:
        nodes = f"{server.uri}?ca={certificate}&verify=ca"
        assert call(nodes, "run", "daily", "--once-per", "24h", "--", "true").returncode == 0
        report = call(nodes, "doctor", "--json", "--restart-guard", "off").stdout
    assert "CONFIG SET" not in report
    assert {each["check"] for each in json.loads(report)["findings"] if "ask the provider" in (each.get("advice") or "")} == {
        "records", "persistence", "certificate"}


@pytest.mark.parametrize("refuser", ["provider", "provider, and a confined user", "acl", "rename-command"])
def test_without_time_in_scripts_the_advised_option_works(refuser):
    with Server(*(("--rename-command", "TIME", "") if refuser == "rename-command" else ())) as server, Proxy(server.port, False) as proxy:
        proxy.scripts_lack_time = True
        nodes = proxy.uri if "provider" in refuser else server.uri
        if refuser == "acl":
            server.command("ACL", "SETUSER", "default", "-time")
        if "confined" in refuser:
            server.command(*shlex.split(re.search(r"(?m)^ACL SETUSER .*", (ROOT / "docs/operations/permissions.md").read_text())[0]))
            nodes = nodes.replace("//", "//locks:PASSWORD@")
        failed = call(nodes, "run", "orders:1", "--", "true")
        assert failed.returncode == 69 and "--no-fence" in failed.stderr, failed
        doctor = ("doctor", "--resource", "orders:1")
        assert "--no-fence" in call(nodes, *doctor).stdout
        assert (report := call(nodes, *doctor, "--no-fence")).returncode < 2, report.stdout
        for verb, *options in ["run"], ["run", "--slots", "2"], ["run", "--once-per", "1h"], ["lead"]:
            assert (ended := call(nodes, verb, "orders:1", "--no-fence", *options, "--", "echo", "ran")).stdout == "ran\n", ended


def test_the_check_before_a_failover_finds_a_primary_that_cannot_replicate(server, replica):
    page = (ROOT / "docs/operations/replication.md").read_text()
    check, failover, abort = (re.search(f"`({start}.*?)`", page)[1].replace("HOST PORT", f"{HOST} {replica.port}").split()
                              for start in ("CONFIG GET master", "FAILOVER TO", "FAILOVER ABORT"))

    def settings(of):
        reply = of.command(*check)
        return dict(zip(reply[::2], reply[1::2], strict=False))

    for each in server, replica:
        each.command("ACL", "SETUSER", "copier", "on", ">secret", "+@all")
        each.command("CONFIG", "SET", "masteruser", "copier", "masterauth", "secret" if each is replica else "outdated")
    assert settings(server) != settings(replica)
    nodes = listed(server.port, replica.port)
    assert call(nodes, "acquire", "held", "--ttl", "1h", "--wait", "1m").returncode == 0
    server.command(*failover)
    until(lambda: server.log.read_text().count("Unable to AUTH") > 7)  # It tries once a second, so TIMEOUT has passed.
    assert [each.command("ROLE")[0] for each in (server, replica)] == ["slave", "slave"]
    assert "master_failover_state:failover-in-progress" in server.command("INFO")
    assert call(nodes, "acquire", "job").returncode == 69
    assert " ".join(abort) in findings(nodes, "reach")[0]["advice"]
    assert " ".join(abort) in findings(server.uri, "reach")[0]["advice"]

    server.command(*abort)
    assert grants_when_promoted(nodes)
    server.command("CONFIG", "SET", "masterauth", "secret")
    assert settings(server) == settings(replica)
    follow(replica, server)
    server.command(*failover)
    until(lambda: "master_link_status:up" in server.command("INFO"))
    assert grants_when_promoted(nodes)
    assert call(nodes, "acquire", "held").returncode == 75


@pytest.mark.parametrize("keys", ["", "~app:*", "%R~*"])
def test_a_user_that_may_write_no_key_under_this_prefix_gets_an_error(keys, server):
    server.command("ACL", "SETUSER", "default", "resetkeys", *keys.split())
    [error] = findings(server.uri, "rights", *PATIENT)
    assert error["severity"] == "error" and error["advice"].startswith("first check that the prefix")
    assert call(server.uri, "doctor", *PATIENT).returncode == 2


@pytest.mark.parametrize("keys", ["", "~quorumlock:restarts*"])
def test_a_key_that_only_one_server_refuses_is_an_error(keys):
    with Servers(3) as servers:
        servers[0].command("ACL", "SETUSER", "default", "resetkeys", *keys.split())
        [error] = findings(servers.nodes, "rights", *PATIENT)
        assert error["severity"] == "error" and re.search("--prefix.*same key patterns", error["advice"])


def test_a_user_of_some_locks_is_not_advised_to_get_all_counters(server):
    server.command("ACL", "SETUSER", "locks", "on", ">secret", "+@all", "&*", "~*orders:*", "~quorumlock:restarts*", "~quorumlock:promoted*")
    nodes = f"redis://locks:secret@{HOST}:{server.port}"
    [note] = findings(nodes, "rights")
    assert note["severity"] == "note" and re.fullmatch(".*--prefix.*--resource", note["advice"])
    assert call(nodes, "doctor", "--connect-timeout", "20s").returncode < 2
    assert not findings(nodes, "rights", "--resource", "orders:7")


def test_a_full_server_keeps_its_locks_after_the_advice_on_eviction():
    with Server("--maxmemory", "4mb", "--maxmemory-policy", "volatile-lru") as server:
        [finding] = findings(server.uri, "eviction")
        server.command("CONFIG", *re.search(r"set maxmemory-policy \w+", finding["advice"])[0].split())
        assert call(server.uri, "acquire", "job", "--ttl", "1h", "--wait", "1m").returncode == 0
        server.command("SETRANGE", "filler", 8_000_000, "x")
        with pytest.raises(ReplyError, match="OOM"):
            server.command("SET", "cached", "1")
        assert "also a cache" in finding["advice"]
        assert server.command("EXISTS", "job") == 1


@pytest.mark.parametrize("name", [*NAMES[:3], "*"])
def test_the_suggested_acl_allows_this_lock_and_not_all_keys(name, server, directory):
    server.command("ACL", "SETUSER", "app", "on", ">secret", "resetchannels", "+@all")
    nodes = server.uri.replace("//", "//app:secret@")
    for finding in findings(nodes, "rights", "--resource", name):
        paste(f"redis-cli -s {server.socket} " + re.search("ACL SETUSER.*", finding["advice"])[0], directory)
    assert call(nodes, "run", name, "--wait", "1m", "--", "true").returncode == 0
    assert server.command("ACL", "DRYRUN", "app", "GET", "x") != "OK"


def test_the_command_that_removes_a_leftover_key_can_be_pasted(servers, directory):
    for key, prefix in (*((name, "") for name in NAMES), ("$p;a", "$p;"), ("other:a", "app:")):
        output_of("redis-cli", "-s", servers[0].socket, "SET", key, "a" * 32 + " note", "EX", "3600")
        look = ("nodes", "--wait-ready", "--timeout", "1s", "--max-ttl", "100ms", "--prefix", prefix)
        found = until(lambda look=look: re.search("quorumlock break .*", call(servers.nodes, *look).stderr))
        paste(found[0], directory, servers.nodes)
        assert output_of("redis-cli", "-s", servers[0].socket, "EXISTS", key) == "0\n"


def test_other_suggestions_can_be_pasted(directory):
    name = NAMES[1] + NAMES[2]
    for words, lead, meant in [(("cluster", "status", "--dir", directory / name), "up --dir", str(directory / name)),
                               (("run", "a", name, "--", "true"), "write --also", name), (("run", "a", name), r"\] --", name + "...")]:
        ended = call("memory:", *words)
        assert paste("printf %s " + re.search(f"{lead} (.*)", ended.stdout + ended.stderr)[1], directory) == meant


@contextlib.contextmanager
def job_with_daemon(server, *options):
    """Its command has exited with 0, and left a process that reads its input."""
    with subprocess.Popen([COMMAND, "run", "backup", "--nodes", server.uri, "--quiet", "--wait", "1m", *options, "--",
                           "sh", "-c", "exec 3<&0; cat <&3 &"], stdin=subprocess.PIPE, stderr=subprocess.PIPE, text=True) as job:
        assert "the lock stays held" in job.stderr.readline()
        yield job


def test_a_missed_period_is_reported_and_its_remedy_works(server, directory):
    again = ("run", "backup", "--once-per", "1s", "--quiet")
    with job_with_daemon(server, "--once-per", "1s") as stuck:
        for options in (), ("--wait", "0", "--conflict-exit-code", "0"):
            said = call(server.uri, *again, *options, "--", "true").stderr
            assert re.search(f"pid {stuck.pid} .*missing a period", said)
        assert "running" in paste(re.search("quorumlock jobs.*", said)[0], directory, server.uri)
        remedy = re.search(r"--background=\w+", said)[0]
        with subprocess.Popen([COMMAND, "--nodes", server.uri, *again, "--wait", "forever", remedy, "--", "sh", "-c",
                               "exec 3<&0; cat <&3 & exit 7"], stdin=subprocess.PIPE, stderr=subprocess.PIPE, text=True) as patient:
            assert "missing a period" in patient.stderr.readline()
            stuck.terminate()
            assert patient.wait(60) == 7
            assert server.command("EXISTS", "backup") == 0


def test_a_run_of_this_period_on_another_machine_is_not_reported(server):
    with job_with_daemon(server, "--once-per", "1h", "--run-key", "May"):
        for key, is_missed in ("May", False), ("June", True):
            ended = call(server.uri, "run", "backup", "--once-per", "1h", "--run-key", key, "--quiet", "--wait", "1s", "--", "true")
            assert (ended.returncode, bool(ended.stderr)) == (75, is_missed)


@pytest.mark.parametrize(("how", "options"), [("signal", ()), ("break", ("--ttl", "6s")), ("signal", ("--background=wait",))])
def test_stopping_what_a_successful_command_has_left(how, options, server):
    with job_with_daemon(server, "--once-per", "1h", *options) as stuck:
        if how == "signal":
            stuck.send_signal(signal.SIGTERM)
        else:
            assert call(server.uri, "break", "backup", "--yes").returncode == 0
        stuck.wait(60)
    assert json.loads(call(server.uri, "jobs", "backup", "--json").stdout)["jobs"][0]["runs"][0]["outcome"] == "failed"


@pytest.mark.parametrize("options", [(), ("--label", "deploy", "--shared")])
def test_a_lock_of_a_script_names_no_process(options, server):
    assert call(server.uri, "acquire", "job", "--ttl", "1h", "--wait", "1m", *options).returncode == 0
    for words in ("inspect", "job"), ("list",), ("acquire", "job"), ("break", "job", "--yes"):
        ended = call(server.uri, *words)
        assert ", a script (" in ended.stdout + ended.stderr
        assert "pid " not in ended.stdout + ended.stderr
