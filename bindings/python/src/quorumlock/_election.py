"""Leader election."""

import asyncio
import multiprocessing
import os
import sys
import threading
import time
import traceback
import warnings
from functools import partial
from inspect import iscoroutinefunction
from typing import TYPE_CHECKING, Callable, NoReturn

from . import _c, _exit, _system, _threads
from ._connection import Connection
from ._errors import Closed, check
from ._lock import Time, ms, text
from ._log import logger, warn
from ._mistakes import check_runs_when_called, question
from ._results import check_result

_ASYNC_ADVICE = "in asyncio, pass an `async def` function as on_term, and write `async with locks.elect(...)`"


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
                raise TypeError(f"this election runs on a thread, which awaits nothing: {_ASYNC_ADVICE}")
        self.name = name
        self._connection, self._on_elected, self._on_lost = connection, on_elected, on_lost
        self._on_term, self._stop = on_term, threading.Event()
        self._calls = threading.RLock()  # Held while one of the functions runs.
        self._changed = threading.Condition()
        self._error: Exception | None = None
        self._ended = False
        self._left: list[tuple[object, object]] = []  # Functions of the last term, and their unfinished results.
        self._warned_process = 0
        self._thread: threading.Thread | None = None
        self._block_thread: int | None = None  # It does the leader's work in a `with` block.
        # The program finds out whether it leads.
        self._heeded = on_elected is not None or on_term is not None
        its_name = text("name", name)
        its_ttl = ms("ttl", ttl)
        self._repeated = _repeats_parents_import()
        if self._repeated:
            return
        self._election = _c.elect(connection.service, its_name, len(its_name), its_ttl)
        if not self._election:
            raise MemoryError
        connection.log.follow()
        if not _threads.start("quorumlock-election", self._run):
            self._release()
            raise RuntimeError("cannot start the thread of an election: the interpreter is exiting, or allows no more daemon threads")

    @question
    def leads(self) -> bool:
        """True while this process leads. Reads the clock, so ask before each step that only the
        leader may take."""
        return self._takes_part() and bool(_c.leads(self._election))

    @property
    def term(self) -> int:
        """A number that is larger for every new leader. 0: this process does not lead."""
        return int(_c.term(self._election)) if self._takes_part() else 0

    def wait_elected(self, timeout: Time | None = None) -> bool:
        """Blocks until this process leads, and returns True. Returns False after `timeout` or
        resign(). If the servers have refused this process, or one of its functions has failed since
        it was last elected, this ends the election and raises that error."""
        seconds = None if timeout is None else min(max(0, ms("timeout", timeout)) / 1000, 1e9)
        if self._takes_part():
            _system.interruptible(self._wait_for_news, seconds)
        elif not self._ended:
            if seconds is None:
                raise Closed(self._child_message())
            time.sleep(seconds)
        if (error := self._error) is not None:
            self.resign()
            raise error
        return self.leads()

    def resign(self) -> None:
        """Stops taking part. If this process leads, another one can lead at once. Waits for
        a function of the election if one is running. None is called after that. If such a function
        resigns, it keeps the lock until it returns."""
        self._ended = True
        if self._is_parents():
            return
        self._stop.set()
        if threading.current_thread() is self._thread:
            self._notify()
        else:
            self._release()

    def _release(self) -> None:
        with self._calls:  # The leader's loop keeps the lock until it has stopped.
            resigned = _c.resign(self._election)
            self._notify()
            while self._left:
                function, result = self._left.pop()
                if work := check_result(result, None):
                    warn(self.name, work.outlasts_lock(function))
        self._connection.wait(resigned)

    def __bool__(self) -> bool:
        return self.leads()

    def __enter__(self) -> Election:
        if self._on_elected is None and self._on_term is None:
            self._block_thread = threading.get_ident()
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

    if not TYPE_CHECKING:  # A type checker reports this mistake by itself.

        async def __aenter__(self) -> NoReturn:
            await asyncio.to_thread(self.resign)
            raise TypeError(
                "`async with` needs an on_term that is an `async def` function, or a functools.partial of one. "
                "An election with other functions runs on a thread: use `with`"
            )

        async def __aexit__(self, *error: object) -> None:
            """Python looks for this before it calls __aenter__()."""

    def _is_parents(self) -> bool:
        return self._repeated or bool(_c.inherited(self._connection.service))

    def _takes_part(self) -> bool:
        self._heeded = True
        if self._ended or not self._is_parents():
            return not self._ended
        if self._warned_process != os.getpid():
            self._warned_process = os.getpid()
            warn(self.name, self._child_message())
        return False

    def _wait_for_news(self, seconds: float | None) -> object:
        with self._changed:
            return self._changed.wait_for(lambda: self._ended or self._error or self.leads(), seconds)

    def _notify(self) -> None:
        with self._changed:
            self._changed.notify_all()

    def _run(self, thread: _threads.Daemon) -> None:
        self._thread = threading.current_thread()
        try:
            while not self._ended and self._follow(thread):
                pass
        finally:  # Also after sys.exit() in a function, which ends only this thread.
            self.resign()
            if not (self._is_parents() or thread.ending.is_set() or _exit.exiting):
                self._release()
            elif self._on_term is not None and not self._is_parents():
                # The exit awaits this release. Without on_term, other threads may still be in a leader's step.
                _c.resign(self._election)

    def _follow(self, thread: _threads.Daemon) -> bool:
        """Handles one event. Returns False if the election has ended."""
        try:
            if not self._connection.wait_on(thread, news := _c.await_election(self._election)):
                return False
            check(news)
            event = _c.next_election_event(self._election, term := _c.c_uint64())
            self._call(event, term.value)
            if event == _c.TERM_LOST:
                self._await_block()
        except Exception as error:
            if self._ended:
                return False
            again = bool(_c.stand_again(self._election))
            if again or not isinstance(error, Closed):
                outcome = "failed in" if again else "left"
                logger.exception("quorumlock: this process %s the election %r", outcome, self.name)
            self._error = error
            self._notify()
            return again
        return True

    def _await_block(self) -> None:
        """A shutdown leaves the lock to the `with` block of another thread, which may be in a step."""
        if self._block_thread is None or self._connection.shut_down_by in (None, self._block_thread):
            return
        self._error = Closed("the service is closed")
        with self._changed:
            self._changed.notify_all()
            self._changed.wait_for(lambda: self._ended)

    def _call(self, event: int, term: int) -> None:
        stop = self._stop = threading.Event()
        with self._calls:
            if self._ended:
                return
            if event == _c.ELECTED:
                self._error = None
                self._left.clear()
            self._notify()
            if event == _c.TERM_LOST and self._on_lost is not None:
                self._check(self._on_lost, self._on_lost(), leads=False)
            elif event == _c.ELECTED and not (self._on_elected is None and self._on_term is None):
                self._lead(term, stop)

    def _lead(self, term: int, stop: threading.Event) -> None:
        returned = threading.Event()
        if not _threads.start("quorumlock-term", partial(self._watch, _c.await_election(self._election), stop, returned)):
            if _threads.are_ending():  # So is this one, which is no failure.
                return
            raise RuntimeError("cannot start the thread that watches the term")
        try:
            if self._on_elected is not None:
                self._check(self._on_elected, self._on_elected(term), leads=True)
            if self._on_term is not None and not stop.is_set():
                self._check(self._on_term, self._on_term(term, stop), leads=True)
        finally:
            returned.set()

    def _check(self, function: object, result: object, leads: bool) -> None:
        """A leader keeps the lock after its function has returned, so running work has until the release."""
        work = check_result(result, _ASYNC_ADVICE)
        if work and not work.started:
            warn(self.name, work.never_ran(function))
        elif work and leads:
            self._left.append((function, result))

    def _watch(self, end: _c.Ticket, stop: threading.Event, returned: threading.Event, thread: _threads.Daemon) -> None:
        """The election's thread may be busy with the leader's loop."""
        goes_on = self._connection.wait_on(thread, end)
        stop.set()
        if goes_on and _c.result(end) == _c.OK and not returned.wait(1):
            warn(
                self.name,
                f"this process no longer leads {self.name!r}, but on_elected or on_term is still "
                "running, and on_lost waits for it: loop in on_term, until its event is set",
            )

    def _child_message(self) -> str:
        if self._repeated:
            return (
                f"this process can never lead {self.name!r}, because multiprocessing has called elect() while it "
                "imported a module of the parent again: call elect() in the worker's function instead"
            )
        return (
            f"this process can never lead {self.name!r}, because its parent called elect() before the fork: "
            "call elect() in each worker instead, for example in gunicorn's post_fork"
        )


def _repeats_parents_import() -> bool:
    """True while multiprocessing imports the modules that a fork would have copied. Such a candidate would
    win, and do none of the leader's work."""
    if getattr(multiprocessing.current_process(), "_inheriting", False):
        return True
    if multiprocessing.parent_process() is None:  # A fork server also imports the modules that it is to preload.
        return any("from multiprocessing.forkserver import main" in each for each in sys.orig_argv)
    # A pool's worker imports the module of a function when it takes the task from its queue.
    return any(frame.f_globals.get("__name__") == "multiprocessing.queues" for frame, _ in traceback.walk_stack(sys._getframe()))
