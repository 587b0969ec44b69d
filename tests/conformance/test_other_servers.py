"""The conformance suite passes on other versions of Redis and on Valkey."""

import os

import pytest
from other_servers import EACH_SERVER, folder_of
from project import BIN, output_of

pytestmark = pytest.mark.ci


# Some of these packages cannot speak TLS.
@pytest.mark.parametrize("cases", [pytest.param("Redis/*/redis_x3", id="some"),
                                   pytest.param("Redis/*-*tls*", marks=pytest.mark.full, id="all")])
@pytest.mark.parametrize("server", EACH_SERVER)
def test_the_suite_passes(server, cases):
    output = output_of(BIN / "conformance_tests", f"--gtest_filter=Deletion.*:{cases}",
                       env={**os.environ, "PATH": f"{folder_of(server)}{os.pathsep}{os.environ['PATH']}"})
    assert "OK ] Redis/" in output
