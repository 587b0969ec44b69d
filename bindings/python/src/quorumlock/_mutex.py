"""Locks in the shape of threading.Lock and threading.RLock, and the decorator."""

import asyncio
import functools
import sys
import threading
import warnings
import weakref
from inspect import iscoroutinefunction
from types import CodeType
from typing import TYPE_CHECKING, Any, Callable, NoReturn, cast

from . import _bytecode, _c
from ._connection import Connection
from ._errors import Contended, InvalidArgument, LockLost, NotHeld, TimedOut
from ._exit import running_loop
from ._futures import await_tasks, tasks_in
from ._holds import Hold, holds_of
from ._lock import Acquire, CancelOnLoss, Lock, Time, aend_block, end_block, text, typed
from ._log import warn
from ._mistakes import (
    check_not_registered,
    check_result_is_used,
    check_runs_when_called,
    question,
    refused_message,
    unused_mutex_message,
    warn_caller,
)
from ._receiver import Receiver
from ._results import check_result

_entering = threading.local()


class _Block:
    """The __exit__ of one `with` statement, which looks it up just before it calls __enter__, and
    keeps it until it is left. So a hold ends with its block, even if a signal handler raises
    before __exit__ can act, or the block ends on another thread."""

    def __init__(self, mutex: Mutex) -> None:
        self.mutex = mutex

    def __call__(self, kind: object, error: BaseException | None, trace: object) -> None:
        self.mutex._end(self.mutex._to_release(True, self), error)


def _block_of(reference: weakref.ref[Any] | None) -> _Block | None:
    return None if reference is None else getattr(reference(), "func", None)


class _Exit:
    def __get__(self, mutex: Mutex | None, owner: object = None) -> Callable[..., None]:
        if mutex is None:
            return lambda its, *error: _Block(its)(*error)
        # A traceback may keep the _Block, but not the partial.
        block = functools.partial(_Block(mutex))
        _entering.block = weakref.ref(block)
        return block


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
    it. Threads, greenlets and tasks may share one Mutex. If the one that acquired it ends, the lock
    stays held for as long as your program refers to the Mutex.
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
        self._used = False
        self._made_in = None if (loop := running_loop()) is None else weakref.ref(loop)
        self._made_at: tuple[CodeType, int] | None = None  # The program's call that has returned this object.
        self._reminder: _Reminder | None = None

    def acquire(self, blocking: bool = True, timeout: Time = -1) -> bool:
        """Returns True when you hold the lock, or False if you have not got it after `timeout`
        (-1: no limit). It never gives up early, and may take 10 ms longer. False can also mean that
        the servers have not replied yet, so use blocking=False instead of a timeout near one round
        trip. Raises NoQuorum if too few servers reply. If you discard a False, you get a warning, or a TypeError
        if your code has no way to notice the refusal."""
        if not typed("blocking", blocking, bool, int) and timeout != -1:
            raise InvalidArgument("can't specify a timeout for a non-blocking call")
        wait = 0 if not blocking else None if timeout == -1 else timeout
        try:
            self._take(wait, None)
        except (Contended, TimedOut):
            check_result_is_used(sys._getframe().f_back, "acquire", refused_message, self.name, self._is_never_asked)
            return False
        return True

    def _is_never_asked(self) -> bool:
        """Otherwise the program may learn of a refusal from owned()."""
        return self._made_at is not None and _bytecode.only_uses(("acquire", "release"), *self._made_at)

    def release(self) -> None:
        """Raises RuntimeError if you have not acquired the lock, and LockLost if it was lost."""
        # Any thread may release a threading.Lock.
        self._end(self._to_release(any_owner=not self._reentrant), None)

    @question
    def locked(self) -> bool:
        """Asks the servers whether any client holds the lock."""
        connection = self._connect()
        ticket = connection.get(_c.inspect(connection.service, text("name", self.name)))
        return bool(_c.inspection_of(ticket).contents.holder)

    @question
    def held(self) -> bool:
        """True while this thread, greenlet or task may act as the holder, even if it acquired the
        lock through another Mutex of this name."""
        hold = self._own()
        return hold is not None and hold.lock.held()

    @question
    def owned(self) -> bool:
        """True if this thread, greenlet or task holds a valid lock that it acquired through this
        object. It is false on another thread, so guard a release with the result of acquire()."""
        holds = holds_of(self._connect())
        own = [each for each in holds.of(self.name) if each.mutex() is self and each.on_this_runner()]
        if any(each.lock.held() for each in own):
            return True
        holds.disown([each for each in own if not each.has_block()])
        return False

    @property
    def current(self) -> Lock:
        """The Lock of this thread, greenlet or task, with the fencing token and wait_lost()."""
        hold = self._own()
        if hold is None:
            raise NotHeld(f"the lock {self.name!r} is not held: call acquire() first")
        return hold.lock

    def __bool__(self) -> bool:
        """True, as a threading.Lock is. In redlock-py, `if dlm.lock(name, ttl):` has the lock."""
        if not self._used and self._reminder is None:
            self._reminder = _Reminder(self.name)
        return True

    def __enter__(self) -> Lock:
        block = vars(_entering).pop("block", None)
        ours = (its := _block_of(block)) is not None and its.mutex is self
        return self._take(None, block if ours else None)

    if TYPE_CHECKING:

        def __exit__(self, kind: object, error: BaseException | None, trace: object) -> None: ...

    else:
        __exit__ = _Exit()

    async def __aenter__(self) -> Lock:
        if (outer := self._outer()) is not None and self._reentrant:
            return self._enter_again(outer, None)
        start, table = self._first(None)
        if_slow = self._deadlock_warning()
        timer = None if if_slow is None else asyncio.get_running_loop().call_later(*if_slow)
        try:
            lock = (await start._get_async()).__enter__()
        finally:
            if timer is not None:
                timer.cancel()
        hold = Hold(lock, table, self, None)
        hold.watch = CancelOnLoss(lock)
        holds_of(lock._connection).add(hold)
        return lock

    async def __aexit__(self, kind: object, error: BaseException | None, trace: object) -> None:
        connection, hold = self._connect(), self._to_release(any_owner=True)
        if (verdict := holds_of(connection).end(hold)) is not None:
            await aend_block(connection, verdict, error, hold.watch)

    def _first(self, wait: Time | None) -> tuple[Acquire, _c.Table]:
        table = _c.table_new(self._connect().service)
        if not table:
            raise MemoryError
        start = self._start(wait)
        start._table = table
        return start, table

    def _take(self, wait: Time | None, block: weakref.ref[Any] | None) -> Lock:
        if (outer := self._outer()) is not None and self._reentrant:
            return self._enter_again(outer, block)
        (start, table), hold = self._first(wait), None
        try:
            lock = start._get(self._deadlock_warning() if wait is None else None).__enter__()
            holds_of(lock._connection).add(hold := Hold(lock, table, self, block))
            if block is None:
                hold.receiver = Receiver.of_this_thread(self._made_in)
        except BaseException:  # It may be that of a signal handler.
            if hold is not None:
                holds_of(hold.lock._connection).forget(hold)
            table.free()
            raise
        return lock

    def _enter_again(self, outer: Hold, block: weakref.ref[Any] | None) -> Lock:
        self._count_in(outer.table)
        holds_of(outer.lock._connection).add(Hold(outer.lock, outer.table, self, block))
        return outer.lock

    def _count_in(self, table: _c.Table) -> None:
        start = self._start(0)
        start._table = table
        start._get()

    def _end(self, hold: Hold, error: BaseException | None) -> None:
        connection = self._connect()
        if (verdict := holds_of(connection).end(hold)) is not None:
            end_block(connection, verdict, error)

    def _find(self, condition: Callable[[Hold], bool]) -> Hold | None:
        for hold in holds_of(self._connect()).of(self.name):
            if condition(hold):
                return hold
        return None

    def _own(self) -> Hold | None:
        return self._find(Hold.is_caller) or self._find(Hold.on_this_runner)

    def _outer(self) -> Hold | None:
        """The caller's hold, which a re-entrant acquire joins."""
        self._used = True
        if self._reminder is not None:
            self._reminder.due = False
        return self._find(lambda each: each.is_caller() and not each.disowned)

    def _deadlock_warning(self) -> tuple[int, Callable[[], None]] | None:
        """When and how to warn that the holder may be waiting for this caller."""
        hold = self._find(lambda each: each.lock.held())
        if hold is None or hold.is_caller():
            return None
        related = hold.in_this_context() or (self._reentrant and hold.on_this_runner())
        if not related and not self._reentrant:
            return None
        token = hold.lock.token  # A reference would keep an abandoned lock alive.

        def if_still_held() -> None:
            if self._find(lambda each: each.lock.token == token):
                warn(
                    self.name,
                    f"still waiting for the lock {self.name!r}, which another task, thread or request "
                    "of this process holds: if that waits for this one, neither can continue",
                )

        return 2 if related else 10, if_still_held

    def _own_to_release(self) -> Hold | None:
        """Of the caller's re-entrant holds, prefers this object's, so that owned() stays right."""
        newest = self._own()
        if newest is None or newest.mutex() is self:
            return newest
        ours = self._find(lambda each: each.lock is newest.lock and each.mutex() is self)
        return newest if ours is None or ours.has_block() else ours

    def _to_release(self, any_owner: bool, block: _Block | None = None) -> Hold:
        hold = None if block is None else self._find(lambda each: _block_of(each.block) is block)
        hold = hold or self._own_to_release()
        if hold is None and any_owner:
            hold = self._find(lambda each: each.mutex() is self)
        if hold is None:
            raise RuntimeError(f"cannot release the lock {self.name!r}: it was not acquired here")
        return hold


class RecursiveMutex(Mutex):
    """What LockService.rlock() returns. It adds the methods that threading.Condition needs from a
    re-entrant lock."""

    def _callers_holds(self) -> list[Hold]:
        holds = holds_of(self._connect()).of(self.name)
        newest = next((each for each in holds if each.is_caller() and not each.disowned), None)
        return [each for each in holds if newest is not None and each.lock is newest.lock]

    def _is_owned(self) -> bool:
        """Reports a known loss here, because wait() has not queued its caller yet."""
        holds = self._callers_holds()
        if holds and not holds[0].lock.held():
            raise LockLost(f"the lock {self.name!r} was lost: another client may hold it now")
        return bool(holds)

    def _release_save(self) -> list[Hold]:
        """Releases the lock, but keeps its holds as lost ones. So if wait() raises, each block
        around it still ends its own hold, and not that of another thread."""
        holds = self._callers_holds()
        if not holds:
            raise RuntimeError(f"cannot release the lock {self.name!r}: it was not acquired here")
        newest = holds[0]
        connection = newest.lock._connection
        try:
            holds_of(connection).suspend(holds)
            verdict = _c.end_block(newest.lock._lock)
            _c.table_release(newest.table, *newest.key[:3])
            end_block(connection, verdict, None)
        except BaseException:
            holds_of(connection).end_suspension(holds)
            raise
        return holds

    def _acquire_restore(self, holds: list[Hold]) -> None:
        try:
            self._resume(holds)
        finally:
            holds_of(holds[0].lock._connection).end_suspension(holds)

    def _resume(self, holds: list[Hold]) -> None:
        start, table = self._first(None)
        try:
            acquired = start._get(self._deadlock_warning())
            for _ in holds[1:]:
                self._count_in(table)
        except BaseException:
            table.free()
            raise
        lock = holds[0].lock
        holds_of(lock._connection).resume(holds, table)
        # The Lock of `with condition as lock` must give the new fencing token.
        lock._lock = acquired._lock
        for hold in holds:
            if hold.watch is not None:
                hold.watch.end(None)
                hold.watch = CancelOnLoss(lock)


class Decorator:
    """What LockService.locked() returns."""

    def __init__(self, name: object, acquire: Callable[[Any], Acquire]) -> None:
        self._name, self._acquire = name, acquire

    def __bool__(self) -> NoReturn:
        raise TypeError("locked() is a decorator: to ask the servers, use lock(name).locked()")

    def __call__[F: Callable[..., Any]](self, function: F | None = None, *more: object, **keywords: object) -> F:
        if more or keywords or (callable(self._name) and not callable(function)):
            raise TypeError('locked() needs the name of the lock: @locks.locked("orders")')
        check_runs_when_called(function)
        check_not_registered(function)
        return self._wrap(cast(F, function))

    def _wrap[F: Callable[..., Any]](self, function: F) -> F:
        name = self._name

        def start(arguments: Any, keywords: Any) -> Acquire:
            return self._acquire(name(*arguments, **keywords) if callable(name) else name)

        def checked(result: object, advice: str | None) -> object:
            if work := check_result(result, advice):
                warn_caller(work.outlasts_lock(function))
            return result

        @functools.wraps(function)
        async def in_asyncio(*arguments: Any, **keywords: Any) -> Any:
            async with start(arguments, keywords):
                result = await function(*arguments, **keywords)
                # Tasks that have all ended are data, such as the result of asyncio.wait().
                if not all(each.done() for each in tasks_in(result)):
                    await await_tasks([result])
                return checked(result, None)

        @functools.wraps(function)
        def blocking(*arguments: Any, **keywords: Any) -> Any:
            with start(arguments, keywords):
                return checked(function(*arguments, **keywords), "decorate an `async def` function")

        return cast(F, in_asyncio if iscoroutinefunction(function) else blocking)
