"""`list PATTERN` finds the slots of a semaphore by the semaphore's name."""

import contextlib
import json
import subprocess

import pytest
from project import COMMAND, output_of, until
from redis_servers import Server

EXPORT, TAGGED = "{orders:export}:0", "orders:{7}:0"
FOUND = {
    "orders:*": ["orders:42", TAGGED, EXPORT], "orders:export": [EXPORT], "*:export": [EXPORT], "orders:e?port": [EXPORT],
    "orders:[a-f]*": [EXPORT], r"orders:\export": [EXPORT], "orders:{7}": [TAGGED], "{orders:export}": [EXPORT],
    "{orders:export}:*": [EXPORT], "*export*": [EXPORT], "orders:4?": ["orders:42"], "orders": [], "export": [], "rders:{7": []}


@contextlib.contextmanager
def running(*command):
    with subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, text=True) as process:
        try:
            yield process
        finally:
            process.terminate()


@contextlib.contextmanager
def holding(command, name, *flags):
    with running(*command, "run", name, "--wait", "30s", *flags, "--", "sh", "-c", "echo held; exec sleep 600") as run:
        assert run.stdout.readline() == "held\n"
        yield


def names_in(text):
    return [lock["resource"] for lock in json.loads(text)["locks"]]


@pytest.mark.parametrize("options", [[], ["--no-fence"], ["--prefix", "app:"]])
@pytest.mark.parametrize("cluster", [False, True])
def test_a_pattern_matches_the_name_of_a_slot_or_of_its_semaphore(cluster, options):
    with Server(*(["--cluster-enabled", "yes"] if cluster else [])) as server:
        if cluster:
            server.command("CLUSTER", "ADDSLOTS", *range(16384))
            until(lambda: "cluster_state:ok" in server.command("CLUSTER", "INFO"))
        command = [COMMAND, "--nodes", server.uri.replace("redis", "redis+cluster") if cluster else server.uri, *options]
        with holding(command, "orders:42"), contextlib.ExitStack() as stack:
            for name in "orders:export", "orders:{7}", "other":
                stack.enter_context(holding(command, name, "--slots", "1"))
            for flags in [], ["--every-key"]:
                assert {each: names_in(output_of(*command, "list", "--json", each, *flags)) for each in FOUND} == FOUND


def test_a_watch_finds_a_new_slot_and_its_waiter():
    with Server() as server:
        command = [COMMAND, "--nodes", server.uri]
        with running(*command, "list", "orders:export", "--json", "--watch", "100ms") as watch:
            assert names_in(watch.stdout.readline()) == []
            waiter = [*command, "run", "orders:export", "--slots", "1", "--wait", "10m", "--", "true"]
            with holding(command, "orders:export", "--slots", "1"), running(*waiter):
                until(lambda: [lock.get("waiting") for lock in json.loads(watch.stdout.readline())["locks"]] == [1])


@pytest.mark.parametrize("flags", [[], ["--every-key"]])
def test_a_user_who_may_not_read_the_slots_still_sees_the_locks(flags):
    with Server() as server:
        server.command("ACL", "SETUSER", "operator", "on", ">secret", "~orders:*", "~quorumlock:fence:{orders:*",
                       "+scan", "+getrange", "+pttl")
        command = [COMMAND, "--nodes", server.uri]
        with holding(command, "orders:42"), holding(command, "orders:export", "--slots", "1"):
            uri = server.uri.replace("//", "//operator:secret@")
            assert names_in(output_of(COMMAND, "list", "orders:*", "--json", "--nodes", uri, *flags)) == ["orders:42"]
