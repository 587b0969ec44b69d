"""Fixtures for all script tests."""

import pathlib
import tempfile

import pytest
from redis_servers import Servers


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
