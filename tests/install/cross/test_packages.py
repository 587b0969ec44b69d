"""What the wheels and npm packages contain, and the bindings' own scenario tests in real interpreters."""

import json
import re
import shutil
import subprocess

import pytest
import systems
from cache import ROOT, run
from scenarios import SCENARIOS

PYTHON_LOCK = """
import sys, quorumlock
with quorumlock.connect(sys.argv[1], connect_timeout=60, node_timeout=5) as locks, locks.lock("r") as lock:
    print(lock.held())
"""
NODE_LOCK = """
const locks = require('quorumlock').connect(process.argv[1], { connectTimeout: 60000, nodeTimeout: 5000 })
locks.using('r', (lock) => console.log(lock.held)).finally(() => locks.close())
"""


@pytest.fixture
def interpreter(target):
    if target.libc == "musl":
        pytest.skip("neither Debian nor conda-forge has an interpreter for musl")
    return lambda name: systems.interpreter(target, name)


def test_packages_name_versions_and_licences(site_packages, node_project):
    for installed in (site_packages, node_project):
        [versions] = installed.rglob("CONTENTS")
        listed = dict(re.findall(r"(?m)^(\S+) (\d\S+): ", versions.read_text()))
        assert {"OpenSSL", "libuv", "hiredis", "nlohmann-json", "libcxx", "musl"} <= set(listed)
        assert all((versions.parent / f"LICENSE.{name}").stat().st_size > 500 for name in listed)


def test_npm_knows_the_platform(target, node_project):
    package = json.loads((node_project / "node_modules/quorumlock/package.json").read_text())
    assert "-".join(package["os"] + package["cpu"] + package["libc"]) == target.node_platform


def test_the_addon_lacks_only_node_api(target, node_project):
    if target.libc != "musl":
        pytest.skip("Node.js itself loads this one")
    [addon] = node_project.rglob("*.node")
    listed = subprocess.run([*systems.loader(target), "--list", addon], capture_output=True, text=True, check=False)
    report = listed.stderr.splitlines()
    assert report and all(re.search(r": (napi|node_api)_\w+: symbol not found$", line) for line in report), report


def test_python(interpreter, site_packages, start_server, certificates):
    path = f"{site_packages}:{systems.pytest_directory()}"
    uri = f"rediss://localhost:{start_server().port}?ca={certificates}/ca.pem"
    assert run(*interpreter("python3"), "-c", PYTHON_LOCK, uri, PYTHONPATH=path) == "True\n"
    report = run(*interpreter("python3"), "-m", "pytest", "-q", "-p", "no:cacheprovider", "--assert=plain",
                 ROOT / "bindings/python/tests/test_scenarios.py", PYTHONPATH=path)
    assert int(re.findall(r"(\d+) passed", report)[0]) >= 2 * len(SCENARIOS)


def test_node(interpreter, node_project, start_server, certificates):
    uri = f"rediss://localhost:{start_server().port}?ca={certificates}/ca.pem"
    assert run(*interpreter("node"), "-e", NODE_LOCK, uri, cwd=node_project) == "true\n"
    for file in ("node/tests.mjs", "node/README.md", "scenarios.json", "../tests/support/redis_servers.py"):
        shutil.copy(ROOT / "bindings" / file, node_project)
    names = "|".join(re.escape(scenario["name"]) for scenario in SCENARIOS)
    report = run(*interpreter("node"), f"--test-name-pattern=^({names})$", "--test-reporter=tap", "tests.mjs",
                 cwd=node_project)
    assert f"# pass {len(SCENARIOS)}\n" in report
