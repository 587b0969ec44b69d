"""The package's threads, which all end before the interpreter does.

Python abandons the frames of a daemon thread at the exit. They keep the program's globals alive, so
its files would never be flushed.
"""

import _thread
import contextlib
import gc
import io
import os
import select
import stat
import sys
import threading
import time
import weakref
from typing import Any, Callable

from . import _c, _green

_JOIN_SECONDS = 1  # A leader's function or a password provider may never return.
_SLICE_MS = 100  # Without epoll, a waiting thread looks this often whether it must end.

_all: set[Daemon] = set()
_refusing = False
_IN_MAIN: bool = _thread._is_main_interpreter()  # type: ignore[attr-defined]
#: An isolated subinterpreter, such as that of an InterpreterPoolExecutor, refuses daemon threads.
_ALLOWS_DAEMONS: bool = _thread.daemon_threads_allowed()
_HOST = sys.modules.get("mod_wsgi")
#: Nothing deletes our threads before we have ended them. Otherwise a thread must not wake by itself.
END_IS_ANNOUNCED = _IN_MAIN or hasattr(_HOST, "subscribe_shutdown")


class _Token:
    """Lives as long as the state of its thread."""


class Daemon:
    """One of the package's threads. Its function must return when `ending` is set."""

    def __init__(self) -> None:
        self.ending = threading.Event()
        self._pid = os.getpid()
        self._handle: Any = None
        self._returned = False
        self._local = threading.local()
        self._token: weakref.ref[_Token] | None = None
        self._greenlet: object = None  # Set while it waits as a greenlet.
        self._polling: tuple[Any, int] | None = None  # The epoll object in which it waits, and for what.

    def wait(self, ticket: _c.Ticket, background: bool = False) -> bool:
        """Blocks until the operation is done. Returns False if the thread must end. See _green.wait() for `background`."""
        try:
            self._greenlet = _green.current()
            if not self.ending.is_set() and _green.wait(ticket, -1, background):
                return not self.ending.is_set()
        except _green.Killed:
            return False
        finally:
            self._greenlet = None
        if not self._poll(ticket):
            while not self.ending.is_set() and not _c.wait(ticket, _SLICE_MS):
                pass
        return not self.ending.is_set()

    def _poll(self, ticket: _c.Ticket) -> bool:
        """Waits in a way that another thread can end or prolong. Returns False if it cannot."""
        if sys.platform != "linux" or not hasattr(select, "epoll") or _green.current() is not None:
            return False
        with contextlib.suppress(OSError, ValueError), select.epoll() as epoll:  # No descriptor may be left.
            epoll.register(watched := _c.ticket_fd(ticket), select.EPOLLIN)
            self._polling = epoll, watched
            if not self.ending.is_set():
                epoll.poll()
            return True
        return False

    def _run(self, function: Callable[[Daemon], None]) -> None:
        self._local.token = _Token()
        self._token = weakref.ref(self._local.token)
        try:
            function(self)
        finally:
            self._returned = True

    def _is_ours(self) -> bool:
        """False after a fork, and if the host has deleted the thread's state."""
        deleted = self._token is not None and self._token() is None and not self._returned
        return self._pid == os.getpid() and not deleted

    def _end(self, stack: contextlib.ExitStack) -> None:
        self.ending.set()
        if (greenlet := self._greenlet) is not None:
            _green.kill(greenlet)
        elif sys.platform == "linux" and (polling := self._polling) is not None:
            with contextlib.suppress(OSError, ValueError):  # That wait may be over.
                stack.callback(os.close, ready := os.eventfd(1))
                polling[0].register(ready, 1)  # gevent may have removed select.EPOLLIN.

    def _join(self, seconds: float) -> bool:
        """Returns True if none of its frames is left."""
        if self._handle is None:
            return True
        with contextlib.suppress(RuntimeError):  # It has not started, or is the caller.
            self._handle.join(seconds)
        return not self._handle.is_alive() if hasattr(self._handle, "is_alive") else bool(self._handle.is_done())


def start(name: str | None, function: Callable[[Daemon], None]) -> bool:
    """Returns False if the interpreter exits, or has no thread left. A thread without a name is unknown
    to `threading`, whose start() breaks if a signal handler raises in it."""
    _all.difference_update([each for each in list(_all) if each._returned and each._is_ours() and each._join(0)])
    _all.add(daemon := Daemon())
    try:
        if _refusing:
            raise RuntimeError
        if name is None:
            daemon._handle = _thread.start_joinable_thread(lambda: daemon._run(function))
        else:
            daemon._handle = threading.Thread(None, daemon._run, name, (function,), daemon=_ALLOWS_DAEMONS)
            daemon._handle.start()
    except RuntimeError:
        _all.discard(daemon)
        return False
    return True


def are_ending() -> bool:
    return _refusing


def park_deleted() -> None:
    """A host may delete the states of a subinterpreter's threads before it runs the exit functions. Such
    a thread would crash the process when it wakes."""
    for each in list(_all):
        if each._pid == os.getpid() and not each._is_ours() and (polling := each._polling) is not None:
            with contextlib.suppress(OSError, ValueError):  # It was not waiting.
                polling[0].unregister(polling[1])


def end_all() -> bool:
    """Returns False if the frames of a thread are left."""
    global _refusing
    _refusing, end = True, time.monotonic() + _JOIN_SECONDS
    threads = list(_all)
    ours = [each for each in threads if each._is_ours()]
    with contextlib.ExitStack() as stack:
        for each in ours:
            each._end(stack)
        joined = [each._join(max(0, end - time.monotonic())) for each in ours]
    # A later exit function may need a thread for its passwords. A subinterpreter must have none left.
    _refusing = not _IN_MAIN
    return all(joined) and len(ours) == len(threads)


def flush_files() -> None:
    """For an exit that will not finalize the program's files. A pipe or a socket could block."""
    for each in gc.get_objects():
        if type(each) in (io.TextIOWrapper, io.BufferedWriter, io.BufferedRandom):
            with contextlib.suppress(Exception):  # It may be closed, or wrap any object.
                if stat.S_ISREG(os.fstat(each.fileno()).st_mode):
                    each.flush()


# mod_wsgi deletes the states of a subinterpreter's threads before it runs the exit functions. Requests
# may still run after this event, so the services stay open.
if _HOST is not None and END_IS_ANNOUNCED and not _IN_MAIN:
    _HOST.subscribe_shutdown(lambda *_, **__: end_all())

# Python joins ordinary threads before it runs the exit functions, so ours must end earlier.
if not _ALLOWS_DAEMONS:
    try:
        threading._register_atexit(end_all)  # type: ignore[attr-defined]
    except RuntimeError:  # That time has passed.
        _refusing = True
