"""The wheel and the npm package under Wine, in conda-forge's Python and Node.js for Windows. The servers run on Linux.

Both are installed in a directory with spaces and letters that are not ASCII.
$WINDOWS_PYTHON and $WINDOWS_NODE choose other versions. The defaults are older than the versions that the packages require.
"""

import os
import re
import shutil
import signal
import sys
import textwrap
import time

import binding_tests
import pytest
from cache import ROOT, cached, run
from conftest import PACKAGES
from scenarios import SCENARIOS
from test_windows import LIMIT, on_drive, wine  # noqa: F401

pytestmark = pytest.mark.full
PYTHON, NODE = os.environ.get("WINDOWS_PYTHON", "3.14"), os.environ.get("WINDOWS_NODE", "22")


def from_conda(package):
    def install(to):
        run("micromamba", "create", "--yes", "--quiet", "--prefix", to / "prefix", "--platform", "win-64",
            "--override-channels", "--channel", "conda-forge", package)
        shutil.rmtree(to / "prefix/lib", ignore_errors=True)  # It has pip as for Linux, and would hide Lib.
        if package.startswith("python"):  # Wine 8 lacks this function. Without it, shutil copies files itself.
            (to / "prefix/Lib/sitecustomize.py").write_text("import _winapi\ndel _winapi.CopyFile2\n")

    return cached("interpreter-windows", package, install) / "prefix"


class Interpreter:
    def __init__(self, words, directory, language):
        self.words, self.directory, self.language = words, directory, language

    def printed(self):
        return (self.directory / "printed").read_text(errors="replace")

    def start(self, *arguments, nodes=""):
        return binding_tests.started(self.language, [*self.words, *arguments], self.directory, QUORUMLOCK_NODES=nodes)

    def run(self, *arguments, nodes=""):
        with self.start(*arguments, nodes=nodes) as process:
            code = process.wait(LIMIT)
        assert code == 0, self.printed()
        return self.printed()

    def file(self, program):
        name = {"python": "program.py", "node": "program.mjs"}[self.language]
        (self.directory / name).write_text(textwrap.dedent(program))
        return name

    def press_ctrl_c(self, program, nodes):
        """Once the program has printed "waiting". Wine makes Ctrl-C of a SIGINT."""
        with self.start(self.file(program), nodes=nodes) as process:
            end = time.monotonic() + LIMIT
            while "waiting" not in self.printed():
                assert process.poll() is None and time.monotonic() < end, self.printed()
                time.sleep(0.05)
            time.sleep(0.5)
            process.send_signal(signal.SIGINT)
            process.wait(60)
        return self.printed()


@pytest.fixture(scope="session")
def python(wine, tmp_path_factory):  # noqa: F811
    # Python's module `platform` would ask WMI, and then call a function that Wine 8 lacks.
    wine = [word.replace("WINEDLLOVERRIDES=", "WINEDLLOVERRIDES=wbemprox,") for word in wine]
    home = tmp_path_factory.mktemp("python") / "Jürgen's 项目"
    run(sys.executable, "-m", "pip", "download", "--only-binary=:all:", "--platform", "win_amd64", "--python-version", PYTHON,
        "--dest", home / "wheels", "pytest==9.2.0", "colorama", "anyio", "typing_extensions", "gevent", "cffi")
    Interpreter([*wine, from_conda(f"python={PYTHON}") / "python.exe"], home, "python").run("-m", "venv", "venv")
    its = Interpreter([*wine, home / "venv/Scripts/python.exe"], home, "python")
    its.run("-m", "pip", "install", "--no-compile", "--no-index", "--ignore-requires-python", "--find-links", on_drive(PACKAGES), "--find-links", "wheels",
            "quorumlock", "pytest", "anyio", "gevent")
    return its


@pytest.fixture(scope="session")
def node(wine, tmp_path_factory):  # noqa: F811
    home, prefix = tmp_path_factory.mktemp("node") / "Jürgen's 项目", from_conda(f"nodejs={NODE}")
    home.mkdir()
    (home / "package.json").write_text("{}")
    its = Interpreter([*wine, prefix / "node.exe"], home, "node")
    [package] = PACKAGES.glob("quorumlock-win32-x64-*.tgz")
    its.run(on_drive(prefix / "node_modules/npm/bin/npm-cli.js"), "install", "--offline", "--no-audit", "--no-update-notifier",
            "--ignore-scripts", on_drive(package))
    return its


def holders(servers, name):
    return sum(servers.command("EXISTS", name))


# ---- Python ----

def test_python_passes_the_scenarios_and_its_own_tests(python):
    code, printed = binding_tests.run_tests("python", python.directory, python.words)
    assert code == 0, printed
    assert int(re.findall(r"(\d+) passed", printed)[-1]) > 2 * len(SCENARIOS)


def test_every_module_can_be_imported(python):
    assert "_system" in python.run("-W", "error", python.file("""
        import importlib, pkgutil, quorumlock
        for module in pkgutil.walk_packages(quorumlock.__path__, "quorumlock."):
            print(importlib.import_module(module.name).__name__)"""))


def test_the_command_says_that_it_needs_linux(python):
    printed = python.run(python.file("""
        import subprocess, sysconfig
        print(subprocess.call([sysconfig.get_path("scripts") + "/quorumlock", "run", "job", "--", "echo"]))"""))
    assert re.fullmatch(r"quorumlock: the command runs only on Linux\..*\n64\n", printed)


def test_python_with_tls_and_a_variable_that_the_program_has_set(python, start_server, certificates):
    uri = f"rediss://localhost:{start_server().port}?ca={on_drive(certificates / 'ca.pem')}"
    assert "held: True" in python.run(python.file(f"""
        import os, ssl, quorumlock
        os.environ["QUORUMLOCK_NODES"] = {uri!r}
        with quorumlock.connect(connect_timeout=60).acquire("grüße") as lock:
            print("held:", lock.held())"""))


@pytest.mark.parametrize("wait", [
    "locks.acquire('held', wait=None).get()",
    "locks.lock('held').acquire()",
    "lock.wait_lost()",
    "locks.elect('held').wait_elected()",
    "locks.once('job', 60, Future)",
    "asyncio.run(wait())",
])
def test_ctrl_c_ends_a_wait_in_python_and_releases(python, servers, wait):
    # The python.exe of a virtual environment starts another process, which the signal would not reach.
    words = ["env", "PYTHONPATH=venv/Lib/site-packages", *python.words[:-1], from_conda(f"python={PYTHON}") / "python.exe"]
    printed = Interpreter(words, python.directory, "python").press_ctrl_c(f"""
        import asyncio, quorumlock
        from concurrent.futures import Future
        locks = quorumlock.connect(connect_timeout=60)
        lock = locks.acquire("held").get()
        async def wait():
            await locks.acquire("held", wait=None)
        print("waiting", flush=True)
        {wait}""", servers.nodes)
    assert printed.endswith("KeyboardInterrupt\n"), printed
    assert holders(servers, "held") == 0


def test_the_children_of_multiprocessing_exclude_each_other(python, servers):
    printed = python.run(python.file("""
        import multiprocessing, pathlib, quorumlock
        locks, counter, kept = quorumlock.connect(connect_timeout=60), pathlib.Path("counter"), []
        def work():
            for _ in range(20):
                with locks.acquire("counter", wait=None):
                    counter.write_text(str(int(counter.read_text()) + 1))
            kept.append(locks.acquire("kept", wait=None).get())
        if __name__ == "__main__":
            counter.write_text("0")
            children = [multiprocessing.Process(target=work) for _ in range(3)]
            for child in children:
                child.start()
            for child in children:
                child.join()
            print("counted", counter.read_text())"""), nodes=servers.nodes)
    assert "counted 60" in printed
    assert holders(servers, "kept") == 0


def test_a_task_that_nothing_keeps_gets_its_lock(python):
    """The event loop has only weak references to tasks."""
    assert python.run("-W", "error", python.file("""
        import asyncio, gc, threading, time, quorumlock
        async def main():
            locks, got = quorumlock.connect("memory:"), asyncio.Event()
            async def wait():
                async with locks.acquire("r", wait=None):
                    got.set()
            async with locks.acquire("r"):
                asyncio.ensure_future(wait())
                await asyncio.sleep(0.1)
                gc.collect()
            await asyncio.wait_for(got.wait(), 60)
        asyncio.run(main())
        while threading.active_count() > 1:  # The threads end with the service.
            gc.collect()
            time.sleep(0.1)""")) == ""


def test_asyncio_works_in_an_exit_function(python):
    assert python.run(python.file("""
        import asyncio, atexit, quorumlock
        locks = quorumlock.connect("memory:")
        async def work():
            lock = await locks.acquire("r")
            asyncio.get_running_loop().call_later(0.1, lock.release)
            async with locks.acquire("r", wait=60):
                print("held")
        atexit.register(lambda: asyncio.run(work()))""")) == "held\n"


def test_other_greenlets_run_while_one_waits(python):
    assert python.run(python.file("""
        from gevent import monkey
        monkey.patch_all()
        import gevent, quorumlock
        locks = quorumlock.connect("memory:")
        def work():
            with locks.acquire("r", wait=60):
                gevent.sleep(0.05)
        gevent.joinall([gevent.spawn(work) for _ in range(5)], raise_error=True)
        print("done")""")) == "done\n"


# ---- Node.js ----

def test_node_passes_the_scenarios_and_its_own_tests(node):
    code, printed = binding_tests.run_tests("node", node.directory, node.words)
    assert code == 0, printed
    assert int(re.findall(r"# pass (\d+)", printed)[-1]) > len(SCENARIOS)


def test_the_examples_of_the_readme_run_in_node(node, servers):
    examples = re.findall(r"```js\n(.*?)```", (ROOT / "bindings/node/README.md").read_text(), re.DOTALL)
    examples = [each.replace("'redis://localhost'", "") for each in examples]
    printed = "".join(node.run(node.file(each), nodes=servers.nodes) for each in examples if "await using" not in each)
    assert all(text in printed for text in ("I have the lock", "writing the report", "leading in term", "importing"))


def test_node_with_tls_in_a_program_of_another_name(node, start_server, certificates):
    renamed = node.directory / "my app.exe"
    renamed.write_bytes(node.words[-1].read_bytes())
    uri = f"rediss://localhost:{start_server().port}?ca={on_drive(certificates / 'ca.pem')}"
    assert "held: true" in Interpreter([*node.words[:-1], renamed], node.directory, "node").run(node.file("""
        import { connect } from 'quorumlock'
        await connect(undefined, { connectTimeout: 60_000 }).using('grüße', (lock) => console.log('held:', lock.held))"""), nodes=uri)


@pytest.mark.parametrize(("handler", "outcome"), [
    ("stop.abort()", "AbortError"), ("locks.close()", "LockError"), ("{ console.log('exits'); process.exit() }", "exits")])
def test_ctrl_c_ends_a_wait_in_node_and_releases(node, servers, handler, outcome):
    printed = node.press_ctrl_c(f"""
        import {{ connect }} from 'quorumlock'
        const locks = connect(undefined, {{ connectTimeout: 60_000 }}), stop = new AbortController()
        process.once('SIGINT', () => {handler})
        await locks.using('held', async () => {{
          console.log('waiting')
          await locks.acquire('held', {{ wait: Infinity, signal: stop.signal }}).catch((error) => console.log(error.name))
        }})""", servers.nodes)
    # If close() completes before the block ends, it warns. Node.js adds a hint to its first warning.
    lines = [line for line in printed.splitlines() if "keeps these locks" not in line and "--trace-warnings" not in line]
    assert lines[-1] == outcome, printed
    assert holders(servers, "held") == 0
