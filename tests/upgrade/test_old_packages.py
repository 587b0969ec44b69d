"""The Python and Node.js tests of released versions pass against today's packages."""

import shutil
import sys

import pytest
import releases
from packages import built
from project import ROOT, output_of

pytestmark = [pytest.mark.full, pytest.mark.full_weekly,
              pytest.mark.parametrize("version", releases.each_of("0.2.0", "0.5.2", *releases.since("0.6.0")))]

# Tests before 0.7.0 that expect a result that was wrong: the name, and what is right.
CORRECTED = {
    "python": {f"test_owners.py::test_{name}": right for name, right in {
        "the_next_job_on_a_pool_thread_does_not_enter[rlock]": "an rlock() spans the jobs of an executor's thread",
        "the_next_job_on_a_pool_thread_does_not_enter[lock]": "and, as in 0.5.2, it enters its thread's lock()",
        "a_lock_expires_after_its_owner_although_the_object_lives": "a lock() that the program can reach stays held",
        "a_late_release_leaves_the_next_holder_alone": "so there is no next holder before the release",
    }.items()},
    "node": {},
}
# Tests in which only one step expects that a reachable mutex expires: the old text, and the new one.
CORRECTED_STEPS = {
    "locks.lock(name).acquire(), kept.acquire):": "locks.lock(name).acquire(), lambda: locks.rlock(name).acquire()):",
    "wait_until_free(locks, forgotten.name)": "threading.Event().wait(4); assert forgotten.locked()",
}
# Closing the service inside a block gave its lock to a second holder.
CLOSED_IN_A_BLOCK = {"assert.rejects(own.using('lose', () => own.close()), code('closed'))": "own.using('lose', () => own.close())"}
# Tests that need a TTL that is too long get one above today's limit: the old text, and the new one.
LONGER_TTLS = {
    '"ttl": 90000,': '"ttl": 90000000,',
    '{"ttl": 3600}': '{"ttl": 90000}',
    "ttl=3600)": "ttl=90000)",
    r"{ ttl: 300_000 }), /60 s \(maxTtl\)/": "{ ttl: 90_000_000 }), /24 h/",
    "{ ttl: 3600_000 }), 'error')\n  assert.match(error.message, /maxTtl/)":
        "{ ttl: 90_000_000 }), 'error')\n  assert.match(error.message, /24 h/)",
}
# On a busy machine one server may lag. A service then starts without it, or warns that it cannot vote.
# The released versions do both too. Any other output still fails their test of a silent exit.
ONE_SERVER_LAGS = {
    "def test_nodes(locks, servers):": """def test_nodes(locks, servers):
    any(all(node.ready for node in locks.nodes()) or time.sleep(0.1) for _ in range(300))""",
    'assert process.communicate(timeout=20) == ("", "")':
        'assert all(" cannot vote: " in line for line in "".join(process.communicate(timeout=20)).splitlines())',
}
# As in today's greenlets.py: libev may reopen its epoll descriptor, which that test's limit forbids.
NO_EPOLL = {'\nif kind == "eventlet":': '\nif kind == "no-descriptors": green.config.libev_backend = "select"\nif kind == "eventlet":'}
# As in the tests of all later releases: CPython may print a KeyError if a signal interrupts the start of the log's thread.
LOG_THREAD_RUNS = {'connect("memory:")\n    for i in range(200):': 'connect("memory:")\n    locks.acquire(name).get().release()\n    for i in range(200):'}
# As in the tests from 0.12.0 on: Python 3.15 applies `-W error` to its warning about a fork beside threads.
FORK_IN_A_PROGRAM = {'"error",\n        "-c",': '"error", "-W", "ignore:This process:DeprecationWarning", "-c",'}
# A process warns only once, and in the tests of 0.2.0 the garbage of an earlier test may use up that warning.
ALONE = "a forgotten lock is neither released nor renewed, and there is a warning"


def old_bindings(version, directory):
    for part in ("bindings", "docs", "include"):
        shutil.copytree(releases.sources(version) / part, directory / "old" / part)
    for place in (directory, directory / "old/tests/support"):
        place.mkdir(parents=True, exist_ok=True)
        shutil.copy(ROOT / "tests/support/redis_servers.py", place)  # It takes its ports in turn with the other tests.
    old = directory / "old/bindings"
    changes = CLOSED_IN_A_BLOCK | ONE_SERVER_LAGS | NO_EPOLL | LOG_THREAD_RUNS | FORK_IN_A_PROGRAM
    if version not in releases.since("0.7.0"):
        changes |= CORRECTED_STEPS | LONGER_TTLS
    for path in (old / "scenarios.json", old / "node/tests.mjs", *old.glob("python/tests/test_*.py"), *old.glob("python/tests/apps/greenlets.py")):
        text = path.read_text()
        for before, after in changes.items():
            text = text.replace(before, after)
        path.write_text(text)
    return old


def test_python(version, directory):
    output_of(sys.executable, "-m", "venv", "--without-pip", directory)
    interpreter = directory / "bin/python"
    output_of(sys.executable, "-m", "pip", "--python", interpreter, "install", "--quiet", "--no-compile",
              "-c", ROOT / "tests/constraints.txt", "pytest", "anyio", "uvloop", "gevent", "pyuwsgi", built("python", directory))
    # As in today's pyproject.toml: some tests fork beside threads on purpose, and Python warns about that.
    output_of(interpreter, "-m", "pytest", "-q", "-p", "no:cacheprovider", "-W", "ignore:This process:DeprecationWarning",
              *(f"--deselect=tests/{name}" for name in CORRECTED["python"] if version not in releases.since("0.7.0")),
              cwd=old_bindings(version, directory) / "python")


def test_node(version, directory):
    old = old_bindings(version, directory)
    (directory / "package.json").write_text('{ "private": true }')
    for name in ("node/tests.mjs", "node/README.md", "scenarios.json"):
        shutil.copy(old / name, directory)
    output_of("npm", "install", "--silent", "--no-audit", "--no-fund", "--prefer-offline", built("node", directory),
              "typescript@5", "@types/node@18", "redis-semaphore@5", "ioredis@5", cwd=directory)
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
