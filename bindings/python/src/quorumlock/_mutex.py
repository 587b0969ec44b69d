"""Locks in the shape of threading.Lock and threading.RLock, and the decorator."""

from __future__ import annotations

import asyncio
import functools
import sys
import threading
import warnings
from concurrent.futures import Future
from inspect import iscoroutinefunction
from typing import Any, Callable, NoReturn, TypeVar, cast

from . import _c, _green
from ._connection import Connection
from ._errors import Contended, InvalidArgument, LockLost, NotHeld, TimedOut, check
from ._lock import Acquire, Lock, Time, text, typed
from ._mistakes import (
    check_has_run,
    check_runs_when_called,
    question,
    refused_message,
    unused_mutex_message,
    warn_caller,
    warn_if_discarded,
    warn_if_registered,
)

F = TypeVar("F", bound=Callable[..., Any])


def _owner() -> object:
    """The task, greenlet or thread that is running."""
    task = asyncio.current_task() if asyncio._get_running_loop() else None
    return task or _green.current() or threading.current_thread()


class _Reminder:
    """Warns of a Mutex that was used as a condition, and is deleted without an acquire."""

    def __init__(self, name: str) -> None:
        self._message, self.due = unused_mutex_message(name), True

    def __del__(self) -> None:
        if self.due:
            warnings.warn(self._message, RuntimeWarning, stacklevel=2)


class Mutex(_c.Unique):
    """A distributed threading.Lock or threading.RLock. LockService.lock() and rlock() make it.

    `with` and `async with` wait without a limit, and return the Lock. It is renewed while you hold
    it. Threads, greenlets and tasks may share one Mutex.
    """

    def __init__(
        self,
        name: str,
        reentrant: bool,
        start: Callable[[Time | None], Acquire],
        connect: Callable[[], Connection],
    ) -> None:
        text("name", name)
        self.name = name
        self._reentrant, self._start, self._connect = reentrant, start, connect
        self._last_owner: object = None
        self._used = False
        self._reminder: _Reminder | None = None

    def acquire(self, blocking: bool = True, timeout: Time = -1) -> bool:
        """Returns True when you hold the lock, or False if another client still holds it after
        `timeout` (-1: no limit). Raises NoQuorum if too few servers reply."""
        if not typed("blocking", blocking, bool, int) and timeout != -1:
            raise InvalidArgument("can't specify a timeout for a non-blocking call")
        wait = 0 if not blocking else None if timeout == -1 else timeout
        try:
            self._take(wait)
        except (Contended, TimedOut):
            if caller := sys._getframe().f_back:
                warn_if_discarded(caller, refused_message, self.name)
            return False
        return True

    def release(self) -> None:
        """Raises RuntimeError if you have not acquired the lock, and LockLost if it was lost."""
        lock, last = self._pop()
        if last:
            lock.__exit__(None, None, None)

    @question
    def locked(self) -> bool:
        """Asks the servers whether any client holds the lock."""
        connection = self._connect()
        ticket = _c.inspect(connection.service, text("name", self.name))
        connection.get(ticket, check)
        return bool(_c.inspection_of(ticket).contents.holder)

    @question
    def held(self) -> bool:
        """True while this thread, greenlet or task may act as the holder."""
        locks = self._connect().holds.get((self.name, _owner()))
        return locks is not None and locks[-1].held()

    @property
    def current(self) -> Lock:
        """The Lock of this thread, greenlet or task, with the fencing token and wait_lost()."""
        locks = self._connect().holds.get((self.name, _owner()))
        if locks is None:
            raise NotHeld(f"the lock {self.name!r} is not held: call acquire() first")
        return cast(Lock, locks[-1])

    def __bool__(self) -> bool:
        """True, as a threading.Lock is. In redlock-py, `if dlm.lock(name, ttl):` has the lock."""
        if not self._used and self._reminder is None:
            self._reminder = _Reminder(self.name)
        return True

    def __enter__(self) -> Lock:
        return self._take(None)

    def __exit__(self, kind: object, error: BaseException | None, trace: object) -> None:
        lock, last = self._pop()
        if last:
            lock.__exit__(kind, error, trace)

    async def __aenter__(self) -> Lock:
        lock = self._again(waits_forever=True)
        return self._push(await self._start(None).__aenter__() if lock is None else lock)

    async def __aexit__(self, kind: object, error: BaseException | None, trace: object) -> None:
        lock, last = self._pop()
        if last:
            await lock.__aexit__(kind, error, trace)

    def _take(self, wait: Time | None) -> Lock:
        lock = self._again(waits_forever=wait is None)
        return self._push(self._start(wait).__enter__() if lock is None else lock)

    def _again(self, waits_forever: bool) -> Lock | None:
        """The Lock that a re-entrant acquire shares."""
        self._used = True
        if self._reminder is not None:
            self._reminder.due = False
        locks = self._connect().holds.get((self.name, _owner()))
        if locks is None:
            return None
        if not self._reentrant:
            if waits_forever and locks[-1].held():
                warn_caller(f"you hold the lock {self.name!r} and now wait for it: use rlock()")
            return None
        if not locks[-1].held():
            raise LockLost(f"the lock {self.name!r} was lost: another client may hold it now")
        return cast(Lock, locks[-1])

    def _push(self, lock: Lock) -> Lock:
        self._last_owner = owner = _owner()
        self._connect().holds.setdefault((self.name, owner), []).append(lock)
        return lock

    def _pop(self) -> tuple[Lock, bool]:
        """The Lock, and whether its outermost acquire has ended."""
        holds, key = self._connect().holds, (self.name, _owner())
        if key not in holds and not self._reentrant:  # Any thread may release a threading.Lock.
            key = (self.name, self._last_owner)
        locks = holds.get(key)
        if locks is None:
            raise RuntimeError(f"cannot release the lock {self.name!r}: it was not acquired here")
        lock = locks.pop()
        if not locks:
            del holds[key]
        return lock, lock not in locks


class Decorator:
    """What LockService.locked() returns."""

    def __init__(self, name: object, acquire: Callable[[Any], Acquire]) -> None:
        self._name, self._acquire = name, acquire

    def __bool__(self) -> NoReturn:
        raise TypeError("locked() is a decorator: to ask the servers, use lock(name).locked()")

    def __call__(self, function: F | None = None, *more: object, **keywords: object) -> F:
        if more or keywords or (callable(self._name) and not callable(function)):
            raise TypeError('locked() needs the name of the lock: @locks.locked("orders")')
        check_runs_when_called(function)
        warn_if_registered(function)
        return self._wrap(cast(F, function))

    def _wrap(self, function: F) -> F:
        name = self._name

        def start(arguments: Any, keywords: Any) -> Acquire:
            return self._acquire(name(*arguments, **keywords) if callable(name) else name)

        @functools.wraps(function)
        async def in_asyncio(*arguments: Any, **keywords: Any) -> Any:
            async with start(arguments, keywords):
                return await function(*arguments, **keywords)

        @functools.wraps(function)
        def blocking(*arguments: Any, **keywords: Any) -> Any:
            with start(arguments, keywords):
                result = function(*arguments, **keywords)
                check_has_run(result, "decorate an `async def` function")
                if isinstance(result, Future) and not result.done():
                    warn_caller("the lock is released before the returned future is done")
                return result

        return cast(F, in_asyncio if iscoroutinefunction(function) else blocking)
