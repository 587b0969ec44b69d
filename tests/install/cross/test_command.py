"""The static command, on a kernel without the newer system calls."""

import os
import platform
import re
import subprocess
import time
from pathlib import Path

import pytest
import systems
from cache import run
from conftest import PACKAGES
from toolchain import Target

PATIENT = ["--connect-timeout", "60s", "--node-timeout", "5s"]


@pytest.fixture(scope="session")
def binary(target, tmp_path_factory):
    to = tmp_path_factory.mktemp("command")
    [archive] = PACKAGES.glob(f"quorumlock-*-linux-{target.processor}.tar.gz")
    run("tar", "xf", archive, "--strip-components=1", "-C", to)
    return to / "quorumlock"


@pytest.fixture
def command(target, binary):
    """Both targets of a processor have the same command. One of them tests it on the old kernel."""
    old_kernel = [systems.helper(Target(platform.machine(), "musl"), "old_kernel")] if target.libc == "glibc" else []
    return [*old_kernel, *systems.emulator(target.processor), binary]


@pytest.fixture
def server(start_server):
    return start_server()


@pytest.fixture
def run_locked(command, server, certificates):
    uri = f"rediss://localhost:{server.port}?ca={certificates}/ca.pem"
    return [*command, "run", "job", "--nodes", uri, *PATIENT, "--"]


def test_it_is_static_and_in_the_wheel(binary, site_packages):
    assert "no dynamic section" in run("readelf", "-d", binary)
    assert "OpenSSL" in (binary.parent / "licenses/CONTENTS").read_text()
    assert binary.read_bytes() in [file.read_bytes() for file in site_packages.rglob("quorumlock") if file.is_file()]


def test_run_holds_the_lock_and_passes_the_exit_code_on(run_locked, server):
    script = f'[ "$(redis-cli -s {server.socket} EXISTS job)" = 1 ] && [ "$QUORUMLOCK_FENCE" -gt 0 ] && exit 7'
    assert subprocess.run([*run_locked, "sh", "-c", script], check=False).returncode == 7
    assert server.command("EXISTS", "job") == 0


def test_run_starts_a_script_without_a_first_line(run_locked, tmp_path):
    script = tmp_path / "bare-script"
    script.write_text('echo "$#: $1"\n')
    script.chmod(0o755)
    assert run(*run_locked, script.name, "a b", PATH=f"{tmp_path}:{os.environ['PATH']}") == "1: a b\n"


def test_the_guard_closes_inherited_descriptors_and_kills_the_command_of_a_killed_run(run_locked):
    read_end, write_end = os.pipe()
    script = "sleep 600 & echo $PPID $!; wait"
    with subprocess.Popen([*run_locked, "sh", "-c", script], stdout=subprocess.PIPE, pass_fds=[write_end]) as process:
        try:
            guard, grandchild = map(int, process.stdout.readline().split())
            descriptor, end = Path(f"/proc/{guard}/fd/{write_end}"), time.monotonic() + 60
            while descriptor.exists() and os.path.samestat(descriptor.stat(), os.fstat(write_end)):
                assert time.monotonic() < end, "the guard keeps an inherited descriptor"
                time.sleep(0.01)
            assert Path(f"/proc/{grandchild}").exists()
        finally:
            process.kill()
        os.close(write_end)
        with open(read_end) as shared_by_all:
            assert shared_by_all.read() == ""


@pytest.mark.parametrize("how", [["-aes256"], ["-des3"], ["-traditional", "-aes128"], ["-traditional", "-des3"]], ids=str)
def test_an_encrypted_key_is_named_as_such(command, server, certificates, tmp_path, how):
    run("openssl", "rsa", "-in", certificates / "rsa.key", *how, "-passout", "pass:secret", "-out", tmp_path / "key")
    uri = f"rediss://127.0.0.1:{server.port}?cert={certificates}/rsa.pem&key={tmp_path}/key"
    ended = subprocess.run([*command, "nodes", "--nodes", uri], capture_output=True, text=True, check=False)
    assert "locked by a passphrase" in ended.stderr


def test_a_local_cluster_starts_serves_a_benchmark_and_stops(command, tmp_path_factory):
    directory = tmp_path_factory.mktemp("c")
    try:
        [uris] = re.findall(r"NODES=(\S+)", run(*command, "cluster", "up", "--count", "3", "--dir", directory))
        assert "p99" in run(*command, "bench", "--nodes", uris, "--cycles", "100", *PATIENT)
    finally:
        run(*command, "cluster", "down", "--dir", directory)
    assert not list(directory.glob("*.sock"))
