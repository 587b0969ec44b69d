"""Real programs get SIGTERM in the middle of their work, beside a second instance. See docs/guides/shutdown.md.

Each program prints the time at each step of its work. Some are the recipes of the guides, and the others are in hosts/.
"""

import os
import re
import shutil
import signal
import subprocess
import sys
import tarfile
import zipfile
from pathlib import Path

import pytest
from cache import cached
from packages import built
from project import BUILD, COMMAND, ROOT, output_of, until

pytestmark = pytest.mark.ci
HOSTS = Path(__file__).with_name("hosts")
# The TTL is 30 s. A busy machine may miss the promised second.
LIMITS = [5, pytest.param(1, marks=pytest.mark.full)]


def recipe(page, language):
    section = (ROOT / page).read_text().split("## Stop on SIGTERM")[1]
    return re.search(rf"```{language}\n(.*?)```", section, re.DOTALL)[1]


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
    text = (HOSTS / "host.cpp").read_text()
    (place / "host.cpp").write_text(text.replace("// The test puts the recipe of the manual here.", recipe("docs/guides/shutdown.md", "cpp")))
    return [compiled(place / "host.cpp", place)]


@pytest.fixture(scope="module")
def c(place):
    example = (ROOT / "examples/in_c.c").read_text()
    assert recipe("docs/guides/c.md", "c") in example
    work = 'for (int i = 0; i < 100; i++) { struct timespec t; timespec_get(&t, TIME_UTC); printf("%lld.%09ld\\n", '
    work += "(long long)t.tv_sec, t.tv_nsec); fflush(stdout); usleep(20000); }"
    example = re.sub(r"if \(ql_held\(lock\)\) printf.*", lambda _: work, example).replace(".wait = 5000", ".wait = 60000")
    example = example.replace("ship_all(locks, 1) != QL_OK || lead(locks) != QL_OK", "ship_all(locks, 100)")
    (place / "in_c.c").write_text("#include <time.h>\n#include <unistd.h>\n" + example)
    return [compiled(place / "in_c.c", place, "-w", "-xc")]


@pytest.fixture(scope="module")
def python(place):
    with zipfile.ZipFile(built("python", place)) as wheel:
        wheel.extractall(place)
    (place / "recipe.py").write_text("from host import locks, work\n" + recipe("bindings/python/README.md", "python")
                                     .replace('print("importing")', "work()"))
    return [sys.executable, shutil.copy(HOSTS / "host.py", place)]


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
    (place / "recipe.mjs").write_text(recipe("bindings/node/README.md", "js").replace("console.log('importing')", "await globalThis.work()"))
    return ["node", shutil.copy(HOSTS / "host.mjs", place)]


@pytest.mark.parametrize("limit", LIMITS)
@pytest.mark.parametrize(("language", "way"), [
    ("cpp", "recipe"), ("cpp", "destroyed"), ("cpp", "exits"), ("c", "recipe"),
    ("python", "recipe"), ("python", "closed"), ("python", "daemon"),
    ("node", "recipe"), ("node", "leader"), ("node", "exits"),
    pytest.param("fastapi", "fastapi", marks=pytest.mark.full)])
def test_the_successor_starts_when_the_work_has_ended(request, servers, directory, language, way, limit):
    command = [*request.getfixturevalue(language), way]
    environment = {**os.environ, "QUORUMLOCK_NODES": servers.nodes}
    output_of(COMMAND, "run", "first", "--wait", "30s", "--", "true", env=environment)
    started = []

    def start():
        with (directory / str(len(started))).open("w") as file:
            started.append(subprocess.Popen(command, stdout=file, env=environment))

    def steps(instance):
        return [float(line) for line in (directory / str(instance)).read_text().split("\n")[:-1]]

    try:
        start()
        until(lambda: steps(0))
        start()
        until(lambda: len(steps(0)) >= 50)
        started[0].terminate()
        assert started[0].wait(60) in ((0, -signal.SIGTERM) if way == "fastapi" else (0, 143))
        assert 0 < until(lambda: steps(1))[0] - steps(0)[-1] < limit
        if way not in ("exits", "daemon") and (language, way) != ("python", "recipe"):
            assert len(steps(0)) % 100 == 0, "the work was cut off"
    finally:
        for process in started:
            process.kill()
            process.wait()
