"""The command trusts a server exactly if `openssl s_client` does, whatever SSL_CERT_FILE, SSL_CERT_DIR or a CA file say."""

import base64
import os
import ssl
import subprocess

import pytest
from project import COMMAND, output_of
from redis_servers import HOST, Server

FILES = (None, "", "absent", "ours", "foreign", "allowed", "forbidden", "empty", "truncated")
DIRECTORIES = (None, "", "absent", "with-ours", "with-foreign", "with-forbidden", "wrong-hash", "with-foreign:with-ours",
               "with-forbidden:with-ours", "with-foreign;with-ours")


@pytest.fixture(scope="module")
def places(tmp_path_factory):
    work = tmp_path_factory.mktemp("trust")
    for name in ("ours", "foreign"):
        output_of("openssl", "req", "-x509", "-nodes", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-subj", f"/CN={name}",
                  "-addext", f"subjectAltName=IP:{HOST}", "-keyout", f"{name}.key", "-out", name, cwd=work)
    for name, option in (("allowed", "-addtrust"), ("forbidden", "-addreject")):
        output_of("openssl", "x509", "-in", "ours", option, "serverAuth", "-out", name, cwd=work)
    (work / "empty").touch()
    (work / "truncated").write_text((work / "ours").read_text() + (work / "foreign").read_text()[:200])
    for name in ("ours", "foreign", "forbidden"):
        (work / f"with-{name}").mkdir()
        os.link(work / name, work / f"with-{name}/ca-certificates.crt")
        output_of("openssl", "rehash", work / f"with-{name}")
    (work / "wrong-hash").mkdir()
    os.link(work / "ours", work / "wrong-hash/00000000.0")
    return work


@pytest.fixture(scope="module")
def server(places):
    with Server(tls=(places / "ours", places / "ours.key")) as started:
        yield started


@pytest.mark.parametrize(("system", "directories"), [("with-foreign", DIRECTORIES), ("with-ours", DIRECTORIES[:3])])
def test_the_command_trusts_what_openssl_trusts(places, server, system, directories):
    inside = ["unshare", "-Urm", "sh", "-c", 'mount --bind "$0" /etc/ssl/certs && exec "$@"', places / system]
    if subprocess.run([*inside, "true"], check=False).returncode != 0:
        pytest.skip("this user cannot replace /etc/ssl/certs in a mount namespace")
    set_ups = [(file, directory) for file in FILES for directory in directories]

    def trusting(refusal, *command):
        for file, directory in set_ups:
            variables = {"PATH": os.environ["PATH"], "SSL_CERT_FILE": file, "SSL_CERT_DIR": directory}
            ended = subprocess.run([*inside, *command], env={name: value for name, value in variables.items() if value is not None},
                                   cwd=places, stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=60, check=False)
            if ended.returncode == 0:
                yield file, directory
            else:
                assert refusal in ended.stdout + ended.stderr

    expected = set(trusting("verify error", "openssl", "s_client", "-verify_return_error", "-connect", f"{HOST}:{server.port}"))
    assert 0 < len(expected) < len(set_ups)
    assert set(trusting("certificate is not accepted", COMMAND, "nodes", "--nodes", server.uri, "--connect-timeout", "30s")) == expected


def with_stray_bytes(pem, stray=b"\n"):
    der = ssl.PEM_cert_to_DER_cert(pem.read_text()) + stray
    return f"-----BEGIN CERTIFICATE-----\n{base64.encodebytes(der).decode()}-----END CERTIFICATE-----\n"


def test_stray_bytes_after_a_certificate_count_as_for_openssl(places, server, tmp_path):
    ours, foreign, forbidden = (places / name for name in ("ours", "foreign", "forbidden"))
    bundles = {
        "a line end": (with_stray_bytes(ours), True),
        "padding": (with_stray_bytes(ours, bytes(64)), True),
        "before ours": (with_stray_bytes(foreign) + ours.read_text(), True),
        "before trust settings": (with_stray_bytes(foreign) + (places / "allowed").read_text(), True),
        "before a rejection": (with_stray_bytes(foreign) + forbidden.read_text(), False),
        "only a foreign one": (with_stray_bytes(foreign), False),
    }
    file = tmp_path / "bundle"
    for what, (text, is_trusted) in bundles.items():
        file.write_text(text)
        judge = ["openssl", "s_client", "-verify_return_error", "-CAfile", file, "-connect", f"{HOST}:{server.port}"]
        queries = ["ca=bundle"] if "TRUSTED" in text else ["ca=bundle", "ca_env=CA"]  # A variable has only plain certificates.
        uses = [[COMMAND, "nodes", "--connect-timeout", "30s", "--nodes", f"{server.uri}?{query}"] for query in queries]
        for command in judge, *uses:
            ended = subprocess.run(command, cwd=tmp_path, env={**os.environ, "CA": text}, stdin=subprocess.DEVNULL,
                                   capture_output=True, text=True, timeout=60, check=False)
            assert (ended.returncode == 0) == is_trusted, (what, ended)


def test_a_client_certificate_may_have_stray_bytes(places, tmp_path):
    (tmp_path / "client").write_text(with_stray_bytes(places / "foreign"))
    (tmp_path / "key").write_text((places / "foreign.key").read_text())
    with Server("--tls-ca-cert-file", places / "foreign", "--tls-auth-clients", "yes", tls=(places / "ours", places / "ours.key")) as strict:
        output_of(COMMAND, "nodes", "--connect-timeout", "30s", "--nodes", f"{strict.uri}?verify=none&cert=client&key=key", cwd=tmp_path)
