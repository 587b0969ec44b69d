"""A refused login that is a variable is told so, and no part of it is printed."""

from urllib.parse import quote

import pytest
from redis_servers import HOST, Server
from test_first_connection import command, sentinel_of, works

REMARK = "looks like a variable that was not expanded"


@pytest.fixture(scope="module")
def place():
    with Server("--requirepass", "sesame") as server:
        yield f"{HOST}:{server.port}"


def outputs(uri, **variables):
    texts = [" ".join(command(uri, *words, **variables).stdout.split()) for words in (("run", "job", "--", "true"), ("list",), ("doctor",))]
    assert not any("hush" in text.lower() or "$" in text for text in texts), texts
    return texts


@pytest.mark.parametrize("variable", ["$HUSH", "$hush_now", "${HUSH}", "${HUSH:-x}", "$(HUSH)", "%HUSH%", "{{hush}}", "{{ .Values.hush }}",
                                      "${{ secrets.HUSH }}", "{hush}", "a-${HUSH}", "$env:HUSH"])
def test_a_password_that_is_a_variable(place, directory, variable):
    (directory / "password").write_text(variable + "\n")
    for uri in (f"redis://:{variable}@{place}", f"redis://{place}?password={variable}", f"redis://{place}?password_env=OWN",
                f"redis://{place}?password_file={directory}/password"):
        assert all("variable that was not expanded" in text or "variable was not expanded" in text for text in outputs(uri, OWN=variable)), uri


@pytest.mark.parametrize("login", ["$HUSH:sesame", "app-${HUSH}:sesame", "%HUSH%:sesame", "${HUSH}"])
def test_a_user_that_is_a_variable(place, login):
    assert all(f"the user {REMARK}" in text for text in outputs(f"redis://{login}@{place}"))


def test_a_password_between_percent_signs_also_gets_the_advice_to_encode_them(place):
    for uri in (f"redis://:%HUSH%@{place}", f"redis://{place}?password=%HUSH%"):
        assert all("write % as %25" in text for text in outputs(uri))


def test_an_ordinary_user_is_not_called_a_variable(place):
    assert all("WRONGPASS" in text and "variable" not in text for text in outputs(f"redis://svc$:sesame@{place}"))


def test_the_password_of_a_sentinel(directory):
    with Server() as primary, sentinel_of(primary.port, directory, "requirepass sesame") as sentinel:
        assert all(f"the password {REMARK}" in text for text in outputs(f"redis+sentinel://{HOST}:{sentinel.port}/main?sentinel_password=$HUSH"))


@pytest.mark.parametrize("password", ["$Hush7x", "$hush123", "$2y$10$hush", "hush$", "hu{shush", "%hush", "hush"])
def test_an_ordinary_password_is_not_called_a_variable(place, password):
    assert all("WRONGPASS" in text and "variable" not in text for text in outputs(f"redis://:{quote(password)}@{place}"))


def test_a_real_password_may_look_like_a_variable():
    with Server("--requirepass", "${HUSH}") as server:
        works(f"redis://:${{HUSH}}@{HOST}:{server.port}")
