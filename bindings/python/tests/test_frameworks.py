"""Real schedulers, web servers and task queues. `test --full` runs those that are marked."""

import contextlib
import http.client
import os
import pathlib
import signal
import socket
import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor

import pytest
from conftest import Servers, eventually

APPS = pathlib.Path(__file__).parent / "apps"
BIN = pathlib.Path(sys.executable).parent


def full(*values):
    return pytest.param(*values, marks=pytest.mark.full)


@contextlib.contextmanager
def running(*command, **options):
    with subprocess.Popen(command, cwd=APPS, start_new_session=True, **options) as process:
        try:
            yield process
        finally:
            os.killpg(process.pid, signal.SIGKILL)


@pytest.mark.parametrize("kind", ["gevent", "unpatched", "no-descriptors", full("eventlet")])
def test_a_waiting_greenlet_lets_the_holder_run(new_servers, kind):
    ended = subprocess.run(
        [sys.executable, APPS / "greenlets.py", kind],
        env={**os.environ, "QUORUMLOCK_NODES": new_servers.uris},
        capture_output=True,
        text=True,
        timeout=60,
        check=False,
    )
    assert (ended.returncode, ended.stdout) == (0, "done\n"), ended.stderr
    assert "Traceback" not in ended.stderr


@pytest.mark.parametrize(
    "command",
    [
        "pyuwsgi --http-socket fd://FD --master --processes 2 --module web:app",
        full("pyuwsgi --http-socket fd://FD --master --processes 2 --threads 4 --module web:app"),
        full("gunicorn --bind fd://FD --workers 2 --preload web:app"),
        full("gunicorn --bind fd://FD --workers 2 --worker-class gevent web:app"),
        full("gunicorn --bind fd://FD --workers 2 --worker-class gevent --preload web:app"),
    ],
)
def test_the_workers_of_a_web_server_take_turns(new_servers, command):
    def request(_):
        connection = http.client.HTTPConnection(*listener.getsockname(), timeout=60)
        with contextlib.closing(connection):
            connection.request("GET", "/")
            return [int(word) for word in connection.getresponse().read().split()]

    with socket.create_server(("127.0.0.1", 0)) as listener:
        program, *options = command.replace("FD", str(listener.fileno())).split()
        environment = {**os.environ, "QUORUMLOCK_NODES": new_servers.uris}
        server = running(BIN / program, *options, pass_fds=[listener.fileno()], env=environment)
        with server, ThreadPoolExecutor(8) as pool:
            turns = sorted(pool.map(request, range(24)))
    times = [time for _, began, ended, _ in turns for time in (began, ended)]
    assert len(times) == 48 and times == sorted(times)


@pytest.mark.full
@pytest.mark.parametrize("pool", ["prefork", "gevent"])
@pytest.mark.parametrize("app", ["tasks", "retries"])
def test_a_celery_task_receives_a_lock(new_servers, pool, app):
    queue = Servers(1)
    environment = {**os.environ, "QUORUMLOCK_NODES": new_servers.uris, "BROKER": queue.sockets[0]}
    worker = [BIN / "celery", "-A", app, "worker", "--concurrency", "2", "--pool", pool]
    with contextlib.closing(queue), running(*worker, env=environment):
        sender = [sys.executable, f"{app}.py"]
        subprocess.run(sender, cwd=APPS, env=environment, timeout=120, check=True)


@pytest.mark.full
@pytest.mark.parametrize("loop", ["asyncio", "uvloop"])
def test_a_fastapi_lifespan_leads_again_after_an_outage_and_hands_over_at_sigterm(new_servers, tmp_path, loop):
    def lines(count):
        eventually(lambda: len(log.read_text().splitlines()) >= count, 90)
        return [line.split() for line in log.read_text().splitlines()]

    def server(name):
        command = [BIN / "uvicorn", "lifespan:app", "--loop", loop, "--uds", tmp_path / name, "--log-level", "warning"]
        return running(*command, env={**os.environ, "QUORUMLOCK_NODES": new_servers.uris}, stdout=output)

    with (log := tmp_path / "log").open("a") as output, contextlib.ExitStack() as stack:
        stack.enter_context(contextlib.suppress(ProcessLookupError))  # The first server exits by itself.
        first = stack.enter_context(server("first"))
        lines(1)
        new_servers.freeze(0, 1)
        lines(2)
        new_servers.resume(0, 1)
        lines(3)
        stack.enter_context(server("second"))
        eventually((tmp_path / "second").exists, 90)
        first.terminate()
        words, terms = zip(*lines(5), strict=True)
        assert first.wait(30) in (0, -signal.SIGTERM)
    assert words == ("leading", "stopped", "leading", "stopped", "leading")
    assert int(terms[0]) < int(terms[2]) < int(terms[4])
