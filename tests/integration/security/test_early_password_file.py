"""A password file changes before the servers do."""

import contextlib
import subprocess

import deployments
import pytest
from project import COMMAND, until
from redis_servers import HOST, Server

ADMIN = ("--user", "admin", "--pass", "any", "--no-auth-warning")


@contextlib.contextmanager
def leading(nodes, folder):
    """Yields a function that counts the terms. The leader's messages are in the file `err`."""
    terms = folder / "terms"
    terms.touch()
    with (folder / "err").open("w") as err, subprocess.Popen(
            [COMMAND, "--nodes", nodes, "lead", "{r0}", "--", "sh", "-c", "echo >>terms; exec sleep 600"],
            cwd=folder, stderr=err) as leader:
        try:
            until(terms.read_text)
            yield lambda: len(terms.read_text())
        finally:
            leader.terminate()
    assert "hush" not in (folder / "err").read_text()


def test_the_next_term_of_lead_has_the_former_password(tmp_path):
    file = tmp_path / "password"
    file.write_text("hush1")
    with Server("--requirepass", "hush1", "--user", *deployments.ADMIN) as server, \
            leading(f"{server.uri}?password_file={file}", tmp_path) as terms:
        file.write_text("hush2")
        subprocess.run(["redis-cli", "-h", HOST, "-p", str(server.port), *ADMIN, "DEL", "{r0}"], check=True)
        until(lambda: terms() == 2)
        until(lambda: "refuses the new password" in (tmp_path / "err").read_text())


def test_a_sentinel_keeps_its_own_former_password(tmp_path):
    file, settings = tmp_path / "sentinels", tmp_path / "sentinel.conf"
    file.write_text("hush1")
    with Server() as server:
        settings.write_text(f"sentinel monitor main {HOST} {server.port} 1\nrequirepass hush1\n")
        with Server(settings, "--sentinel") as sentinel, \
                leading(f"redis+sentinel://{HOST}:{sentinel.port}/main?sentinel_password_file={file}", tmp_path):
            file.write_text("hush2")
            server.command("CLIENT", "KILL", "TYPE", "normal")
            until(lambda: f"{sentinel.port} refuses the new password in the file {file}" in (tmp_path / "err").read_text())
            until(lambda: "name=quorumlock" in server.command("CLIENT", "LIST"))


@pytest.mark.full
@pytest.mark.parametrize("kind", [deployments.Sentinels, deployments.Replicas, deployments.Cluster])
def test_a_promoted_replica_may_be_the_last_to_get_the_new_password(kind, tmp_path):
    file = tmp_path / "password"
    file.write_text("hush1")
    with deployments.running(kind, ("--user", *"locks on >hush1 ~* &* +@all".split())) as servers:
        uri = servers.uri.replace("://", "://locks@") + f"?password_file={file}"
        with leading(uri, tmp_path) as terms:
            def logins(place):
                return servers.clients(place, lambda client: client["user"] == "locks" and client["name"])

            def primary():
                return servers.owner() if kind is deployments.Cluster else servers.primary()

            def reconnect(place):
                before = until(lambda: set(logins(place)))
                servers.cli(place, "CLIENT", "KILL", "USER", "locks")
                until(lambda: set(logins(place)) - before)

            file.write_text("hush2")
            reconnect(primary())
            servers.cli(primary(), "ACL", "SETUSER", "locks", "resetpass", ">hush2")
            reconnect(primary())
            servers.planned_failover(0)
            reconnect(primary())
            servers.cli(primary(), "ACL", "SETUSER", "locks", "resetpass", ">hush2")
            reconnect(primary())
            assert terms() == 1
    assert (tmp_path / "err").read_text().count("refuses the new password") == 1
