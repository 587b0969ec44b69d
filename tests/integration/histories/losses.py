"""Faults that lose writes, for each set-up: a crash and a restart that is empty or from an old snapshot, and a failover to a replica that lags.

Programs may be paused meanwhile, so that a new one is the first to reach the server. No fault is one of the manual's ways to two holders.
"""

import contextlib
import random
import time
from collections.abc import Callable, Iterator, Sequence
from contextlib import AbstractContextManager
from pathlib import Path

import demands
from deployments import Place
from maintenance import NAMES, Lane, Maintained, MaintainedCluster, MaintainedEndpoint, MaintainedSentinels, MaintainedServer, now
from project import until

#: Pauses the running programs, and ends with a new one. If the second argument is true, one of them keeps running.
PausePrograms = Callable[[random.Random, bool], AbstractContextManager[None]]
#: The manual's value for a failover that locks with the default TTL survive, in ms.
SHORT_TIMEOUT = "5000"


class Lossy(Maintained):
    """The faults that all set-ups have."""
    pause_programs: PausePrograms
    quarantine_end = 0.0

    def lanes(self) -> list[Lane]:
        return [Lane(5, self.faults()), *self.chores()]

    def quarantine_left(self) -> float:
        """And the time in which the programs would show a quarantine that lasts too long."""
        return max(self.quarantine_end + 2 * demands.RECOVERY - time.monotonic(), 0)

    def faults(self) -> list[Callable[[random.Random], None]]:
        return [self.restart_empty, self.restart_from_a_snapshot, self.promote_a_lagging_replica, self.promote_a_lagging_replica]

    def victim(self, _draw: random.Random) -> Place:
        return until(self.serving)[0]

    def names_on(self, _primary: Place) -> Sequence[str]:
        return NAMES

    def replicas_of(self, primary: Place) -> list[Place]:
        return [place for place in self.servers if place != primary]

    def reopen(self, primary: Place) -> None:
        """Returns when clients can use a primary that has restarted."""

    def replace_crashed(self, old: Place, draw: random.Random) -> None:
        """Returns when clients can use the successor."""
        raise NotImplementedError

    def rejoin(self, old: Place) -> None:
        self.start_replica(old, until(self.serving)[0])

    def data_of(self, place: Place) -> Path:
        return self.folder / "{}-{}.rdb".format(*place)

    @contextlib.contextmanager
    def fault(self, draw: random.Random) -> Iterator[Place]:
        """Yields a primary that is in use. Most faults wait for the end of their quarantine, and the others get the next one on top."""
        with self.claim(*self.servers):
            primary = self.victim(draw)
            replicas = self.replicas_of(primary)
            until(lambda: self.cli(primary, "KEYS", "quorumlock:restarts:mark*") and all(map(self.is_in_sync, replicas)))
            yield primary
            until(lambda: sum(map(self.is_in_sync, [primary, *replicas])) == len(replicas))
        # A restart within 15 s of a promotion would count as a failover.
        time.sleep(16 if draw.random() < 0.25 else self.quarantine_left())

    @contextlib.contextmanager
    def standstill(self, primary: Place) -> Iterator[None]:
        """Notes the locks of the state to which the fault will go back."""
        with self.noted("stall", str(primary)):
            self.must(primary, "CLIENT", "PAUSE", "60000", "WRITE")
            begin = now()
            for key, token in self.locks_on(primary):
                self.note(begin, "saved", str(primary), key, token)
            yield
            self.must(primary, "CLIENT", "UNPAUSE")

    @contextlib.contextmanager
    def crashed(self, primary: Place, kind: str, text: str, draw: random.Random, needs_a_witness: bool = False) -> Iterator[None]:
        """The block brings a primary back."""
        names, pauses = ",".join(self.names_on(primary)), draw.random() < 0.6
        text += ", while programs are paused" if pauses else ""
        with self.pause_programs(draw, needs_a_witness) if pauses else contextlib.nullcontext(), self.noted("outage", text):
            self.kill(primary)
            begin = now()
            yield
        self.note(begin, kind, text, names)
        self.quarantine_end = max(self.quarantine_end, time.monotonic() + demands.QUARANTINES[kind])

    def restart_empty(self, draw: random.Random) -> None:
        """Only a running program can tell an empty server from a new one."""
        down = draw.uniform(0, 2)
        with self.fault(draw) as primary, self.crashed(primary, "restarted", f"{primary} restarts empty", draw, needs_a_witness=True):
            self.data_of(primary).unlink(missing_ok=True)
            self.start_again(primary, down)

    def restart_from_a_snapshot(self, draw: random.Random) -> None:
        age, down = draw.uniform(0.3, 5), draw.uniform(0, 2)
        with self.fault(draw) as primary:
            with self.standstill(primary):
                until(lambda: self.cli(primary, "SAVE") == "OK")  # It may be saving in the background.
                snapshot = self.data_of(primary).read_bytes()
            time.sleep(age)
            with self.crashed(primary, "restarted", f"{primary} restarts from a snapshot that is {age:.1f} s old", draw):
                self.data_of(primary).write_bytes(snapshot)
                self.start_again(primary, down)

    def start_again(self, primary: Place, down: float) -> None:
        time.sleep(down)
        self.start(primary, self.file_of(primary))
        self.reopen(primary)

    def promote_a_lagging_replica(self, draw: random.Random) -> None:
        lag = draw.uniform(0.3, 3)
        with self.fault(draw) as old:
            replicas = self.replicas_of(old)
            with self.standstill(old):
                until(lambda: self.offset(old) <= min(map(self.offset, replicas)))
                for place in replicas:
                    self.must(place, "CONFIG", "SET", "masterauth", "wrong")
                    self.must(place, "CONFIG", "SET", "masteruser", "nobody")
                    self.cli(place, "CLIENT", "KILL", "TYPE", "master")
            time.sleep(lag)
            with self.crashed(old, "promoted", f"{old} crashes, and its successor lacks the last {lag:.1f} s", draw):
                for place in replicas:
                    self.must(place, "CONFIG", "SET", "masteruser", "")
                    self.must(place, "CONFIG", "SET", "masterauth", "")
                self.replace_crashed(old, draw)
            self.data_of(old).unlink(missing_ok=True)
            self.rejoin(old)


class LossyServer(Lossy, MaintainedServer):
    def faults(self) -> list[Callable[[random.Random], None]]:
        return [self.restart_empty, self.restart_from_a_snapshot]


class LossySentinels(Lossy, MaintainedSentinels):
    def tell_sentinels(self, option: str, value: str) -> None:
        for place in self.sentinels:
            self.must(place, "SENTINEL", "SET", "main", option, value)

    def victim(self, _draw: random.Random) -> Place:
        until(self.is_whole)
        return self.primary()

    def replace_crashed(self, old: Place, _draw: random.Random) -> None:
        # After a split vote, Sentinels wait for twice this time.
        self.tell_sentinels("failover-timeout", "10000")
        self.tell_sentinels("down-after-milliseconds", SHORT_TIMEOUT)
        self.until_moved_from(old)
        until(lambda: all(self.primary(each) != old for each in range(3)))
        self.tell_sentinels("down-after-milliseconds", "30000")


class LossyEndpoint(Lossy, MaintainedEndpoint):
    def reopen(self, primary: Place) -> None:
        self.lead_to(primary)

    def replace_crashed(self, old: Place, draw: random.Random) -> None:
        time.sleep(draw.uniform(0, 3))
        new, other = draw.sample(self.replicas_of(old), 2)
        self.must(new, "REPLICAOF", "NO", "ONE")
        self.must(other, "REPLICAOF", *map(str, new))
        for place in new, other:
            self.must(place, "CONFIG", "REWRITE")
        self.now_at = new
        self.lead_to(new)


class LossyCluster(Lossy, MaintainedCluster):
    """No slot moves, because the manual forbids that during a quarantine."""

    def victim(self, draw: random.Random) -> Place:
        until(lambda: self.is_whole() and self.agrees_on_roles())
        return draw.choice([place for place in self.serving() if self.slots_of(place)])

    def names_on(self, primary: Place) -> Sequence[str]:
        slots = self.slots_of(primary)
        return [name for name in NAMES if int(self.cli(primary, "CLUSTER", "KEYSLOT", name)) in slots]

    def replicas_of(self, primary: Place) -> list[Place]:
        return [self.replica_of(primary)]

    def is_up(self) -> bool:
        return all("cluster_state:ok" in self.cli(place, "CLUSTER", "INFO") for place in list(self.processes))

    def reopen(self, _primary: Place) -> None:
        until(self.is_up)

    def set_node_timeout(self, value: str) -> None:
        for place in list(self.processes):
            self.must(place, "CONFIG", "SET", "cluster-node-timeout", value)

    def replace_crashed(self, old: Place, _draw: random.Random) -> None:
        new = self.replica_of(old)
        self.set_node_timeout(SHORT_TIMEOUT)
        until(lambda: self.is_primary(new) and self.is_up())
        self.set_node_timeout("15000")

    def rejoin(self, old: Place) -> None:
        self.start_member(old)


LOSSY_SET_UPS: dict[str, type[Lossy]] = {
    "server": LossyServer, "cluster": LossyCluster, "sentinel": LossySentinels, "endpoint": LossyEndpoint}
