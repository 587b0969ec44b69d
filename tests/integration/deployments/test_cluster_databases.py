"""A numbered database in a cluster, which Valkey 9 has and Redis lacks."""

import contextlib
import json
import re
import subprocess
from collections.abc import Iterator
from pathlib import Path

import pytest
from other_servers import folder_of
from project import COMMAND, until
from redis_servers import HOST, Server, Servers

pytestmark = pytest.mark.ci

SLOT = 2906  # Of the lock "job".
LIKE_A_PROXY = ("--rename-command", "CLIENT", "")


def call(nodes: str, *words: str) -> subprocess.CompletedProcess[str]:
    return subprocess.run([COMMAND, "--nodes", nodes, "--connect-timeout", "20s", "--node-timeout", "10s", *words],
                          capture_output=True, text=True, check=False, timeout=120)


def is_whole(members: Servers) -> bool:
    return all("cluster_state:ok" in each and "slots_ok:16384" in each for each in members.command("CLUSTER", "INFO"))


@contextlib.contextmanager
def cluster(*options: str, program: str | Path = "redis-server") -> Iterator[Servers]:
    """Two primaries, of which the first has the lock "job"."""
    with Servers(2, "--cluster-enabled", "yes", *options, program=program) as members:
        assert members[0].command("CLUSTER", "KEYSLOT", "job") == SLOT
        members[0].command("CLUSTER", "ADDSLOTSRANGE", 0, 9000)
        members[1].command("CLUSTER", "ADDSLOTSRANGE", 9001, 16383)
        members[1].command("CLUSTER", "MEET", HOST, members[0].port)
        until(lambda: is_whole(members))
        yield members


def valkey(*options: str) -> contextlib.AbstractContextManager[Servers]:
    return cluster("--cluster-databases", "4", *options, program=folder_of("valkey-9.1") / "redis-server")


def hosts(members: Servers) -> str:
    return ",".join(f"{HOST}:{member.port}" for member in members)


def databases(member: Server) -> list[str]:
    return re.findall(r"(?m)^db(\d+):", member.command("INFO", "keyspace"))


@pytest.mark.parametrize("options", [(), LIKE_A_PROXY])
def test_locks_jobs_and_marks_stay_in_the_database(options: tuple[str, ...]) -> None:
    with valkey(*options) as members:
        nodes = f"redis+cluster://{hosts(members)}"
        taken = call(nodes + "/3", "acquire", "job", "--ttl", "60s")
        assert (taken.returncode, "proxy" in taken.stderr) == (0, False), taken.stderr
        for same in nodes + "?db=3", f"redis+auto://{hosts(members)}/3":
            assert call(same, "run", "job", "--", "true").returncode == 75
        assert [each["resource"] for each in json.loads(call(nodes + "/3", "list", "--json").stdout)["locks"]] == ["job"]
        assert json.loads(call(nodes + "/3", "inspect", "job", "--json").stdout)["held"]
        assert [call(nodes + "/3", "run", "daily", "--once-per", "1h", "--", "echo", "ran").stdout for _ in range(2)] == ["ran\n", ""]
        assert "daily" in call(nodes + "/3", "jobs").stdout
        found = json.loads(call(nodes + "/3", "doctor", "--json").stdout)["findings"]
        assert [each for each in found if each["severity"] == "error"] == []
        assert [databases(member) for member in members] == [["3"], ["3"]]
        assert call(nodes, "run", "job", "--", "true").returncode == 0


@pytest.mark.parametrize("options", [(), LIKE_A_PROXY])
def test_a_redirection_keeps_the_database(options: tuple[str, ...]) -> None:
    with valkey(*options) as members:
        old, new = members
        new.command("CLUSTER", "SETSLOT", SLOT, "IMPORTING", old.command("CLUSTER", "MYID"))
        old.command("CLUSTER", "SETSLOT", SLOT, "MIGRATING", new.command("CLUSTER", "MYID"))
        codes = [call(f"redis+cluster://{hosts(members)}/3", "acquire", "job", "--ttl", "60s", "--no-fence").returncode for _ in range(2)]
        assert codes == [0, 75]
        assert databases(new) == ["3"]


@pytest.mark.parametrize("options", [(), LIKE_A_PROXY])
def test_the_mark_in_the_database_shows_a_restart_to_a_new_program(options: tuple[str, ...]) -> None:
    with valkey(*options) as members:
        nodes = f"redis+cluster://{hosts(members)}/3"
        assert call(nodes, "run", "job", "--", "true").returncode == 0
        members[0].command("SAVE")
        members[0].kill()
        members[0].start()
        until(lambda: is_whole(members))
        assert "may have lost locks" in call(nodes, "run", "job", "--wait", "0", "--", "true").stderr
        ended = call(nodes, "nodes", "--end-quarantine")
        assert ended.returncode == 0, ended.stderr
        assert call(nodes, "run", "job", "--wait", "0", "--", "true").returncode == 0


def test_the_advised_uri_keeps_the_database() -> None:
    with valkey() as members:
        assert call(f"redis+auto://{hosts(members)}/3", "acquire", "job", "--ttl", "60s").returncode == 0
        wrong = members[0].uri + "/3"
        for text in call(wrong, "run", "job", "--", "true").stderr, call(wrong, "doctor").stdout:
            [form] = set(re.findall(r"redis\+cluster://[A-Z:,]+(?:/\d+)?", text))
            advised = re.sub("HOST:PORT(,HOST:PORT)+", hosts(members), form)
            assert call(advised, "run", "job", "--", "true").returncode == 75


def test_a_cluster_without_that_database_says_so() -> None:
    with cluster() as old, valkey() as new:
        for nodes, cause in (f"{hosts(old)}/3", "has only database 0"), (f"{hosts(new)}/4", "check the database number"):
            ended = call("redis+cluster://" + nodes, "run", "job", "--", "true")
            assert (ended.returncode, cause in ended.stderr, "retrying will not help" in ended.stderr) == (69, True, True), ended.stderr
