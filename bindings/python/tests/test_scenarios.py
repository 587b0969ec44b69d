"""Runs bindings/scenarios.json, which explains its steps: with blocking calls, and in asyncio."""

import asyncio
import contextlib
import json
import pathlib
import queue
import re
import threading
from concurrent.futures import ThreadPoolExecutor

import pytest
from conftest import eventually

import quorumlock

FILE = pathlib.Path(__file__).parents[2] / "scenarios.json"
LISTS = json.loads(FILE.read_bytes())
SCENARIOS = [
    pytest.param(each, marks=pytest.mark.skipif(bool(lacking), reason=f"Python lacks: {', '.join(lacking)}"))
    for each in LISTS["scenarios"] + LISTS["extended"]
    for lacking in [set(each.get("needs", ())) - {"mutex", "failing_leader"}]
]
TIMES = {"ttl", "wait", "renew_every", "max_hold"}


def seconds(time):
    return None if time == "forever" else time / 1000


def in_seconds(options):
    return {name: seconds(value) if name in TIMES else value for name, value in options.items()}


def connect(uris, options):
    return quorumlock.connect(
        uris, **{name: value if isinstance(value, str) else value / 1000 for name, value in options.items()}
    )


class Player:
    def __init__(self, servers, in_asyncio, options):
        self.servers, self.in_asyncio = servers, in_asyncio
        self.service = connect(servers.uris, options)
        self.locks, self.elections, self.events, self.terms, self.owners = {}, {}, {}, {}, {}
        self.running, self.calls = {}, []

    async def call(self, target, method, *arguments, **keywords):
        if self.in_asyncio:
            return await getattr(target, "a" + method)(*arguments, **keywords)
        return getattr(target, method)(*arguments, **keywords)

    async def play(self, step):
        given = {key: value for key, value in step.items() if not re.match("do$|expect|argument", key)}
        try:
            outcome = await getattr(self, {"break": "break_lock", "terms": "count_terms"}.get(step["do"], step["do"]))(**given)
        except quorumlock.LockError as error:
            outcome = error.code
            assert step.get("argument", "") in str(error)
        assert outcome == step.get("expect", "ok"), step

    async def freeze(self, servers):
        self.servers.freeze(*servers)
        return "ok"

    async def resume(self, servers):
        self.servers.resume(*servers)
        return "ok"

    async def kill(self, servers):
        self.servers.kill(*servers)
        return "ok"

    async def set(self, key, value, ttl, servers):
        assert set(self.servers.command(servers, "SET", key, value, "PX", str(ttl))) == {"+OK"}
        return "ok"

    async def delete(self, key, servers):
        self.servers.command(servers, "DEL", key)
        return "ok"

    async def sleep(self, ms):
        await asyncio.sleep(ms / 1000)
        return "ok"

    async def acquire(self, name, cancel_after=None, **options):
        known_as = options.pop("as", None)
        start = self.service.acquire(name, **in_seconds(options))
        if cancel_after is not None:
            with pytest.raises(asyncio.TimeoutError):
                await asyncio.wait_for(start, cancel_after / 1000)
            return "cancelled"
        lock = await start if self.in_asyncio else start.get()
        self.locks[known_as or object()] = lock
        return "ok"

    async def end(self, lock):
        if self.in_asyncio:
            await self.locks[lock].__aexit__(None, None, None)
        else:
            self.locks[lock].__exit__(None, None, None)
        return "ok"

    async def release_after(self, lock, delay):
        await self.call(self.locks[lock], "release_after", delay / 1000)
        return "ok"

    async def detach(self, lock):
        self.locks[lock].detach()
        return "ok"

    async def expires(self, name, between):
        seen = await self.call(self.service, "inspect", name)
        assert seen.holder and between[0] / 1000 <= seen.remaining <= between[1] / 1000
        return "ok"

    async def extend_token(self, name, lock, ttl):
        await self.call(self.service, "extend", name, self.locks[lock].token, ttl / 1000)
        return "ok"

    async def break_lock(self, name, lock, by):
        await self.call(self.service, "break_lock", name, self.locks[lock].token, by)
        return "ok"

    async def history(self, job):
        return [run.outcome for run in (await self.call(self.service, "job_history", job)).runs]

    async def nodes(self):
        alive = sum(each.poll() is None for each in self.servers.processes)
        eventually(lambda: sum(node.ready for node in self.service.nodes()) == alive)
        return sum(node.ready for node in await self.call(self.service, "nodes"))

    async def set_password(self, value):
        await self.call(self.service, "set_password", value)
        return "ok"

    async def metric(self, name, least):
        series = re.compile(rf"^{name.replace('.', '_')}(?:_total)?(?:{{.*}})? (\S+)$", re.MULTILINE)
        eventually(lambda: sum(map(float, series.findall(self.service.metrics()))) >= least)
        return "ok"

    def as_owner(self, owner, function, *arguments):
        return self.owners.setdefault(owner, ThreadPoolExecutor(1)).submit(function, *arguments).result()

    async def enter(self, name, owner, ttl=30000, wait=0):
        entered = self.as_owner(owner, self.service.rlock(name, ttl / 1000).acquire, True, wait / 1000)
        return "ok" if entered else "contended"

    async def leave(self, name, owner):
        try:
            self.as_owner(owner, self.service.rlock(name).release)
        except RuntimeError:  # As that of threading.RLock.
            return "not_held"
        return "ok"

    async def fences(self, lock, count):
        fences = self.locks[lock].fences
        assert len(fences) == count and all(fences)
        return "ok"

    async def slots(self, lock):
        return list(self.locks[lock].slots)

    async def usage(self, name, slots):
        seen = await self.call(self.service, "inspect", name, slots=slots)
        return [seen.slots_in_use, seen.waiting]

    async def held(self, lock):
        return self.locks[lock].held()

    async def extend(self, lock, ttl):
        await self.call(self.locks[lock], "extend", ttl / 1000)
        return "ok"

    async def downgrade(self, lock):
        await self.call(self.locks[lock], "downgrade")
        return "ok"

    async def release(self, lock):
        await self.call(self.locks[lock], "release")
        return "ok"

    async def lost(self, lock, within):
        limit = within / 1000
        if self.in_asyncio:
            assert await asyncio.wait_for(self.locks[lock].await_lost(), limit)
        else:
            assert self.locks[lock].wait_lost(limit)
        return "ok"

    async def grows(self, locks):
        fences = [self.locks[lock].fence for lock in locks]
        assert fences == sorted(set(fences))
        return "ok"

    async def inspect(self, name, holder):
        inspection = await self.call(self.service, "inspect", name)
        assert inspection.holder == (holder and self.locks[holder].token)
        return "ok"

    async def label(self, name, of_leader=False, **rest):
        seen = next(self.service.observe_leader(name)) if of_leader else await self.call(self.service, "inspect", name)
        assert seen.label == (rest["is"] or "")
        return "ok"

    async def token(self, name, lock):
        await self.call(self.service, "release", name, self.locks[lock].token)
        return "ok"

    async def once(self, job, period, succeeds, **options):
        ran = []

        def run():
            ran.append(job)
            assert "label" not in options or self.service.inspect(job).label == options["label"]
            if not succeeds:
                raise ArithmeticError

        async def run_async():
            run()

        try:
            function = run_async if self.in_asyncio else run
            result = await self.call(self.service, "once", job, period / 1000, function, **options)
            assert result.ran == bool(ran)
        except ArithmeticError:
            assert not succeeds
        return "ran" if ran else "skipped"

    async def password(self, value, servers):
        assert set(self.servers.command(servers, "CONFIG", "SET", "requirepass", value)) == {"+OK"}
        return "ok"

    async def open(self, options, uris=None):
        self.service = connect(uris or self.servers.uris, options)
        return "ok"

    async def adopt(self, lock, ttl, renew, label=None, **rest):
        start = self.service.adopt(self.locks[lock].hand_over().encode(), ttl / 1000, renew=renew, label=label)
        self.locks[rest["as"]] = await start if self.in_asyncio else start.get()
        return "ok"

    async def elect(self, name, ttl=10000, fails=0, **rest):
        events = self.events[rest["as"]] = queue.SimpleQueue()

        def on_elected(term):
            self.calls.append(term)
            if len(self.calls) <= fails:
                raise ArithmeticError
            events.put(term)

        async def on_term(term):
            on_elected(term)
            await asyncio.Event().wait()

        leader = {"on_term": on_term} if self.in_asyncio else {"on_elected": on_elected}
        self.elections[rest["as"]] = self.service.elect(name, ttl / 1000, on_lost=lambda: events.put("lost"), **leader)
        return "ok"

    async def count_terms(self, election, within):
        while await self.event(election, within) == "lost":
            pass
        return len(self.calls)

    async def work(self, kind, name, ttl, **rest):
        service, ttl, begun, may_end = self.service, ttl / 1000, threading.Event(), threading.Event()

        def body(*_):
            begun.set()
            may_end.wait(60)

        async def in_task():
            if kind == "job":
                return await service.aonce(name, 60, lambda: asyncio.to_thread(body), ttl=ttl)
            async with service.lock(name, ttl) if kind == "mutex" else service.acquire(name, ttl):
                return await asyncio.to_thread(body)

        def on_thread():
            if kind == "job":
                return service.once(name, 60, body, ttl=ttl)
            with service.lock(name, ttl) if kind == "mutex" else service.acquire(name, ttl):
                return body()

        async def on_term(term):
            step = asyncio.ensure_future(asyncio.to_thread(body))
            while not step.done():
                with contextlib.suppress(asyncio.CancelledError):
                    await asyncio.wait([step])

        call = None
        if kind == "term":
            self.elections[rest["as"]] = service.elect(name, ttl, on_term=on_term if self.in_asyncio else body)
        else:
            call = asyncio.ensure_future(in_task() if self.in_asyncio else asyncio.to_thread(on_thread))
        self.running[rest["as"]] = may_end, call
        assert await asyncio.to_thread(begun.wait, 30)
        return "ok"

    async def finish(self, work):
        may_end, call = self.running[work]
        may_end.set()
        if call is not None:
            await call
        return "ok"

    async def event(self, election, within):
        try:
            term = await asyncio.to_thread(self.events[election].get, timeout=within / 1000)
        except queue.Empty:
            return "none"
        if term == "lost":
            return term
        assert term > self.terms.get(election, 0)
        self.terms[election] = term
        return "elected"

    async def leads(self, election, within):
        its = self.elections[election]
        if not self.in_asyncio:
            return "yes" if its.wait_elected(within / 1000) else "no"
        try:
            return "yes" if await asyncio.wait_for(its.await_elected(), max(within, 1) / 1000) else "no"
        except TimeoutError:
            return "no"

    async def resign(self, election):
        await self.call(self.elections[election], "resign")
        return "ok"

    async def leader(self, name):
        if self.in_asyncio:
            return bool((await self.service.aobserve_leader(name).__anext__()).holder)
        return bool(next(self.service.observe_leader(name)).holder)

    async def close(self):
        await self.call(self.service, "close")
        return "ok"

    async def close_now(self):
        await self.call(self.service, "close_now")
        return "ok"


@pytest.mark.filterwarnings("ignore:the wait .* blocks the event loop")  # The player is async.
@pytest.mark.parametrize("in_asyncio", [False, True], ids=["blocking", "asyncio"])
@pytest.mark.parametrize("scenario", SCENARIOS, ids=lambda scenario: scenario["name"])
def test_scenario(new_servers, scenario, in_asyncio):
    async def play():
        player = Player(new_servers, in_asyncio, scenario.get("options", {}))
        for step in scenario["steps"]:
            await player.play(step)
        for election in player.elections:
            await player.resign(election)
        for thread in player.owners.values():
            thread.shutdown()
        with contextlib.suppress(quorumlock.LockError):
            player.service.close_now()

    asyncio.run(play())
