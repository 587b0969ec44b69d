"""Locks on servers that fail over. With -rP, pytest prints the figures of each test.

Starts real servers of each kind (sentinel, cluster,
endpoint), and then kills, isolates, reshards and upgrades them, while processes contend for one lock
under each restart guard. Half of these have never seen the server that is replaced. Beside them, jobs
run in a loop and two long jobs go on. A database outside Redis shows whether two held at once.

Then come planned failovers by the recipes of docs/operations/replication.md.
These must never give two holders, and stop new locks only for seconds. In a cluster, that needs the check for open slots.

The servers have default settings. A primary that is cut off has the two that this page asks for, and its
Sentinels reconfigure two replicas at once. In a planned failover, it sends its replicas no pings."""
import concurrent.futures
import contextlib
import itertools
import os
import pathlib
import re
import sqlite3
import subprocess
import threading
import time

import pytest
from deployments import NO_PINGS, Cluster, Endpoint, Replicas, Sentinels, documented_failover, running
from project import BIN, COMMAND, ROOT, output_of, until
from redis_proxy import Proxy

pytestmark = pytest.mark.ci
MAX_TTL_MS = 2000
QUARANTINE = 77  # Seconds after a failover, by default.
PAGE = ROOT / "docs/operations/replication.md"


def settings_for_cut_off() -> list[str]:
    found = re.findall(r"^(min-replicas-\S+) (\d+)$", PAGE.read_text(), re.MULTILINE)
    assert found, f"{PAGE} has no settings for a primary that is cut off"
    return [word for name, value in found for word in (f"--{name}", value)]


def now():
    """As the contenders read it."""
    return time.clock_gettime_ns(time.CLOCK_BOOTTIME)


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
            code = subprocess.run([*self.command, "{r0}job", "--ttl", "3s", "--wait", "5m", "--quiet", "--", "true"],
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
    def __init__(self, kind, programs, count):
        self.kind, self.programs, self.count = kind, programs, count
        self.rows, self.wrong = [], []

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
            until(lambda: all(each.grants(over) > 20 for each in contenders.values()), 300)  # The jobs' max_ttl lengthens the quarantine.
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
            self.expect(event, guard, each.doubles(start) == 0, "two held at once")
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

    def __init__(self, commands, uri, folder, ttls=("10s", "5s"), options=()):
        lead_ttl, self.job_ttl = ttls
        self.options = options
        self.folder, self.running, self.failed = pathlib.Path(folder), True, []
        self.ahead = time.time_ns() - now()
        for name in "jobs", "terms":
            (self.folder / name).touch()
        self.leaders = [subprocess.Popen([commands["new"], "--nodes", uri, *options, "lead", "{r0}lead", "--ttl", lead_ttl, "-q", "--",
                                          "sh", "-c", self.LEAD], cwd=folder) for _ in range(2)]
        self.threads = [threading.Thread(target=self.loop, args=(*each, uri)) for each in commands.items()]
        for thread in self.threads:
            thread.start()

    def loop(self, version, command, uri):
        while self.running:
            ended = subprocess.run([command, "--nodes", uri, *self.options, "run", "{r0}auto", "--ttl", self.job_ttl, "--wait", "1m", "-q",
                                    "--", "sh", "-c", self.JOB, version], cwd=self.folder, check=False, text=True, capture_output=True)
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

    def __init__(self, kind, programs, count, pause):
        self.kind, self.programs, self.count, self.wrong = kind, programs, count, []
        self.commands = {"new": programs / "quorumlock"}
        self.recipe = {"pause": True} if pause else {}
        # Without the pause, nobody can state that no lock was lost, so the quarantine takes its time.
        self.ends_quarantine = pause or kind == "cluster"
        self.name = f"{kind}, {count} planned failovers{', with a pause' if pause else ''}"

    def strike(self, deployment, folder):
        contenders = Contenders(self.programs, deployment, "auto", folder)
        holders = Holders(self.commands, deployment.uri, folder, options=() if self.ends_quarantine else ("--max-ttl", "10s"))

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
                old = deployment.owner() if self.kind == "cluster" else deployment.primary()
                deployment.planned_failover(number, **self.recipe)
                moved = time.monotonic()
                if self.ends_quarantine:
                    deployment.finish_failover(old)
                all_get_the_lock()
                assert not self.ends_quarantine or time.monotonic() - moved < QUARANTINE / 2
                time.sleep(3)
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


@pytest.mark.parametrize(("kind", "event", "contenders"), [
    pytest.param("endpoint", "cut off", 2, marks=pytest.mark.ci),
    *(pytest.param(kind, event, 4, marks=pytest.mark.full) for kind in KINDS for event in KINDS[kind].events)])
def test_jobs_survive_and_no_lock_has_two_holders(kind, event, contenders):
    trial = Trial(kind, BIN, contenders)
    with running(KINDS[kind], {"cut off": settings_for_cut_off(), "rolling upgrade": NO_PINGS}.get(event, ())) as deployment:
        trial.strike(deployment, event, deployment.folder)
        print("| servers | event | guard | locks before, during, after | longest pause | two holders |")
        for _, _, guard, before, during, after, pause, doubles in trial.rows:
            print(f"| {kind} | {event} | *{guard}* | {before}, {during}, {after} | {pause:.1f} s | {doubles} |")
        assert not trial.wrong


@pytest.mark.timeout(3600)
@pytest.mark.parametrize(("kind", "count", "pause"), [
    *(pytest.param(kind, 1, False, marks=pytest.mark.ci) for kind in ("sentinel", "cluster")),
    pytest.param("sentinel", 1, True, marks=pytest.mark.ci),
    *(pytest.param(kind, 20, False, marks=pytest.mark.full) for kind in ("sentinel", "cluster")),
    pytest.param("sentinel", 20, True, marks=pytest.mark.full)])
def test_planned_failovers_never_give_two_holders(kind, count, pause):
    trial = Planned(kind, BIN, count, pause)
    with running(KINDS[kind], NO_PINGS) as deployment:
        trial.strike(deployment, deployment.folder)
        assert not trial.wrong


@pytest.mark.parametrize("checks", [True, False])
def test_only_the_check_for_open_slots_keeps_a_moved_lock_from_a_second_holder(checks):
    if not checks and "Valkey" in output_of("redis-server", "--version"):
        pytest.skip("Valkey tells its replicas of open slots")
    with running(Cluster, ("--repl-diskless-sync-delay", "0")) as cluster, concurrent.futures.ThreadPoolExecutor() as pool:
        def acquire():
            """Returns whether the lock is granted, once the cluster has said yes or no. The lock outlasts the quarantine."""
            for _ in range(300):
                tried = subprocess.run([COMMAND, "--nodes", cluster.uri, "acquire", f"{cluster.name}order", "--ttl", "1h",
                                        "--max-ttl", "5s", "--wait", "0"], text=True, capture_output=True, check=False)
                if tried.returncode == 0 or "the lock is held" in tried.stderr:
                    return tried.returncode == 0
                time.sleep(0.2)
            pytest.fail(tried.stderr)

        assert acquire()
        slot, old = cluster.slot(), cluster.owner()
        new = next(place for place in cluster.primaries() if place != old)
        cluster.open_slot(slot, old, new)
        while cluster.move_keys(slot, old, new, 10):
            pass
        assert not acquire()
        if checks:
            results, check = [], cluster.succeeds
            cluster.succeeds = lambda *words: results.append(check(*words)) or results[-1]
            failover = pool.submit(cluster.replace, old)
            until(lambda: len(results) >= 3 or failover.done())
            assert results[:3] == [False] * 3 and cluster.is_primary(old)
            cluster.close_slot(slot, old, new)
            failover.result()
        else:
            replica = cluster.replica_of(old)
            cluster.fail_over([row for row in documented_failover("Cluster") if row[0] != "any machine"], old, lambda: replica)
        assert not cluster.is_primary(old)
        assert acquire() != checks


@pytest.mark.parametrize(("kind", "by_proxy"), [
    pytest.param(Sentinels, True, marks=pytest.mark.ci), pytest.param(Replicas, False, marks=pytest.mark.ci),
    pytest.param(Sentinels, False, marks=pytest.mark.full), pytest.param(Replicas, True, marks=pytest.mark.full)])
def test_a_rolling_upgrade_behind_a_proxy_or_a_list_never_has_two_primaries(kind, by_proxy):
    # With Sentinel, these settings would hide a missing pause.
    settings = settings_for_cut_off() if kind is Replicas else ()
    with (running(kind, (*settings, *NO_PINGS, "--repl-diskless-sync-delay", "0")) as deployment,
          Proxy(deployment.primary()[1], summarises=False) as proxy):
        def check_that_only_one_grants(old):
            if any(deployment.is_primary(place) for place in deployment.servers if place != old):
                with contextlib.suppress(subprocess.TimeoutExpired):
                    assert "OK" not in output_of("redis-cli", "-h", old[0], "-p", str(old[1]), "SET", "late", "1", timeout=1)

        def jobs_run():
            count = len(holders.holds())
            until(lambda: len(holders.holds()) > count + 3)

        deployment.after_step = check_that_only_one_grants
        deployment.lead_to = lambda place: setattr(proxy, "upstream_port", place[1])
        uri = proxy.uri if by_proxy else "redis+auto://" + ",".join("{}:{}".format(*place) for place in deployment.servers)
        # The checks between the steps lengthen the pause.
        holders = Holders({"new": COMMAND, "other": COMMAND}, uri, deployment.folder, ttls=("1m", "15s"))
        try:
            until(holders.terms)
            jobs_run()
            deployment.upgrade("redis-server")
            jobs_run()
        finally:
            same_leader = holders.stop()
        assert same_leader
        assert not holders.failed
        assert all(before[1] <= after[0] and before[2] < after[2] for before, after in itertools.pairwise(sorted(holders.holds())))
        new = deployment.primary()
        deployment.restart(new)
        assert deployment.is_primary(new)
