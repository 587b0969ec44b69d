"""The Python and Node.js tests of released versions pass against today's packages."""

import shutil
import sys

import pytest
import releases
from packages import built
from project import ROOT, output_of

pytestmark = [pytest.mark.ci, pytest.mark.parametrize("version", ["0.2.0", "0.5.2"])]

# Tests that expect a result that was wrong: the name, and what is right.
CORRECTED = {
    "python": {},
    "node": {},
}
# A process warns only once, and in the tests of 0.2.0 the garbage of an earlier test may use up that warning.
ALONE = "a forgotten lock is neither released nor renewed, and there is a warning"


def test_python(version, directory):
    output_of(sys.executable, "-m", "venv", "--without-pip", directory)
    interpreter = directory / "bin/python"
    output_of(sys.executable, "-m", "pip", "--python", interpreter, "install", "--quiet", "--no-compile",
              "-c", ROOT / "tests/constraints.txt", "pytest", "uvloop", "gevent", "pyuwsgi", built("python", directory))
    output_of(interpreter, "-m", "pytest", "-q", "-p", "no:cacheprovider",
              *(f"--deselect=tests/{name}" for name in CORRECTED["python"]),
              cwd=releases.sources(version) / "bindings/python")


def test_node(version, directory):
    old = releases.sources(version) / "bindings"
    (directory / "package.json").write_text('{ "private": true }')
    for name in ("node/tests.mjs", "node/README.md", "scenarios.json"):
        shutil.copy(old / name, directory)
    output_of("npm", "install", "--silent", "--no-audit", "--no-fund", "--prefer-offline", built("node", directory),
              "typescript@5", "@types/node@18", "redis-semaphore@5", "ioredis", cwd=directory)
    test, skipped = ["node", "--test", "--test-reporter=spec"], list(CORRECTED["node"])
    if version == "0.2.0":
        # The first of the two gets the warning about new servers.
        output_of(*test, f"--test-name-pattern=a disposed lock|{ALONE}", "tests.mjs", cwd=directory)
        skipped.append(ALONE)
    tests = (directory / "tests.mjs").read_text()
    for name in skipped:
        tests = tests.replace(f"test('{name}'", f"test.skip('{name}'")
    (directory / "tests.mjs").write_text(tests)
    output_of(*test, "tests.mjs", cwd=directory)
