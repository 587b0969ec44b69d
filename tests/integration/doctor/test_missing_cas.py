"""A system without CA certificates is told so, and no other system is."""

import pytest
from project import output_of
from redis_servers import HOST, Server
from test_first_connection import command

NO_CAS = "this system has no CA certificates"


def certificate(directory, name, *words):
    output_of(*"openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes".split(), "-subj", f"/CN={name}",
              "-out", f"{name}.pem", "-keyout", f"{name}.key", *words, cwd=directory)


@pytest.fixture(params=["signed", "self-signed"])
def uri(request, directory):
    certificate(directory, "root")
    certificate(directory, "other")
    issuer = ("-CA", "root.pem", "-CAkey", "root.key") if request.param == "signed" else ()
    certificate(directory, "server", "-addext", f"subjectAltName=IP:{HOST}", *issuer)
    (directory / "certs").mkdir()
    with Server(tls=(directory / "server.pem", directory / "server.key")) as server:
        yield server.uri


def outputs(uri, directory, file="bundle", certs="certs"):
    variables = {"SSL_CERT_FILE": str(directory / file), "SSL_CERT_DIR": ":".join(str(directory / each) for each in certs.split(":"))}
    return [" ".join(command(uri, *words, **variables).stdout.split()) for words in (("run", "job", "--", "true"), ("list",), ("doctor",))]


@pytest.mark.parametrize("lack", ["no file", "empty file", "no PEM", "no directory", "dangling link", "no hashed name"])
def test_a_system_without_cas_is_told_so(uri, directory, lack):
    if lack in ("empty file", "no PEM"):
        (directory / "bundle").write_text("" if lack == "empty file" else "# nothing\n")
    elif lack == "no directory":
        (directory / "certs").rmdir()
    elif lack == "dangling link":
        (directory / "certs/0123abcd.0").symlink_to("gone.pem")
    elif lack == "no hashed name":
        (directory / "root.pem").rename(directory / "certs/root.pem")
    for text in outputs(uri, directory):
        assert f"{NO_CAS} in SSL_CERT_FILE and SSL_CERT_DIR" in text
        assert "openssl rehash" in text and "ca-certificates" in text and "verify=none" not in text


def test_a_system_with_another_ca_is_not(uri, directory):
    texts = outputs(uri, directory, file="other.pem") + outputs(f"{uri}?ca={directory}/other.pem", directory)
    (directory / "other.pem").rename(directory / "certs/other.pem")
    output_of("openssl", "rehash", directory / "certs")
    for text in texts + outputs(uri, directory, certs="missing:certs"):
        assert "certificate is not accepted" in text and NO_CAS not in text
