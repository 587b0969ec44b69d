"""Real Sentinels, a cluster and a name that moves, with the operations that fail them over."""
import contextlib
import itertools
import os
import pathlib
import re
import shutil
import signal
import subprocess
import tempfile
import time

import other_servers
from project import BIN, COMMAND, ROOT, output_of, until
from redis_servers import HOST, Server, free_port

OLD = "redis-server"
Place = tuple[str, int]
ADMIN = "admin on nopass ~* &* +@all".split()
#: CLIENT PAUSE does not stop a primary's pings. One during a Sentinel's failover looks like a lost write to --end-quarantine.
NO_PINGS = ("--repl-ping-replica-period", "3600", "--repl-timeout", "7200")


def newer():
    """The server that a rolling upgrade brings."""
    return str(other_servers.folder_of("redis-8.8") / "redis-server") if shutil.which("micromamba") else OLD


def documented_upgrade() -> str:
    return (ROOT / "docs/operations/replication.md").read_text().partition("## Rolling upgrades")[2]


def documented_failover(set_up):
    """The rows of the manual's table, as (where, commands, what to wait for)."""
    rows = re.search(rf"(?m)^\| {set_up} \|.*(\n\| \|.*)*", documented_upgrade())[0].splitlines()
    cells = [[cell.strip() for cell in row.split("|")[2:5]] for row in rows]
    return [(where, re.findall("`(.*?)`", commands), wait) for where, commands, wait in cells]


@contextlib.contextmanager
def running(kind, options=()):
    """Yields Sentinels, a Cluster or an Endpoint. After a failure, it prints what the servers logged."""
    with tempfile.TemporaryDirectory() as folder:
        deployment = kind(folder, options)
        try:
            deployment.set_up()
            yield deployment
        except BaseException:
            print(*deployment.troubles(), sep="\n")
            raise
        finally:
            deployment.stop()


class Deployment:
    """Servers by their address. Clients come as the default user, and this script as admin."""
    variables = {}
    uri: str

    def __init__(self, folder, options=()):
        self.options = options
        self.folder = pathlib.Path(folder)
        self.processes = {}
        self.used_places = set()

    def start(self, place, *options, program=OLD):
        """Only the first server in a place is spared the probation."""
        host, port = place
        self.processes[place] = Server(*options, host=host, port=port, program=program, directory=self.folder,
                                       probation=place in self.used_places).process
        self.used_places.add(place)

    def start_server(self, place, *options, program=OLD):
        # Loopback connections come from HOST, whichever address a server has.
        own_address = ("--replica-announce-ip", place[0]) if place[0] != HOST else ()
        words = (*own_address, "--dbfilename", f"{place[0]}-{place[1]}.rdb", "--user", *ADMIN, *self.options, *options)
        self.file_of(place).write_text("".join(" " + (str(word) or '""') for word in words).replace(" --", "\n") + "\n")
        self.start(place, self.file_of(place), program=program)

    def file_of(self, place):
        return self.folder / f"{place[0]}-{place[1]}.conf"

    def restart(self, place, program=OLD):
        """With the role that its file gives it."""
        self.shut_down(place)
        self.start(place, self.file_of(place), program=program)

    def is_in_sync(self, place):
        return "master_link_status:up" in self.cli(place, "INFO", "replication")

    def offset(self, place):
        return int(re.search(r"master_repl_offset:(\d+)", self.cli(place, "INFO", "replication"))[1])

    def after_step(self, old):
        """A test may look at the servers between the steps of a failover."""

    def fail_over(self, rows, old, new, sentinel=None):
        """Carries out rows of documented_failover(). `new` returns the new primary."""
        places = {"the old primary": [old], "a Sentinel": [sentinel], "a replica of each primary": [new()],
                  "the other replicas": [p for p in self.servers if p not in (old, new())], "every server": self.servers}
        waits = {"": lambda: True, "it names the new primary": lambda: new() != old,
                 "the replicas have caught up": lambda: self.offset(old) <= min(map(self.offset, self.servers)),
                 "the roles have changed": lambda: self.is_primary(new()) and self.is_in_sync(old)}
        for where, commands, wait in rows:
            if where == "any machine":
                until(lambda commands=commands: all(self.succeeds(command, old) for command in commands))
                continue
            for place, command in itertools.product(places[where], commands):
                words = command.replace("NAME", "main").replace("HOST PORT", "{} {}".format(*new())).split()
                # A server refuses a failover until it has heard from its restarted replicas.
                until(lambda place=place, words=words: self.cli(place, *words).startswith("OK"))
            until(waits[wait])
            self.after_step(old)

    def succeeds(self, command: str, place: Place) -> bool:
        """Runs a shell command of the manual, in which HOST:PORT is any server."""
        words = command.replace("HOST:PORT", "{}:{}".format(*place)).split()
        return subprocess.run(words, capture_output=True, check=False, timeout=60).returncode == 0

    def lead_to(self, place):
        """Moves the name or the proxy, if there is one."""

    def finish_failover(self, old: Place) -> None:
        """The manual's last step, which ends the new primary's quarantine."""
        until(lambda: self.is_in_sync(old))
        words = re.findall(r"`quorumlock ([^`]*--end-quarantine[^`]*)`", documented_upgrade())[0].split()
        output_of(COMMAND, *words, env={**os.environ, **self.variables, "QUORUMLOCK_NODES": self.uri})

    def upgrade_around(self, old, fail_over, program):
        """The manual's rolling upgrade."""
        for place in self.servers:
            if place != old:
                self.restart(place, program)
                until(lambda place=place: self.is_in_sync(place))
        fail_over()
        self.finish_failover(old)
        self.restart(old, program)
        assert not self.is_primary(old), "the old primary is back as a second one"
        until(lambda: self.is_in_sync(old))

    def start_replica(self, place, primary, program=OLD):
        self.start_server(place, "--replicaof", f"{primary[0]} {primary[1]}", program=program)
        until(lambda: "master_link_status:up" in self.cli(place, "INFO", "replication"))

    def cli(self, place, *words):
        return subprocess.run(["redis-cli", "-h", place[0], "-p", str(place[1]), "--user", "admin", "--pass", "any",
                               "--no-auth-warning", *words], capture_output=True, text=True, check=False,
                              timeout=60).stdout.strip()

    def must(self, place: Place, *words: str) -> None:
        reply = self.cli(place, *words)
        assert reply.startswith("OK"), f"{' '.join(words)} on {place}: {reply}"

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
        frozen = (place[0], free_port())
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

    def set_up(self):
        ports = [free_port() for _ in range(6)]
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
        # A Sentinel that has learned of the frozen replica would wait for it, and leave the new primary without the other.
        for place in self.sentinels:
            assert self.cli(place, "SENTINEL", "SET", "main", "parallel-syncs", "2") == "OK"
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
        """Without `pause`, the old primary accepts writes until Sentinel demotes it."""
        old = self.primary()
        rows = [row for row in documented_failover("Sentinel") if pause or row[0] == "a Sentinel"]
        self.fail_over(rows, old, lambda: self.primary(number % 3), self.sentinels[number % 3])
        self.lead_to(self.primary(number % 3))
        until(lambda: all(self.primary(each) != old for each in range(3)))

    def upgrade(self, program=None):
        self.upgrade_around(self.primary(), lambda: until(self.is_whole) and self.planned_failover(0, pause=True), program or newer())


class Replicas(Deployment):
    """A primary and two replicas, which clients know as a list of endpoints."""

    def set_up(self):
        self.servers = [(HOST, free_port()) for _ in range(3)]
        self.start_server(self.servers[0])
        for place in self.servers[1:]:
            self.start_replica(place, self.servers[0])
        self.uri = "redis+auto://" + ",".join(f"{HOST}:{p}" for _, p in self.servers)

    def primary(self):
        return next(filter(self.is_primary, self.servers))

    def planned_failover(self, _number):
        old = self.primary()
        new = next(place for place in self.servers if place != old)
        self.fail_over(documented_failover("neither"), old, lambda: new)
        self.lead_to(new)

    def upgrade(self, program=None):
        self.upgrade_around(self.primary(), lambda: self.planned_failover(0), program or newer())


class Endpoint(Replicas):
    """A name that a provider moves from a primary to one of its two replicas. Clients may do little."""
    events = ("failover", "cut off", "rolling upgrade")

    def set_up(self):
        self.options = (*self.options, "--user", *"default on nopass ~* &* +@all -config -client|kill".split())
        port = free_port()
        self.servers = [(f"127.0.0.{i}", port) for i in (2, 3, 4)]
        self.start_server(self.servers[0])
        for place in self.servers[1:]:
            self.start_replica(place, self.servers[0])
        self.name = self.folder / "name"
        self.lead_to(self.servers[0])
        # The address sanitizer would refuse to come after this library.
        self.variables = {"LD_LIBRARY_PATH": str(BIN), "LD_PRELOAD": "libmoving_name.so", "MOVING_NAME": str(self.name),
                          "ASAN_OPTIONS": "verify_asan_link_order=0"}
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


class Cluster(Deployment):
    """Three primaries with a replica each."""
    events = ("resharding", "failover", "rolling upgrade")
    name = "{r0}"

    def set_up(self):
        self.may_stand = {}
        self.servers = [(HOST, free_port(with_bus=True)) for _ in range(6)]
        for place in self.servers:
            self.start_member(place)
        until(lambda: all(self.cli(p, "PING") == "PONG" for p in self.servers))
        made = self.cli(self.servers[0], "--cluster", "create", *(f"{HOST}:{p}" for _, p in self.servers),
                        "--cluster-replicas", "1", "--cluster-yes")
        assert "All 16384 slots covered" in made, made
        until(self.is_whole)
        until(self.agrees_on_roles)
        self.uri = "redis+cluster://" + ",".join(f"{HOST}:{p}" for _, p in self.servers[:3])

    def start_member(self, place, program=OLD):
        self.start_server(place, "--cluster-enabled", "yes", "--cluster-config-file", f"{place[1]}.nodes", program=program)

    def is_whole(self):
        replicas = [p for p in self.servers if "master_link_status:up" in self.cli(p, "INFO", "replication")]
        return len(replicas) == 3 and all("cluster_state:ok" in self.cli(p, "CLUSTER", "INFO") for p in self.servers)

    def agrees_on_roles(self):
        """For a few seconds after the start or a failover, some members still take a replica for a primary."""
        return all(self.cli(p, "CLUSTER", "NODES").count("master") == 3 for p in self.processes)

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
        until(self.agrees_on_roles)
        slot, old = self.slot(), self.owner()
        new = next(place for place in self.primaries() if place != old)
        self.open_slot(slot, old, new)
        time.sleep(0.5)
        while self.move_keys(slot, old, new, 10):
            pass
        self.close_slot(slot, old, new)

    def set_slot(self, place: Place, slot: int, state: str, other: Place) -> str:
        """Valkey refuses this while a replica of that server is restarting or lags."""
        words = ("CLUSTER", "SETSLOT", str(slot), state, self.cli(other, "CLUSTER", "MYID"))

        def attempt() -> str:
            reply = self.cli(place, *words)
            if not reply.startswith("NOREPLICAS"):
                return reply
            # The replica replays the refused command. If the move ended without it, the slot would stay open there.
            until(self.is_whole)
            return ""

        return until(attempt)

    def open_slot(self, slot: int, old: Place, new: Place) -> None:
        assert self.set_slot(new, slot, "IMPORTING", old) == "OK"
        assert self.set_slot(old, slot, "MIGRATING", new) == "OK"

    def move_keys(self, slot: int, old: Place, new: Place, count: int) -> bool:
        """Returns false if no key was left."""
        keys = self.cli(old, "CLUSTER", "GETKEYSINSLOT", str(slot), str(count)).split()
        if keys:
            moved = self.cli(old, "MIGRATE", *map(str, new), "", "0", "50000", "KEYS", *keys)
            assert moved in ("OK", "NOKEY"), moved
        return bool(keys)

    def epoch(self, place: Place, kind: str) -> int:
        return int(self.cli(place, "CLUSTER", "INFO").split(f"cluster_{kind}_epoch:")[1].split()[0])

    def close_slot(self, slot: int, old: Place, new: Place) -> None:
        """The receiver comes first, so that the slot always has an owner."""
        # A receiver that has not heard of the sender's last epoch keeps a smaller one. It then loses the slot again, and deletes its keys.
        # Of two equal epochs, the cluster may raise the sender's, with the same result.
        until(lambda: self.epoch(new, "current") >= self.epoch(old, "my") != self.epoch(new, "my"))
        assert self.set_slot(new, slot, "NODE", new) == "OK"
        for place in dict.fromkeys([old, *self.primaries()]):
            self.set_slot(place, slot, "NODE", new)  # A primary that has lost its last slot refuses, as a replica.

    def failover(self):
        old = self.owner()
        self.kill(old)
        until(lambda: self.owner() not in (old, None))
        self.start_member(old)
        until(self.is_whole)

    def planned_failover(self, _number):
        replica = self.replace(self.owner())
        until(lambda: self.owner() == replica)

    def replica_of(self, primary: Place) -> Place:
        return next(p for p in self.servers if f"master_port:{primary[1]}" in self.cli(p, "INFO", "replication").split())

    def replace(self, primary):
        replica = self.replica_of(primary)
        # A server stands for election only once in four times cluster-node-timeout.
        time.sleep(max(0, self.may_stand.get(replica, 0) - time.monotonic()))
        self.may_stand[replica] = time.monotonic() + 63
        self.fail_over(documented_failover("Cluster"), primary, lambda: replica)
        return replica

    def upgrade(self):
        program, primaries = newer(), self.primaries()
        replicas = [place for place in self.servers if place not in primaries]
        for place in replicas:
            self.shut_down(place)
            self.start_member(place, program)
            until(self.is_whole)
        for place in primaries:
            self.replace(place)
            self.finish_failover(place)
        for place in primaries:
            until(self.is_whole)
            self.shut_down(place)
            self.start_member(place, program)
        until(self.is_whole)
