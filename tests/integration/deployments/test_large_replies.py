"""Replies above 1 MiB from healthy servers: the map of a cluster with scattered slots, and pages of long keys."""

import json
import subprocess
from collections.abc import Iterator
from pathlib import Path

import pytest
from project import COMMAND, output_of, until
from redis_servers import HOST, Server, Servers

pytestmark = pytest.mark.ci

SLOTS = 16384


def call(nodes: str, *words: str) -> subprocess.CompletedProcess[str]:
    return subprocess.run([COMMAND, "--nodes", nodes, "--connect-timeout", "30s", "--node-timeout", "10s", *words],
                          capture_output=True, text=True, check=False, timeout=240)


def listed(nodes: str, *pattern: str) -> list[str]:
    ended = call(nodes, "list", "--json", *pattern)
    assert ended.returncode == 0, ended.stderr
    return [lock["resource"] for lock in json.loads(ended.stdout)["locks"]]


def findings(nodes: str, *flags: str) -> list[dict[str, str]]:
    found: list[dict[str, str]] = json.loads(call(nodes, "doctor", "--json", *flags).stdout)["findings"]
    return found


@pytest.fixture(scope="module", params=["redis", "rediss"])
def scattered(request: pytest.FixtureRequest, tmp_path_factory: pytest.TempPathFactory) -> Iterator[str]:
    """The URI, with {} for its kind, of a cluster in which each slot is a range of its own."""
    folder: Path = tmp_path_factory.mktemp("tls")
    certificate, key = folder / "cert.pem", folder / "key.pem"
    output_of("openssl", "req", "-x509", "-nodes", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-subj", "/CN=locks",
              "-addext", f"subjectAltName=IP:{HOST}", "-keyout", key, "-out", certificate)
    secure = request.param == "rediss"
    options = ("--tls-cluster", "yes", "--tls-ca-cert-file", certificate) if secure else ()
    with Servers(2, "--cluster-enabled", "yes", "--cluster-announce-hostname", "h" * 200, *options,
                 tls=(certificate, key) if secure else ()) as members:
        for first, member in enumerate(members):
            member.command("CLUSTER", "ADDSLOTS", *range(first, SLOTS, 2))
        members[1].command("CLUSTER", "MEET", HOST, members[0].port)
        until(lambda: all("cluster_state:ok" in each and f"slots_ok:{SLOTS}" in each for each in members.command("CLUSTER", "INFO")))
        hosts = ",".join(f"{HOST}:{member.port}" for member in members)
        yield f"{request.param}+{{}}://{hosts}" + (f"?ca={certificate}" if secure else "")


@pytest.mark.parametrize("kind", ["cluster", "auto"])
def test_a_cluster_with_the_most_ranges_grants_locks(scattered: str, kind: str) -> None:
    nodes = scattered.format(kind)
    ended = call(nodes, "acquire", kind, "--ttl", "60s", "--wait", "60s")
    assert ended.returncode == 0, ended.stderr
    assert listed(nodes, kind) == [kind]


def test_doctor_finds_no_error_in_such_a_cluster(scattered: str) -> None:
    assert [each for each in findings(scattered.format("cluster")) if each["severity"] == "error"] == []


def add_keys(server: Server, count: int, length: int) -> None:
    server.command("EVAL", "for i = 1, ARGV[1] do redis.call('SET', 'cache:' .. i .. string.rep('q', ARGV[2]), 1) end", 0, count, length)


@pytest.mark.parametrize(("count", "length"), [(2000, 2200), (1, 3_000_000)])
def test_list_and_doctor_work_beside_long_keys(count: int, length: int) -> None:
    with Server() as server:
        add_keys(server, count, length)
        assert call(server.uri, "acquire", "orders:1", "--ttl", "60s").returncode == 0
        assert listed(server.uri) == listed(server.uri, "--every-key") == ["orders:1"]
        [keys] = [each for each in findings(server.uri, "--scan-keys", "*") if each["check"] == "keys"]
        assert keys["means"].startswith(f"{count} key(s) without") and keys["means"].endswith("all matching keys were checked")


def test_keys_beyond_the_bound_get_advice_that_works_and_the_server_no_blame() -> None:
    with Server() as server:
        add_keys(server, 1, 65 << 20)
        assert call(server.uri, "acquire", "orders:1", "--ttl", "60s").returncode == 0
        assert "use a pattern" in call(server.uri, "list").stderr
        assert listed(server.uri, "orders:*") == ["orders:1"]
        found = findings(server.uri, "--scan-keys", "*")
        assert [each for each in found if each["severity"] == "error"] == []
        assert ["use a pattern" in each["advice"] for each in found if each["check"] == "keys"] == [True]
