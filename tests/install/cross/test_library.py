"""The library of each wheel, loaded by its own C library's loader."""

import os
import shutil
import subprocess

import pytest
from c_interface import Client
from cache import run
from scenarios import SCENARIOS, play

BUNDLES = {
    "debian": "ssl/certs/ca-certificates.crt",
    "rhel-and-amazon-linux": "pki/tls/certs/ca-bundle.crt",
    "fedora": "pki/ca-trust/extracted/pem/tls-ca-bundle.pem",
    "suse": "ssl/ca-bundle.pem",
    "alpine": "ssl/cert.pem",
}


@pytest.mark.parametrize("scenario", SCENARIOS, ids=lambda scenario: scenario["name"])
def test_scenario_over_tls(remote, start_server, certificates, scenario):
    servers = [start_server() for _ in range(3)]
    uris = ",".join(f"rediss://localhost:{server.port}?ca={certificates}/ca.pem" for server in servers)
    play(scenario, remote, servers, uris)


@pytest.mark.parametrize("key", ["rsa", "ec", "ed25519"])
@pytest.mark.parametrize("protocol", ["TLSv1.2", "TLSv1.3"])
def test_both_sides_show_certificates(remote, start_server, certificates, protocol, key):
    server = start_server("--tls-protocols", protocol, "--tls-auth-clients", "yes", key=key)
    files = f"ca={certificates}/ca.pem&cert={certificates}/{key}.pem&key={certificates}/{key}.key"
    with Client(remote, f"rediss://127.0.0.1:{server.port}?{files}") as client:
        assert client.acquire("r") == "ok", client.message
        assert server.command("EXISTS", "r") == 1


@pytest.mark.parametrize("cipher", ["TLS_AES_128_GCM_SHA256", "TLS_AES_256_GCM_SHA384", "TLS_CHACHA20_POLY1305_SHA256"])
def test_each_cipher_works(remote, start_server, certificates, cipher):
    server = start_server("--tls-protocols", "TLSv1.3", "--tls-ciphersuites", cipher)
    with Client(remote, f"rediss://127.0.0.1:{server.port}?ca={certificates}/ca.pem") as client:
        assert client.acquire("r") == "ok", client.message


@pytest.fixture
def trusts(remote, start_server, tmp_path):
    """Whether a client trusts the server when /etc has only the given file."""
    if subprocess.run(["unshare", "-Urm", "true"], check=False).returncode != 0:
        pytest.skip("this user may not make a mount namespace")
    server = start_server()

    def check(bundle, content, **variables):
        file = tmp_path / "etc" / bundle
        file.parent.mkdir(parents=True, exist_ok=True)
        shutil.copy(content, file)
        inside = ["unshare", "-Urm", "sh", "-c", 'mount --bind "$0" /etc && exec "$@"', tmp_path / "etc"]
        env = {"PATH": os.environ["PATH"], **variables}
        with Client([*inside, *remote], f"rediss://127.0.0.1:{server.port}", env=env) as client:
            outcome = client.acquire("r")
            assert outcome == "ok" or "certificate" in client.message, client.message
            return outcome == "ok"

    return check


@pytest.mark.parametrize("distribution", BUNDLES)
def test_the_system_cas_are_found(trusts, certificates, distribution):
    assert trusts(BUNDLES[distribution], certificates / "ca.pem")
    assert not trusts(BUNDLES[distribution], certificates / "other.pem")


@pytest.mark.parametrize("variable", ["SSL_CERT_FILE", "SSL_CERT_DIR"])
def test_a_variable_replaces_the_system_cas(trusts, certificates, tmp_path, variable):
    def naming(ca):
        directory = tmp_path / ca
        directory.mkdir()
        file = shutil.copy(certificates / f"{ca}.pem", directory)
        run("openssl", "rehash", directory)
        return {variable: file if variable == "SSL_CERT_FILE" else directory}

    assert trusts(BUNDLES["suse"], certificates / "other.pem", **naming("ca"))
    assert not trusts(BUNDLES["suse"], certificates / "ca.pem", **naming("other"))


def test_an_empty_variable_means_that_there_is_no_bundle(trusts, certificates):
    assert not trusts(BUNDLES["suse"], certificates / "ca.pem", SSL_CERT_FILE="")
