"""Maintenance that loses no write, for one server, a cluster, Sentinel and a managed endpoint.

A set-up has lanes. The operations of one lane follow each other, and those of different lanes overlap.
"""

import contextlib
import random
import re
import subprocess
import threading
import time
from collections.abc import Callable, Iterator, Sequence
from pathlib import Path
from typing import Any, NamedTuple

from demands import QUARANTINES
from deployments import Cluster, Deployment, Place, Replicas, Sentinels, documented_failover
from project import COMMAND, until
from redis_servers import HOST, ReplyError, ask, free_port

NAMES = [f"{kind}-{letter}" for kind, letters in (("mutex", "abcd"), ("shared", "abc"), ("semaphore", "ab"), ("long", "abc"))
         for letter in letters]


class Lane(NamedTuple):
    #: The longest time between two operations.
    pause: float
    operations: Sequence[Callable[[random.Random], None]]


def now() -> int:
    """As the clients read it."""
    return time.clock_gettime_ns(time.CLOCK_BOOTTIME)


def lag_of(draw: random.Random) -> float:
    """A client replaces a connection that is paused for about a second."""
    return draw.choice([0, draw.uniform(0, 1), draw.uniform(1, 3), draw.uniform(1, 3)])


def as_text(reply: Any) -> str:
    """As redis-cli prints it into a pipe."""
    return "\n".join(map(as_text, reply)) if isinstance(reply, list) else "" if reply is None else str(reply)


class Maintained(Deployment):
    """The operations that all set-ups have."""
    servers: list[Place]
    sentinels: Sequence[Place] = ()
    #: What the servers call the command CLIENT.
    client_command = "CLIENT"
    #: For how many ms writes are paused before connections are killed.
    pauses: Sequence[int] = (0, 100)

    def __init__(self, folder: Path, events: Path) -> None:
        # With the default, each new replica waits for 5 s.
        super().__init__(folder, ("--repl-diskless-sync-delay", "0"))
        self.events = events
        self.busy: set[Place] = set()
        self.changed = threading.Condition()

    def lanes(self) -> list[Lane]:
        raise NotImplementedError

    def quarantine_left(self) -> float:
        return 0

    def chores(self) -> list[Lane]:
        return [Lane(10, [self.restart_a_replica]), Lane(4, [self.kill_clients]), Lane(8, [self.flush_scripts])]

    def cli(self, place: Place, *words: str) -> str:
        """Through the unix socket, because a process for each command would need more CPU than all clients."""
        if words[0] == "--cluster":
            return str(super().cli(place, *words))
        command = self.client_command if words[0] == "CLIENT" else words[0]
        try:
            return as_text(ask(str(self.folder / "{}-{}.sock".format(*place)), command, *words[1:])).strip()
        except ReplyError as error:
            return str(error)
        except (ConnectionError, FileNotFoundError):
            return ""

    def note(self, begin: int, kind: str, text: str, name: str = "-", token: str = "-") -> None:
        with self.events.open("a") as file:
            file.write(f"{begin} {now()} {kind} {name} {token} {text}\n")

    @contextlib.contextmanager
    def noted(self, kind: str, text: str) -> Iterator[None]:
        begin = now()
        try:
            yield
        finally:
            self.note(begin, kind, text)

    @contextlib.contextmanager
    def claim(self, *places: Place) -> Iterator[None]:
        """No other operation restarts these servers or changes their roles meanwhile."""
        with self.changed:
            self.changed.wait_for(lambda: self.busy.isdisjoint(places))
            self.busy.update(places)
        try:
            yield
        finally:
            with self.changed:
                self.busy.difference_update(places)
                self.changed.notify_all()

    def serving(self) -> list[Place]:
        """The primaries whose locks count."""
        return [place for place in list(self.servers) if self.is_primary(place)]

    def locks_on(self, primary: Place) -> Iterator[tuple[str, str]]:
        """Each key with each of its tokens."""
        for key in self.cli(primary, "KEYS", "[^q]*").splitlines():  # All other keys begin with "quorumlock:".
            value = self.cli(primary, "GET", key)
            if value.startswith("the-readers-"):
                value = self.cli(primary, "ZRANGEBYSCORE", f"quorumlock:readers:{{{key}}}", str(round(1000 * time.time())), "+inf")
            yield from ((key, token) for token in re.findall(r"(?m)^[0-9a-z]{32}\b", value))

    def run_end_quarantine(self, *options: str) -> subprocess.CompletedProcess[str]:
        return subprocess.run([COMMAND, "nodes", "--end-quarantine", "--nodes", self.uri, *options],
                              capture_output=True, text=True, check=False, timeout=120)

    def end_quarantine(self, begin: int, *options: str) -> None:
        """The manual's last step of a planned restart or failover, which began at `begin`."""
        ended = self.run_end_quarantine(*options)
        self.note(begin, "unended" if ended.returncode else "ended", " ".join((ended.stdout + ended.stderr).split()))

    def restart_a_replica(self, draw: random.Random) -> None:
        down = draw.uniform(0, 3)
        for place in draw.sample(self.servers, len(self.servers)):
            with self.claim(place):
                if self.is_in_sync(place):
                    with self.noted("operation", f"restart the replica {place} for {down:.1f} s"):
                        self.shut_down(place)
                        time.sleep(down)
                        self.start(place, self.file_of(place))
                        until(lambda place=place: self.is_in_sync(place))
                    return

    def kill_clients(self, draw: random.Random) -> None:
        """A short pause first lets requests be under way, as they are with more clients or a longer round trip."""
        pause, share = draw.choice(self.pauses), draw.choice([0.3, 1])
        victims = random.Random(draw.random())
        with self.noted("kill", f"kill {share:.0%} of the connections after a pause of {pause} ms"):
            for place in [*self.servers, *self.sentinels]:
                clients = [client for client in self.clients(place, self.is_a_program) if victims.random() < share]
                if pause and clients and place in self.servers:
                    self.cli(place, "CLIENT", "PAUSE", str(pause), "WRITE")
                    time.sleep(0.7 * pause / 1000)
                for client in clients:
                    self.cli(place, "CLIENT", "KILL", "ID", client)

    def is_a_program(self, client: dict[str, str]) -> bool:
        return client.get("name", "").startswith("quorumlock")

    def flush_scripts(self, _draw: random.Random) -> None:
        with self.noted("operation", "flush the scripts"):
            for place in list(self.servers):
                self.cli(place, "SCRIPT", "FLUSH")

    def let_lag(self, replica: Place, seconds: float) -> None:
        """A failover then pauses the primary's writes for that long."""
        self.cli(replica, "CLIENT", "PAUSE", str(round(1000 * seconds)), "WRITE")
        time.sleep(0.2)

    def follow(self, rows: Sequence[Any], old: Place, new: Place) -> bool:
        """Returns false if the servers have given the failover up, as they do on a busy machine."""
        (where, commands, _), *rest = rows
        self.fail_over([(where, commands, "")], old, lambda: new)
        # Either kind of failover has 5 s to begin.
        too_late = time.monotonic() + 10
        until(lambda: self.is_primary(new) or time.monotonic() > too_late and self.is_primary(old))
        if not self.is_primary(new):
            return False
        self.fail_over([(where, [], rows[0][2]), *rest], old, lambda: new)
        return True


class MaintainedServer(Maintained):
    """It saves its data when it is stopped, as it does by default."""

    def set_up(self) -> None:
        self.servers = [(HOST, free_port())]
        self.start_server(self.servers[0])
        self.uri = "redis://{}:{}".format(*self.servers[0])

    def lanes(self) -> list[Lane]:
        return [Lane(10, [self.restart_the_server]), *self.chores()]

    def restart_the_server(self, draw: random.Random) -> None:
        [place], down, begin = self.servers, draw.uniform(0, 3), now()
        with self.noted("outage", f"restart the server for {down:.1f} s"):
            self.shut_down(place)
            time.sleep(down)
            self.start(place, self.file_of(place))
        self.end_quarantine(begin)


class MaintainedSentinels(Maintained, Sentinels):
    def set_up(self) -> None:
        # A ping of the paused primary would force a full resynchronization, after which the command ends no quarantine.
        self.options = (*self.options, "--repl-ping-replica-period", "3600", "--repl-timeout", "7200")
        super().set_up()

    def lanes(self) -> list[Lane]:
        return [Lane(8, [self.switch]), *self.chores()]

    def is_whole(self) -> bool:
        time.sleep(0.3)  # It takes up to 10 s, and each look needs many commands.
        return bool(super().is_whole())

    def serving(self) -> list[Place]:
        primaries = super().serving()
        return primaries if len(primaries) == 1 else []

    def switch(self, draw: random.Random) -> None:
        sentinel = draw.randrange(len(self.sentinels))
        with self.claim(*self.servers):
            until(self.is_whole)
            old, begin = self.primary(), now()
            with self.noted("outage", f"Sentinel {self.sentinels[sentinel]} replaces {old}"):
                self.planned_failover(sentinel, pause=True)
            until(lambda: self.is_in_sync(old))
            self.end_quarantine(begin)
            # Sentinel rewrites the file of the other replica only now.
            until(self.is_whole)


class MaintainedEndpoint(Maintained, Replicas):
    """A primary and two replicas. The primary also listens on HOST, which is the only address that clients know."""

    def hide_client(self) -> None:
        """As Memorystore does."""
        self.note(now(), "hidden", "")
        self.client_command = "PROVIDER-CLIENT"
        # A request without a reply excuses the failed closes of the next minute, so it must be rare.
        self.pauses = (0,)
        self.options = (*self.options, "--rename-command", "CLIENT", self.client_command)

    def set_up(self) -> None:
        port = free_port()
        self.servers = [(f"127.0.0.{i}", port) for i in (2, 3, 4)]
        self.start_server(self.servers[0])
        for place in self.servers[1:]:
            self.start_replica(place, self.servers[0])
        self.now_at = self.servers[0]
        self.lead_to(self.now_at)
        self.uri = f"redis://{HOST}:{port}"

    def lanes(self) -> list[Lane]:
        return [Lane(14, [self.switch, self.switch, self.switch, self.retire]), *self.chores()]

    def serving(self) -> list[Place]:
        place = self.now_at
        return [place] if self.is_primary(place) else []

    def is_a_program(self, client: dict[str, str]) -> bool:
        return client.get("laddr") == f"{HOST}:{self.now_at[1]}"

    def lead_to(self, place: Place) -> None:
        """The connections to the former primary stay open."""
        self.must(self.now_at, "CONFIG", "SET", "bind", self.now_at[0])
        self.must(place, "CONFIG", "SET", "bind", f"{place[0]} {HOST}")
        self.now_at = place

    def successor(self, draw: random.Random) -> Place:
        replicas = [place for place in self.servers if place != self.now_at]
        until(lambda: all(map(self.is_in_sync, replicas)))
        return draw.choice(replicas)

    def switch(self, draw: random.Random) -> None:
        lag, late, keeps = lag_of(draw), draw.uniform(0, 5), draw.random() < 0.5
        with self.claim(*self.servers):
            old, new = self.now_at, self.successor(draw)
            self.let_lag(new, lag)
            begin = now()
            with self.noted("outage", f"{new} replaces {old} with a lag of {lag:.1f} s, and the address moves {late:.1f} s late, "
                                      f"{'with' if keeps else 'without'} its old connections"):
                if not self.follow(documented_failover("neither"), old, new):
                    return
                time.sleep(late)
                self.lead_to(new)
                if not keeps:
                    self.cli(old, "CLIENT", "KILL", "LADDR", f"{HOST}:{old[1]}")
            self.end_quarantine(begin)

    def retire(self, draw: random.Random) -> None:
        """The former primary loses its replicas and keeps its role and its connections, so it replies NOREPLICAS."""
        late, stays = draw.uniform(0, 5), draw.uniform(5, 25)
        with self.claim(*self.servers):
            old, new = self.now_at, self.successor(draw)
            [other] = set(self.servers) - {old, new}
            begin = now()
            with self.noted("outage", f"{new} replaces {old}, which stays a primary for {stays:.1f} s, and the address moves {late:.1f} s late"):
                self.must(old, "CONFIG", "SET", "min-replicas-to-write", "3")
                written = self.offset(old)
                until(lambda: self.offset(new) >= written)
                self.must(new, "REPLICAOF", "NO", "ONE")
                self.must(other, "REPLICAOF", *map(str, new))
                time.sleep(late)
                self.lead_to(new)
            self.end_quarantine(begin, "--skip-former-primary")
            time.sleep(stays)
            self.must(old, "REPLICAOF", *map(str, new))
            self.must(old, "CONFIG", "SET", "min-replicas-to-write", "0")
            for place in self.servers:
                self.must(place, "CONFIG", "REWRITE")
            until(lambda: self.is_in_sync(old))


class MaintainedCluster(Maintained, Cluster):
    """Slots stay open while the lane of failovers runs, so only the manual's check keeps the two apart."""

    def set_up(self) -> None:
        super().set_up()
        self.slots = sorted({int(self.cli(self.servers[0], "CLUSTER", "KEYSLOT", name)) for name in NAMES})
        self.added: list[Place] = []
        self.topology = threading.Lock()
        [(_, [self.check], _), *self.procedure] = documented_failover("Cluster")

    def lanes(self) -> list[Lane]:
        return [Lane(12, [self.switch]), Lane(4, [self.move_some, self.move_some, self.move_some, self.add_or_remove_a_shard]),
                *self.chores()]

    def is_whole(self) -> bool:
        return all("cluster_state:ok" in self.cli(place, "CLUSTER", "INFO") and (self.is_primary(place) or self.is_in_sync(place))
                   for place in self.servers)

    @contextlib.contextmanager
    def checked(self) -> Iterator[None]:
        """Waits until the manual's check passes. No slot is opened, and no other failover begins, until the end."""
        for _ in range(120):
            with self.topology:
                if self.succeeds(self.check, self.serving()[0]):
                    yield
                    return
            time.sleep(1)
        raise TimeoutError(f"{self.check} keeps failing")

    def slots_of(self, primary: Place) -> list[int]:
        """Of those that have locks."""
        own = next(line for line in self.cli(primary, "CLUSTER", "NODES").splitlines() if "myself" in line)
        ranges = [[int(number) for number in word.split("-")] for word in own.split()[8:] if word[0] != "["]
        return [slot for slot in self.slots if any(each[0] <= slot <= each[-1] for each in ranges)]

    def primaries(self) -> dict[Place, Any]:
        return dict.fromkeys(self.serving())

    def switch(self, draw: random.Random) -> None:
        lag, order = lag_of(draw), random.Random(draw.random())
        with self.checked():
            self.end_the_quarantine_of_a_move()
            for new in order.sample(self.servers, len(self.servers)):
                found = re.search(r"master_port:(\d+)", self.cli(new, "INFO", "replication"))
                # A server stands for election only once in four times cluster-node-timeout.
                if not found or time.monotonic() < self.may_stand.get(new, 0) or not self.slots_of(old := (HOST, int(found[1]))):
                    continue
                # A shard that has given its last slot away joins another, but must remain removable.
                if new in self.added and old not in self.added:
                    continue
                with self.claim(old, new):
                    until(lambda new=new: self.is_in_sync(new) and self.knows_a_replica(new))
                    self.let_lag(new, lag)
                    begin = now()
                    with self.noted("outage", f"{new} replaces {old} with a lag of {lag:.1f} s"):
                        has_changed = self.follow(self.procedure, old, new)
                    if has_changed:
                        self.end_quarantine(begin)
                    self.may_stand[new] = time.monotonic() + 63
                return

    def knows_a_replica(self, replica: Place) -> bool:
        """A primary votes only for a server that it knows as a replica."""
        return all(re.search(rf":{replica[1]}@\S+ slave ", self.cli(place, "CLUSTER", "NODES")) for place in self.serving())

    def move_some(self, draw: random.Random) -> None:
        self.move(draw.sample(self.slots, draw.randint(1, 4)), random.Random(draw.random()))

    def move(self, slots: Sequence[int], draw: random.Random, to: Place | None = None) -> None:
        pace = draw.choice([0, 0.05, 0.3])
        with self.checked():
            begin, primaries = now(), self.serving()
            owners = {slot: place for place in primaries for slot in self.slots_of(place)}
            # A primary becomes a replica when it gives its last slot away, and would lose what it is importing.
            avoid = {owners[slot] for slot in slots}.intersection(self.added)
            moves = [(slot, owners[slot], to or draw.choice([place for place in primaries if place not in (owners[slot], *avoid)]))
                     for slot in slots]
            for move in moves:
                self.open_slot(*move)
        for move in moves:
            while self.move_keys(*move, draw.choice([1, 10])):
                time.sleep(draw.uniform(0, pace))
            time.sleep(draw.uniform(0, pace))
            self.close_slot(*move)
        self.note(begin, "operation", "move " + ", ".join(f"slot {slot} from {old[1]} to {new[1]}" for slot, old, new in moves))
        with self.topology:
            self.end_the_quarantine_of_a_move()
            self.note(begin, "moved", "")

    def end_the_quarantine_of_a_move(self) -> None:
        """As the manual advises. The command refuses if a running program has ended it meanwhile."""
        marks = [self.cli(place, "GET", key).split() for place in self.serving()
                 for key in self.cli(place, "KEYS", f"quorumlock:restarts:mark*{self.cli(place, 'CLUSTER', 'MYID')}*").split()]
        if any(words[2:3] == ["failover"] and int(words[3]) / 1000 > time.time() - QUARANTINES["promoted"] and
               not any(word.startswith("ended=") for word in words) for words in marks):
            self.run_end_quarantine("--skip-former-primary")

    def add_or_remove_a_shard(self, draw: random.Random) -> None:
        (self.remove_the_shard if self.added else self.add_a_shard)(random.Random(draw.random()))

    def add_a_shard(self, draw: random.Random) -> None:
        primary, replica = self.added = [(HOST, free_port(with_bus=True)) for _ in range(2)]
        with self.checked(), self.noted("operation", f"add the shard {self.added}"):
            for place in self.added:
                self.start_member(place)
                for member in self.serving():
                    self.must(place, "CLUSTER", "MEET", *map(str, member))
            self.must(replica, "CLUSTER", "MEET", *map(str, primary))
            until(lambda: self.cli(replica, "CLUSTER", "REPLICATE", self.cli(primary, "CLUSTER", "MYID")) == "OK")
            until(lambda: self.is_in_sync(replica) and "cluster_state:ok" in self.cli(primary, "CLUSTER", "INFO"))
            until(lambda: all(self.cli(primary, "CLUSTER", "MYID") in self.cli(place, "CLUSTER", "NODES") for place in self.servers))
            self.servers = [*self.servers, *self.added]
        self.move(draw.sample(self.slots, 3), draw, to=primary)

    def remove_the_shard(self, draw: random.Random) -> None:
        with self.checked():
            slots = [slot for place in self.added if self.is_primary(place) for slot in self.slots_of(place)]
        self.move(slots, draw)
        with self.checked(), self.claim(*self.servers), self.noted("operation", f"remove the shard {self.added}"):
            self.servers = [place for place in self.servers if place not in self.added]
            for place in sorted(self.added, key=self.is_primary):
                name = self.cli(place, "CLUSTER", "MYID")
                self.shut_down(place)
                for member in self.servers:
                    self.cli(member, "CLUSTER", "FORGET", name)
        self.added = []


SET_UPS: dict[str, type[Maintained]] = {
    "server": MaintainedServer, "cluster": MaintainedCluster, "sentinel": MaintainedSentinels, "endpoint": MaintainedEndpoint}
