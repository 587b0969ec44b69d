"""The key prefix, and the libraries whose locks it lets us respect."""

import contextlib
import importlib
import threading

import pytest

import quorumlock


@pytest.mark.parametrize("kind, copies", [("new_servers", 3), ("cluster", 1)])
def test_an_acl_for_the_prefix_is_enough(request, kind, copies):
    new_servers = request.getfixturevalue(kind)
    everywhere = range(3)
    new_servers.command(everywhere, "ACL", "SETUSER", "default", "resetkeys", "~app:*")
    with quorumlock.connect(new_servers.uris, prefix="app:") as locks:
        with locks.acquire(["a", "{b}c"]) as several, locks.acquire("d", slots=1) as slot:
            for key in ("app:a", "app:{b}c", "app:{d}:0"):
                assert new_servers.command(everywhere, "EXISTS", key).count(":1") == copies
            assert several.fence > 0 and slot.name == "{d}:0"
            assert locks.inspect("a").holder == several.token
            with locks.adopt(slot.hand_over()) as adopted:
                assert adopted.name == "{d}:0"
        readers = [locks.acquire("e", shared=True).get() for _ in range(2)]
        threading.Timer(0.2, readers.clear).start()
        with locks.acquire("e", wait=20):
            pass
        assert [locks.once("job", 60, dict, run_key=key).ran for key in "aa"] == [True, False]
        assert locks.job_history("job").last_success
    assert new_servers.command(everywhere, "ACL", "LOG") == ["*0"] * 3


def test_services_with_different_prefixes_share_nothing(servers, name):
    with contextlib.ExitStack() as stack:
        for prefix in ("one:", "two:", ""):
            locks = stack.enter_context(quorumlock.connect(prefix=prefix))
            assert locks.once(name, 60, dict).ran
            stack.enter_context(locks.acquire(name))


@pytest.mark.parametrize("wrong", ["{app}:", "app*", "a b", "a" * 257, "quorumlock:"])
def test_a_wrong_prefix_is_refused(wrong):
    with pytest.raises(quorumlock.InvalidArgument, match="prefix"):
        quorumlock.connect("memory:", prefix=wrong)


@pytest.mark.full
@pytest.mark.parametrize("prefix", ["", "lock:", "redlock:"])
def test_other_libraries_and_this_one_respect_each_other(servers, name, prefix):
    redis = importlib.import_module("redis")
    count = 3 if prefix == "redlock:" else 1
    clients = [redis.Redis(unix_socket_path=path) for path in servers.sockets[:count]]
    if prefix == "redlock:":
        theirs = importlib.import_module("pottery").Redlock(key=name, masters=set(clients))
    elif prefix == "lock:":
        theirs = importlib.import_module("redis_lock").Lock(clients[0], name, expire=60)
    else:
        theirs = clients[0].lock(name, timeout=60)
    with quorumlock.connect(servers.uris.split(",")[:count], prefix=prefix) as locks:
        assert theirs.acquire(blocking=False)
        assert locks.try_acquire(name) is None
        theirs.release()
        with locks.acquire(name, wait=20):
            assert not theirs.acquire(blocking=False)
    for client in clients:
        client.close()
