"""Records clients with default settings while their servers are maintained or lose writes, and judges the run by demands.py.

It leaves the histories for the checker. Start it with `tools/pytest --python`. The servers are the redis-server on PATH.
A seed repeats the draws, but not the timing. Exit code 1: a demand is not met.
"""

import argparse
import collections
import concurrent.futures
import contextlib
import itertools
import random
import shutil
import signal
import subprocess
import sys
import tempfile
import threading
import time
from collections.abc import Callable, Iterator
from pathlib import Path

import demands
from losses import LOSSY_SET_UPS, Lossy
from maintenance import NAMES, SET_UPS, Lane, Maintained, MaintainedEndpoint, now
from project import BIN, output_of, until

#: The longest life of the clients in each place. Those of the last place stay for the whole run.
LIVES = (8, 20, 60, None)


class Recorder:
    def __init__(self, servers: Maintained, directory: Path, seed: int) -> None:
        self.servers, self.directory, self.seed = servers, directory, seed
        self.numbers = itertools.count()
        self.clients: dict[int, subprocess.Popen[bytes]] = {}
        self.resident: subprocess.Popen[bytes] | None = None
        if isinstance(servers, Lossy):
            servers.pause_programs = self.pause_clients
        self.time_is_up, self.maintained, self.over = threading.Event(), threading.Event(), threading.Event()

    def record(self, seconds: float) -> None:
        with concurrent.futures.ThreadPoolExecutor(max_workers=16) as pool:
            def start(work: Callable[..., None], *arguments: object) -> concurrent.futures.Future[None]:
                future = pool.submit(work, *arguments)
                future.add_done_callback(lambda done: done.exception() and self.time_is_up.set())
                return future

            try:
                watches = [start(self.watch_for_stalls), start(self.watch_the_keys)]
                places = [start(self.run_clients, life, self.draw(f"clients {life}")) for life in LIVES]
                lanes = [start(self.run_lane, lane, self.draw(f"lane {number}")) for number, lane in enumerate(self.servers.lanes())]
                self.time_is_up.wait(seconds)
                self.time_is_up.set()
                for lane in lanes:
                    lane.result()
                time.sleep(self.servers.quarantine_left() + demands.RECOVERY)
                self.maintained.set()
                for place in places:
                    place.result()
                self.note_the_keys()
            finally:
                for event in self.time_is_up, self.maintained, self.over:
                    event.set()
                for client in list(self.clients.values()):
                    client.kill()
            for watch in watches:
                watch.result()

    def draw(self, purpose: str) -> random.Random:
        return random.Random(f"{self.seed} {purpose}")

    def run_lane(self, lane: Lane, draw: random.Random) -> None:
        """However slow the machine is, each lane has its first operation."""
        time.sleep(draw.uniform(1, 3))
        while True:
            for operation in draw.sample(lane.operations, len(lane.operations)):
                operation(random.Random(draw.random()))
                if self.time_is_up.wait(draw.uniform(0, lane.pause)):
                    return

    def run_clients(self, life: float | None, draw: random.Random) -> None:
        """One after another. The last one must get a lock after the last operation."""
        while not self.maintained.is_set():
            with self.client(draw, stays=life is None) as stem:
                if self.maintained.wait(life and draw.uniform(1, life)):
                    self.expect_a_grant(stem.with_suffix(".events"))

    @contextlib.contextmanager
    def client(self, draw: random.Random, stays: bool = False) -> Iterator[Path]:
        """It closes its service at the end."""
        number = next(self.numbers)
        stem = self.directory / str(number)
        with stem.with_suffix(".log").open("w") as log:
            client = self.clients[number] = subprocess.Popen(
                [BIN / "maintenance_client", stem, str(draw.getrandbits(31)), self.servers.uri, *NAMES],
                stdin=subprocess.PIPE, stdout=log, stderr=log)
        if stays:
            self.resident = client
        yield stem
        client.communicate(timeout=300)
        assert client.returncode == 0, f"client {number} has exited with {client.returncode}"

    @contextlib.contextmanager
    def pause_clients(self, draw: random.Random, spares_one: bool) -> Iterator[None]:
        """After the block, a new client runs for longer than a probation before the others resume."""
        paused = [client for client in list(self.clients.values()) if not (spares_one and client is self.resident)]
        for client in paused:
            client.send_signal(signal.SIGSTOP)
        yield
        with self.client(draw):
            time.sleep(3)
            for client in paused:
                client.send_signal(signal.SIGCONT)

    def expect_a_grant(self, events: Path) -> None:
        since = now()
        try:
            until(lambda: time.sleep(0.5) or self.over.is_set() or events.exists() and
                  any(event.kind == "grant" and event.end > since / 1e9 for event in demands.events_in(events)))
        except TimeoutError:
            self.servers.note(since, "stuck", f"client {events.stem}")

    def watch_for_stalls(self) -> None:
        """A client gives a close up after one second of silence. While this process does not run, it cannot vouch for any server."""
        last = now()
        while not self.over.wait(0.15):
            for place in list(self.servers.processes):
                self.servers.cli(place, "PING")
                before, last = last, now()
                if last - before > 0.5e9:
                    self.servers.note(before, "stall", str(place))

    def watch_the_keys(self) -> None:
        while not self.over.wait(1):
            self.note_the_keys()

    def note_the_keys(self) -> None:
        begin, primaries = now(), self.servers.serving()
        seen = [(str(place), key, token) for place in primaries for key, token in self.servers.locks_on(place)]
        if self.servers.serving() == primaries:  # A former primary may be out of date.
            for sighting in seen:
                self.servers.note(begin, "seen", *sighting)


def report(directory: Path) -> bool:
    """Returns whether all demands are met."""
    run = demands.Run(event for file in directory.glob("*.events") for event in demands.events_in(file))
    findings = list(run.findings())
    start, end = run.events[0].begin, run.events[-1].end
    for event in sorted(run.of("outage", "operation", "kill"), key=lambda event: event.begin):
        print(f"{event.begin - start:6.1f} to {event.end - start:6.1f} s: {event.text}")
    print(f"{len(run.of('outage'))} restarts or failovers, {len(run.of('operation', 'kill'))} other operations, {len(run.closes)} closes, "
          f"{len(run.of('stall', 'pause'))} stalls, disturbed for {sum(run.disturbed(start, end, None)):.0f} of {end - start:.0f} s")
    for limit, count in collections.Counter(finding.excuse for finding in findings if finding.excuse).items():
        print(f"excused {count} times: {limit}")
    faults = [finding for finding in findings if not finding.excuse]
    for what in dict.fromkeys(fault.what for fault in faults):
        events = [fault.event for fault in faults if fault.what == what]
        for event in events[:3]:
            print(f"FAILED: {what} (of {len(events)}) at {event.end - start:.1f} s, in {event.source}.events: {event.name} {event.token} {event.text}")
    return not faults


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("set_up", choices=SET_UPS)
    parser.add_argument("seconds", type=float)
    parser.add_argument("new_directory", type=Path)
    parser.add_argument("--seed", type=int, default=random.getrandbits(31), help="with an odd one, the endpoint has no CLIENT")
    parser.add_argument("--lossy", action="store_true", help="crashes that lose writes take the place of the planned operations")
    options = parser.parse_args()
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(143))
    directory = options.new_directory
    directory.mkdir(parents=True)
    with tempfile.TemporaryDirectory() as folder:
        servers = (LOSSY_SET_UPS if options.lossy else SET_UPS)[options.set_up](Path(folder), directory / "recorder.events")
        name = f"lossy {options.set_up}" if options.lossy else options.set_up
        if isinstance(servers, MaintainedEndpoint) and options.seed % 2 == 1:
            servers.hide_client()
            name += " without CLIENT"
        print(f"seed {options.seed}: {name} on {output_of('redis-server', '--version').partition(' sha=')[0]}", flush=True)
        try:
            servers.set_up()
            Recorder(servers, directory, options.seed).record(options.seconds)
        finally:
            servers.stop()
            for log in Path(folder).glob("*.log"):
                shutil.copy(log, directory)
    return 0 if report(directory) else 1


if __name__ == "__main__":
    sys.exit(main())
