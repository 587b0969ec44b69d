"""Follows the advice for Valkey's permissions for databases, its login by certificate, and its Lua module."""

import json
import re
import subprocess

import pytest
from other_servers import folder_of
from project import COMMAND, output_of, until
from redis_servers import Server

pytestmark = pytest.mark.ci


def valkey(*options, **more):
    return Server(*options, program=folder_of("valkey-9.1") / "redis-server", **more)


def call(nodes, *words):
    return subprocess.run([COMMAND, "--nodes", nodes, "--connect-timeout", "20s", *words], capture_output=True, text=True, check=False, timeout=120)


def job(nodes):
    return call(nodes, "run", "job", "--", "true")


def problems(nodes, *options):
    found = json.loads(call(nodes, "doctor", "--json", *options).stdout)["findings"]
    return [each for each in found if each["severity"] == "error" or (each["check"] == "rights" and each["severity"] != "ok")]


@pytest.mark.parametrize(("rule", "database", "right_one"), [("db=3", 0, 3), ("db=3", 2, 3), ("-select", 2, 0)])
def test_a_refused_database_may_be_the_wrong_one(rule, database, right_one):
    with valkey(*f"--user locks on >secret ~* &* +@all {rule}".split()) as server:
        nodes = server.uri.replace("//", "//locks:secret@")
        [error] = problems(f"{nodes}/{database}")
        assert error["advice"].startswith("first check that the node URI has the database")
        assert "first check that the node URI has the database" in job(f"{nodes}/{database}").stderr
        assert problems(f"{nodes}/{right_one}") == []


def test_a_server_without_lua_is_not_advised_a_permission():
    with valkey("--enable-module-command", "yes") as server:
        server.command("MODULE", "UNLOAD", "lua")
        [error] = until(lambda: problems(server.uri))
        assert error["advice"] == "restart the server with its Lua module" and error["advice"] in job(server.uri).stderr
        server.kill()
        server.start()
        assert job(server.uri).returncode == 0


@pytest.mark.parametrize(("user", "rule"), [("locks", "-pexpire"), ("locks", "resetkeys"), ("default", "-pexpire")])
def test_the_advice_names_the_user_of_the_certificate(user, rule, directory):
    certificate, key = directory / "cert", directory / "key"
    output_of("openssl", "req", "-x509", "-newkey", "ed25519", "-nodes", "-subj", "/CN=locks", "-days", "90", "-out", certificate, "-keyout", key)
    with valkey("--tls-ca-cert-file", certificate, "--tls-auth-clients", "yes", "--tls-auth-clients-user", "CN", tls=(certificate, key)) as server:
        server.command("ACL", "SETUSER", user, "on", "~*", "&*", "+@all", rule)
        nodes = f"{server.uri}?ca={certificate}&verify=ca&cert={certificate}&key={key}"
        found = problems(nodes, "--resource", "job")
        assert found
        for each in found:
            server.command("ACL", "SETUSER", user, re.search(f"ACL SETUSER {user} '?([^']*)", each["advice"])[1])
        assert problems(nodes, "--resource", "job") == []
        assert job(nodes).returncode == 0


def test_an_error_for_a_refused_key_leads_to_the_missing_pattern():
    with valkey(*"--user default on nopass ~quorumlock:* &* +@all".split()) as server:
        options = re.search(r"quorumlock doctor (--resource) NAME", job(server.uri).stderr)[1], "job"
        assert any("~job" in each["advice"] for each in problems(server.uri, *options))
