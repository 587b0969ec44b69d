"""Runs bindings/scenarios.json, which explains its steps: with blocking calls, and in asyncio."""

import asyncio
import json
import pathlib

import pytest

import quorumlock

FILE = pathlib.Path(__file__).parents[2] / "scenarios.json"
SCENARIOS = json.loads(FILE.read_text())["scenarios"]


class Player:
    def __init__(self, servers, in_asyncio, options):
        self.servers, self.in_asyncio = servers, in_asyncio
        self.service = quorumlock.connect(
            servers.uris, **{name: ms / 1000 for name, ms in options.items()}
        )
        self.locks = {}
        self.elections = {}

    async def call(self, target, method, *arguments, **keywords):
        if self.in_asyncio:
            return await getattr(target, "a" + method)(*arguments, **keywords)
        return getattr(target, method)(*arguments, **keywords)

    async def play(self, step):
        arguments = {key: value for key, value in step.items() if key not in ("do", "expect")}
        try:
            outcome = await getattr(self, step["do"])(**arguments)
        except quorumlock.LockError as error:
            outcome = error.code
        assert outcome == step.get("expect", "ok")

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

    async def acquire(self, name, ttl=30000, wait=0, renew=False, slots=0, shared=False, **rest):
        start = self.service.acquire(
            name, ttl / 1000, wait / 1000, renew=renew, slots=slots, shared=shared, permits=rest.get("permits")
        )
        lock = await start if self.in_asyncio else start.get()
        self.locks[rest.get("as")] = lock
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

    async def token(self, name, lock):
        await self.call(self.service, "release", name, self.locks[lock].token)
        return "ok"

    async def once(self, job, period, succeeds):
        ran = []

        def run():
            ran.append(job)
            if not succeeds:
                raise ArithmeticError

        async def run_async():
            run()

        try:
            function = run_async if self.in_asyncio else run
            result = await self.call(self.service, "once", job, period / 1000, function)
            assert result.ran == bool(ran)
        except ArithmeticError:
            assert not succeeds
        return "ran" if ran else "skipped"

    async def password(self, value, servers):
        assert set(self.servers.command(servers, "CONFIG", "SET", "requirepass", value)) == {"+OK"}
        return "ok"

    async def open(self, options):
        self.service = Player(self.servers, self.in_asyncio, options).service
        return "ok"

    async def adopt(self, lock, ttl, renew, **rest):
        start = self.service.adopt(self.locks[lock].hand_over().encode(), ttl / 1000, renew=renew)
        self.locks[rest["as"]] = await start if self.in_asyncio else start.get()
        return "ok"

    async def elect(self, name, **rest):
        self.elections[rest["as"]] = self.service.elect(name)
        return "ok"

    async def leads(self, election, within):
        return "yes" if self.elections[election].wait_elected(within / 1000) else "no"

    async def resign(self, election):
        self.elections[election].resign()
        return "ok"

    async def leader(self, name):
        if self.in_asyncio:
            return bool((await self.service.aobserve_leader(name).__anext__()).holder)
        return bool(next(self.service.observe_leader(name)).holder)

    async def close(self):
        await self.call(self.service, "close")
        return "ok"


@pytest.mark.filterwarnings("ignore:the wait .* blocks the event loop")  # The player is async.
@pytest.mark.parametrize("in_asyncio", [False, True], ids=["blocking", "asyncio"])
@pytest.mark.parametrize("scenario", SCENARIOS, ids=lambda scenario: scenario["name"])
def test_scenario(new_servers, scenario, in_asyncio):
    async def play():
        player = Player(new_servers, in_asyncio, scenario.get("options", {}))
        for step in scenario["steps"]:
            await player.play(step)
        for election in player.elections.values():
            election.resign()

    asyncio.run(play())
