"""Real programs get SIGTERM in the middle of their work, beside a second instance. See docs/guides/shutdown.md.

Each program in hosts/ stops with the recipe from its guide, or in an older way. It prints the time at each step of its work,
which goes on for 40 steps after the signal.
"""

import os
import re
import signal
import subprocess
import sys
import tarfile
import textwrap
import zipfile
from pathlib import Path

import pytest
from cache import cached
from packages import built
from project import BUILD, COMMAND, ROOT, output_of, until

pytestmark = pytest.mark.ci
HOSTS = Path(__file__).with_name("hosts")
PYTHON = "block handle several slot adopted mutex decorator task job futures leader polling"
NODE = "block handle disposed several slot adopted job leader"
# The program, how it stops, and its ways to hold a lock.
PROGRAMS = [
    ("cpp", "recipe", "block handle mutex job leader"), ("cpp", "destroyed", "mutex"), ("cpp", "exits", "mutex"),
    ("asio", "asio", "handle block"), ("c", "recipe", "block thread leader"), ("c", "atexit", "thread leader"),
    ("python", "recipe", PYTHON), ("fastapi", "fastapi", PYTHON),
    ("python", "close", "block"), ("python", "exits", "block"), ("python", "sys.exit", "futures"),
    ("node", "recipe", NODE), ("nest", "nest", NODE), ("nest", "nest-exits", "block"),
    ("node", "close", "leader disposed"), ("node", "exits", "block")]


def cases():
    """A busy machine may miss the promised second. The shortest TTL is 10 s."""
    for program, stop, ways in PROGRAMS:
        for way in ways.split():
            if program != "asio" and (program not in ("fastapi", "nest") or way == "block"):
                yield program, stop, way, "frozen", 5
            for server in ("up", "frozen", "killed"):
                yield pytest.param(program, stop, way, server, 1, marks=pytest.mark.full)


def section(page):
    return (ROOT / page).read_text().split("## Stop on SIGTERM")[1].split("\n## ")[0]


def snippets(text, language):
    return re.findall(rf"```{language}\n(.*?)```", text, re.DOTALL)


def replaced(pattern, new, text):
    text, count = re.subn(pattern, new, text, flags=re.DOTALL)
    assert count, pattern
    return text


def filled(host, path, parts):
    text = (HOSTS / host).read_text()
    for mark, code in parts.items():
        assert mark in text
        text = text.replace(mark, code)
    path.write_text(text)
    return path


def compiled(source, place, *options):
    output_of("g++", "-std=c++20", f"-I{ROOT}/include", *options, source, "-x", "none", "-o", place / source.stem,
              BUILD / "libquorumlock.a", "-Wl,-S", "-pthread",
              *output_of("pkg-config", "--libs", "libuv", "hiredis", "openssl").split())
    return place / source.stem


@pytest.fixture(scope="module")
def place(tmp_path_factory):
    return tmp_path_factory.mktemp("hosts")


@pytest.fixture(scope="module")
def cpp(place):
    recipe = snippets(section("docs/guides/shutdown.md"), "cpp")[0]
    return [compiled(filled("host.cpp", place / "host.cpp", {"// RECIPE": recipe}), place)]


@pytest.fixture(scope="module")
def asio(place):
    recipe = snippets(section("docs/guides/shutdown.md"), "cpp")[1]
    return [compiled(filled("host.cpp", place / "in_asio.cpp", {"// ASIO": recipe}), place, "-DQUORUMLOCK_STANDALONE_ASIO")]


@pytest.fixture(scope="module")
def c(place):
    opening, *functions = snippets((ROOT / "docs/guides/c.md").read_text(), "c")
    code = replaced(r'printf\("(shipping|leading).*?;', "work();", "".join(functions)).replace(".wait = 5000", ".wait = 60000")
    return [compiled(filled("host.c.in", place / "in_c.c", {"/* OPEN */": opening, "/* FUNCTIONS */": code}), place, "-w", "-xc")]


@pytest.fixture(scope="module")
def python(place):
    with zipfile.ZipFile(built("python", place)) as wheel:
        wheel.extractall(place)
    text = section("bindings/python/README.md")
    recipe = replaced(r"with locks\.acquire.*", "hold()", snippets(text, "python")[0])
    return [sys.executable, filled("host.py", place / "host.py", {
        '    """RECIPE"""': textwrap.indent(recipe, "    "), '"""FASTAPI"""': re.search(r"`(await .*?)`", text)[1]})]


@pytest.fixture(scope="module")
def fastapi(python):
    wanted = ("fastapi", "uvicorn")
    packages = cached("fastapi", (wanted, sys.version), lambda to: output_of(
        sys.executable, "-m", "pip", "install", "--quiet", "--target", to, *wanted))
    return ["env", f"PYTHONPATH={packages}", *python]


@pytest.fixture(scope="module")
def node(place):
    with tarfile.open(built("node", place)) as package:
        package.extractall(place / "node_modules")
    (place / "node_modules/package").rename(place / "node_modules/quorumlock")
    text = section("bindings/node/README.md")
    (place / "recipe.mjs").write_text(replaced(r"locks\.using.*?\n  }\)", "globalThis.hold(locks)", snippets(text, "js")[0]))
    return ["node", filled("host.mjs", place / "host.mjs", {"/* NEST */": re.search(r"`(onApplicationShutdown.*?)`", text)[1]})]


@pytest.fixture(scope="module")
def nest(node, place):
    wanted = ("@nestjs/core@11", "@nestjs/common@11", "reflect-metadata", "rxjs")
    packages = cached("nest", wanted, lambda to: output_of("npm", "install", "--no-audit", "--no-fund", "--prefix", to, *wanted))
    (place / "node_modules/@nestjs").symlink_to(packages / "node_modules/@nestjs")
    return node


@pytest.mark.parametrize(("program", "stop", "way", "server", "limit"), list(cases()))
def test_the_successor_starts_when_the_work_has_ended(request, servers, directory, program, stop, way, server, limit):
    command = [*request.getfixturevalue(program), stop, way]
    environment = {**os.environ, "QUORUMLOCK_NODES": servers.nodes}
    output_of(COMMAND, "run", "first", "--wait", "30s", "--", "true", env=environment)
    started = []

    def start():
        with (directory / str(len(started))).open("w") as file:
            started.append(subprocess.Popen(command, stdout=file, cwd=directory, env=environment))

    def lines(instance):
        return (directory / str(instance)).read_text().split("\n")[:-1]

    def steps(instance):
        return [float(line) for line in lines(instance) if line not in ("ready", "done")]

    try:
        start()
        until(lambda: steps(0))
        start()
        until(lambda: lines(1))
        if server != "up":
            servers[0].freeze() if server == "frozen" else servers[0].kill()
        started[0].terminate()
        (directory / "signalled").touch()
        assert started[0].wait(20) in ((0, -signal.SIGTERM) if program in ("fastapi", "nest") else (0,))
        assert 0 < until(lambda: steps(1))[0] - steps(0)[-1] < limit
        assert stop.endswith("exits") or lines(0)[-1] == "done", "the work was cut off"
    finally:
        for process in started:
            process.kill()
            process.wait()
