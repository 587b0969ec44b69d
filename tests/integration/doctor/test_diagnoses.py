"""Injects a fault into three real servers, and checks what `doctor`, `nodes` and the library's error say about it.

Each situation is a generator: it injects the fault, yields the expected diagnosis, and then follows the advice.
A lock must work afterwards.
"""

import contextlib
import dataclasses
import datetime
import json
import os
import queue
import re
import shlex
import signal
import socket
import subprocess
import threading
import time
import urllib.parse

import pytest
from project import COMMAND, output_of, until
from redis_servers import HOST, ReplyError, Server, Servers, free_port

pytestmark = [pytest.mark.ci, pytest.mark.full_weekly]

SITUATIONS = []


@dataclasses.dataclass
class Diagnosis:
    """Regular expressions. `nodes` and `run` must show the cause, unless they have a pattern of their own."""

    cause: str
    advice: str
    nodes: str = ""
    run: str = ""
    ready: bool = False  # What `nodes` reports.
    of_user: bool = False  # The server is healthy, so `nodes` has a notice instead of a cause.


class Link:
    """A port that leads to a server. It can delay packets, drop large ones, or imitate another service."""

    def __init__(self, to, trip=0.0, largest=None, reply=None, source=HOST):
        self.to, self.trip, self.largest, self.reply, self.source = to, trip, largest, reply, source
        self.listener = socket.create_server((HOST, free_port()))
        self.port = self.listener.getsockname()[1]
        threading.Thread(target=self.serve, daemon=True).start()

    def serve(self):
        with contextlib.suppress(OSError):
            while True:
                client, _ = self.listener.accept()
                threading.Thread(target=self.connect, args=(client,), daemon=True).start()

    def connect(self, client):
        with client, contextlib.suppress(OSError):
            if self.reply is not None:
                client.recv(65536)
                client.sendall(self.reply)
                return
            with socket.create_connection((HOST, self.to), source_address=(self.source, 0)) as server:
                threading.Thread(target=self.carry, args=(client, server), daemon=True).start()
                self.carry(server, client)

    def carry(self, source, target):
        packets = queue.Queue()

        def deliver():
            with contextlib.suppress(OSError):
                while (packet := packets.get())[1]:
                    time.sleep(max(0, packet[0] - time.monotonic()))
                    target.sendall(packet[1])
                target.shutdown(socket.SHUT_WR)

        (delivery := threading.Thread(target=deliver, daemon=True)).start()
        stuck = False  # TCP delivers nothing that follows a lost packet.
        with contextlib.suppress(OSError):
            while data := source.recv(65536):
                stuck = stuck or len(data) > (self.largest or len(data))
                if not stuck:
                    packets.put((time.monotonic() + self.trip / 2, data))
        packets.put((0, b""))
        delivery.join()

    def close(self):
        self.listener.shutdown(socket.SHUT_RDWR)
        self.listener.close()


class World(contextlib.ExitStack):
    def __init__(self, directory):
        super().__init__()
        self.directory, self.servers, self.ports = directory, [], []
        self.form, self.limit, self.doctor_options = "redis://{}", "20s", ()
        self.host, self.launcher, self.options = HOST, (), ()

    def start(self, *options, **more):
        self.servers = [self.enter_context(Server(*options, **more)) for _ in range(3)]
        self.ports = [server.port for server in self.servers]

    def command(self, line):
        for server in self.servers:
            server.command(*shlex.split(line))

    def links(self, **behaviour):
        links = [self.enter_context(contextlib.closing(Link(port, **behaviour))) for port in self.ports]
        self.ports = [link.port for link in links]
        return links

    def direct(self):
        self.ports = [server.port for server in self.servers]

    def issue(self, name, by=None, *extensions, days=(-1, 300)):
        """A certificate that is valid between these days from now. `by`: its CA."""
        work = self.directory / f"{name}.work"
        work.mkdir(exist_ok=True)
        (work / "index").write_text("")
        (work / "conf").write_text("[ca]\ndefault_ca=own\n[own]\ndatabase=index\nnew_certs_dir=.\nrand_serial=yes\ndefault_md=sha256\n"
                                   "policy=any\n[any]\ncommonName=supplied\n[more]\n" + "\n".join(extensions))
        output_of(*"openssl req -new -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -out request".split(),
                  "-subj", f"/CN={name}", "-keyout", f"../{name}.key", cwd=work)
        start, end = ((datetime.datetime.now(datetime.timezone.utc) + datetime.timedelta(each)).strftime("%Y%m%d%H%M%SZ") for each in days)
        output_of(*"openssl ca -batch -notext -config conf -extensions more -in request".split(), "-startdate", start, "-enddate", end,
                  *(("-cert", f"../{by}.pem") if by else ("-selfsign",)), "-keyfile", f"../{by or name}.key", "-out", f"../{name}.pem", cwd=work)

    def authority(self, name, by=None):
        self.issue(name, by, "basicConstraints=critical,CA:TRUE")

    def certify(self, by="root", name=f"IP:{HOST}", *extensions, **more):
        self.issue("server", by, f"subjectAltName={name}", *extensions, **more)

    def start_tls(self, *options):
        self.authority("root")
        self.certify()
        self.start("--tls-ca-cert-file", self.directory / "root.pem", *options, tls=(self.directory / "server.pem", self.directory / "server.key"))
        self.form = "rediss://{}?ca=root.pem"

    def reload(self):
        self.command(f"CONFIG SET tls-cert-file {shlex.quote(str(self.directory / 'server.pem'))}")

    def append(self, file, other):
        with (self.directory / file).open("a") as chain:
            chain.write((self.directory / other).read_text())

    def words(self, *words):
        nodes = ",".join(self.form.format(f"{self.host}:{port}") for port in self.ports)
        return [*self.launcher, COMMAND, "--nodes", nodes, "--connect-timeout", self.limit, *self.options, *words]

    def call(self, *words):
        return subprocess.run(self.words(*words), cwd=self.directory, capture_output=True, text=True, check=False, timeout=300)

    def assert_locks_work(self):
        ended = self.call("run", "job", "--restart-guard", "off", "--wait", "1m", "--", "true")
        assert ended.returncode == 0, ended.stderr


@pytest.fixture
def world(directory):
    with World(directory) as made:
        yield made


def situation(*variants, slow=False):
    """`variants`: a name and the further arguments, for each."""
    def add(function):
        for name, *arguments in variants or [("",)]:
            SITUATIONS.append(pytest.param(function, arguments, id=f"{function.__name__} {name}".strip(), marks=[pytest.mark.full] * slow))
        return function
    return add


# ---- the URI ----

@situation(("wrong password", "redis://:typo@{}", "WRONGPASS", "check user and password"),
           ("wrong user", "redis://nobody:right@{}", "WRONGPASS", "check user and password"),
           ("missing password", "redis://{}", "NOAUTH", "give the node URI a password"),
           ("database out of range", "redis://:right@{}/99", "DB index is out of range", "check the database number"))
def login(world, form, cause, advice):
    world.start("--requirepass", "right")
    world.links(trip=0.25)  # Meanwhile the server shrinks its buffer for replies to 1 KB.
    world.form = form
    yield Diagnosis(cause, advice)
    world.form = "redis://:right@{}"
    world.direct()


@situation()
def wrong_password_for_a_server_without_script(world):
    world.start("--requirepass", "right", "--rename-command", "SCRIPT", "")
    world.links(trip=0.25)
    world.form, world.limit = "redis://:typo@{}/1", "3s"
    yield Diagnosis("WRONGPASS", "check user and password", nodes="WRONGPASS|refused our login", run="WRONGPASS|refused our login")
    world.form = "redis://:right@{}/1"
    world.direct()


@situation()
def superfluous_password(world):
    world.start()
    world.form = "redis://:needless@{}"
    yield Diagnosis("without any password configured", "remove the password")
    world.form = "redis://{}"


@situation()
def disabled_user(world):
    world.start(*"--user app off >secret ~* &* +@all".split())
    world.form = "redis://app:secret@{}"
    yield Diagnosis("user is disabled", "check user")
    world.command("ACL SETUSER app on")


@situation(slow=True)
def nothing_listens(world):
    world.start()
    world.limit = "1s"
    for server in world.servers:
        server.kill()
    yield Diagnosis("connection refused", "start the server.*bind")
    for server in world.servers:
        server.start()


@situation(slow=True)
def unknown_name(world):
    world.start()
    (world.directory / "nsswitch.conf").write_text("hosts: files\n")
    world.launcher = ("unshare", "-rm", "sh", "-ec", 'mount --bind nsswitch.conf /etc/nsswitch.conf; exec "$@"', "sh")
    world.host, world.limit = "locahlost.invalid", "1s"
    yield Diagnosis("name not found", "check the host name")
    world.host = "localhost"


@situation()
def protected_mode(world):
    world.start("--protected-mode", "yes")
    if "redis_version:7.0" not in world.servers[0].command("INFO"):
        pytest.skip("for other versions, the link's address is not that of another machine")
    world.links(source="127.0.0.2")
    world.limit = "3s"
    yield Diagnosis("DENIED", "give the server and all its clients a password")
    world.command("CONFIG SET requirepass secret")
    world.form = "redis://:secret@{}"


@situation(("web server", b"HTTP/1.1 400 Bad Request\r\n\r\n", "not understood"), ("that closes", b"", "closed during the handshake"), slow=True)
def other_service(world, reply, cause):
    world.start()
    world.links(reply=reply)
    world.limit = "1s"
    yield Diagnosis(cause, "not to another service")
    world.direct()


@situation(slow=True)
def proxy_without_a_server(world):
    world.start()
    world.links()
    world.limit = "1s"
    for server in world.servers:
        server.kill()
    yield Diagnosis("closed during the handshake", "^if .* proxy, check that the server behind it runs")
    for server in world.servers:
        server.start()


@situation()
def forgotten_prefix(world):
    world.start()
    world.command("ACL SETUSER default resetkeys ~app:*")
    world.doctor_options = ("--resource", "job")
    yield Diagnosis("lacks ~", "^first check that the prefix", nodes="--prefix", run=r"\(first check that the prefix", ready=True, of_user=True)
    world.options = ("--prefix", "app:")


@situation(slow=True)
def socket_is_denied(world):
    world.start()
    for server in world.servers:
        (world.directory / f"{HOST}:{server.port}").symlink_to(server.socket)
        os.chmod(server.socket, 0)
    world.launcher = ("unshare", "--user")  # Root loses its privileges there.
    world.form, world.limit = f"unix://{urllib.parse.quote(str(world.directory))}/{{}}", "1s"
    yield Diagnosis("permission denied", "unixsocketperm", nodes="unixsocketperm", run="unixsocketperm")
    for server in world.servers:
        os.chmod(server.socket, 0o700)


# ---- TLS ----

@situation(slow=True)
def tls_on_a_plain_port(world):
    world.start()
    world.form, world.limit = "rediss://{}?verify=none", "4s"
    yield Diagnosis("answers in plain text", "check that this is its TLS port")
    world.form = "redis://{}"


@situation(slow=True)
def plain_text_on_a_tls_port(world):
    world.start_tls()
    right, world.form, world.limit = world.form, "redis://{}", "1s"
    yield Diagnosis("want TLS", "rediss://")
    world.form = right


@situation(("missing", None, (), (-1, 300), "wants a client certificate", "cert=FILE and key=FILE"),
           ("expired", "root", (), (-9, -1), r"\(cert=\) has expired", "renew it"),
           ("of another CA", "other", (), (-1, 300), "does not know the CA of our", "from a CA in the server's tls-ca-cert-file"),
           ("for servers only", "root", ("extendedKeyUsage=serverAuth",), (-1, 300), "does not accept our certificate", "meant for clients"))
def client_certificate(world, by, extensions, days, cause, advice):
    world.start_tls("--tls-auth-clients", "yes")
    right = world.form + "&cert=client.pem&key=client.key"
    if by:
        world.authority("other")
        world.issue("client", by, "basicConstraints=CA:FALSE", *extensions, days=days)
        world.form = right
    yield Diagnosis(cause + "|our own certificate .* expired", advice + "|write the new certificate")
    world.issue("client", "root", "basicConstraints=CA:FALSE")
    world.form = right


@situation(("expired", (), (-9, -1), "certificate has expired", "renew that certificate"),
           ("not yet valid", (), (2, 300), "not yet valid", "a certificate that is valid now"),
           ("for clients only", ("extendedKeyUsage=clientAuth",), (-1, 300), "purpose", "meant for servers"))
def server_certificate(world, extensions, days, cause, advice):
    world.start_tls()
    world.certify("root", f"IP:{HOST}", *extensions, days=days)
    world.reload()
    yield Diagnosis(cause, advice)
    world.certify()
    world.reload()


@situation()
def certificate_for_another_name(world):
    world.start_tls()
    world.certify(name="DNS:locks.example")
    world.reload()
    yield Diagnosis("it is for locks.example", "sni= with one of its host names")
    world.form += "&sni=locks.example"


@situation()
def certificate_without_alternative_names(world):
    world.start_tls()
    world.issue("server", "root", "basicConstraints=CA:FALSE")
    world.reload()
    yield Diagnosis("no alternative names", "^give the server a certificate with this host")
    world.certify()
    world.reload()


@situation()
def self_signed_certificate(world):
    world.start_tls()
    world.certify(by=None)
    world.reload()
    yield Diagnosis("self.signed", "this root certificate with ca=FILE")
    world.form = "rediss://{}?ca=server.pem"


@situation()
def only_the_intermediate_ca_is_trusted(world):
    world.start_tls()
    world.authority("issuing", "root")
    world.certify(by="issuing")
    world.reload()
    world.form = "rediss://{}?ca=issuing.pem"
    yield Diagnosis("unable to get issuer certificate", "add the root certificate")
    world.append("issuing.pem", "root.pem")


@situation()
def server_omits_its_intermediate_ca(world):
    world.start_tls()
    world.authority("issuing", "root")
    world.certify(by="issuing")
    world.reload()
    yield Diagnosis("unable to get local issuer", "add the intermediate certificates to the server's tls-cert-file")
    world.append("server.pem", "issuing.pem")
    world.reload()


# ---- servers that are ready, but refuse locks ----

@situation(("evalsha", "-evalsha", "evalsha"), ("scripting", "-@scripting", "eval|script"),
           ("both ways to load a script", "-eval -script", "eval|script"), ("set", "-set", "'set'|can't run"),
           ("incr", "-incr", "incr"), ("time", "-time", "time"))
def acl_lacks(world, rule, cause):
    world.start()
    world.command(f"ACL SETUSER default {rule}")
    said = yield Diagnosis(cause, "ACL SETUSER default", ready=True, of_user=True)
    for advice in said:
        world.command(re.search("ACL SETUSER.*", advice)[0])


@situation()
def acl_lacks_the_counters(world):
    world.start()
    world.command("ACL SETUSER default resetkeys ~job*")
    world.doctor_options = ("--resource", "job")
    said = yield Diagnosis("lacks ~quorumlock:fence:", "--prefix.*ACL SETUSER default", nodes="--prefix.*doctor --resource",
                           run="--prefix.*quorumlock:fence:", ready=True, of_user=True)
    world.command(re.search("ACL SETUSER.*", said[0])[0])


@situation()
def evalsha_renamed(world):
    world.start("--rename-command", "EVALSHA", "")
    yield Diagnosis("unknown command 'EVALSHA'", "must have this command", ready=True)
    world.start()


@situation(("maxmemory", "maxmemory 1", "OOM", "raise maxmemory", "maxmemory 100mb"),
           ("min-replicas-to-write", "min-replicas-to-write 1", "NOREPLICAS", "lower min-replicas-to-write", "min-replicas-to-write 0"))
def setting(world, fault, cause, advice, cure):
    world.start()
    world.command(f"CONFIG SET {fault}")
    yield Diagnosis(cause, advice, ready=True)
    world.command(f"CONFIG SET {cure}")


@situation()
def server_cannot_save(world):
    def save(status):
        world.command("BGSAVE")
        for server in world.servers:
            until(lambda server=server: re.search(f"(?s)rdb_bgsave_in_progress:0.*rdb_last_bgsave_status:{status}", server.command("INFO")))

    world.start("--save", "3600 1")
    for server in world.servers:
        (server.directory / "dump.rdb").mkdir()
    save("err")
    yield Diagnosis("MISCONF", "free its disk, or see its log", ready=True)
    for server in world.servers:
        assert "Is a directory" in server.log.read_text()
        (server.directory / "dump.rdb").rmdir()
    save("ok")


@situation(("", "redis://{}"), ("in database 1", "redis://{}/1"), slow=True)
def writes_are_paused(world, form):
    world.start()
    world.form, world.limit = form, "2s"
    until(lambda: world.call("nodes").returncode == 0)  # A server votes only once it has stored its mark.
    world.command("CLIENT PAUSE 600000 WRITE")
    yield Diagnosis("has not answered a write", "CLIENT UNPAUSE", run="no answer", ready=True)
    world.command("CLIENT UNPAUSE")


# ---- servers that refuse everything ----

@situation(("", False), ("with TLS", True), slow=True)
def too_many_clients(world, tls):
    (world.start_tls if tls else world.start)("--maxclients", "1")
    world.limit = "1s"
    idle = [world.enter_context(socket.socket(socket.AF_UNIX)) for _ in world.servers]
    for connection, server in zip(idle, world.servers, strict=False):
        time.sleep(0.2)  # The server must notice that the previous client has left.
        connection.connect(server.socket)
    yield Diagnosis("max number of clients|closed during the TLS handshake", "maxclients")
    for connection in idle:
        connection.sendall(b"CONFIG SET maxclients 100\r\n")
        assert connection.recv(9) == b"+OK\r\n"


@situation(("", "yes"), ("that serves no stale data", "no"))
def replica(world, serves_stale_data):
    world.start("--replicaof", HOST, str(free_port()), "--replica-serve-stale-data", serves_stale_data)
    world.limit = "3s"
    yield Diagnosis("is a replica|MASTERDOWN", "name (a|the) primary")
    world.start()


@situation()
def member_of_a_cluster(world):
    world.start("--cluster-enabled", "yes", "--cluster-announce-ip", HOST)
    yield Diagnosis("is a member of a cluster", r"redis\+cluster://")
    for server in world.servers:
        server.command("CLUSTER", "ADDSLOTSRANGE", 0, 16383)
    world.form = "redis+cluster://{}"


def refuses(server, error):
    try:
        server.command("PING")
    except ReplyError as reply:
        return error in str(reply)
    return False


@situation(slow=True)
def loading(world):
    world.start("--key-load-delay", "20000", "--loading-process-events-interval-bytes", "1024", "--rdbcompression", "no")
    world.command("EVAL \"for i = 1, 20000 do redis.call('SET', i, string.rep('x', 1024)) end\" 0")
    world.command("SAVE")
    for server in world.servers:
        server.kill()
        server.start()
    world.limit = "3s"
    yield Diagnosis("LOADING", "when its data is loaded")
    world.command("CONFIG SET key-load-delay 0")


@situation(slow=True)
def endless_script(world):
    world.start("--lua-time-limit", "10")
    world.limit = "3s"
    for server in world.servers:
        world.enter_context(socket.create_connection((HOST, server.port))).sendall(b'EVAL "while true do end" 0\r\n')
        until(lambda server=server: refuses(server, "BUSY"))
    yield Diagnosis("BUSY", "SCRIPT KILL")
    world.command("SCRIPT KILL")


# ---- silence ----

@situation(slow=True)
def frozen(world):
    world.start()
    world.limit = "1s"
    for server in world.servers:
        server.freeze()
    yield Diagnosis("no answer within", "may be frozen.*CLIENT PAUSE", nodes="frozen", run="frozen")
    for server in world.servers:
        server.resume()


@situation(slow=True)
def all_commands_are_paused(world):
    world.start()
    world.limit = "1s"
    world.command("CLIENT PAUSE 30000 ALL")  # It stops CLIENT UNPAUSE too.
    yield Diagnosis("no answer within", "CLIENT PAUSE", nodes="CLIENT PAUSE|frozen", run="CLIENT PAUSE|frozen")


@situation(slow=True)
def all_packets_are_dropped(world):
    world.start()
    full = [world.enter_context(socket.create_server((HOST, 0), backlog=0)) for _ in range(3)]
    world.ports = [world.enter_context(socket.create_connection(each.getsockname())).getpeername()[1] for each in full]
    world.limit = "1s"
    yield Diagnosis("no answer to the connect", "firewall may drop packets", nodes="drop packets", run="drop packets")
    world.direct()


@situation(slow=True)
def large_packets_are_dropped(world):
    world.start()
    links = world.links(largest=1200)
    world.limit = "2s"
    yield Diagnosis("short request, but not a long one", "MTU", nodes="drop packets", run="drop packets")
    for link in links:
        link.largest = None


@situation(slow=True)
def healthy_but_far_away(world):
    world.start_tls()
    world.links(trip=0.6)
    world.limit = "1s"
    yield Diagnosis("answer", "far away.*--connect-timeout", nodes="--connect-timeout", run="--connect-timeout")
    world.limit = "20s"


@pytest.mark.parametrize(("inject", "arguments"), SITUATIONS)
def test_the_tools_name_the_cause_and_the_advice_cures_it(inject, arguments, world):
    steps = inject(world, *arguments)
    expected = next(steps)
    doctor = world.call("doctor", "--json", *world.doctor_options)
    assert doctor.returncode in (2, 69), doctor.stdout + doctor.stderr
    report = json.loads(doctor.stdout)
    if any(each["check"] == "pause" for each in report["findings"]) and "may be healthy" in doctor.stdout:
        pytest.skip("the machine is so busy that doctor blames its own pauses")
    errors = [each for each in report["findings"] if each["severity"] == "error" and "node" in each]
    assert len({each["node"] for each in errors}) == 3, report
    for error in errors:  # No other error may compete with the true one.
        assert re.search(expected.cause, error["means"]), error
        assert re.search(expected.advice, error.get("advice", error["means"])), error
    assert not re.search("another kind of server|proxy answers itself|INFO gave nothing", doctor.stdout), report

    nodes = world.call("nodes", "--json")
    assert nodes.returncode == (0 if expected.ready else 69), nodes
    shown = json.loads(nodes.stdout)
    for node in shown["nodes"]:
        assert node["ready"] == expected.ready
        said = node.get("cause", "")
        if expected.of_user:
            assert not re.search("locks need|only some keys", said), node
            [said] = [each for each in shown["notices"] if each.startswith(node["node"] + ": ")]
        assert re.search(expected.nodes or expected.cause, said), shown

    run = world.call("run", "job", "--", "true")
    assert run.returncode == 69 and re.search(expected.run or expected.cause, run.stderr), run.stderr
    assert "at fault" not in run.stderr

    with pytest.raises(StopIteration):
        steps.send([error.get("advice") for error in errors])
    world.limit = "20s"
    world.assert_locks_work()


def no_fault(world):
    world.start()
    yield None


@pytest.mark.full
@pytest.mark.parametrize(("inject", "arguments"), [pytest.param(no_fault, [], id="no_fault"), *SITUATIONS])
def test_locks_survive_a_restart_that_wait_ready_allows(inject, arguments, world):
    healthy = world.enter_context(Servers(2))
    steps = inject(world, *arguments)
    fault = next(steps)
    world.ports, world.options = world.ports[:1], ("--nodes", healthy.nodes, "--max-ttl", "1s")
    # The servers are old enough after 12 s.
    waited = world.call("nodes", "--wait-ready", "--json", "--timeout", "15s" if fault else "2m")
    if fault and waited.returncode != 0:
        assert f":{world.ports[0]}" in waited.stderr, waited
        return
    assert waited.returncode == 0, waited
    healthy[0].kill()
    world.options = ("--nodes", healthy.nodes)
    world.assert_locks_work()


def test_nodes_does_not_flood_the_acl_log(world):
    world.start()
    world.command("ACL SETUSER default resetkeys ~*orders:*")
    for _ in range(3):
        until(lambda: world.call("nodes").stdout.count("only some keys") == 3)
    refused = {entry[entry.index("object") + 1] for entry in world.servers[0].command("ACL", "LOG", 128)}
    assert len([key for key in refused if ":check" in key]) == 1


@pytest.mark.parametrize("key", ["missing.key", "server.key"])
def test_a_key_that_cannot_be_used_is_named(key, world):
    world.start_tls("--tls-auth-clients", "yes")
    world.issue("client", "root", "basicConstraints=CA:FALSE")
    form = world.form + "&cert=client.pem&key="
    world.form = form + key
    for words in ("doctor",), ("nodes",), ("run", "job", "--", "true"):
        ended = world.call(*words)
        assert ended.returncode != 0 and key in ended.stdout + ended.stderr, ended
    world.form = form + "client.key"
    world.assert_locks_work()


def test_a_user_without_info_learns_which_permission_it_lacks(world):
    world.start()
    world.command("ACL SETUSER default -info")
    assert "+info" in world.call("nodes").stdout
    world.command(re.search("ACL SETUSER.*", world.call("doctor").stdout)[0])
    assert world.call("doctor").returncode == 0


@pytest.mark.full
@pytest.mark.parametrize("tls", [False, True])
def test_distant_servers_are_not_blamed(tls, world):
    (world.start_tls if tls else world.start)()
    world.links(trip=0.25)
    assert world.call("doctor").returncode < 2
    assert "cause" not in world.call("nodes", "--json").stdout
    world.assert_locks_work()


@pytest.mark.full
def test_doctor_blames_its_own_pauses_and_not_the_servers(world):
    world.start()
    world.limit = "300ms"
    with subprocess.Popen(world.words("doctor", "--json"), stdout=subprocess.PIPE) as doctor:
        end = time.monotonic() + 30
        while doctor.poll() is None and time.monotonic() < end:
            time.sleep(0.003)
            doctor.send_signal(signal.SIGSTOP)
            time.sleep(0.5)
            doctor.send_signal(signal.SIGCONT)
        findings = json.load(doctor.stdout)["findings"]
    for finding in findings:
        if finding["severity"] in ("warning", "error") and "node" in finding:
            assert "this process was paused" in finding["means"] + finding["advice"], finding
    assert time.monotonic() > end or any(each["check"] == "pause" for each in findings)


def test_nodes_writes_nothing_for_its_check_and_works_for_a_reader(world):
    world.start(*"--user reader on >secret %R~* +@read +@connection +info".split())
    world.form = "redis://reader:secret@{}"
    ended = world.call("nodes")
    assert ended.returncode == 0 and "'set' command" in ended.stdout, ended
    assert [server.command("DBSIZE") for server in world.servers] == [0, 0, 0]

    world.form = "redis://{}"
    assert "cause" not in world.call("nodes", "--json", "--restart-guard", "off").stdout
    assert all("rdb_changes_since_last_save:0" in server.command("INFO") for server in world.servers)


@pytest.mark.parametrize("scheme", ["cluster", "auto"])
def test_nodes_shows_a_full_primary_of_a_cluster(scheme, world):
    world.start("--cluster-enabled", "yes", "--cluster-announce-ip", HOST)
    member = world.servers[0]
    member.command("CLUSTER", "ADDSLOTSRANGE", 0, 16383)
    until(lambda: "cluster_state:ok" in member.command("CLUSTER", "INFO"))
    member.command("CONFIG", "SET", "maxmemory", 1)
    world.form, world.ports = f"redis+{scheme}://{{}}", [member.port]
    until(lambda: "grants nothing: OOM" in world.call("nodes").stdout, 30)


def test_wait_ready_reports_each_new_reason_once_and_connects_once_a_second(world):
    def connections():
        return int(re.search(r"total_connections_received:(\d+)", world.servers[0].command("INFO"))[1])

    world.start()
    with subprocess.Popen(world.words("nodes", "--wait-ready"), stderr=subprocess.PIPE, text=True) as waiter:
        try:
            assert all("has started recently" in waiter.stderr.readline() for _ in world.servers)
            began, before = time.monotonic(), connections()
            time.sleep(4)
            assert connections() - before - 1 <= time.monotonic() - began + 1
            world.servers[1].command("CONFIG", "SET", "maxmemory", 1)
            assert f":{world.ports[1]} grants nothing: OOM" in waiter.stderr.readline()
        finally:
            waiter.kill()
