"""What a run of maintenance must show besides a linearizable history, and the stated limits that excuse a failure.

Each line of a file *.events is `BEGIN END KIND NAME TOKEN TEXT`, with nanoseconds on the clock of the histories.

    A client writes:
    grant        an acquire succeeded
    hold         it worked under a token, and then gave that token up
    lost         it lost a lock
    dropped      it lost a lock in a downgrade
    unavailable  a call failed with an error that invites a retry
    quarantined  the same, because of a quarantine
    refused      a call failed with an error that blames the program or its configuration
    unanswered   a request that sets a key had no reply
    withdrew     an acquire gave up or was cancelled, perhaps before its last request had a reply
    closed       its close succeeded
    unclosed     its close failed
    pause        the machine did not run it

    The recorder writes:
    operation    an operation that leaves the servers available
    kill         connections were closed
    outage       a restart or failover of a primary, until clients can reach the new one
    ended        a planned one, until the command has ended its quarantine
    unended      the same, but the command has refused
    moved        slots of a cluster were moved, and a quarantine that this has started was ended
    restarted    a crash that lost writes, until all clients can reach the new process. NAME lists the locks of that server.
    promoted     the same, with a failover
    saved        the state to which such a crash goes back had this token in a lock
    stall        the machine did not run a server, or the recorder
    seen         a primary had this token in a lock
    hidden       the servers have no CLIENT
    stuck        a client got no lock after the last operation
"""

from collections.abc import Iterable, Iterator
from pathlib import Path
from typing import NamedTuple

TTL = 30.0
#: A service reconnects within 0.75 s after an outage, and repeats a release within 0.25 s. The rest is for a busy machine.
RECOVERY = 2.0
#: A client can still send on a closed connection until it has run, and a longer pause is on record.
AFTER_A_KILL = 0.35
#: How much undisturbed time a release or an undo gets. A key that nobody deletes stays for two thirds of the TTL, or longer.
PATIENCE = 10.0
MAX_TTL = 60.0
#: The price of each kind of crash.
QUARANTINES = {"restarted": 62.0, "promoted": 77.0}
#: A quarantined client asks this often whether an operator has ended the quarantine.
BETWEEN_READS = 1.0

CLOSE_IN_AN_OUTAGE = "a close gives up one second after the last confirmation (docs/reference/stopping.md#close)"
LEFT_BY_THAT_CLOSE = "a server that is unreachable during a release keeps the key (docs/limits.md#a-lock-is-left-behind)"
LONG_OUTAGE = "a renewed lock survives an outage of only half its TTL (docs/guarantees.md#outages)"
NEW_PROGRAM = "a program that starts at a replica fails at once (docs/reference/failures.md#when-a-program-starts)"
BROKEN_DOWNGRADE = "a downgrade whose connection breaks loses the lock (docs/guides/read-write.md#downgrade-from-writer-to-reader)"
UNSURE_CLOSE = "without CLIENT KILL, a request that had no reply fails a close for up to two TTLs (docs/limits.md#calls-fail-or-take-longer)"
REVIVED_KEY = "a server that has lost a release keeps the key for up to one TTL (docs/limits.md#a-lock-is-left-behind)"
REFUSED_BY_THAT_KEY = "such a key stops the next holder (docs/limits.md#locking-stops-or-a-held-lock-is-lost)"
MOVED_MARK = "a former replica whose highest slot changes can get a quarantine (docs/limits.md#locking-stops-or-a-held-lock-is-lost)"
LIMITS = (MOVED_MARK, REVIVED_KEY, REFUSED_BY_THAT_KEY, UNSURE_CLOSE, CLOSE_IN_AN_OUTAGE, LEFT_BY_THAT_CLOSE, LONG_OUTAGE, NEW_PROGRAM, BROKEN_DOWNGRADE)


class Event(NamedTuple):
    source: str
    begin: float
    end: float
    kind: str
    name: str
    token: str
    text: str

    @classmethod
    def parse(cls, source: str, line: str) -> Event:
        begin, end, kind, name, token, text = line.split(" ", 5)
        return cls(source, int(begin) / 1e9, int(end) / 1e9, kind, name, token, text)


class Finding(NamedTuple):
    what: str
    event: Event
    #: One of LIMITS, or None for a fault.
    excuse: str | None = None


def events_in(file: Path) -> list[Event]:
    """The writer may be in the middle of the last line."""
    return [Event.parse(file.stem, line) for line in file.read_text().split("\n")[:-1]]


class Run:
    def __init__(self, events: Iterable[Event]) -> None:
        self.events = sorted(events, key=lambda event: event.end)
        self.disturbances = sorted(self.of("outage", "stall", "pause"), key=lambda event: event.begin)
        self.closes = {event.source: event for event in self.of("closed", "unclosed")}

    def of(self, *kinds: str) -> list[Event]:
        return [event for event in self.events if event.kind in kinds]

    def disturbed(self, begin: float, end: float, client: str | None) -> list[float]:
        """The lengths of the periods between those times in which that client, or any client, may have had no server."""
        periods: list[list[float]] = []
        for event in self.disturbances:
            first, last = max(event.begin, begin), min(event.end + (RECOVERY if event.kind == "outage" else 0), end)
            if first >= last or event.kind == "pause" and client not in (event.source, None):
                continue
            if periods and first <= periods[-1][1]:
                periods[-1][1] = max(periods[-1][1], last)
            else:
                periods.append([first, last])
        return [last - first for first, last in periods]

    def is_disturbed(self, call: Event) -> bool:
        return bool(self.disturbed(call.begin, call.end, call.source))

    def undisturbed(self, begin: float, end: float, client: str | None) -> float:
        return end - begin - sum(self.disturbed(begin, end, client))

    def findings(self) -> Iterator[Finding]:
        for event in self.of("lost"):
            is_excused = max(self.disturbed(event.end - TTL, event.end, event.source), default=0) >= TTL / 2
            yield Finding("a lost lock", event, LONG_OUTAGE if is_excused else self.excuse_by_a_crash(event))
        for event in self.of("dropped"):
            is_killed = any(kill.begin < event.end and event.begin < kill.end + AFTER_A_KILL for kill in self.of("kill"))
            # With Sentinel, a client closes its own connection when it notices that a replica has left.
            is_broken = is_killed or self.is_disturbed(event) or "has lost a replica" in event.text
            yield Finding("a lost lock", event, BROKEN_DOWNGRADE if is_broken else self.excuse_by_a_crash(event))
        for event in self.of("unclosed"):
            yield Finding("a failed close", event, self.excuse_for_close(event))
        for event in self.of("stuck"):
            yield Finding("a stuck client", event)
        for event in self.of("unended"):
            yield Finding("a quarantine that the command does not end", event)
        yield from self.quarantines()
        yield from self.refusals()
        yield from self.leftovers()

    def revived(self) -> Iterator[tuple[Event, Event]]:
        """Each saved token, with the crash that brought it back."""
        crashes = self.of(*QUARANTINES)
        for saved in self.of("saved"):
            if crash := next((crash for crash in crashes if crash.begin >= saved.end), None):
                yield saved, crash

    def excuse_by_a_crash(self, loss: Event) -> str | None:
        # The key of a semaphore's slot contains the name.
        tokens = {saved.token for saved, crash in self.revived()
                  if loss.name in saved.name and loss.begin < crash.end and crash.begin < loss.end < crash.end + TTL}
        return REFUSED_BY_THAT_KEY if tokens and loss.token not in tokens else None

    def quarantines(self) -> Iterator[Finding]:
        """Each crash gets one, and none lasts longer than the manual says."""
        for crash in self.of(*QUARANTINES):
            for grant in self.of("grant"):
                if grant.name in crash.name.split(",") and crash.begin < grant.begin and grant.end < crash.begin + MAX_TTL:
                    yield Finding("a grant in a quarantine", grant)
        # A refused command is a fault already.
        lengths = {**QUARANTINES, "ended": BETWEEN_READS, "unended": QUARANTINES["promoted"]}
        causes, moves = self.of(*lengths), self.of("moved")
        for call in self.of("quarantined"):
            if not any(self.follows(call, cause, lengths[cause.kind]) for cause in causes):
                # A running program ends it, and the others read that.
                is_excused = any(self.follows(call, move, 2 * BETWEEN_READS) for move in moves)
                yield Finding("a needless quarantine", call, MOVED_MARK if is_excused else None)

    def follows(self, call: Event, cause: Event, seconds: float) -> bool:
        return cause.begin < call.end and self.undisturbed(cause.end + seconds, call.begin, call.source) < RECOVERY

    def excuse_for_close(self, close: Event) -> str | None:
        if self.failed_in_an_outage(close):
            return CLOSE_IN_AN_OUTAGE
        if not self.of("hidden"):
            return None
        breaks = self.of("kill", "outage", "stall")
        withdrawn = [call for call in self.of("withdrew") if any(each.begin < call.end < each.end for each in breaks)]
        # The TTL counts from the reconnect, and begins again with another reconnect in that time.
        is_unsure = any(event.source == close.source and self.undisturbed(event.end, close.begin - 2 * TTL, close.source) < RECOVERY
                        for event in self.of("unanswered") + withdrawn)
        return UNSURE_CLOSE if is_unsure else None

    def failed_in_an_outage(self, close: Event) -> bool:
        return close.kind == "unclosed" and self.is_disturbed(close)

    def refusals(self) -> Iterator[Finding]:
        first_grants = {event.source: event.end for event in reversed(self.of("grant"))}
        for event in self.of("refused"):
            is_new = event.begin < first_grants.get(event.source, event.end)
            is_excused = is_new and self.is_disturbed(event)
            yield Finding("an error that forbids a retry", event, NEW_PROGRAM if is_excused else None)

    def leftovers(self) -> Iterator[Finding]:
        """Reports each token once, at its last sighting."""
        holds = {event.token: event for event in self.of("hold")}
        revived = {saved.token: saved for saved, _ in self.revived()}
        first = {event.token: event for event in reversed(self.of("seen"))}
        for token, last in {event.token: event for event in self.of("seen")}.items():
            # A token without a hold is that of a failed acquire, and its client is unknown.
            hold = holds.get(token)
            since, client = (hold.end, hold.source) if hold else (first[token].end, None)
            closes = [close for close in self.closes.values() if client in (close.source, None)]
            may_be_open = not closes or any(last.begin < close.end for close in closes)
            if may_be_open and self.undisturbed(since, last.begin, client) < PATIENCE:
                continue
            is_excused = any(self.failed_in_an_outage(close) and since - RECOVERY < close.end < last.begin and
                             self.undisturbed(since, close.begin, client) < RECOVERY for close in closes)
            excuse = LEFT_BY_THAT_CLOSE if is_excused else None
            if token in revived and last.begin < revived[token].end + TTL:
                excuse = REVIVED_KEY
            whose = f"client {client} gave it up" if hold else "a failed acquire left it"
            yield Finding("a leftover lock", last._replace(text=f"{last.text}: {whose} {last.begin - since:.1f} s earlier"), excuse)
