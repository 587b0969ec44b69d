#!/usr/bin/env python3
"""The Python and Node.js tests of version 0.2.0 pass against today's packages.

usage: packages.py python|node
"""

import os
import pathlib
import shutil
import subprocess
import sys
import tempfile

import releases

# Tests that expect a result that was wrong: the name, and what is right.
CORRECTED = {
    "python": {},
    "node": {},
}
# A process warns only once, and the garbage of an earlier test may use up that warning.
ALONE = "a forgotten lock is neither released nor renewed, and there is a warning"
OLD = releases.sources("0.2.0") / "bindings"


def package(language, pattern):
    directory = releases.ROOT / "build" / language
    if not any(directory.glob(pattern)):
        releases.output_of(releases.ROOT / "bindings" / language / "build")
    return next(directory.glob(pattern))


def python(work):
    releases.output_of(sys.executable, "-m", "venv", "--without-pip", work)
    interpreter = work / "bin/python"
    releases.output_of(sys.executable, "-m", "pip", "--python", interpreter, "install", "--quiet", "--no-compile",
                       "pytest", "uvloop", package("python", "*.whl"))
    return subprocess.run([interpreter, "-m", "pytest", "-q", "-p", "no:cacheprovider",
                           *(f"--deselect=tests/{name}" for name in CORRECTED["python"])],
                          cwd=OLD / "python", env={**os.environ, "PYTHONDONTWRITEBYTECODE": "1"}, check=False)


def node(work):
    tests = (OLD / "node/tests.mjs").read_text()
    (work / "alone.mjs").write_text(tests)
    for name in (*CORRECTED["node"], ALONE):
        assert f"test('{name}'" in tests, name
        tests = tests.replace(f"test('{name}'", f"test.skip('{name}'")
    (work / "tests.mjs").write_text(tests)
    (work / "package.json").write_text('{ "private": true }')
    for name in ("node/README.md", "scenarios.json"):
        shutil.copy(OLD / name, work)
    releases.output_of("npm", "install", "--silent", "--no-audit", "--no-fund", "--prefer-offline",
                       package("node", "quorumlock-*.tgz"), "typescript@5", "@types/node@18", cwd=work)
    test = ["node", "--test", "--test-reporter=spec"]
    # The first of the two gets the warning about new servers.
    subprocess.run([*test, f"--test-name-pattern=a disposed lock|{ALONE}", "alone.mjs"], cwd=work, check=True)
    return subprocess.run([*test, "tests.mjs"], cwd=work, check=False)


if __name__ == "__main__":
    with tempfile.TemporaryDirectory() as place:
        sys.exit({"python": python, "node": node}[sys.argv[1]](pathlib.Path(place)).returncode)
