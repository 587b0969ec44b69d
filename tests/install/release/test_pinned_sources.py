"""A pinned source that the mirrors have dropped. The real debsnap asks a stand-in for Debian's snapshot archive, on loopback."""

import dataclasses
import functools
import hashlib
import http.server
import json
import shutil
import threading

import cache
import pytest
from cross import debian
from project import lacks, output_of
from redis_servers import HOST

pytestmark = pytest.mark.full


@pytest.fixture
def archive(tmp_path, monkeypatch):
    """Has version 0.0 of hiredis, which no mirror has, and pins it. Returns the directory of its files."""
    if not shutil.which("debsnap"):
        lacks("devscripts")
    for name, text in {"control": "Source: hiredis\nMaintainer: test <test@quorumlock.invalid>\n\nPackage: hiredis\nArchitecture: all\n",
                       "changelog": "hiredis (0.0) unstable; urgency=low\n\n  * Old.\n\n"
                                    " -- test <test@quorumlock.invalid>  Mon, 01 Jan 2024 00:00:00 +0000\n",
                       "source/format": "3.0 (native)\n"}.items():
        (tmp_path / "old/debian/source").mkdir(parents=True, exist_ok=True)
        (tmp_path / "old/debian" / name).write_text(text)
    output_of("dpkg-source", "--build", "old", cwd=tmp_path)
    files = {hashlib.sha1(file.read_bytes()).hexdigest(): file for file in tmp_path.glob("hiredis_*")}
    index = tmp_path / "mr/package/hiredis"
    for directory in (index / "0.0", tmp_path / "file"):
        directory.mkdir(parents=True)
    (index / "index.html").write_text(json.dumps({"result": [{"version": "0.0"}]}))
    (index / "0.0/srcfiles").write_text(json.dumps({"fileinfo": {digest: [{"name": file.name}] for digest, file in files.items()}}))
    for digest, file in files.items():
        (tmp_path / "file" / digest).symlink_to(file)
    with http.server.HTTPServer((HOST, 0), functools.partial(http.server.SimpleHTTPRequestHandler, directory=tmp_path)) as server:
        (tmp_path / ".devscripts").write_text(f"DEBSNAP_BASE_URL=http://{HOST}:{server.server_port}\n")
        monkeypatch.setenv("HOME", str(tmp_path))
        monkeypatch.setenv("no_proxy", HOST)
        assert f"DEBSNAP_BASE_URL=http://{HOST}" in output_of("debsnap", "--help")
        monkeypatch.setattr(cache, "CACHE", tmp_path / "cache")
        pin(monkeypatch, version="0.0", sha256=hashlib.sha256((tmp_path / "hiredis_0.0.dsc").read_bytes()).hexdigest())
        threading.Thread(target=server.serve_forever).start()
        yield tmp_path
        server.shutdown()


def pin(monkeypatch, **change):
    monkeypatch.setitem(debian.PINS, "hiredis", dataclasses.replace(debian.PINS["hiredis"], **change))


def test_a_dropped_version_comes_from_the_archive(archive):
    assert "* Old." in (debian.source("hiredis").files / "debian/changelog").read_text()


@pytest.mark.parametrize(("change", "error"), [({"sha256": "0" * 64}, "is pinned"), ({"version": "0.0-1"}, "Could not download")])
def test_a_source_that_fails_is_an_error_each_time(archive, monkeypatch, change, error):
    pin(monkeypatch, **change)
    for _ in range(2):
        with pytest.raises(cache.Failed, match=error):
            debian.source("hiredis")


def test_the_pin_also_covers_the_tarball(archive):
    tarball = archive / "hiredis_0.0.tar.xz"
    tarball.write_bytes(tarball.read_bytes()[::-1])
    with pytest.raises(cache.Failed, match="has checksum"):
        debian.source("hiredis")
