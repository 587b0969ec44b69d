"""The manual's recipes for servers that somebody else restarts, with the page's values, and the errors that lead there."""

import contextlib
import itertools
import json
import re
import signal
import subprocess
import time
from concurrent.futures import ThreadPoolExecutor
from threading import Event

import pytest
import yaml
from project import COMMAND, ROOT, until
from redis_servers import HOST, Server, Servers

pytestmark = pytest.mark.ci

TITLE = "When somebody else restarts your servers"
DEFAULT_MAX_TTL = 60


def section(title):
    page = (ROOT / "docs/operations/restarts.md").read_text()
    return re.search(rf"(?ms)^#+ {title}\n(.*?)(?=^#|\Z)", page)[1]


def blocks(title):
    return re.findall(r"(?s)```\w*\n(.*?)```", section(title))


def least_gaps(event):
    """The seconds to leave after this event: by default, and with the lower max_ttl."""
    return [int(each) for each in re.search(rf"(?m)^\| {event}.*\| (\d+) s \| (\d+) s \|$", section(TITLE)).groups()]


def options(nodes, max_ttl, *more):
    """Without a grace, no retry hides a quarantine that is as short as ours."""
    return ["--nodes", nodes, "--max-ttl", f"{max_ttl:g}s", "--connect-timeout", "5s", "--node-timeout", "2s", "--outage-grace", "0s", *more]


def call(settings, *words):
    return subprocess.run([COMMAND, *settings, *words], text=True, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, check=False, timeout=120)


@contextlib.contextmanager
def holder(settings, name):
    with subprocess.Popen([COMMAND, *settings, "run", name, "--ttl", "60s", "--wait", "30s", "--", "sh", "-c", "echo; cat"],
                          stdin=subprocess.PIPE, stdout=subprocess.PIPE) as job:
        assert job.stdout.readline()
        yield
        assert call(settings, "run", name, "--", "true").returncode == 75
    assert job.returncode == 0


@contextlib.contextmanager
def fleet(settings, name="held"):
    """A holder, a program that locks five times a second, and one new program after another. None may fail."""
    ended = Event()

    def start_programs():
        for number in itertools.count():
            started = call(settings, "run", f"{name}-{number}", "--", "true")
            assert started.returncode == 0, started.stdout
            if ended.wait(0.5):
                return

    with holder(settings, name), ThreadPoolExecutor() as pool, \
            subprocess.Popen([COMMAND, *settings, "bench", "--rate", "5", "--seconds", "1h", "--warmup", "0", "--json"],
                             stdout=subprocess.PIPE, text=True) as caller:
        programs = pool.submit(start_programs)
        try:
            time.sleep(2)
            yield
        finally:
            ended.set()
            caller.send_signal(signal.SIGINT)
        report = json.loads(caller.communicate()[0])
        programs.result()
    assert report["cycles"] > 0
    assert report["errors"] == report["failed"] == 0, report["headline"]


def roll(servers, gap):
    for server in servers:
        server.kill()
        time.sleep(0.3)
        server.start()
        time.sleep(gap)


@contextlib.contextmanager
def separate_servers(count, *words):
    with contextlib.ExitStack() as stack:
        servers = [stack.enter_context(Server(*words)) for _ in range(count)]
        yield servers, ",".join(server.uri for server in servers)


def update(count, arguments, min_ready_seconds):
    assert min_ready_seconds >= least_gaps("a failover")[0]
    with separate_servers(count, *arguments) as (servers, nodes), fleet(options(nodes, DEFAULT_MAX_TTL / 10)):
        for server in servers:
            server.command("SET", "kept", "yes")
            # While an fsync is under way, Redis replies before it has written the command to its file.
            until(lambda server=server: "aof_buffer_length:0" in server.command("INFO"))
        roll(reversed(servers), min_ready_seconds / 10)
        assert [server.command("GET", "kept") for server in servers] == ["yes"] * count


@pytest.mark.full
def test_a_stateful_set():
    spec = yaml.safe_load(blocks("A StatefulSet")[0])["spec"]
    [container], [claim] = spec["template"]["spec"]["containers"], spec["volumeClaimTemplates"]
    assert spec["podManagementPolicy"] == "OrderedReady"
    assert container["volumeMounts"] == [{"name": claim["metadata"]["name"], "mountPath": container["args"][-1]}]
    update(spec["replicas"], container["args"][:-2], spec["minReadySeconds"])


@pytest.mark.full
def test_the_chart():
    values = yaml.safe_load("\n".join(re.findall(r"`([\w.]+: \w+)`", section("A Helm chart"))))
    assert values["master.podAntiAffinityPreset"] == "hard"  # By default, the pods may share a machine.
    assert values["architecture"] == "standalone"
    update(values["master.count"], ["--appendonly", "yes" if values["master.persistence.enabled"] else "no"], values["master.minReadySeconds"])


@contextlib.contextmanager
def instances():
    """Three pairs of a primary and its replica."""
    with Servers(3, "--repl-diskless-sync-delay", "0") as primaries, Servers(3) as replicas:
        pairs = list(zip(primaries, replicas, strict=True))
        for primary, replica in pairs:
            replica.command("REPLICAOF", HOST, primary.port)
        until(lambda: all("state=online" in each for each in primaries.command("INFO")))
        yield pairs, ",".join(f"redis+auto://{HOST}:{old.port},{HOST}:{new.port}" for old, new in pairs)


def fail_over(primary, replica):
    primary.command("FAILOVER", "TO", HOST, replica.port)
    until(lambda: "role:master" in replica.command("INFO") and "master_link_status:up" in primary.command("INFO"))


@pytest.mark.full
def test_separate_maintenance_windows():
    least = least_gaps("a failover")[0]
    with instances() as (pairs, nodes), fleet(options(nodes, DEFAULT_MAX_TTL / 10)):
        for pair in pairs:
            fail_over(*pair)
            time.sleep(least - DEFAULT_MAX_TTL * 0.9)


@pytest.mark.full
def test_a_running_fleet_lowers_max_ttl():
    scale, text = 3, section("Lower `max_ttl`")
    lower, wait = (int(re.search(pattern, text)[1]) for pattern in (r"--max-ttl (\d+)s", r"has exited, wait (\d+) s"))
    with separate_servers(3) as (servers, nodes), contextlib.ExitStack() as old_fleet:
        old = options(nodes, DEFAULT_MAX_TTL / scale)
        old_fleet.enter_context(fleet(old, "old"))
        assert call(old, *re.search(r"(?m)^1\. .*`quorumlock (.*)`", text)[1].split()).returncode == 0
        with fleet(options(nodes, lower / scale), "new"):
            old_fleet.close()
            time.sleep(wait / scale)
            roll(servers, least_gaps("a restart")[1] / scale)


def test_durable_servers_need_no_quarantine():
    title = "Turn the quarantine off"
    arguments = [word for line in blocks(title)[0].splitlines() for word in f"--{line}".split()]
    flag = re.search("`(--restart-guard .*?)`", section(title))[1].split()
    with separate_servers(3, *arguments) as (servers, nodes), fleet(options(nodes, DEFAULT_MAX_TTL, *flag)):
        for server in servers:
            roll([server], 0)
            until(lambda server=server: server.command("CLIENT", "LIST").count("name=quorumlock") >= 3)
            time.sleep(int(re.search(r"may stop (\d+) s after", section(title))[1]) / 3)


# ---- the errors ----

def names_the_section(ended):
    assert ended.returncode != 0, ended.stdout
    return f'(see "{TITLE}" in the manual)' in " ".join(ended.stdout.split())


TRY = ("--wait", "0s")  # Without it, the command would wait for the end of the quarantine.
LOCKING = [("run", "job", *TRY, "--", "true"), ("run", "job", "--wait", "300ms", "--", "true"), ("run", "job", "--slots", "3", *TRY, "--", "true"),
           ("run", "job", "--shared", *TRY, "--", "true"), ("run", "job", "--once-per", "1h", *TRY, "--", "true"), ("acquire", "job", *TRY),
           ("nodes",)]


def test_each_call_says_how_to_prevent_a_quarantined_majority(servers):
    settings = options(servers.nodes, DEFAULT_MAX_TTL)
    token = re.search(r'"token":"(\w+)"', call(settings, "acquire", "held", "--ttl", "60s", "--json").stdout)[1]
    roll(servers[:2], 0)
    assert "the lock is lost" in call(settings, "extend", "held", token).stdout
    for words in [*LOCKING, ("doctor",)]:
        ended = call(settings, *words)
        assert names_the_section(ended), (words, ended.stdout)
        if words[0] in ("run", "acquire", "nodes", "doctor"):  # Only the reports have the whole advice.
            assert ("during updates" in " ".join(ended.stdout.split())) == (words[0] in ("nodes", "doctor")), (words, ended.stdout)
    servers[1].kill()  # One server is in quarantine while the next one is being replaced.
    assert names_the_section(call(settings, *LOCKING[0]))


def test_failovers_get_the_same_advice():
    with instances() as (pairs, nodes):
        for pair in pairs[:2]:
            fail_over(*pair)
        assert names_the_section(call(options(nodes, DEFAULT_MAX_TTL, "--restart-guard", "strict"), *LOCKING[0]))


def test_a_first_start_gets_no_such_advice(servers):
    strict = options(servers.nodes, DEFAULT_MAX_TTL, "--restart-guard", "strict")
    for words in [*LOCKING, ("doctor",)]:
        assert not names_the_section(call(strict, *words)), words
    servers[2].kill()
    for words in LOCKING[0], ("nodes",):
        assert not names_the_section(call(options(servers.nodes, DEFAULT_MAX_TTL), *words)), words


def test_a_majority_that_is_down_gets_no_such_advice(servers):
    settings = options(servers.nodes, DEFAULT_MAX_TTL)
    assert call(settings, *LOCKING[0]).returncode == 0
    roll(servers[:1], 0)
    for server in servers[1:]:
        server.kill()
    assert not names_the_section(call(settings, *LOCKING[0]))
