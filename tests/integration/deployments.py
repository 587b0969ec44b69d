#!/usr/bin/env python3
"""Locks on servers that fail over, as a table: deployments.py BIN [--short] [--planned COUNT] [KIND ...]

BIN is the folder of the built programs. Starts real servers of each KIND (sentinel, cluster,
endpoint), and then kills, isolates, reshards and upgrades them, while processes contend for one lock
under each restart guard. Half of these have never seen the server that is replaced. Beside them, jobs
run in a loop and two long jobs go on. A database outside Redis shows whether two held at once.

Then come planned failovers by the recipes of docs/operations/choosing-servers.md, also beside the
command of 0.2.0. These must never give two holders.

The servers have default settings. A primary that is cut off has the two that this page asks for.

--short: an endpoint that is cut off, and one planned failover of the other kinds, at the same time.
--planned COUNT: only planned failovers, COUNT of each kind."""
import argparse
import contextlib
import itertools
import os
import pathlib
import re
import signal
import socket
import sqlite3
import subprocess
import sys
import tempfile
import threading
import time

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parent.parent / "conformance"))
sys.path.insert(0, str(pathlib.Path(__file__).resolve().parent.parent / "upgrade"))
import other_servers  # noqa: E402
import releases  # noqa: E402

HOST = "127.0.0.1"
MAX_TTL_MS = 2000
OLD = "redis-server"
ADMIN = "admin on nopass ~* &* +@all".split()
PAGE = pathlib.Path(__file__).resolve().parents[2] / "docs/operations/choosing-servers.md"


def settings_for_cut_off() -> list[str]:
    found = re.findall(r"^(min-replicas-\S+) (\d+)$", PAGE.read_text(), re.MULTILINE)
    assert found, f"{PAGE} has no settings for a primary that is cut off"
    return [word for name, value in found for word in (f"--{name}", value)]


def newer():
    """The server that a rolling upgrade brings."""
    try:
        return str(other_servers.folder_of("redis-8.8") / "redis-server")
    except (OSError, subprocess.SubprocessError):
        return OLD


def free_ports(count):
    sockets = [socket.socket() for _ in range(count)]
    for each in sockets:
        each.bind((HOST, 0))
    ports = [each.getsockname()[1] for each in sockets]
    for each in sockets:
        each.close()
    return ports


def has_free_bus_port(port: int) -> bool:
    """A member of a cluster also listens on its port + 10000."""
    try:
        socket.create_server((HOST, port + 10000)).close()
    except (OSError, OverflowError):
        return False
    return True


def until(what, seconds=90):
    end = time.monotonic() + seconds
    while True:
        found = what()
        if found:
            return found
        if time.monotonic() > end:
            raise TimeoutError(f"nothing came of {what.__qualname__}, line {what.__code__.co_firstlineno}")
        time.sleep(0.05)


def now():
    """As the contenders read it."""
    return time.clock_gettime_ns(time.CLOCK_BOOTTIME)


class Deployment:
    """Servers by their address. Clients come as the default user, and this script as admin."""
    variables = {}

    def __init__(self, folder, options=()):
        self.options = options
        self.folder = pathlib.Path(folder)
        self.processes = {}

    def start(self, place, *options, program=OLD):
        host, port = place
        name = f"{host}-{port}"
        with (self.folder / f"{name}.log").open("a") as out:
            self.processes[place] = subprocess.Popen(
                [program, *options, "--port", str(port), "--bind", host, "--dir", str(self.folder)],
                stdout=out, stderr=out)

    def start_server(self, place, *options, program=OLD):
        # Loopback connections come from HOST, whichever address a server has.
        own_address = ("--replica-announce-ip", place[0]) if place[0] != HOST else ()
        self.start(place, *own_address, "--dbfilename", f"{place[0]}-{place[1]}.rdb", "--user", *ADMIN,
                   *self.options, *options, program=program)

    def start_replica(self, place, primary, program=OLD):
        self.start_server(place, "--replicaof", f"{primary[0]} {primary[1]}", program=program)
        until(lambda: "master_link_status:up" in self.cli(place, "INFO", "replication"))

    def cli(self, place, *words):
        return subprocess.run(["redis-cli", "-h", place[0], "-p", str(place[1]), "--user", "admin", "--pass", "any",
                               "--no-auth-warning", *words], capture_output=True, text=True, check=False,
                              timeout=60).stdout.strip()

    def is_primary(self, place):
        return place in self.processes and "role:master" in self.cli(place, "INFO", "replication")

    def clients(self, place, wanted):
        all_of_them = [dict(field.split("=", 1) for field in line.split() if "=" in field)
                       for line in self.cli(place, "CLIENT", "LIST").splitlines()]
        return [client["id"] for client in all_of_them if wanted(client)]

    def kill(self, place):
        process = self.processes.pop(place)
        process.kill()
        process.wait()

    def shut_down(self, place: tuple[str, int]) -> None:
        """As a service manager does it."""
        self.processes[place].terminate()
        self.processes[place].wait(timeout=60)
        del self.processes[place]

    def troubles(self) -> list[str]:
        """The lines of the servers' logs that explain a failure of the test."""
        signs = re.compile("tilt|convert|down |failover|switch-master|already in use", re.IGNORECASE)
        return [f"{log.stem}: {line}" for log in sorted(self.folder.glob("*.log"))
                for line in log.read_text(errors="replace").splitlines() if signs.search(line)]

    def stop(self):
        for place in list(self.processes):
            self.kill(place)

    def isolate(self, place):
        """Nobody can connect any more, and neither replicas nor Sentinels are connected. Other clients stay.
        An unresponsive replica lets the primary go on until min-replicas-max-lag."""
        replicas = self.clients(place, lambda client: client["flags"] == "S")
        frozen = (place[0], *free_ports(1))
        self.start_replica(frozen, place)
        self.processes[frozen].send_signal(signal.SIGSTOP)
        hidden = ("127.0.0.9", place[1])
        self.cli(place, "CONFIG", "SET", "bind", hidden[0])
        for client in replicas + self.clients(hidden, lambda client: client["name"].startswith("sentinel-")):
            self.cli(hidden, "CLIENT", "KILL", "ID", client)

        def restore():
            self.kill(frozen)
            self.cli(hidden, "CONFIG", "SET", "bind", place[0])
        return restore


class Sentinels(Deployment):
    """A primary, two replicas and three Sentinels."""
    events = ("failover", "cut off", "rolling upgrade")

    def __init__(self, folder, options=()):
        super().__init__(folder, options)
        ports = free_ports(6)
        self.servers, self.sentinels = [(HOST, p) for p in ports[:3]], [(HOST, p) for p in ports[3:]]
        self.start_server(self.servers[0])
        for place in self.servers[1:]:
            self.start_replica(place, self.servers[0])
        for place in self.sentinels:
            file = self.folder / f"{place[1]}.conf"
            file.write_text(f"sentinel monitor main {HOST} {self.servers[0][1]} 2\n"
                            f"user {' '.join(ADMIN)}\n")
            self.start(place, str(file), "--sentinel")
        until(lambda: all("slaves=2,sentinels=3" in self.cli(p, "INFO", "sentinel") for p in self.sentinels))
        self.uri = "redis+sentinel://" + ",".join(f"{HOST}:{p}" for _, p in self.sentinels) + "/main"

    def primary(self, sentinel=0):
        return HOST, int(self.cli(self.sentinels[sentinel], "SENTINEL", "GET-MASTER-ADDR-BY-NAME", "main").split()[1])

    def until_moved_from(self, old):
        until(lambda: self.primary() != old and self.is_primary(self.primary()))

    def failover(self):
        old = self.primary()
        self.kill(old)
        self.until_moved_from(old)
        self.start_replica(old, self.primary())

    def cut_off(self):
        old = self.primary()
        connect = self.isolate(old)
        self.until_moved_from(old)

        def restore():
            connect()
            until(lambda: not self.is_primary(old))
        return restore

    def is_whole(self):
        replicas = [p for p in self.servers if "master_link_status:up" in self.cli(p, "INFO", "replication")]
        if len(replicas) != 2 or len({self.primary(each) for each in range(3)}) != 1:
            return False
        # A Sentinel that still takes the former primary for one demotes it again, even just after a promotion.
        return all(self.cli(p, "SENTINEL", "REPLICAS", "main").count("role-reported\nslave") == 2 and
                   self.cli(p, "SENTINEL", "REPLICAS", "main").count("master-link-status\nok") == 2 for p in self.sentinels)

    def planned_failover(self, number, pause=False):
        """The old primary keeps running, and accepts writes until Sentinel demotes it. `pause`: the recipe for 0.2.0."""
        old = self.primary()
        if pause:
            assert self.cli(old, "CLIENT", "PAUSE", "60000", "WRITE") == "OK"
        until(lambda: self.cli(self.sentinels[number % 3], "SENTINEL", "FAILOVER", "main") == "OK")
        until(lambda: all(self.primary(each) != old for each in range(3)))
        if pause:
            self.kill(old)
            self.start_replica(old, self.primary())

    def upgrade(self):
        program, old = newer(), self.primary()
        for place in self.servers:
            if place != old:
                self.shut_down(place)
                self.start_replica(place, old, program)
        self.planned_failover(0)
        until(lambda: not self.is_primary(old))  # Until then it accepts writes.
        self.shut_down(old)
        self.start_replica(old, self.primary(), program)


class Endpoint(Deployment):
    """A name that a provider moves from a primary to one of its two replicas. Clients may do little."""
    events = ("failover", "cut off", "rolling upgrade")

    def __init__(self, folder, options, library):
        super().__init__(folder, (*options, "--user", *"default on nopass ~* &* +@all -config -client|kill".split()))
        port, = free_ports(1)
        self.servers = [(f"127.0.0.{i}", port) for i in (2, 3, 4)]
        self.start_server(self.servers[0])
        for place in self.servers[1:]:
            self.start_replica(place, self.servers[0])
        self.name = self.folder / "name"
        self.lead_to(self.servers[0])
        # The address sanitizer would refuse to come after this library.
        self.variables = {"LD_PRELOAD": library, "MOVING_NAME": str(self.name), "ASAN_OPTIONS": "verify_asan_link_order=0"}
        self.uri = f"redis://endpoint.test:{port}"

    def lead_to(self, place):
        self.now_at = place
        (self.folder / "next").write_text(place[0])
        (self.folder / "next").rename(self.name)

    def promote(self, old):
        new, other = [place for place in self.servers if place != old]
        self.cli(new, "REPLICAOF", "NO", "ONE")
        self.cli(other, "REPLICAOF", *map(str, new))
        self.lead_to(new)

    def failover(self):
        old = self.now_at
        self.kill(old)
        time.sleep(1)  # until the provider notices
        self.promote(old)
        self.start_replica(old, self.now_at)

    def cut_off(self):
        old = self.now_at
        connect = self.isolate(old)
        self.promote(old)

        def restore():
            connect()
            self.cli(old, "REPLICAOF", *map(str, self.now_at))
        return restore

    def upgrade(self):
        program, old = newer(), self.now_at
        for place in self.servers:
            if place != old:
                self.shut_down(place)
                self.start_replica(place, old, program)
        until(lambda: self.cli(old, "FAILOVER") == "OK")
        new = until(lambda: next((p for p in self.servers if p != old and self.is_primary(p)), None))
        self.lead_to(new)
        for place in self.servers:
            if place != new:
                self.cli(place, "REPLICAOF", *map(str, new))
        self.shut_down(old)
        self.start_replica(old, new, program)


class Cluster(Deployment):
    """Three primaries with a replica each."""
    events = ("resharding", "failover", "rolling upgrade")
    name = "{r0}"

    def __init__(self, folder, options=()):
        super().__init__(folder, options)
        self.may_stand = {}
        self.servers = [(HOST, p) for p in free_ports(40) if has_free_bus_port(p)][:6]
        for place in self.servers:
            self.start_member(place)
        until(lambda: all(self.cli(p, "PING") == "PONG" for p in self.servers))
        made = self.cli(self.servers[0], "--cluster", "create", *(f"{HOST}:{p}" for _, p in self.servers),
                        "--cluster-replicas", "1", "--cluster-yes")
        assert "All 16384 slots covered" in made, made
        until(self.is_whole)
        self.uri = "redis+cluster://" + ",".join(f"{HOST}:{p}" for _, p in self.servers[:3])

    def start_member(self, place, program=OLD):
        self.start_server(place, "--cluster-enabled", "yes", "--cluster-config-file", f"{place[1]}.nodes", program=program)

    def is_whole(self):
        replicas = [p for p in self.servers if "master_link_status:up" in self.cli(p, "INFO", "replication")]
        return len(replicas) == 3 and all("cluster_state:ok" in self.cli(p, "CLUSTER", "INFO") for p in self.servers)

    def primaries(self):
        """Place -> (id, ranges of slots)."""
        found = {}
        alive = next(place for place in self.servers if place in self.processes)
        for line in self.cli(alive, "CLUSTER", "NODES").splitlines():
            words = line.split()
            if "master" in words[2] and "fail" not in words[2]:
                ranges = [[int(n) for n in r.split("-")] for r in words[8:] if r[0] != "["]
                found[(HOST, int(words[1].split("@")[0].split(":")[1]))] = (words[0], ranges)
        return found

    def slot(self):
        alive = next(place for place in self.servers if place in self.processes)
        return int(self.cli(alive, "CLUSTER", "KEYSLOT", self.name))

    def owner(self):
        """None: it is down, and no other server has its slots yet."""
        slot = self.slot()
        return next((place for place, (_, ranges) in self.primaries().items()
                     if any(r[0] <= slot <= r[-1] for r in ranges)), None)

    def reshard(self):
        """As redis-cli --cluster reshard does it."""
        # For a few seconds after a failover, some members still take the former primary for one.
        until(lambda: all(self.cli(p, "CLUSTER", "NODES").count("master") == 3 for p in self.processes))
        slot, old, all_of_them = str(self.slot()), self.owner(), self.primaries()
        new = next(place for place in all_of_them if place != old)
        self.cli(new, "CLUSTER", "SETSLOT", slot, "IMPORTING", all_of_them[old][0])
        self.cli(old, "CLUSTER", "SETSLOT", slot, "MIGRATING", all_of_them[new][0])
        time.sleep(0.5)
        while keys := self.cli(old, "CLUSTER", "GETKEYSINSLOT", slot, "10").split():
            moved = self.cli(old, "MIGRATE", *map(str, new), "", "0", "5000", "KEYS", *keys)
            assert moved in ("OK", "NOKEY"), moved
        for place in all_of_them:
            self.cli(place, "CLUSTER", "SETSLOT", slot, "NODE", all_of_them[new][0])

    def failover(self):
        old = self.owner()
        self.kill(old)
        until(lambda: self.owner() not in (old, None))
        self.start_member(old)
        until(self.is_whole)

    def planned_failover(self, _number):
        primary = self.owner()
        replica = next(p for p in self.servers if f"master_port:{primary[1]}" in self.cli(p, "INFO", "replication").split())
        # A server stands for election only once in four times cluster-node-timeout.
        time.sleep(max(0, self.may_stand.get(replica, 0) - time.monotonic()))
        self.may_stand[replica] = time.monotonic() + 63
        assert self.cli(replica, "CLUSTER", "FAILOVER") == "OK"
        until(lambda: all(self.is_primary(p) == (p == replica) for p in (primary, replica)))
        until(lambda: self.owner() == replica)

    def upgrade(self):
        program, primaries = newer(), self.primaries()
        replicas = [place for place in self.servers if place not in primaries]
        for place in replicas:
            self.shut_down(place)
            self.start_member(place, program)
            until(self.is_whole)
        for place in replicas:
            self.cli(place, "CLUSTER", "FAILOVER")
            until(lambda: self.is_primary(place))
        for place in primaries:
            until(self.is_whole)
            self.shut_down(place)
            self.start_member(place, program)
        until(self.is_whole)


class Contenders:
    """Processes that want one lock, and a database that knows who had it when."""

    def __init__(self, programs, deployment, guard, folder):
        self.file = pathlib.Path(folder) / f"ledger-{guard}"
        self.command = [str(programs / "contender"), str(self.file), deployment.uri, str(MAX_TTL_MS), "1", "0", guard]
        self.variables = {**os.environ, **deployment.variables}
        self.processes = []

    def start(self, count):
        self.processes += [subprocess.Popen(self.command, env=self.variables, stdout=subprocess.DEVNULL)
                           for _ in range(count)]

    def end(self, count):
        ended, self.processes = self.processes[:count], self.processes[count:]
        for process in ended:
            process.terminate()
        return [process.wait(timeout=60) for process in ended]

    def ask(self, sql, *values):
        with contextlib.closing(sqlite3.connect(self.file, timeout=60)) as ledger:
            if not ledger.execute("SELECT count(*) FROM sqlite_master WHERE name = 'violations'").fetchone()[0]:
                return 0  # The first contender has not begun.
            return ledger.execute(sql, values).fetchone()[0]

    def grants(self, begin, end=1 << 62):
        return self.ask("SELECT count(*) FROM grants WHERE granted >= ? AND granted < ?", begin, end)

    def pause(self, begin, end):
        return self.ask("SELECT max(at - before) FROM (SELECT at, lag(at) OVER (ORDER BY at) AS before FROM"
                        " (SELECT granted AS at FROM grants WHERE granted >= ?1 AND granted < ?2"
                        " UNION ALL SELECT ?1 UNION ALL SELECT ?2))", begin, end) / 1e9

    def doubles(self, begin):
        return self.ask("SELECT count(*) FROM (SELECT granted, max(held_until) OVER (ORDER BY granted ROWS BETWEEN"
                        " UNBOUNDED PRECEDING AND 1 PRECEDING) AS held FROM grants WHERE held_until IS NOT NULL)"
                        " WHERE held > granted AND granted >= ?", begin)

    def violations(self):
        return self.ask("SELECT count(*) || ifnull(': ' || min(text), '') FROM violations")


class Jobs:
    """`quorumlock run` in a loop, and two long jobs."""

    def __init__(self, programs, deployment, folder, options):
        self.command = [str(programs / "quorumlock"), "--nodes", deployment.uri, "run"]
        self.variables = {**os.environ, **deployment.variables}
        self.end = pathlib.Path(folder) / "end"
        started = [pathlib.Path(folder) / f"long{i}" for i in (1, 2)]
        self.long = [subprocess.Popen(
            [*self.command, f"{{r0}}{file.name}", *options, "--", "sh", "-c",
             f'touch "{file}"; while [ ! -e "{self.end}" ]; do sleep 0.1; done'], env=self.variables) for file in started]
        until(lambda: all(file.exists() for file in started))
        self.running, self.done, self.failed = True, 0, 0
        self.thread = threading.Thread(target=self.loop)
        self.thread.start()

    def loop(self):
        while self.running:
            code = subprocess.run([*self.command, "{r0}job", "--ttl", "3s", "--wait", "2m", "--quiet", "--", "true"],
                                  env=self.variables, check=False).returncode
            self.done += code == 0
            self.failed += code != 0

    def stop(self):
        self.running = False
        self.thread.join()
        self.end.touch()
        return [process.wait(timeout=60) for process in self.long]


KINDS = {"sentinel": Sentinels, "cluster": Cluster, "endpoint": Endpoint}


class Trial:
    def __init__(self, kind, programs, event, count):
        self.kind, self.programs, self.event, self.count = kind, programs, event, count
        self.rows, self.wrong = [], []

    def run(self):
        with tempfile.TemporaryDirectory() as folder:
            deployment = None
            try:
                library = [str(self.programs / "libmoving_name.so")] if self.kind == "endpoint" else []
                deployment = KINDS[self.kind](folder, settings_for_cut_off() if self.event == "cut off" else (), *library)
                self.strike(deployment, self.event, folder)
            except (AssertionError, OSError, sqlite3.Error, subprocess.SubprocessError) as error:
                self.wrong.append(f"{self.kind}, {self.event}: {error!r}")
            finally:
                if deployment:
                    deployment.stop()
                    self.wrong += deployment.troubles() if self.wrong else []

    def strike(self, deployment, event, folder):
        act = {"failover": "failover", "cut off": "cut_off", "resharding": "reshard", "rolling upgrade": "upgrade"}
        contenders = {guard: Contenders(self.programs, deployment, guard, folder) for guard in ("auto", "strict")}
        # The page names this TTL for jobs that must outlast the failure of a primary.
        fails = event in ("failover", "cut off")
        jobs = Jobs(self.programs, deployment, folder, ("--ttl", "2m", "--max-ttl", "2m") if fails else ())
        codes = []
        try:
            for each in contenders.values():
                each.start(self.count)
            until(lambda: all(each.grants(0) > 20 for each in contenders.values()))
            start = now()
            time.sleep(2)
            struck = now()
            restore = getattr(deployment, act[event])()
            for each in contenders.values():
                each.start(self.count // 2)
            if restore:
                time.sleep(12)  # By now it refuses to write.
            over = now()
            until(lambda: all(each.grants(over) > 20 for each in contenders.values()))
            if restore:
                restore()
            time.sleep(2)
            end = now()
        finally:
            for each in contenders.values():
                codes += each.end(len(each.processes))
            long = jobs.stop()
        for guard, each in contenders.items():
            self.rows.append((self.kind, event, guard, each.grants(start, struck), each.grants(struck, over),
                              each.grants(over, end), each.pause(start, end), each.doubles(start)))
            self.expect(event, guard, each.violations() == "0", each.violations())
        self.expect(event, "strict", contenders["strict"].doubles(start) == 0, "two held at once")
        self.expect(event, "auto", not any(codes), f"contenders ended with {codes}")
        self.expect(event, "auto", not any(long), f"long jobs ended with {long}")
        self.expect(event, "auto", jobs.done > 0 and not jobs.failed, f"{jobs.failed} of the short jobs failed")

    def expect(self, event, guard, good, what):
        if not good:
            self.wrong.append(f"{self.kind}, {event}, {guard}: {what}")


class Holders:
    """Programs that note each hold in a file: short jobs of each command, and two candidates for leader."""
    JOB = 'a=$(date +%s%N); sleep 0.1; echo "$QUORUMLOCK_FENCE $a $(date +%s%N) $0" >> jobs'
    LEAD = 'echo "$QUORUMLOCK_FENCE" >> terms; exec sleep 86400'

    def __init__(self, commands, uri, folder):
        self.folder, self.running, self.failed = pathlib.Path(folder), True, []
        self.ahead = time.time_ns() - now()
        for name in "jobs", "terms":
            (self.folder / name).touch()
        self.leaders = [subprocess.Popen([commands["new"], "--nodes", uri, "lead", "{r0}lead", "-q", "--", "sh", "-c",
                                          self.LEAD], cwd=folder) for _ in range(2)]
        self.threads = [threading.Thread(target=self.loop, args=(*each, uri)) for each in commands.items()]
        for thread in self.threads:
            thread.start()

    def loop(self, version, command, uri):
        while self.running:
            ended = subprocess.run([command, "--nodes", uri, "run", "{r0}auto", "--ttl", "5s", "--wait", "1m", "-q", "--",
                                    "sh", "-c", self.JOB, version], cwd=self.folder, check=False, text=True, capture_output=True)
            if ended.returncode != 0:
                self.failed.append(f"{version}: exit code {ended.returncode}: {ended.stderr}")
            time.sleep(0.3)

    def holds(self):
        """(start, end, fencing token, version), on the clock of the contenders."""
        lines = [line.split() for line in (self.folder / "jobs").read_text().splitlines()]
        return [(int(start) - self.ahead, int(end) - self.ahead, int(fence), who) for fence, start, end, who in lines]

    def terms(self):
        return (self.folder / "terms").read_text().split()

    def stop(self):
        """Returns whether the leader still led, and the other candidate still waited."""
        self.running = False
        for thread in self.threads:
            thread.join()
        unchanged = len(self.terms()) == 1 and all(each.poll() is None for each in self.leaders)
        for each in self.leaders:
            each.terminate()
        for each in self.leaders:
            each.wait(timeout=60)
        return unchanged


class Planned:
    """Planned failovers, while programs that stay connected and programs that have just started want one lock."""
    rows = ()

    def __init__(self, kind, programs, count, old=None):
        self.kind, self.programs, self.count, self.wrong = kind, programs, count, []
        self.commands = {"new": programs / "quorumlock", **({"0.2.0": old} if old else {})}
        self.name = f"{kind}, {count} planned failovers{', with 0.2.0' if old else ''}"

    def run(self):
        with tempfile.TemporaryDirectory() as folder:
            deployment = None
            try:
                deployment = KINDS[self.kind](folder)
                self.strike(deployment, folder)
            except (AssertionError, OSError, sqlite3.Error, subprocess.SubprocessError) as error:
                self.wrong.append(f"{self.name}: {error!r}")
            finally:
                if deployment:
                    deployment.stop()
                    self.wrong += deployment.troubles() if self.wrong else []

    def strike(self, deployment, folder):
        contenders = Contenders(self.programs, deployment, "auto", folder)
        holders = Holders(self.commands, deployment.uri, folder)
        recipe = {"pause": True} if self.kind == "sentinel" and "0.2.0" in self.commands else {}

        def all_get_the_lock():
            since = now()
            until(lambda: contenders.grants(since) > 10 and
                  {who for start, _, _, who in holders.holds() if start > since} == set(self.commands))

        try:
            contenders.start(2)
            until(holders.terms)
            for number in range(self.count):
                until(deployment.is_whole)
                all_get_the_lock()
                deployment.planned_failover(number, **recipe)
                time.sleep(3)
                all_get_the_lock()
        finally:
            codes = contenders.end(len(contenders.processes))
            same_leader = holders.stop()
        with contextlib.closing(sqlite3.connect(contenders.file)) as ledger:
            held = ledger.execute("SELECT granted, held_until, fence FROM grants WHERE held_until IS NOT NULL").fetchall()
        holds = sorted(held + holders.holds())
        doubles = sum(after[0] < before[1] for before, after in itertools.pairwise(holds))
        smaller = sum(after[2] <= before[2] for before, after in itertools.pairwise(holds))
        result = (f"{self.name}: {len(holds)} holds, {doubles} with two holders, {smaller} with a smaller fencing token, "
                  f"{'the same leader' if same_leader else 'ANOTHER LEADER'}, {len(holders.failed)} jobs failed")
        print(result, flush=True)
        if doubles or smaller or not same_leader or holders.failed or any(codes):
            self.wrong += [f"{result}; contenders exited with {codes}", *holders.failed]


def planned_trials(kinds, programs, count, with_old):
    old = releases.command() if with_old else None
    trials = [Planned(kind, programs, count, old) for kind in kinds if kind != "endpoint"]
    # The recipe for 0.2.0 is another one.
    return trials + ([Planned("sentinel", programs, count)] if old and "sentinel" in kinds else [])


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("programs", type=pathlib.Path, metavar="BIN")
    parser.add_argument("--short", action="store_true")
    parser.add_argument("--planned", type=int, metavar="COUNT")
    parser.add_argument("--event", action="append", help="only this one")
    parser.add_argument("kinds", nargs="*", metavar="KIND", default=["sentinel", "cluster", "endpoint"])
    options = parser.parse_intermixed_args()
    programs = options.programs.resolve()
    trials = [Trial(kind, programs, event, 2 if options.short else 4)
              for kind in options.kinds for event in KINDS[kind].events
              if not options.planned and event in (options.event or [event])
              and (not options.short or (kind, event) == ("endpoint", "cut off"))]
    if not options.event:
        count = options.planned or (1 if options.short else 20)
        trials += planned_trials(options.kinds, programs, count, with_old=not options.short)
    threads = [threading.Thread(target=trial.run) for trial in trials]
    for trial, thread in zip(trials, threads):
        thread.start()
        if not options.short and isinstance(trial, Trial):
            thread.join()
    for thread in threads:
        thread.join()
    print("| servers | event | guard | locks before, during, after | longest pause | two holders |\n|---|---|---|---|---|---|")
    for trial in trials:
        for kind, event, guard, before, during, after, pause, doubles in trial.rows:
            print(f"| {kind} | {event} | *{guard}* | {before}, {during}, {after} | {pause:.1f} s | {doubles} |")
    wrong = [what for trial in trials for what in trial.wrong]
    print("\n".join(wrong))
    return 1 if wrong else 0


if __name__ == "__main__":
    sys.exit(main())
