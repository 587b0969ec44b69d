"""`doctor` names each missing permission that keeps a new program from noticing a restart or failover. Rule G10."""

import json
import re
import shlex
import subprocess

import pytest
from project import COMMAND, ROOT, until
from redis_servers import HOST, Server, Servers

ACL = shlex.split(re.search(r"(?m)^ACL SETUSER .*", (ROOT / "docs/operations/permissions.md").read_text())[0])
KEYS = "~quorumlock:restarts*"
NAMED = ("--resource", "orders:1")


def doctor(nodes, *words):
    line = [COMMAND, "--nodes", nodes.replace("//", "//locks:PASSWORD@"), "--connect-timeout", "20s", "doctor", "--json", *words]
    return json.loads(subprocess.run(line, capture_output=True, text=True, check=False, timeout=120).stdout)


def notes(nodes, *words):
    return [each for each in doctor(nodes, *words)["findings"] if "may not notice it" in each["means"]]


def with_keys(*instead):
    return [part for word in ACL for part in (instead if word == KEYS else [word])]


@pytest.mark.parametrize(("missing", "acl"), [
    (KEYS, with_keys()), (KEYS, with_keys("~quorumlock:restarts", "~quorumlock:restarts:check")),
    (KEYS, with_keys("%R" + KEYS)), (KEYS, with_keys("%W" + KEYS)),
    *((f"+{name}", [*ACL, f"-{name}"]) for name in ("eval", "get", "set", "info"))])
def test_the_missing_permission_is_named_until_its_advice_is_followed(missing, acl, servers):
    servers.command(*ACL)
    servers[0].command(*acl)
    for words in (), NAMED:
        [note] = notes(servers.nodes, *words)
        assert note["severity"] == "note" and note["node"] == f"{HOST}:{servers[0].port}"
        assert note["means"].startswith(f"lacks {missing}:")
    servers[0].command(*shlex.split(re.search("ACL SETUSER .*", note["advice"])[0]))
    assert not notes(servers.nodes, *NAMED)
    assert not any(servers.command("EXISTS", "quorumlock:restarts:mark"))


def test_the_key_changes_no_exit_code_and_matters_only_to_the_default_guard(servers):
    servers.command(*with_keys())
    assert not notes(servers.nodes, *NAMED, "--restart-guard", "off")
    assert "restarts:mark" not in str(servers.command("ACL", "LOG"))
    assert not notes(servers.nodes, *NAMED, "--restart-guard", "strict")
    assert len(notes(servers[0].uri, *NAMED)) == 1
    without = doctor(servers.nodes, *NAMED)["exit_code"]
    servers.command(*ACL)
    assert doctor(servers.nodes, *NAMED)["exit_code"] == without


def test_the_key_has_the_prefix_and_in_a_cluster_a_hash_tag():
    with Servers(2) as others, Server("--cluster-enabled", "yes") as member:
        member.command("CLUSTER", "ADDSLOTSRANGE", 0, 16383)
        until(lambda: "cluster_state:ok" in member.command("CLUSTER", "INFO"))
        for each in (*others, member):
            each.command(*ACL, "+cluster|slots", "~app:quorumlock:restarts:mark")
        [note] = notes(f"{others.nodes},redis+cluster://{HOST}:{member.port}", "--prefix", "app:")
    assert note["means"].startswith(f"{HOST}:{member.port}: lacks ~app:quorumlock:restarts*:")


def test_the_permissions_of_a_replica_count(servers):
    with Server("--replicaof", HOST, str(servers[0].port)) as replica:
        servers.command(*ACL)
        replica.command(*with_keys())
        [note] = notes(f"redis+auto://{HOST}:{servers[0].port},{HOST}:{replica.port},{servers[1].uri},{servers[2].uri}", *NAMED)
    assert note["severity"] == "note" and note["means"].startswith(f"{HOST}:{replica.port}: lacks {KEYS}:")


def test_client_list_is_named_as_optional_where_there_are_replicas(servers):
    def hints():
        return [each for each in doctor(servers[0].uri, *NAMED)["findings"] if "+client|list" in each["means"]]

    servers[0].command(*ACL, "-client|list")
    assert not hints()
    with Server("--replicaof", HOST, str(servers[0].port)):
        until(lambda: "connected_slaves:1" in servers[0].command("INFO", "replication"))
        [hint] = hints()
        assert hint["severity"] == "note" and "optional" in hint["means"]
        servers[0].command(*shlex.split(re.search("ACL SETUSER .*", hint["advice"])[0]))
        assert not hints()
