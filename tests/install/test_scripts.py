"""The project's scripts work without the git history, or say at once what they lack. They also refuse an unsupported system at once."""

import os
import re
import shutil
import subprocess
import tarfile
from pathlib import Path

import pytest
from project import ROOT, output_of

README_COMMANDS = ("tools/quickstart", "tools/test")
UBUNTU_20 = 'case $2 in cmake) v=3.16.3-1ubuntu1;; g++) v=4:9.3.0-1ubuntu2;; libuv1-dev) v=1.34.2-1ubuntu1;; esac; echo "  Candidate: $v"'
CURRENT = 'case $2 in cmake) v=4.4.0-1;; g++) v=4:16.1.0-1;; libuv1-dev) v=1.43.0-1;; esac; echo "  Candidate: $v"'


@pytest.fixture
def copy(tmp_path):
    """The scripts, without anything that they could build."""
    root = tmp_path / "my copy"
    for name in (*README_COMMANDS, "tools/lib.sh", ".ci/run", ".ci/full", ".ci/debian", ".gitignore"):
        (root / name).parent.mkdir(parents=True, exist_ok=True)
        shutil.copy(ROOT / name, root / name)
    return root


def system(directory, scripts):
    """The environment of a system that has only basic tools and these scripts, so nothing can be installed."""
    path = directory / "bin"
    path.mkdir()
    for name, script in scripts.items():
        (path / name).write_text(f"#!/bin/sh\n{script}\n")
        (path / name).chmod(0o755)
    for name in {*"awk basename bash cat dirname git grep id ln mkdir mktemp nproc sed sort tr uname".split()} - scripts.keys():
        (path / name).symlink_to(shutil.which(name))
    return {"PATH": str(path), "TMPDIR": str(directory)}


def refusal(script, environment):
    ended = subprocess.run([script], env=environment, text=True, capture_output=True, check=False)
    assert ended.returncode == 1 and ended.stderr.count("\n") == 1, ended
    return ended.stderr


def commit(directory):
    for command in ("init", "add .", "-c user.name=test -c user.email=test@quorumlock.invalid -c commit.gpgsign=false commit -m all"):
        output_of("git", *command.split(), cwd=directory)


@pytest.mark.parametrize("script", README_COMMANDS)
@pytest.mark.parametrize(("scripts", "words"), [
    ({"uname": "echo Darwin"}, "needs Linux, not Darwin: .*container"),
    ({"cmake": "echo cmake version 4.3.4"}, r"CMake 4.4 \(not 4.3.4\): .*install.md"),
    ({"dpkg-query": "false", "apt-cache": UBUNTU_20}, r"not 3.16.3.*gcc 16 \(not 9.3.0\).*libuv 1.42 \(not 1.34.2\)"),
    ({"dpkg-query": "false", "id": "echo 0", "apt-get": ': >"$TMPDIR/$1"', "apt-cache": f'[ -e "$TMPDIR/update" ] || exit; {UBUNTU_20}'},
     "not 3.16.3"),
    ({"cmake": "echo cmake version 4.10.1", "c++": "echo 17", "pkg-config": "echo 1.100.0", "python3": "", "openssl": ""},
     "lacks ninja, redis-server: .*install.md"),
], ids=["macos", "old-cmake", "ubuntu-20.04", "before-apt-has-lists", "fedora"])
def test_an_unsupported_system_gets_one_sentence(copy, tmp_path, script, scripts, words):
    assert re.search(words, refusal(copy / script, system(tmp_path, scripts)))


@pytest.mark.parametrize("script", README_COMMANDS)
def test_a_current_system_only_needs_its_packages(copy, tmp_path, script):
    environment = system(tmp_path, {"dpkg-query": "false", "id": "echo 1000", "apt-cache": CURRENT})
    assert "sudo apt-get install g++ cmake" in refusal(copy / script, environment)


@pytest.mark.parametrize("kind", ["redis6", "valkey"])
def test_the_tests_find_redis_by_amazons_names(copy, tmp_path, kind):
    environment = system(tmp_path, {"cmake": "echo cmake version 4.4.0", "c++": "echo 16", "pkg-config": "echo 1.42.0", "ninja": "",
                                    "python3": "", "openssl": "", f"{kind}-server": "echo server", f"{kind}-cli": "echo client"})
    script = 'source tools/lib.sh; need_packages "${TEST_PACKAGES[@]}"; redis-server; redis-cli'
    assert output_of("bash", "-euc", script, cwd=copy, env=environment).endswith("server\nclient\n")


@pytest.mark.parametrize("awk", ["true", "false"])
def test_unknown_memory_stops_nothing(copy, tmp_path, awk):
    assert output_of(copy / "tools/quickstart", "--help", env=system(tmp_path, {"awk": awk})).startswith("usage")


@pytest.mark.parametrize("script", [".ci/run", ".ci/full", ".ci/debian"])
def test_a_check_that_needs_the_history_says_so_first(copy, tmp_path, script):
    environment = system(tmp_path, {})
    assert "git history" in refusal(copy / script, environment)
    commit(copy)
    output_of("git", "clone", "--depth=1", copy.as_uri(), tmp_path / "shallow")
    assert "git history" in refusal(tmp_path / "shallow" / script, environment)


@pytest.mark.parametrize("repository", [None, ".", ".."], ids=["archive", "one-commit", "inside-another-repository"])
def test_the_sources_are_packed_without_the_history(copy, repository):
    (copy / "tools/build").touch()  # Only the top directory of that name is ignored.
    sources = {f"name/{file.relative_to(copy)}" for file in copy.rglob("*") if file.is_file()}
    if repository:
        commit(copy / repository)
    for name in ("build", "tools/__pycache__", "out"):
        (copy / name).mkdir()
        (copy / name / "made").touch()
    output_of("bash", "-ec", 'source tools/lib.sh; archive_sources name "$PWD/out"', cwd=copy)
    with tarfile.open(copy / "out/name.tar.gz") as archive:
        assert {member.name for member in archive if member.isfile()} == sources


def test_the_tests_find_lua_by_fedoras_names(tmp_path):
    names = {"lua5.1.pc": "lua-5.1.pc", "lua5.4.pc": "lua.pc"}
    for directory in output_of("pkg-config", "--variable=pc_path", "pkg-config").strip().split(":"):
        for file in Path(directory).glob("*.pc"):
            if file.name in names or not file.name.startswith("lua"):
                shutil.copy(file, tmp_path / names.get(file.name, file.name))
    output_of("cmake", "-S", ROOT, "-B", tmp_path / "build", "-G", "Ninja", "-DQUORUMLOCK_TESTS=ON",
              env={**os.environ, "PKG_CONFIG_LIBDIR": str(tmp_path)})
    assert "QUORUMLOCK_LUA54_MODULE_NAME:INTERNAL=lua\n" in (tmp_path / "build/CMakeCache.txt").read_text()
