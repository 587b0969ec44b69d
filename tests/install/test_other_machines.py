"""The build and the tests on machines that differ from Debian on x86-64."""

import os
import re
import subprocess
import sys

import pytest
from linking import PROGRAMS, attempt, install_the_build
from project import ROOT, output_of
from redis_servers import Server

pytestmark = [pytest.mark.ci, pytest.mark.full_weekly]


def script(path, text):
    path.write_text(f"#!/bin/sh\n{text}\n")
    path.chmod(0o755)
    return path


@pytest.fixture(scope="module")
def configured(tmp_path_factory):
    """A build on a machine without libasan, whose pyenv has versions that are not selected."""
    shims, build = tmp_path_factory.mktemp("shims"), tmp_path_factory.mktemp("build")
    compiler = script(shims / "compiler", 'case " $* " in *" -c "*) ;; *" -fsanitize=address "*) exit 1 ;; esac\nexec c++ "$@"')
    script(shims / "python3", f'exec "{sys.executable}" "$@"')
    for minor in range(8, 30):
        script(shims / f"python3.{minor}", f'touch "{build}/ran an inactive shim"; exit 127')
    environment = {name: value for name, value in os.environ.items() if name not in ("VIRTUAL_ENV", "CONDA_PREFIX")}
    output_of("cmake", "-S", ROOT, "-B", build, "-G", "Ninja", "-DQUORUMLOCK_TESTS=ON", f"-DCMAKE_CXX_COMPILER={compiler}",
              env={**environment, "PATH": f"{shims}:{os.environ['PATH']}"})
    return build


def test_the_default_target_needs_no_libasan(configured):
    commands = output_of("ninja", "-C", configured, "-t", "commands", "all")
    assert "unit_tests" in commands and "-fsanitize=address" not in commands


def test_cmake_takes_the_python_that_pyenv_has_selected(configured):
    assert not (configured / "ran an inactive shim").exists()
    assert re.search(r"Python3_EXECUTABLE:\w+=.*/shims\d*/python3\n", (configured / "CMakeCache.txt").read_text())


def test_a_program_without_pie_may_take_the_addresses_of_functions_of_openssl(tmp_path):
    certificate, key = tmp_path / "cert.pem", tmp_path / "key.pem"
    output_of("openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-subj", "/CN=linked",
              "-addext", "subjectAltName=IP:127.0.0.1", "-keyout", key, "-out", certificate)
    (tmp_path / "addresses.c").write_text("""
        #include <openssl/ssl.h>
        void *volatile kept;
        void keep(void) { kept = EVP_DigestInit; kept = SSL_get_SSL_CTX; kept = BIO_new_ex; }""")
    flags = install_the_build(tmp_path / "prefix").flags("quorumlock-c", "--cflags", "--libs")
    output_of("cc", "-fno-pie", "-no-pie", PROGRAMS / "own_libraries.c", tmp_path / "addresses.c", "-Wl,-S", *flags,
              "-lssl", "-lcrypto", "-o", tmp_path / "program")
    with Server(tls=(certificate, key)) as server:
        ended = attempt(tmp_path / "program", QUORUMLOCK_NODES=f"{server.uri}?ca={certificate}")
    assert ended.returncode == 0, ended.stdout


@pytest.mark.full
def test_the_python_packages_of_the_tests_have_wheels_for_arm64(tmp_path):
    # pip evaluates a marker for the machine that it runs on.
    lines = (ROOT / "tests/requirements.txt").read_text().splitlines()
    needed = [line for line in lines if not line.startswith("-c ") and 'platform_machine == "x86_64"' not in line]
    pinned = set(re.findall(r"^([\w-]+)==", (ROOT / "tests/constraints.txt").read_text(), re.MULTILINE))
    of_the_package = pinned - {re.split("[; ]", line)[0] for line in lines}
    (tmp_path / "requirements.txt").write_text("\n".join([*needed, *of_the_package]))
    subprocess.run([sys.executable, "-m", "pip", "download", "--quiet", "--dest", tmp_path, "--only-binary", ":all:",
                    "--platform", "manylinux2014_aarch64", "--platform", "manylinux_2_28_aarch64",
                    "-r", tmp_path / "requirements.txt", "-c", ROOT / "tests/constraints.txt"], check=True)
    assert list(tmp_path.glob("pyuwsgi-*aarch64.whl"))
