"""Who holds each Mutex of this process, and what happens when that owner ends."""

from __future__ import annotations

import _thread
import asyncio
import contextvars
import sys
import threading
import time
import weakref
from concurrent.futures import Future
from typing import TYPE_CHECKING, Any

from . import _c, _green
from ._log import is_uwsgi_master, logger

if TYPE_CHECKING:
    from ._lock import Lock

_SWEEP_SECONDS = 0.5
# Web frameworks give each request a context, also on a pool thread. A child task inherits it.
_in_context: contextvars.ContextVar[tuple[weakref.ref[Hold], ...]] = contextvars.ContextVar(
    "quorumlock_holds", default=()
)


def _runner() -> Any:
    """The task, greenlet or thread that is running."""
    task = asyncio.current_task() if asyncio._get_running_loop() else None
    return task or _green.current() or threading.current_thread()


def _pool_job() -> Future[Any] | None:
    """The job that this thread of a ThreadPoolExecutor runs. Its jobs share one context."""
    frame = sys._getframe().f_back  # Its own frame would be a cycle that keeps the Lock.
    while frame is not None:
        if frame.f_globals.get("__name__") == "concurrent.futures.thread":
            future = getattr(frame.f_locals.get("self"), "future", None)
            if isinstance(future, Future):
                return future
        frame = frame.f_back
    return None


class Hold:
    """One acquire of a Mutex. Its references are weak, so that it notices what has gone."""

    def __init__(
        self, lock: Lock, mutex: object, block: weakref.ref[Any] | None, passable: bool
    ) -> None:
        self.lock = lock  # Re-entrant acquires share it.
        self.mutex = weakref.ref(mutex)
        self.block = block  # Lives as long as its `with` statement runs.
        self.passable = passable  # Another thread or task may release it through `mutex`.
        self.patience = lock.remaining  # How long it may outlive its owner without a warning.
        self._runner = weakref.ref(_runner())
        job = _pool_job()
        self._job = None if job is None else weakref.ref(job)
        others = (each for each in _in_context.get() if each() is not None)
        _in_context.set((*others, weakref.ref(self)))

    def on_this_runner(self) -> bool:
        return self._runner() is _runner()

    def in_this_context(self) -> bool:
        return weakref.ref(self) in _in_context.get()

    def is_callers(self) -> bool:
        """False for the next request or job on the same pool thread."""
        return self.on_this_runner() and self.in_this_context() and not self.job_has_ended()

    def job_has_ended(self) -> bool:
        if self._job is None:
            return False
        job = self._job()
        return job is None or job.done()

    def runner_has_ended(self) -> bool:
        runner = self._runner()
        if isinstance(runner, threading.Thread):
            try:  # The main thread runs atexit functions after it has "ended".
                return runner is not threading.main_thread() and not runner.is_alive()
            except (AssertionError, RuntimeError):  # Python has not started this thread.
                return False
        if asyncio.isfuture(runner):
            return runner.done()
        return runner is None or bool(getattr(runner, "dead", False))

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
            ended = hold.runner_has_ended()
            if hold.block is not None or not (ended or hold.job_has_ended()):
                continue
            if ended and (not hold.passable or hold.mutex() is None):
                if self.is_last(hold):
                    _report(hold, "the lock is released")
                self._forget(hold)  # Deletes the Lock, unless the program has kept it.
            elif hold.patience > 0:
                hold.patience -= _SWEEP_SECONDS
                if hold.patience <= 0:
                    _report(hold, "the lock is renewed until another one calls release()")


def _report(hold: Hold, consequence: str) -> None:
    if hold.lock.held():
        logger.warning(
            "quorumlock: the thread or task that acquired %r has ended without releasing it: %s",
            hold.lock.name,
            consequence,
            extra={"event": "warning", "subject": hold.lock.name},
        )
