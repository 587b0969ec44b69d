"""Leader election."""

from __future__ import annotations

import contextlib
import threading
import warnings
from inspect import iscoroutinefunction
from typing import Callable

from . import _c
from ._connection import Connection
from ._errors import Closed, Expired, LockError, error_of
from ._lock import Lock, Time, ms, text
from ._log import logger
from ._mistakes import check_has_run, check_runs_when_called, question

_ASYNC_ADVICE = "in asyncio, lead inside `async with locks.acquire(name, wait=None)`"


class Election(_c.Unique):
    """Takes part in an election until resign(), or the end of a `with` block. LockService.elect()
    makes it. After a loss it takes part again. It is true while this process leads."""

    def __init__(
        self,
        connection: Connection,
        name: str,
        ttl: Time | None,
        on_elected: Callable[[int], object] | None,
        on_lost: Callable[[], object] | None,
        on_term: Callable[[int, threading.Event], object] | None = None,
    ) -> None:
        for function in (on_elected, on_lost, on_term):
            if function is not None:
                check_runs_when_called(function)
            if iscoroutinefunction(function):
                raise TypeError(f"the functions of an election are not awaited: {_ASYNC_ADVICE}")
        self.name = name
        self._connection, self._on_elected, self._on_lost = connection, on_elected, on_lost
        self._on_term, self._stop = on_term, threading.Event()
        self._arguments = (connection.service, text("name", name), ms("ttl", ttl))
        self._calls = threading.RLock()  # Held while one of the functions runs.
        self._changed = threading.Condition()
        self._lock: Lock | None = None
        self._error: Exception | None = None
        self._ended = False
        # The program finds out whether it leads.
        self._heeded = on_elected is not None or on_term is not None
        self._ticket = _c.campaign(*self._arguments)
        connection.log.follow()
        threading.Thread(target=self._run, name="quorumlock-election", daemon=True).start()

    @question
    def leads(self) -> bool:
        """True while this process leads. Reads the clock, so ask before each step that only the
        leader may take."""
        return self._held() is not None

    @property
    def term(self) -> int:
        """A number that is larger for every new leader. 0: this process does not lead."""
        lock = self._held()
        return 0 if lock is None else lock.fence

    def wait_elected(self, timeout: Time | None = None) -> bool:
        """Blocks until this process leads, and returns True. Returns False after `timeout` or
        resign(). Raises the error that ended the election, such as a wrong password."""
        seconds = None if timeout is None else min(ms("timeout", timeout) / 1000, 1e9)
        with self._changed:
            self._changed.wait_for(lambda: self._ended or self.leads(), seconds)
        if self._error is not None:
            raise self._error
        return self.leads()

    def resign(self) -> None:
        """Stops taking part. If this process leads, another one can lead at once. Waits for
        a function of the election if one is running. None is called after that."""
        self._ended = True
        if _c.inherited(self._connection.service):
            return
        self._stop.set()
        _c.cancel(self._ticket)
        with self._calls:
            lock = self._lock
            self._set(None)
        if lock is not None:
            with contextlib.suppress(LockError):  # It expires by itself.
                lock.release()

    def __bool__(self) -> bool:
        return self.leads()

    def __enter__(self) -> Election:
        return self

    def __exit__(self, kind: type[BaseException] | None, *error: object) -> None:
        self.resign()
        if kind is None and not self._heeded:
            warnings.warn(
                f"`with elect({self.name!r})` does not wait until this process leads: "
                "call wait_elected(), or ask leads()",
                RuntimeWarning,
                stacklevel=2,
            )

    def _held(self) -> Lock | None:
        self._heeded = True
        lock = self._lock
        return lock if lock is not None and not self._ended and lock.held() else None

    def _set(self, lock: Lock | None) -> None:
        with self._changed:
            self._lock = lock
            self._changed.notify_all()

    def _run(self) -> None:
        try:
            while not self._ended:
                self._lead(self._win())
                self._ticket = _c.campaign(*self._arguments)
        except Exception as error:
            if not self._ended:
                self._error = error
                if not isinstance(error, Closed):
                    logger.exception("quorumlock: this process left the election %r", self.name)
        finally:  # Also after sys.exit() in a function, which ends only this thread.
            self._ticket = _c.Ticket()  # Releases a lock that came too late.
            self.resign()

    def _win(self) -> Lock | None:
        self._connection.wait(self._ticket)
        if handle := _c.take_lock(self._ticket):
            return Lock((self.name,), handle, self._connection)
        error = error_of(self._ticket)
        if isinstance(error, Expired):  # The term ended before this thread had time for it.
            return None
        raise error

    def _lead(self, lock: Lock | None) -> None:
        stop = self._stop = threading.Event()
        with self._calls:
            if self._ended or lock is None:
                return
            self._set(lock)
            if self._on_elected is not None or self._on_term is not None:
                self._announce(lock, stop)
        lock.wait_lost()
        stop.set()
        with self._calls:
            if self._ended:
                return
            self._set(None)
            if self._on_lost is not None:
                check_has_run(self._on_lost(), _ASYNC_ADVICE)

    def _announce(self, lock: Lock, stop: threading.Event) -> None:
        returned = threading.Event()
        threading.Thread(
            target=self._watch, args=(lock, stop, returned), name="quorumlock-term", daemon=True
        ).start()
        try:
            if self._on_elected is not None:
                check_has_run(self._on_elected(lock.fence), _ASYNC_ADVICE)
            if self._on_term is not None and not stop.is_set():
                check_has_run(self._on_term(lock.fence, stop), _ASYNC_ADVICE)
        finally:
            returned.set()

    def _watch(self, lock: Lock, stop: threading.Event, returned: threading.Event) -> None:
        """The election's thread may be busy with the leader's loop."""
        lost = lock.wait_lost()
        stop.set()
        if lost and not returned.wait(1):
            logger.warning(
                "quorumlock: this process no longer leads %r, but on_elected or on_term is still "
                "running, and on_lost waits for it: loop in on_term, until its event is set",
                self.name,
                extra={"event": "warning", "subject": self.name},
            )
