"""The procedures of docs/operations, with the commands that its pages print, while clients work.

A small max_ttl shortens the quarantines. test_failovers.py has the procedures for Sentinel and Cluster.
"""

import contextlib
import re
import ssl
import threading
import time

import pytest
import yaml
from example_servers import DEPLOY, JOB, LEADER, QUARANTINE, START, ExampleServer, Site
from project import ROOT, until
from redis_servers import HOST

pytestmark = pytest.mark.ci


def section(page, title):
    text = (ROOT / f"docs/operations/{page}.md").read_text()
    return re.search(rf"(?ms)^#+ {title}\n(.*?)(?=^#|\Z)", text)[1]


def steps(page, title):
    """The code in each numbered step."""
    return [re.findall(r"`(.*?)`", step) for step in re.findall(r"(?m)^\d\. .*(?:\n   .*)*", section(page, title))]


def block(page, title):
    return re.search(r"(?s)```\w*\n(.*?)```", section(page, title))[1].strip()


@pytest.fixture
def empty(directory):
    with contextlib.closing(Site(directory)) as made:
        yield made
    print((directory / "log").read_text()[-4000:])


def open_site(site, count):
    site.servers = [ExampleServer(site) for _ in range(count)]
    site.restart_clients()
    return site


@pytest.fixture
def site(empty):
    return open_site(empty, 3)


@contextlib.contextmanager
def same_holders(site):
    before = site.holders()
    yield
    site.check()
    assert site.holders() == before


def type_everywhere(site, lines, **words):
    for server in site.servers:
        for line in lines:
            server.type(re.sub("[A-Z]+", lambda found: words.get(found[0], found[0]), line))


def run_with_ssh(site, script):
    """Its `ssh` asks this test to restart the next server."""
    requests = site.directory / "requests"
    site.succeed("mkfifo requests replies")

    def serve():
        for server in site.servers:
            if not requests.read_text():
                return
            server.stop()
            server.start()
            (site.directory / "replies").write_text("done\n")

    threading.Thread(target=serve, daemon=True).start()
    ssh = 'ssh() { echo "$1" | tee requests; cat replies >/dev/null; }\n'
    return site.succeed(ssh + script)


def restart_in_turn(site):
    assert run_with_ssh(site, block("restarts", "A rolling restart")).count("redis3\n") == 1
    site.succeed("quorumlock nodes --wait-ready")


def change_list(site, alive, adds=False, removes=None):
    [check_old], [check_new], [], [copy_records] = steps("restarts", "Add or remove a server")
    with same_holders(site):
        site.succeed(check_old, site.uris(alive))
        if adds:
            site.servers.append(ExampleServer(site))
            alive.append(site.servers[-1])
            site.succeed(check_new.replace("NEW", f"'{site.uris(alive[-1:])}'"))
    site.servers = [each for each in site.servers if each is not removes]
    site.restart_clients()
    time.sleep(QUARANTINE)
    with same_holders(site):
        site.succeed(copy_records, site.uris([each for each in alive if each is not removes]))


def run_daily_job(site):
    return site.succeed("quorumlock run orders:daily --once-per 24h -- echo ran")


def test_kubernetes_starts_its_servers_as_compose_does():
    *_, servers = yaml.safe_load_all((DEPLOY / "kubernetes/servers.yaml").read_text())
    assert servers["spec"]["template"]["spec"]["containers"][0]["command"][-1].replace("--maxmemory 200mb ", "") == START


def test_a_server_that_no_holder_knows_and_a_key_without_a_holder(site):
    site.servers.append(ExampleServer(site))
    with same_holders(site):
        site.succeed("quorumlock nodes --wait-ready --timeout 2m")
        site.servers.pop()
        site.servers[0].type(f"SET orders:report '{'a' * 32} note' EX 3600")
        remedy = f"quorumlock break orders:report --token {'a' * 32}"
        assert remedy in site.run("quorumlock nodes --wait-ready --timeout 2s").stderr
        token = site.succeed("quorumlock acquire orders:report --ttl 1h --only-token").strip()
        assert remedy in site.run("quorumlock nodes --wait-ready --timeout 2s").stderr
        site.succeed(remedy + " --yes")
        site.succeed(f"quorumlock release orders:report {token}")
        site.servers[0].type(f"SET another:programs:hash {'a' * 32} EX 3600")
        site.succeed("quorumlock nodes --wait-ready --timeout 1m")


def test_the_errors_lead_to_the_removal_of_the_keys_that_two_restarts_have_left(empty):
    empty.servers = [ExampleServer(empty) for _ in range(3)]
    for server in empty.servers[:2]:
        token = empty.succeed("quorumlock acquire report --ttl 1h --wait 1m --only-token").strip()
        until(lambda server=server, token=token: token in server.type("GET report"))
        server.stop()
        empty.run(f"quorumlock release report {token}")
        server.start()
        until(lambda: empty.run("quorumlock nodes").returncode == 0 or time.sleep(1))
    assert "quorumlock break" in empty.run("quorumlock run report -- true").stderr
    listed = empty.run("quorumlock break report --yes").stderr
    empty.succeed(f"quorumlock break report --yes --token {re.search('[0-9a-f]{32}', listed)[0]}")
    empty.succeed("quorumlock run report -- true")


def test_make_a_user_and_rotate_its_password(site):
    type_everywhere(site, [block("permissions", "Permissions"), "ACL SAVE"], PASSWORD="first")
    file = site.directory / "password"
    file.write_text("first\n")
    nodes = site.uris(site.servers, f"redis://locks@{{}}?password_file={file}")
    site.restart_clients(nodes)
    assert "these work" in site.run("quorumlock doctor --json --resource orders:7", nodes).stdout
    add, _, remove = steps("permissions", "Rotate a password")
    with same_holders(site):
        type_everywhere(site, add, NEW="second")
        file.write_text("second\n")
        type_everywhere(site, remove, OLD="first")
        type_everywhere(site, ["CLIENT KILL USER locks"])
        site.check()
        site.servers[0].stop()
        site.servers[0].start()
        until(lambda: "user=locks" in site.servers[0].type("CLIENT LIST"))
    assert "WRONGPASS" in site.servers[0].type("AUTH locks first", check=False)


def test_break_a_lock(site):
    leaders, jobs = site.holders()
    held_by = site.succeed(f"quorumlock inspect {JOB}").splitlines()[0]  # The waiters follow.
    [holder] = [process for (name, _), process in site.clients.items() if name == JOB and f"pid {process.pid} " in held_by]
    site.succeed(f"kill -9 {holder.pid}")  # Its guard stops the command.
    site.clients = {which: each for which, each in site.clients.items() if each is not holder}
    until(lambda: not site.is_at_work(JOB))
    site.succeed(block("locks", "Break a lock").replace("orders:42", JOB) + " --yes")
    until(lambda: len(site.terms(JOB)) > len(jobs))
    site.check()
    assert site.terms(LEADER) == leaders


@pytest.mark.parametrize("storage", ["append-only file", "snapshot"])
def test_a_planned_restart_of_the_only_server_stops_new_locks_only_for_seconds(empty, storage):
    (empty.directory / "config").write_text("{}")  # A quarantine lasts 62 s.
    if storage == "snapshot":
        empty.options = "--appendonly no"
    site = open_site(empty, 1)
    with same_holders(site):
        run_with_ssh(site, block("restarts", "Restart the only server"))
        site.succeed("quorumlock run orders:new --wait 0 -- true")
        ended = time.monotonic()
    assert time.monotonic() - ended < 30


@pytest.mark.full
def test_a_rolling_restart(site):
    assert run_daily_job(site) == "ran\n"
    with same_holders(site):
        restart_in_turn(site)
    assert run_daily_job(site) == ""


@pytest.mark.full
def test_change_the_password_of_the_deployment(site):
    add, _, _, remove = steps("deploy", "Change the containers' password")
    old = site.password
    type_everywhere(site, add, NEW="second")
    site.password = "second"
    site.restart_clients()
    with same_holders(site):
        restart_in_turn(site)
        type_everywhere(site, remove, OLD=old)
        site.servers[0].stop()
        site.servers[0].start()
    assert "WRONGPASS" in site.servers[0].type(f"AUTH '{old}'", check=False)


@pytest.mark.full
def test_replace_a_server(site):
    [before], _, _, [after] = steps("restarts", "Replace a server")
    with same_holders(site):
        site.succeed(before)
        site.servers[0].stop()
        site.servers[0] = ExampleServer(site, site.servers[0].port)
        site.succeed(after)
    assert site.servers[0].type(f"EXISTS {LEADER} {JOB}") == "(integer) 2"


@pytest.mark.full
@pytest.mark.parametrize("is_dead", [False, True])
def test_add_a_server_and_remove_another(site, is_dead):
    assert run_daily_job(site) == "ran\n"
    old, alive = site.servers[0], site.servers[is_dead:]
    if is_dead:
        until(lambda: all(each.type(f"EXISTS {LEADER} {JOB}") == "(integer) 2" for each in site.servers))
        old.stop()
    change_list(site, alive, adds=True)
    change_list(site, alive, removes=old)
    with same_holders(site):
        old.stop()
    assert run_daily_job(site) == ""


@pytest.mark.full
def test_grow_from_one_server_to_three(empty):
    site = open_site(empty, 1)
    assert run_daily_job(site) == "ran\n"
    *_, [wait_ready] = steps("restarts", "Grow from one server to three")
    for added in [ExampleServer(site), ExampleServer(site)]:
        time.sleep(QUARANTINE)
        site.servers.append(added)
        site.restart_clients()
    with same_holders(site):
        site.succeed(wait_ready)
        site.servers[0].stop()
    assert run_daily_job(site) == ""


@pytest.mark.full
def test_change_several_servers_at_once(site):
    assert run_daily_job(site) == "ran\n"
    new = [ExampleServer(site) for _ in range(3)]
    site.stop_clients()
    time.sleep(QUARANTINE)
    site.succeed(re.findall("`(.*?)`", section("restarts", "Grow from one server to three"))[-1], site.uris(site.servers + new))
    site.servers = new
    site.restart_clients()
    assert run_daily_job(site) == ""


@pytest.mark.full
def test_end_a_long_quarantine(site):
    site.succeed("quorumlock run orders:long --ttl 1h --max-ttl 1h -- true")
    site.servers[0].stop()
    site.servers[0].start()
    assert "larger max_ttl" in " ".join(site.run("quorumlock nodes").stdout.split())
    _, [delete], _ = steps("restarts", "End a long quarantine")
    site.stop_clients()
    type_everywhere(site, [delete])
    site.restart_clients()
    until(lambda: site.run("quorumlock nodes").returncode == 0 or time.sleep(1))


@pytest.mark.full
def test_rotate_certificates(empty):
    def sign():
        empty.succeed("openssl req -x509 -CA ca -CAkey ca.key -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=s "
                      "-addext subjectAltName=IP:127.0.0.1 -keyout key -out cert")

    def served():
        return {ssl.get_server_certificate((HOST, server.port)) for server in empty.servers}

    here = empty.directory
    empty.succeed("openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=ca -keyout ca.key -out ca")
    sign()
    empty.tls = f"--tls-cert-file {here}/cert --tls-key-file {here}/key --tls-auth-clients no"
    empty.form = f"rediss://{{}}?password_env=LOCKS_PASSWORD&ca={here}/ca"
    site = open_site(empty, 3)
    _, [load], [disconnect] = steps("tls", "Rotate certificates")
    old = served()
    with same_holders(site):
        sign()
        type_everywhere(site, [load.replace("FILE", f"{here}/cert"), disconnect])
        assert served() == {(here / "cert").read_text()} != old
