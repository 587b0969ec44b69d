"""The rules of examples/prometheus, unchanged: under promtool, and in a Prometheus that watches real faults."""

import contextlib
import http.client
import http.server
import json
import os
import re
import subprocess
import sys
import threading
import time
import zipfile

import pytest
import yaml
from debian_files import unpacked
from packages import built
from project import BIN, COMMAND, ROOT, output_of, until
from redis_servers import HOST, Servers, free_port

pytestmark = pytest.mark.ci

RULES, CASES = ROOT / "examples/prometheus", ROOT / "tests/integration/monitoring/prometheus"
PROGRAM = """
import contextlib, sys, threading, time, wsgiref.simple_server, quorumlock
locks = quorumlock.connect(sys.argv[1])
def page(_, start):
    start("200 OK", [("Content-Type", "text/plain; version=0.0.4")])
    return [locks.metrics().encode()]
def work(name, wait):
    while True:
        with contextlib.suppress(quorumlock.Contended, quorumlock.NoQuorum, quorumlock.TimedOut), locks.acquire(name, wait=wait):
            pass
        time.sleep(0.2)
wsgiref.simple_server.WSGIRequestHandler.log_message = lambda *_: None
threading.Thread(target=wsgiref.simple_server.make_server("127.0.0.1", int(sys.argv[2]), page).serve_forever).start()
exec(sys.argv[3])
threading.Event().wait()
"""


def program(name):
    return unpacked("prometheus") / "usr/bin" / name


@pytest.mark.parametrize("name", sorted(file.stem for file in RULES.glob("*.yml")))
def test_each_rule_fires_in_one_case_and_is_quiet_in_another_that_has_its_metrics(name):
    cases = CASES / f"{name}_test.yml"
    output_of(program("promtool"), "test", "rules", cases)
    [group] = yaml.safe_load((RULES / f"{name}.yml").read_text())["groups"]
    tests = yaml.safe_load(cases.read_text())["tests"]
    for rule in group["rules"]:
        metrics = set(re.findall(r"quorumlock_\w+", rule["expr"]))
        fires = {f'"{rule["alert"]}"' in str(check["exp_samples"]) for test in tests for check in test["promql_expr_test"]
                 if metrics <= {each["series"].partition("{")[0] for each in test["input_series"]}}
        assert fires == {True, False}, rule["alert"]


def test_the_queries_of_the_dashboard_are_valid(directory):
    panels = json.loads((RULES / "dashboard.json").read_text().replace("$__rate_interval", "5m"))["panels"]
    rules = [{"record": f"panel{panel['id']}{target['refId']}", "expr": target["expr"]}
             for panel in panels for target in panel["targets"]]
    (directory / "rules.yml").write_text(yaml.safe_dump({"groups": [{"name": "dashboard", "rules": rules}]}))
    assert f"{len(rules)} rules found" in output_of(program("promtool"), "check", "rules", directory / "rules.yml")


def get(port, path):
    """Empty until the program serves it."""
    with contextlib.closing(http.client.HTTPConnection(HOST, port, timeout=60)) as connection:
        try:
            connection.request("GET", path)
        except ConnectionError:
            return ""
        reply = connection.getresponse()
        return reply.read().decode() if reply.status == 200 else ""


@pytest.fixture
def start():
    with contextlib.ExitStack() as stack:
        def started(*command, **options):
            process = stack.enter_context(subprocess.Popen(command, **options))
            stack.callback(process.kill)
            return process
        yield started


@pytest.fixture
def serve():
    """Serves what a function returns, and returns the port."""
    with contextlib.ExitStack() as stack:
        def served(text):
            class Page(http.server.BaseHTTPRequestHandler):
                def do_GET(self):
                    body = text().encode()
                    self.send_response(200)
                    self.end_headers()
                    self.wfile.write(body)

                def log_message(self, *_):
                    pass

            server = stack.enter_context(http.server.HTTPServer((HOST, 0), Page))
            threading.Thread(target=server.serve_forever).start()
            stack.callback(server.shutdown)
            return server.server_port
        yield served


def slow_program(start, nodes, events):
    """Returns a function for its metrics, which first stages the next of `events`."""
    process = start(BIN / "slow_program", stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True,
                    env={**os.environ, "QUORUMLOCK_NODES": nodes})

    def metrics():
        print(events.pop() if events else "", file=process.stdin, flush=True)
        return "".join(iter(process.stdout.readline, "# END\n"))
    return metrics


@pytest.mark.full
def test_prometheus_sees_the_event_of_each_alert(servers, directory, start, serve):
    zipfile.ZipFile(built("python", directory)).extractall(directory)
    ports, web, fired, events = {}, free_port(), set(), []

    def python(job, nodes, code):
        ports[job] = free_port()
        start(sys.executable, "-c", PROGRAM, nodes, str(ports[job]), code, env={**os.environ, "PYTHONPATH": str(directory)})
        until(lambda: "\nquorumlock_nodes_ready 3" in get(ports[job], "/metrics"))

    def lead(job, nodes, name):
        ports[job] = free_port()
        process = start(COMMAND, "--nodes", nodes, "lead", name, "--listen", str(ports[job]), "--", "sleep", "1800")
        until(lambda: get(ports[job], "/leader"))
        return process

    def firing():
        time.sleep(5)
        alerts = [each["labels"] for each in json.loads(get(web, "/api/v1/alerts"))["data"]["alerts"] if each["state"] == "firing"]
        found = {(each["alertname"].removeprefix("Quorumlock"), each.get("node") or each.get("name") or each["job"]) for each in alerts}
        fired.update(name for name, _ in found)
        print(time.strftime("%X"), sorted(found))
        return found

    def command(*words):
        return subprocess.run([COMMAND, "--nodes", servers.nodes, *words], capture_output=True, text=True, check=False).stdout

    with Servers(3) as failing, Servers(3) as weakened:
        proxy = start(BIN / "quorumlock_delay", "150000", servers[2].uri, stdin=subprocess.PIPE, stdout=subprocess.PIPE)
        slow = f"{HOST}:{int(proxy.stdout.readline())}"
        lead("healthy-leader", servers.nodes, "healthy")
        python("healthy-standby", servers.nodes, "election = locks.elect('healthy'); work('free', 5)")
        python("slow", f"{servers[0].uri},{servers[1].uri},redis://{slow}", "work('other', 5)")
        lead("healthy-holder", servers.nodes, "held")
        python("patient", servers.nodes, "work('held', 3600)")
        python("impatient", servers.nodes, "work('held', 2)")
        python("slow-waiter", servers.nodes, "work('held', 65)")
        python("idle", failing.nodes, "")
        python("candidate", failing.nodes, "election = locks.elect('library')")
        lead("command", failing.nodes, "command")
        crashing = lead("crashing", servers.nodes, "crashed")
        python("busy", failing.nodes, "lock = locks.acquire('renewed', ttl=600, wait=60).get(); work('free', 0)")
        python("weakened", weakened.nodes, "held = [locks.acquire(f'{i}', ttl=3600, wait=60).get() for i in range(150)]\n"
               "while all(node.ready for node in locks.nodes()): time.sleep(1)\n"
               "for lock in held: lock.release()\n"
               "work('free', 5)")
        python("broken", servers.nodes, "lock = locks.acquire('broken', wait=60).get()")
        ports["sluggish"] = serve(slow_program(start, servers.nodes, events))
        command("run", "nightly", "--once-per", "1m", "--", "true")
        ports["jobs"] = serve(lambda: command("jobs", "--prometheus"))
        stale = command("jobs", "--prometheus", "--prefix", "none:")  # The cron job that writes this has stopped.
        ports["stale"] = serve(lambda: stale)
        output_of(program("promtool"), "check", "metrics", input=get(ports["command"], "/metrics"))

        (directory / "prometheus.yml").write_text(yaml.safe_dump({
            "global": {"scrape_interval": "10s", "evaluation_interval": "10s"}, "rule_files": [str(file) for file in RULES.glob("*.yml")],
            "scrape_configs": [{"job_name": job, "static_configs": [{"targets": [f"{HOST}:{port}"]}]} for job, port in ports.items()]}))
        start(program("prometheus"), "--config.file=prometheus.yml", "--storage.tsdb.path=data",
              f"--web.listen-address={HOST}:{web}", cwd=directory)
        until(lambda: get(web, "/api/v1/query?query=quorumlock_quorum").count('"job"') == len(ports) - 2)
        assert firing() == set()

        failing[0].kill()
        failing[1].freeze()
        crashing.kill()
        weakened[0].kill()
        command("break", "broken", "--yes")
        events += ["outlive", "flood"]
        outage = {("QuorumLost", "idle"), ("QuorumLost", "candidate"), ("QuorumLost", "command"),
                  ("NoLeader", "library"), ("NoLeader", "command")}
        outage |= {("QuorumLost", "busy")}
        until(lambda: outage | {("NoQuorum", "busy"), ("RenewalsFail", "busy"), ("LockLost", "broken")} <= firing(), 300)
        command("run", "nightly", "--once-per", "1m", "--", "false")
        failing[0].start()
        failing[1].resume()
        until(lambda: not outage & firing(), 300)

        lasting = {("NodeSlow", slow), ("LockStuck", "patient"), ("WaitsFail", "impatient"), ("NoLeader", "crashed")}
        lasting |= {("NodeDown", "weakened"), ("UndosOwed", "weakened"), ("NodeSilent", f"{HOST}:{weakened[0].port}"),
                    ("JobOverdue", "nightly"), ("JobFailing", "nightly"), ("JobMetricsStale", "stale")}
        until(lambda: lasting <= firing(), 1200)
        affected = {"idle", "candidate", "command", "busy", "broken", "sluggish", "slow-waiter",
                    *(f"{HOST}:{server.port}" for server in failing)}
        assert {alert for alert in firing() if alert[1] not in affected} - {("WaitsLong", "patient")} == lasting
    assert fired == {name for file in RULES.glob("*.yml") for name in re.findall(r"alert: Quorumlock(\w+)", file.read_text())}
