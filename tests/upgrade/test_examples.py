"""The C++ examples of the last release compile and run against today's library."""

import os
import re
import shutil
import subprocess
import sys

import pytest
import releases
from project import BUILD, ROOT, output_of

pytestmark = pytest.mark.ci
COMMON = "chrono coroutine functional future iostream map memory optional stop_token string thread vector".split()
LIBRARIES = {"gtest/": ["-lgmock", "-lgtest"], "sqlite3.h": ["-lsqlite3"]}
BESIDE = {  # Programs that start the server that an example needs, and then the example.
    "to_a_collector": ["tests/support/otlp_receiver.py", "--run"],
    "fence_redis_key": ["tests/support/redis_servers.py"],
    "migrating": ["tests/support/redis_servers.py"],
}


def apply_upgrade_steps(examples):
    """The examples of fencing wait for a lock to expire, so the changelog tells them to turn its renewal off."""
    writer = examples / "late_writer.h"
    text, count = re.subn(r"(\.wait = \d+s)\}", r"\1, .renew = false}", writer.read_text())
    assert count > 0
    writer.write_text(text)


def is_still_an_example(path):
    """Then the build compiles this very text, and it is a test already."""
    today = ROOT / "examples" / path.name
    text = path.read_text()
    return (today.exists() and today.read_text() == text and
            all(is_still_an_example(path.with_name(name)) for name in re.findall(r'#include "(.*)"', text)))


def check(source, compile_, link, work):
    program = work / source.stem
    extra = [each for header, its in LIBRARIES.items() if header in source.read_text() for each in its]
    beside = BESIDE.get(source.stem)
    steps = [[*compile_, "-c", source, "-o", f"{program}.o"],
             [link[0], f"{program}.o", *link[1:], *extra, "-o", program],
             [sys.executable, releases.sources() / beside[0], *beside[1:], program] if beside else [program]]
    for step in steps:
        ended = subprocess.run(["timeout", "240", *step], cwd=work, env={**os.environ, "QUORUMLOCK_NODES": "memory:"},
                               text=True, capture_output=True, check=False)
        if ended.returncode != 0:
            return f"FAILED: {source.name} of {releases.VERSION}: exit code {ended.returncode}\n{ended.stdout[-4000:]}{ended.stderr[-4000:]}"
    program.unlink()
    return ""


def test_the_examples_compile_and_run(directory):
    examples = shutil.copytree(releases.sources() / "examples", directory / "examples")
    apply_upgrade_steps(examples)
    sources = sorted(examples.glob("*.cpp"))
    assert len(sources) >= 20, sources
    chosen = [source for source in sources if not is_still_an_example(source)]
    (directory / "common.h").write_text("".join(f"#include <{name}>\n" for name in COMMON))
    flags = ["-std=c++20", "-O0", f"-I{ROOT}/include"]
    if len(chosen) > 2:
        output_of("g++", *flags, "-xc++-header", directory / "common.h", "-o", directory / "common.h.gch")
    compile_ = ["g++", *flags, "-include", directory / "common.h"]
    link = ["g++", f"-L{BUILD}", "-lquorumlock", f"-Wl,-rpath,{BUILD}", "-Wl,-S", "-pthread",
            *(["-fuse-ld=gold"] if shutil.which("ld.gold") else []),
            *output_of("pkg-config", "--libs", "libuv", "hiredis", "openssl").split()]
    failures = [text for source in chosen if (text := check(source, compile_, link, directory))]
    assert not failures, "\n".join(failures)
