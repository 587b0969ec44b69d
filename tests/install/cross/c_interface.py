"""Plays the steps of bindings/scenarios.json through the C interface of a library in another process."""

import ctypes
import re
import struct
import subprocess
from pathlib import Path

ROOT = Path(__file__).resolve().parents[3]
FUNCTIONS = set(re.findall(r"(?m)^\w.*?\b(ql_\w+)\(", (ROOT / "include/quorumlock/c.h").read_text()))
#: An emulator needs time for the first handshake.
PATIENT = 60_000
ZERO, RENEW_OFF = -(2**63), -(2**31)
SERVICE_TIMES = ("max_ttl", "node_timeout", "connect_timeout", "min_validity", "drain_timeout", "fence_retention",
                 "retry_delay", "retry_delay_max")


def acquire_options(ttl, wait=0, renew=0, slots=0, shared=False, permits=0):
    layout = "NqqiqqiiiPiqq"  # ql_acquire_options
    return struct.pack(layout, struct.calcsize(layout), ttl, wait, renew, 0, 0, 0, slots, shared, 0, 0, 0, permits)


class Client:
    def __init__(self, command, uris, node_timeout=5000, env=None, **options):
        self.process = subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True, env=env)
        self.uris, self.service, self.locks, self.campaigns = uris, 0, {}, {}
        assert uris is None or self.open({"node_timeout": node_timeout, **options}) == "ok"

    def open(self, options):
        given = {"connect_timeout": PATIENT, **options}
        times = [(given[name] or ZERO) if name in given else 0 for name in SERVICE_TIMES]
        layout = "N8qdNiPPiP"  # ql_service_options
        service = self.call("ql_open", self.uris, struct.pack(layout, struct.calcsize(layout), *times, *[0] * 7), 0)
        if not service:
            return "invalid_argument"
        self.call("ql_service_free", self.service)
        self.service = service
        return "ok"

    def __enter__(self):
        return self

    def __exit__(self, failure, *_):
        if failure:
            self.process.kill()
        else:
            self.call("ql_service_free", self.service)
        self.process.communicate()
        assert failure or self.process.returncode == 0

    def ask(self, function, *arguments):
        encoded = [each.encode() if isinstance(each, str) else each for each in arguments]
        print(function, *(f"x{each.hex()}" if isinstance(each, bytes) else each for each in encoded),
              file=self.process.stdin, flush=True)
        answer = self.process.stdout.readline()
        assert answer, f"the process died in {function}: {self.process.wait()}"
        return answer

    def call(self, function, *arguments):
        return int(self.ask(function, *arguments))

    def number(self, function, *arguments):
        """For functions that return an int."""
        return ctypes.c_int(self.call(function, *arguments)).value

    def text(self, function, *arguments):
        return bytes.fromhex(self.ask("text", self.call(function, *arguments))).decode()

    def wait(self, ticket, limit=2 * PATIENT):
        assert self.number("ql_wait", ticket, limit) == 1
        self.message = self.text("ql_message", ticket)
        return self.text("ql_code_name", self.number("ql_result", ticket))

    def acquire(self, name, ttl=0, wait=0, renew=None, slots=0, shared=False, **rest):
        options = acquire_options(ttl, wait, {None: 0, True: 1, False: RENEW_OFF}[renew], slots, shared, rest.get("permits", 0))
        if isinstance(name, list):
            names = struct.pack(f"{len(name)}P", *(self.call("strdup", each) for each in name))
            ticket = self.call("ql_acquire_all", self.service, names, len(name), options)
        else:
            ticket = self.call("ql_acquire", self.service, name, options)
        outcome = self.wait(ticket)
        self.locks[rest.get("as")] = self.call("ql_take_lock", ticket)
        return outcome

    def fences(self, lock, count):
        present = [self.call("ql_fence_at", self.locks[lock], i) > 0 for i in range(count + 1)]
        return "ok" if present == [True] * count + [False] else present

    def slots(self, lock):
        found = []
        while (slot := self.number("ql_slot_at", self.locks[lock], len(found))) >= 0:
            found.append(slot)
        return found

    def usage(self, name, slots):
        ticket = self.call("ql_inspect_slots", self.service, name, slots)
        assert self.wait(ticket) == "ok"
        tail = self.call("ql_inspection_of", ticket) + struct.calcsize("PPqqi")
        waiting, slots_in_use = struct.unpack("ii", struct.pack("q", self.call("pointer", tail)))
        return [slots_in_use, waiting]

    def held(self, lock):
        return self.number("ql_held", self.locks[lock]) == 1

    def extend(self, lock, ttl):
        return self.wait(self.call("ql_extend", self.locks[lock], ttl))

    def downgrade(self, lock):
        return self.wait(self.call("ql_downgrade", self.locks[lock]))

    def release(self, lock):
        return self.wait(self.call("ql_release", self.locks[lock]))

    def lost(self, lock, within):
        return "ok" if self.wait(self.call("ql_lost", self.locks[lock]), within) == "lost" else "not lost"

    def grows(self, locks):
        fences = [self.call("ql_fence", self.locks[lock]) for lock in locks]
        return "ok" if fences == sorted(set(fences) - {0}) else fences

    def inspect(self, name, holder):
        ticket = self.call("ql_inspect", self.service, name)
        assert self.wait(ticket) == "ok"
        found = self.text("pointer", self.call("ql_inspection_of", ticket))
        return "ok" if found == (self.text("ql_token", self.locks[holder]) if holder else "") else found

    def token(self, name, lock):
        return self.wait(self.call("ql_release_token", self.service, name, self.call("ql_token", self.locks[lock])))

    def once(self, job, period, succeeds):
        ticket = self.call("ql_once", self.service, job, period, 0)
        if (outcome := self.wait(ticket)) != "ok":
            return outcome
        if not self.number("ql_must_run", ticket):
            return "skipped"
        outcome = self.wait(self.call("ql_end_job", ticket, int(succeeds)))
        return "ran" if outcome == "ok" else outcome

    def adopt(self, lock, ttl, renew, **rest):
        options = acquire_options(ttl, renew=1 if renew else RENEW_OFF)
        ticket = self.call("ql_adopt", self.service, self.call("ql_hand_over", self.locks[lock]), options)
        outcome = self.wait(ticket)
        self.locks[rest["as"]] = self.call("ql_take_lock", ticket)
        return outcome

    def elect(self, name, **rest):
        self.campaigns[rest["as"]] = self.call("ql_campaign", self.service, name, 0)
        return "ok"

    def leads(self, election, within):
        ticket = self.campaigns[election]
        if not self.number("ql_wait", ticket, within):
            return "no"
        self.locks[election] = self.call("ql_take_lock", ticket)
        return "yes" if self.locks[election] else self.wait(ticket)

    def resign(self, election):
        return self.release(election)

    def leader(self, name):
        ticket = self.call("ql_observe_leader", self.service, name, 0)
        assert self.wait(ticket) == "ok"
        return self.text("pointer", self.call("ql_inspection_of", ticket)) != ""

    def close(self):
        return self.wait(self.call("ql_close", self.service))

    def close_now(self):
        return self.wait(self.call("ql_close_now", self.service))
