"""Real programs get SIGTERM in the middle of their work, beside a second instance. See docs/guides/shutdown.md.

With the recipe from its guide, each program in hosts/ must finish every order that it has charged, although that takes a second lock.
If it stops the service under running work instead, the lock must last as long as the work, which goes on for 40 steps after the signal.
"""

import contextlib
import http.client
import os
import re
import signal
import socket
import subprocess
import sys
import tarfile
import textwrap
import time
import zipfile
from pathlib import Path

import pytest
from cache import cached
from packages import built
from project import BUILD, COMMAND, ROOT, output_of, until
from redis_servers import HOST, Server, free_port

pytestmark = pytest.mark.ci
HOSTS = Path(__file__).with_name("hosts")
PYTHON = "block handle several slot adopted mutex decorator task job futures leader polling"
NODE = "block handle disposed several slot adopted job leader"
# The program, how it stops, and its ways to hold a lock.
PROGRAMS = [
    ("cpp", "shutdown", "block handle mutex job leader"), ("cpp", "destroyed", "mutex"), ("cpp", "exits", "mutex"),
    ("asio", "asio", "handle block"), ("c", "shutdown", "block thread leader"), ("c", "atexit", "thread leader"),
    ("python", "shutdown", PYTHON), ("fastapi", "fastapi", PYTHON),
    ("python", "close", "block"), ("python", "exits", "block"), ("python", "sys.exit", "futures"),
    ("node", "shutdown", NODE), ("nest", "nest", NODE), ("nest", "nest-exits", "block leader"),
    ("node", "close", "leader disposed"), ("node", "exits", "block")]
# What the guides leave to the reader.
EXPRESS = """express().use(tracked(async (request, response, next) => {
  await processOrder(locks)
  next()
})).use(tracked(handle))"""
QUEUE = """import { Queue, Worker } from 'bullmq'
const connection = { host: '127.0.0.1', port: Number(process.env.REDIS_PORT) }
const ship = () => processOrder(locks)
const queue = new Queue('orders', { connection })
await queue.addBulk(Array.from({ length: Number(process.env.JOBS) }, () => ({ name: 'order', data: {} })))
await queue.close()
"""
LOOPS = [("cpp", "recipe", "block"), ("cpp", "recipe", "mutex"), pytest.param("asio", "asio", "orders", marks=pytest.mark.full),
         ("c", "recipe", "orders"), ("python", "recipe", "orders"), ("node", "recipe", "loop")]
HTTP_SERVERS = [("node", "recipe", "http"), ("express", "recipe", "express"), ("fastapi", "fastapi", "orders")]
# A busy machine may miss the promised second.
LIMITS = [5, pytest.param(1, marks=pytest.mark.full)]


def cases():
    """A busy machine may miss the promised second. The shortest TTL is 10 s."""
    for program, stop, ways in PROGRAMS:
        for way in ways.split():
            if program != "asio" and (program not in ("fastapi", "nest") or way == "block" or stop == "nest-exits"):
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
    recipe, loop, _ = snippets(section("docs/guides/shutdown.md"), "cpp")
    with_mutex = replaced(r"while \(!stop\..*?\n    }", loop, recipe)
    return [compiled(filled("host.cpp", place / "host.cpp", {"// RECIPE": recipe, "// MUTEX": with_mutex}), place)]


@pytest.fixture(scope="module")
def asio(place):
    recipe = snippets(section("docs/guides/shutdown.md"), "cpp")[2]
    return [compiled(filled("host.cpp", place / "in_asio.cpp", {"// ASIO": recipe}), place, "-DQUORUMLOCK_STANDALONE_ASIO")]


@pytest.fixture(scope="module")
def c(place):
    opening, *functions = snippets((ROOT / "docs/guides/c.md").read_text(), "c")
    code = replaced(r'printf\("(shipping|leading).*?;', "work();", "".join(functions)).replace(".wait = 5000", ".wait = 60000")
    code = replaced(r"= ship\(", "= process_order(", code)
    return [compiled(filled("host.c.in", place / "in_c.c", {"/* OPEN */": opening, "/* FUNCTIONS */": code}), place, "-w", "-xc")]


@pytest.fixture(scope="module")
def python(place):
    with zipfile.ZipFile(built("python", place)) as wheel:
        wheel.extractall(place)
    text = section("bindings/python/README.md")
    recipe = replaced(r'print\("importing[^\n]*', "process_order()", snippets(text, "python")[0])
    return [sys.executable, filled("host.py", place / "host.py", {
        '    """RECIPE"""': textwrap.indent(recipe, "    "), '"""FASTAPI"""': re.search(r"`(await .*?)`", text)[1]})]


@pytest.fixture(scope="module")
def fastapi(python):
    wanted = ("fastapi==0.171.0", "uvicorn==0.59.1")
    packages = cached("fastapi", (wanted, sys.version), lambda to: output_of(
        sys.executable, "-m", "pip", "install", "--quiet", "--target", to, *wanted))
    return ["env", f"PYTHONPATH={packages}", *python]


@pytest.fixture(scope="module")
def node(place):
    with tarfile.open(built("node", place)) as package:
        package.extractall(place / "node_modules")
    (place / "node_modules/package").rename(place / "node_modules/quorumlock")
    text = section("bindings/node/README.md")
    (place / "loop.mjs").write_text(replaced(r"console\.log[^\n]*", "await processOrder(locks)", snippets(text, "js")[0]))
    server = replaced(r"console\.log\('shipping'.*?\)", "processOrder(locks)", (ROOT / "examples/guides/http_server.mjs").read_text())
    (place / "http.mjs").write_text(replaced("8080, 'localhost'", f"process.env.HTTP_PORT, '{HOST}'", server))
    [worker] = snippets((ROOT / "docs/guides/shutdown.md").read_text(), "js")
    opening = "import { connect } from 'quorumlock'\nconst locks = connect()\n"
    (place / "queue.mjs").write_text(opening + QUEUE + worker + "await worker.waitUntilReady()\nconsole.log('ready')")
    return ["node", filled("host.mjs", place / "host.mjs", {"/* NEST */": re.search(r"`(onApplicationShutdown.*?)`", text)[1]})]


@pytest.fixture(scope="module")
def nest(node, place):
    wanted = ("@nestjs/core@12", "@nestjs/common@12", "reflect-metadata@0.2", "rxjs@7")
    packages = cached("nest", wanted, lambda to: output_of("npm", "install", "--no-audit", "--no-fund", "--prefix", to, *wanted))
    (place / "node_modules/@nestjs").symlink_to(packages / "node_modules/@nestjs")
    return node


@pytest.fixture(scope="module")
def express(node, place):
    packages = cached("express", "5", lambda to: output_of("npm", "install", "--no-audit", "--no-fund", "--prefix", to, "express@5"))
    (place / "node_modules/express").symlink_to(packages / "node_modules/express")
    server = replaced(r"createServer\(tracked\(handle\)\)", EXPRESS, (place / "http.mjs").read_text())
    (place / "express.mjs").write_text("import express from 'express'\n" + server)
    return node


@pytest.fixture(scope="module")
def bullmq(node, place):
    packages = cached("bullmq", "5", lambda to: output_of("npm", "install", "--no-audit", "--no-fund", "--prefix", to, "bullmq@5"))
    (place / "node_modules/bullmq").symlink_to(packages / "node_modules/bullmq")
    return node


class Shop:
    """A program that processes orders, and its server."""

    def __init__(self, request, directory, stack):
        self.request, self.directory, self.stack = request, directory, stack
        self.server, self.port = stack.enter_context(Server()), free_port()

    def start(self, program, *arguments, jobs=0):
        environment = {**os.environ, "QUORUMLOCK_NODES": self.server.uri, "HTTP_PORT": str(self.port),
                       "REDIS_PORT": str(self.server.port), "JOBS": str(jobs)}
        self.codes = (0, -signal.SIGTERM) if program == "fastapi" else (0,)
        with (self.directory / "output").open("w") as output:
            self.process = self.stack.enter_context(subprocess.Popen(
                [*self.request.getfixturevalue(program), *arguments], stdout=output, cwd=self.directory, env=environment))
        self.stack.callback(self.process.kill)

    def count(self, word):
        return (self.directory / "output").read_text().count(word)

    def send(self, order):
        connection = self.stack.enter_context(contextlib.closing(http.client.HTTPConnection(HOST, self.port, timeout=60)))
        with contextlib.suppress(ConnectionRefusedError):
            connection.request("GET", f"/{order}")
            return connection

    def is_listening(self):
        with socket.socket() as probe:
            return probe.connect_ex((HOST, self.port)) == 0

    def stop_within(self, limit):
        self.process.terminate()
        assert self.process.wait(limit) in self.codes

    def stop_during(self, orders, clients_that_leave=()):
        until(lambda: self.count("charged") == orders)
        for client in clients_that_leave:
            client.close()
        self.process.terminate()
        time.sleep(0.5)  # A recipe that stops the service too early has done so by now.
        (self.directory / "signalled").touch()
        assert self.process.wait(20) in self.codes
        assert self.count("shipped") == self.count("charged")
        assert self.server.command("EXISTS", "orders", "stock") == 0


@pytest.fixture
def shop(request, directory):
    with contextlib.ExitStack() as stack:
        yield Shop(request, directory, stack)


@pytest.mark.parametrize(("program", "stop", "way"), LOOPS)
def test_a_worker_ships_the_order_that_it_has_charged(shop, program, stop, way):
    shop.start(program, stop, way)
    shop.stop_during(1)


@pytest.mark.parametrize("limit", LIMITS)
@pytest.mark.parametrize(("program", "stop", "way"), LOOPS)
def test_a_waiting_worker_exits_at_once(shop, program, stop, way, limit):
    shop.server.command("SET", "orders", "another", "PX", 3_600_000)
    shop.start(program, stop, way)
    until(lambda: shop.server.command("EVAL", "return #redis.call('KEYS', 'quorumlock:*orders*')", 0))  # It has queued.
    shop.stop_within(limit)
    assert shop.count("charged") == 0


@pytest.mark.parametrize("clients_leave", [False, True])
@pytest.mark.parametrize(("program", "stop", "way"), HTTP_SERVERS)
def test_an_http_server_finishes_every_accepted_request(shop, program, stop, way, clients_leave):
    shop.start(program, stop, way)
    clients = [until(lambda: shop.send(0)), *map(shop.send, range(1, 10))]
    shop.stop_during(10, clients if clients_leave else ())
    assert clients_leave or [client.getresponse().status for client in clients] == [200] * 10


@pytest.mark.parametrize("limit", LIMITS)
@pytest.mark.parametrize(("program", "stop", "way"), HTTP_SERVERS)
def test_an_idle_http_server_exits_at_once(shop, directory, program, stop, way, limit):
    (directory / "signalled").touch()
    shop.start(program, stop, way)
    assert until(lambda: shop.send(0)).getresponse().status == 200
    with socket.create_connection((HOST, shop.port)):  # Browsers connect in advance.
        assert shop.send(1).getresponse().status == 200  # So the server has accepted that connection.
        shop.stop_within(limit)


@pytest.mark.parametrize(("program", "stop", "way"), HTTP_SERVERS)
def test_back_to_back_requests_do_not_keep_an_http_server_running(shop, directory, program, stop, way):
    shop.start(program, stop, way)
    client = until(lambda: shop.send(0))
    until(lambda: shop.count("charged"))
    shop.process.terminate()
    until(lambda: not shop.is_listening())
    (directory / "signalled").touch()
    with pytest.raises(ConnectionError):
        for _ in range(3):
            client.getresponse().read()
            client.request("GET", "/0")
    assert shop.process.wait(20) in shop.codes
    assert shop.count("shipped") == shop.count("charged")


def test_a_queue_worker_fails_no_job_and_leaves_the_rest_queued(shop):
    shop.start("bullmq", "recipe", "queue", jobs=500)
    shop.stop_during(1)
    assert shop.server.command("ZCARD", "bull:orders:completed") == shop.count("shipped")
    assert shop.server.command("LLEN", "bull:orders:wait") == 500 - shop.count("shipped")


@pytest.mark.parametrize("limit", LIMITS)
def test_an_idle_queue_worker_exits_at_once(shop, limit):
    shop.start("bullmq", "recipe", "queue")
    until(lambda: shop.count("ready"))
    shop.stop_within(limit)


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
