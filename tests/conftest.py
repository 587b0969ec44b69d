"""Fixtures for all script tests."""

import pathlib
import signal
import tempfile

import pytest
from redis_servers import Servers

# A shell script's background jobs ignore SIGINT, and the programs under test would inherit that.
signal.signal(signal.SIGINT, signal.default_int_handler)


@pytest.fixture
def servers():
    """Three new servers with default settings, which the test may harm."""
    with Servers(3) as started:
        yield started


@pytest.fixture
def directory():
    """Like tmp_path, but short enough for the path of a socket."""
    with tempfile.TemporaryDirectory() as name:
        yield pathlib.Path(name)
