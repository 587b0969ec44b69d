"""Tokens that expire."""

import asyncio

import pytest
from conftest import eventually, run_python

import quorumlock


def accept_only(servers, password):
    servers.started.command("ACL", "SETUSER", "app", "on", "resetpass", f">{password}", "~*", "+@all")


@pytest.mark.parametrize("kind", ["new_servers", "cluster"])
def test_a_lock_outlasts_its_token(kind, request):
    servers = request.getfixturevalue(kind)
    accept_only(servers, "first")
    with quorumlock.connect(servers.uris.replace("://", "://app:expired@")) as locks:
        locks.set_password("first")
        with locks.acquire("r", wait=30) as lock:
            accept_only(servers, "second")
            asyncio.run(locks.aset_password("second"))
            with pytest.raises(quorumlock.InvalidArgument, match="refused"):
                locks.set_password("third", locks.nodes()[0].name)
            servers.started.command("CLIENT", "KILL", "USER", "app")
            eventually(lambda: all("user=app" in x for x in servers.started.command("CLIENT", "LIST")))
            eventually(lambda: all(node.ready for node in locks.nodes()))
            lock.extend(30)


def test_a_forked_child_has_the_new_password(new_servers):
    accept_only(new_servers, "fresh")
    code = """
        import os, sys, quorumlock
        locks = quorumlock.connect(sys.argv[1])
        locks.set_password("fresh")
        if os.fork() == 0:
            with locks.acquire("r", wait=30):
                print("held")
        else:
            os.wait()
    """
    assert run_python(code, new_servers.uris.replace("://", "://app:expired@"))[0] == "held\n"
