"""Who holds each Mutex of this process, and what happens when that owner ends."""

from __future__ import annotations

import _thread
import contextvars
import threading
import time
import weakref
from typing import TYPE_CHECKING, Any

from . import _c
from ._log import is_uwsgi_master, logger
from ._owner import Owner

if TYPE_CHECKING:
    from ._lock import Lock
    from ._mutex import Mutex

_SWEEP_SECONDS = 0.5
# Web frameworks give each request a context, also on a pool thread. A child task inherits it.
_in_context: contextvars.ContextVar[tuple[weakref.ref[Hold], ...]] = contextvars.ContextVar(
    "quorumlock_holds", default=()
)


class Hold:
    """One acquire of a Mutex. Its references are weak, so that it notices what has gone."""

    def __init__(
        self, lock: Lock, mutex: Mutex, block: weakref.ref[Any] | None, passable: bool
    ) -> None:
        self.lock = lock  # Re-entrant acquires share it.
        self.mutex = weakref.ref(mutex)
        self.block = block  # Lives as long as its `with` statement runs.
        self.passable = passable  # Another thread or task may release it through `mutex`.
        self.owner = Owner()
        self.ownerless = 0.0  # For how many seconds no known work has had it.
        self.ttl = lock.remaining
        self.expects_release = True
        others = (each for each in _in_context.get() if each() is not None)
        _in_context.set((*others, weakref.ref(self)))

    def on_this_runner(self) -> bool:
        return self.owner.on_this_runner()

    def in_this_context(self) -> bool:
        return weakref.ref(self) in _in_context.get()

    def is_callers(self) -> bool:
        """False for the next request or job on the same pool thread."""
        return self.on_this_runner() and self.in_this_context() and not self.owner.job_has_ended()

    def block_was_left(self) -> bool:
        return self.block is not None and self.block() is None


class Holds:
    """The holds of one service. While there are any, a thread looks for abandoned ones."""

    def __init__(self) -> None:
        self._mutex = threading.RLock()  # The garbage collector may end a hold anywhere.
        self._by_name: dict[str, list[Hold]] = {}
        self._sweeping = False

    def of(self, name: str) -> list[Hold]:
        """Newest first."""
        for hold in self._by_name.get(name, [])[:]:
            if hold.block_was_left():  # A signal handler has raised before the release.
                self.end(hold)
        return self._by_name.get(name, [])[::-1]

    def add(self, hold: Hold) -> None:
        with self._mutex:
            self._by_name.setdefault(hold.lock.name, []).append(hold)
            if not self._sweeping and not is_uwsgi_master():
                self._start_sweeper()

    def is_last(self, hold: Hold) -> bool:
        """True if no other hold shares its lock."""
        others = self._by_name.get(hold.lock.name, [])[:]
        return all(each is hold or each.lock is not hold.lock for each in others)

    def end(self, hold: Hold) -> None:
        """Forgets the hold, and releases its lock in the background if nobody else does."""
        with self._mutex:
            if self.is_last(hold) and hold.lock.held():
                _c.release(hold.lock._lock)
            self._forget(hold)

    def _forget(self, hold: Hold) -> None:
        with self._mutex:
            holds = self._by_name.get(hold.lock.name, [])
            if hold in holds:
                holds.remove(hold)
            if not holds:
                self._by_name.pop(hold.lock.name, None)

    def _start_sweeper(self) -> None:
        try:  # Thread.start() breaks if a signal handler raises in it.
            _thread.start_new_thread(self._sweep, ())
        except RuntimeError:  # The interpreter exits, or has no thread left.
            return
        self._sweeping = True

    def _sweep(self) -> None:
        while True:
            time.sleep(_SWEEP_SECONDS)
            with self._mutex:
                names = list(self._by_name)
                if not names:
                    self._sweeping = False
                    return
            for name in names:
                self._check_owners(name)

    def _check_owners(self, name: str) -> None:
        for hold in self.of(name):
            works = hold.block is not None or hold.owner.works()
            if works:
                continue
            mutex = hold.mutex()
            releasable = hold.passable and mutex is not None
            if works is False and not releasable and hold.owner.runner_has_ended():
                if self.is_last(hold):
                    _report(hold, "the lock is released")
                self._forget(hold)  # Deletes the Lock, unless the program has kept it.
                continue
            # Another thread may release it, and has one TTL for that.
            before, hold.ownerless = hold.ownerless, hold.ownerless + _SWEEP_SECONDS
            if works is None:
                if before <= hold.ttl < hold.ownerless:
                    _report(hold, "it returned the lock, which is renewed until release()")
            elif before >= hold.ttl:
                self._expire(hold, mutex)
            elif before <= hold.ttl / 2 < hold.ownerless:
                _report(hold, "the lock expires soon. To pass a lock on, use acquire(name).get()")

    def _expire(self, hold: Hold, mutex: Mutex | None) -> None:
        if self.is_last(hold):
            _report(hold, "the lock is lost")
        with self._mutex:
            if hold not in self._by_name.get(hold.lock.name, []):
                return
            if self.is_last(hold):
                hold.lock._abandoned = True
            if mutex is not None and hold.expects_release:
                mutex._expired += 1
            self.end(hold)


def _report(hold: Hold, consequence: str) -> None:
    if hold.lock.held():
        logger.warning(
            "quorumlock: the thread or task that acquired %r has ended without releasing it: %s",
            hold.lock.name,
            consequence,
            extra={"event": "warning", "subject": hold.lock.name},
        )
