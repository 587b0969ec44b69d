"""`list` on a whole cluster, and beside the keys of a cache."""
import json
import subprocess

import deployments
from project import COMMAND, output_of, until


def names_in(text):
    return [lock["resource"] for lock in json.loads(text)["locks"]]


def test_the_keys_of_a_cache_stay_idle(servers):
    cache = {"forever": ["x" * 40], "for a week": ["x" * 40, "EX", 604800], "large": ["x" * 1000, "EX", 600]}
    for key, words in cache.items():
        servers.command("SET", key, *words)
    name = "n" * 2100
    output_of(COMMAND, "acquire", name, "--no-fence", "--ttl", "24h", "--label", "l" * 64, "--nodes", servers.nodes)

    def idle():
        return min(servers[0].command("OBJECT", "IDLETIME", key) for key in cache)

    until(lambda: idle() >= 3)
    assert names_in(output_of(COMMAND, "list", "--json", "--nodes", servers.nodes)) == [name]
    assert idle() >= 3


def test_a_refused_key_gets_the_advice_to_name_it(servers):
    output_of(COMMAND, "acquire", "a", "--nodes", servers.nodes)
    servers.command("ACL", "SETUSER", "guest", "on", ">word", "~other*", "+@all")
    ended = subprocess.run([COMMAND, "list", "--nodes", servers.nodes.replace("redis://", "redis://guest:word@")],
                           capture_output=True, text=True, check=False)
    assert "quorumlock doctor --resource NAME" in ended.stderr


def test_a_cluster_is_listed_as_a_whole_also_across_a_failover():
    with deployments.running(deployments.Cluster) as cluster:
        command = [COMMAND, "--nodes", cluster.uri]
        names = sorted([*"abcdef", cluster.name])
        for name in names:
            output_of(*command, "acquire", name, "--ttl", "10m", "--wait", "20s")
        assert names_in(output_of(*command, "list", "--json")) == names
        with subprocess.Popen([*command, "list", "--json", "--watch", "200ms"], stdout=subprocess.PIPE, text=True) as watch:
            try:
                until(lambda: names_in(watch.stdout.readline()) == names)
                cluster.planned_failover(0)
                late = "{" + cluster.name + "}:late"
                output_of(*command, "acquire", late, "--ttl", "10m", "--wait", "20s")
                until(lambda: names_in(watch.stdout.readline()) == [*names, late])
            finally:
                watch.kill()
        until(cluster.is_whole)
        until(cluster.agrees_on_roles)
        host, port = last = max(cluster.primaries())
        cluster.kill(last)
        ended = subprocess.run([*command, "list"], capture_output=True, text=True, check=False)
        assert ended.returncode == 69 and f"{host}:{port}: " in ended.stderr
