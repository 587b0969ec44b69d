"""A program with ThreadSanitizer links the library, which was built without it."""

import os
import re
import subprocess

import pytest
from project import BUILD, ROOT, output_of

pytestmark = [pytest.mark.ci, pytest.mark.weekly]


def test_only_a_real_race_is_reported(servers, directory):
    compiler = re.search(r"(?m)^CMAKE_CXX_COMPILER:\w+=(.*)", (BUILD / "CMakeCache.txt").read_text())[1]
    libraries = output_of("pkg-config", "--libs", "hiredis", "libuv", "openssl").split()
    archive, shared = BUILD / "libquorumlock.a", directory / "libquorumlock.so"
    # The archive borrows some of the program's inline functions. A shared library keeps its own.
    output_of(compiler, "-shared", "-Wl,-Bsymbolic-functions,--whole-archive", archive, "-Wl,--no-whole-archive", *libraries, "-o", shared)
    output_of(compiler, "-std=c++20", "-g1", "-fsanitize=thread", "-I", ROOT / "include", "-c",
              ROOT / "tests/install/between_threads.cpp", "-o", directory / "program.o")
    # With a host name, the resolver's threads take part.
    environment = {**os.environ, "QUORUMLOCK_NODES": servers.nodes.replace("127.0.0.1", "localhost", 1)}
    # The sanitizer may not start if the kernel randomizes many address bits.
    program = ["setarch", "-R", directory / "program"]
    for library in shared, archive:
        output_of(compiler, "-fsanitize=thread", directory / "program.o", library, *libraries, "-o", program[-1])
        ends = {way: subprocess.run([*program, way], env=environment, text=True, capture_output=True, timeout=300)
                for way in output_of(*program).split()}
        assert "ThreadSanitizer: data race" in ends.pop("race").stderr
        failures = [f"{way}: exit code {end.returncode}\n{end.stderr}" for way, end in ends.items() if end.returncode]
        assert not failures, "\n".join([library.name, *failures])
