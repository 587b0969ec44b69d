"""Separate commands wait for one lock on real servers, and are served in the order of their calls."""

import contextlib
import re
import shlex
import subprocess

import deployments
import pytest
from project import COMMAND, ROOT, until
from redis_servers import Servers

NAME = "orders:7"
KINDS = {"lock": [], "slot": ["--slots", "1"], "prefix": ["--slots", "1", "--prefix", "app:"]}
LINES = """local lines = {}
for _, key in ipairs(redis.call('KEYS', '*quorumlock:writer:*#*')) do
    if not string.find(key, '#note$') then lines[#lines + 1] = key end
end
return lines"""


class Fleet(contextlib.ExitStack):
    """`waiting` returns the length of the line."""

    def __init__(self, nodes, waiting, folder):
        super().__init__()
        self.nodes, self.waiting, self.log = nodes, waiting, folder / "log"
        self.log.write_text("")
        self.all = []

    def start(self, script, *options):
        words = [COMMAND, "--nodes", self.nodes, "run", NAME, "--wait", "2m", *options, "--", "sh", "-c", script]
        process = self.enter_context(subprocess.Popen(words, stdin=subprocess.PIPE, cwd=self.log.parent))
        self.callback(process.kill)
        self.all.append(process)
        return process

    def hold(self, *options):
        self.start("echo held >> log; cat", *options)
        until(self.log.read_text)

    def line_up(self, *options):
        number = len(self.all)
        process = self.start(f"echo {number} >> log", *options)
        until(lambda: self.waiting() == number)
        return process

    def serve(self):
        self.all[0].stdin.close()
        for process in self.all:
            process.wait(100)
        return [int(word) for word in self.log.read_text().split()[1:]]


def fleet_on(servers, folder, login=""):
    def waiting():
        return sum(servers[0].command("ZCARD", key) for key in servers[0].command("EVAL", LINES, 0))

    return Fleet(servers.nodes.replace("redis://", f"redis://{login}"), waiting, folder)


def allow(servers, *changes):
    page = (ROOT / "docs/operations/permissions.md").read_text()
    servers.command(*shlex.split(re.search(r"^ACL SETUSER .*", page, re.MULTILINE).group(0)), *changes)
    return "locks:PASSWORD@"


def expect_order(fleet, options):
    with fleet:
        fleet.hold(*options)
        for _ in range(6):
            fleet.line_up(*options)
        assert fleet.serve() == [1, 2, 3, 4, 5, 6]
        until(lambda: fleet.waiting() == 0)


@pytest.mark.parametrize("kind", ["lock", "slot"])
@pytest.mark.parametrize("changes", [[], ["-client|tracking"]], ids=["notified", "polling"])
def test_with_the_documented_acl(tmp_path, kind, changes):
    with Servers(3) as servers:
        expect_order(fleet_on(servers, tmp_path, allow(servers, *changes)), KINDS[kind])


def test_on_a_cluster(tmp_path):
    with deployments.running(deployments.Cluster) as cluster:
        primaries = cluster.primaries()

        def waiting():
            return sum(int(cluster.cli(each, "ZCARD", key)) for each in primaries for key in cluster.cli(each, "EVAL", LINES, "0").split())

        for options in KINDS.values():
            expect_order(Fleet(cluster.uri, waiting, tmp_path), options)


def test_waiters_subscribe_at_the_new_owner_of_their_slot(tmp_path):
    with deployments.running(deployments.Cluster) as cluster:
        cluster.name = NAME

        def waiting():
            owner = cluster.owner()
            return sum(int(cluster.cli(owner, "ZCARD", key)) for key in cluster.cli(owner, "EVAL", LINES, "0").split())

        def tracked():
            return int(re.search(r"tracking_total_keys:(\d+)", cluster.cli(cluster.owner(), "INFO", "stats"))[1])

        with Fleet(cluster.uri, waiting, tmp_path) as fleet:
            fleet.hold()
            for _ in range(5):
                fleet.line_up()
            until(lambda: tracked() >= 5)  # The lock, and the bells of those behind the first waiter.
            cluster.reshard()
            until(lambda: tracked() >= 5)
            assert fleet.serve() == [1, 2, 3, 4, 5]


def test_readers_and_writers_share_the_line(tmp_path):
    with Servers(3) as servers, fleet_on(servers, tmp_path) as fleet:
        fleet.hold("--shared")
        for _ in range(3):
            fleet.line_up()
            fleet.line_up("--shared")
        assert fleet.serve() == [1, 2, 3, 4, 5, 6]


def test_the_dead_are_skipped_beside_a_dead_server(tmp_path):
    with Servers(3) as servers, fleet_on(servers, tmp_path) as fleet:
        fleet.hold()
        for process in [fleet.line_up() for _ in range(5)][:4]:
            process.kill()
        servers[2].kill()
        assert fleet.serve() == [5]


@pytest.mark.parametrize("kind", ["lock", "slot"])
def test_waiting_works_where_the_line_is_forbidden(tmp_path, kind):
    with Servers(3) as servers, fleet_on(servers, tmp_path, allow(servers, "-zadd")) as fleet:
        fleet.hold(*KINDS[kind])
        for number in (1, 2, 3):
            fleet.start(f"echo {number} >> log", *KINDS[kind])
        until(lambda: servers[0].command("ACL", "LOG"))
        assert sorted(fleet.serve()) == [1, 2, 3]
