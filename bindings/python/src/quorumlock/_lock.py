"""The locks, and the ways to acquire one."""

import asyncio
import sys
import warnings
from asyncio import CancelledError, Future
from collections.abc import Generator, Iterable
from datetime import timedelta
from numbers import Real
from types import FrameType
from typing import Any, Callable, NoReturn, SupportsIndex, cast

from . import _bytecode, _c, _nesting
from ._connection import Connection
from ._errors import Closed, InvalidArgument, LockLost, NotHeld, check, error_of, make_error
from ._exit import running_loop
from ._mistakes import (
    check_result_is_used,
    dropped_message,
    drops_result,
    own_lock_message,
    question,
    unkept_message,
    warn_caller,
    warn_if_loop_blocked,
    warn_if_slow,
)

#: Seconds, or a timedelta.
Time = float | timedelta


# The C library checks the bounds. ctypes would cut off large numbers, and name no parameter.


def typed[T](name: str, value: T, *types: type) -> T:
    """The value, if it has one of these types. The error only names the first, and does not
    show the value, which may contain a password."""
    if not isinstance(value, types):
        raise TypeError(f"{name} must be of type {types[0].__name__}, not {type(value).__name__}")
    return value


def ms(name: str, time: Time | None) -> int:
    """The time for the C library, where 0 means the default."""
    if time is None:
        return 0
    if time is True:
        raise TypeError(f"{name} must be a time, such as 30 or math.inf, not True")
    if isinstance(time, timedelta):
        time = time.total_seconds()
    seconds = typed(name, time, float, Real)
    return int(_c.time(float(min(max(-1e12, seconds), 1e12) * 1000)))


def count(name: str, value: int) -> int:
    """The number, if the C library accepts it for this option."""
    fits_a_float = typed(name, value, int).bit_length() < sys.float_info.max_exp
    _checked(_c.check_number, name.encode(), value if fits_a_float else float("inf"))
    return value


def encoded(name: str, value: str) -> bytes:
    """The text for a function that takes its length."""
    try:
        return typed(name, value, str).encode()
    except UnicodeEncodeError:
        raise InvalidArgument(f"{name} is not valid Unicode") from None


def text(name: str, value: str) -> bytes:
    """The text for a function where a null character would end it."""
    its = encoded(name, value)
    _checked(_c.check_text, name.encode(), its, len(its))
    return its


def _checked(function: Callable[..., Any], *arguments: object) -> Any:
    """Calls a function that has no ticket for its error."""
    result = function(*arguments, error := _c.Error())
    if error.code != _c.OK:
        raise make_error(error.code, error.message)
    return result


class Lock(_c.Unique):
    """A lock that you hold.

    The end of a `with` or `async with` block releases it, and so does deleting the object. Closing
    the service does not.

    If the lock is lost, `async with` cancels its body, and raises LockLost. A `with` block runs on,
    and raises LockLost at its end. An error of the body itself passes on instead.

    Any thread may call any method. Methods that begin with an `a` are for asyncio.
    """

    __slots__ = (
        "name", "names", "_lock", "_connection", "_entered", "_table", "_watch", "_seen",
        "_shared", "_semaphore", "__weakref__",
    )

    name: str  #: For a slot it is the name of the slot's own lock, such as "{crawler}:3".
    names: tuple[str, ...]  #: The name of each lock, if you acquired several at once.

    def __init__(
        self,
        names: tuple[str, ...],
        lock: _c.Lock,
        connection: Connection,
        shared: bool = False,
        semaphore: str | None = None,
    ) -> None:
        self.name = ", ".join(names)
        self.names = names
        self._connection = connection
        self._entered = False
        self._shared = shared  # It may be a reader's.
        self._semaphore = semaphore  # The name whose slots it holds.
        self._table: _c.Table | None = None  # Keeps the lock of a Mutex that is gone.
        self._watch: CancelOnLoss | None = None
        self._lock = lock

    @question
    def held(self) -> bool:
        """True while you may act as the holder. Reads the clock, so ask before each step that must
        not happen without the lock."""
        return bool(_c.held(self._lock))

    @property
    def remaining(self) -> float:
        """For how many seconds held() stays true unless the lock is extended."""
        return float(_c.remaining(self._lock) / 1000)

    @property
    def fence(self) -> int:
        """A number that is larger for every new holder. Store it with your data, and refuse writes
        with a smaller one."""
        return int(_c.fence(self._lock))

    @property
    def fences(self) -> tuple[int, ...]:
        """The number of each lock, in the order of the names, if you acquired several at once."""
        return tuple(int(_c.fence_at(self._lock, i)) for i in range(len(self.names)))

    @property
    def slot(self) -> int | None:
        """The place in a semaphore, from 0 to slots - 1. None: this is an ordinary lock."""
        slot = int(_c.slot(self._lock))
        return None if slot < 0 else slot

    @property
    def slots(self) -> tuple[int, ...]:
        """The slot of each permit, in the order of `fences`. Empty for an ordinary lock."""
        count = 0 if self.slot is None else len(self.names)
        return tuple(int(_c.slot_at(self._lock, i)) for i in range(count))

    @property
    def token(self) -> str:
        """With the token another process can extend or release the lock. See detach(). With several
        names, it is that of the first: use `names` and `tokens`."""
        return str(_c.token(self._lock).decode())

    @property
    def tokens(self) -> tuple[str, ...]:
        """The token of each lock, in the order of `names`."""
        return tuple(_c.token_at(self._lock, i).decode() for i in range(len(self.names)))

    @property
    def votes(self) -> int:
        """How many servers are known to hold the lock."""
        return int(_c.votes(self._lock))

    def extend(self, ttl: Time) -> None:
        """Keeps the lock for `ttl` from now. Never shortens it. Only needed with renew=False."""
        self._connection.get(_c.extend(self._lock, ms("ttl", ttl)))

    async def aextend(self, ttl: Time) -> None:
        await self._connection.get_async(_c.extend(self._lock, ms("ttl", ttl)))

    def downgrade(self) -> None:
        """Turns a writer's lock into a reader's, and lets no other writer in between. Finish your
        writes first. Afterwards `fence` and `token` are the reader's.

        Raises LockLost, or NoQuorum: then you still hold the lock, and may try again."""
        self._shared = True
        self._connection.get(_c.downgrade(self._lock))

    async def adowngrade(self) -> None:
        self._shared = True
        await self._connection.get_async(_c.downgrade(self._lock))

    def release(self, *, wait: bool = True) -> None:
        """Releases the lock. Raises NotHeld if it was gone before. With `wait=False`, it returns
        at once, also in a coroutine, and reports neither that nor any other error."""
        typed("wait", wait, bool)
        ticket = _c.release(self._lock)
        if wait:
            self._connection.get(ticket)

    async def arelease(self) -> None:
        await self._connection.get_async(_c.release(self._lock))

    def release_after(self, delay: Time) -> None:
        """Gives the lock up now, and lets the servers keep it for `delay` from now, even if this
        process exits. That may be shorter or longer than the TTL. 0 or less is release()."""
        self._connection.get(_c.release_after(self._lock, ms("delay", delay)))

    async def arelease_after(self, delay: Time) -> None:
        await self._connection.get_async(_c.release_after(self._lock, ms("delay", delay)))

    def detach(self) -> None:
        """Forgets the lock without releasing it. It ends with its ttl, or by its token."""
        _checked(_c.try_detach, self._lock)

    def hand_over(self) -> str:
        """Detaches the lock, and returns a text for LockService.adopt() in another process. Treat
        it as a secret. Nobody renews the lock until it is adopted, so extend() it first if that may
        take longer than `remaining`."""
        return str(_checked(_c.try_hand_over, self._lock).decode())

    def wait_lost(self, timeout: Time | None = None) -> bool:
        """Blocks until the lock is lost, and returns True. Returns False when you release it, or
        after `timeout`."""
        limit = -1 if timeout is None else max(0, ms("timeout", timeout))
        ticket = _c.lost(self._lock)
        self._connection.wait(ticket, limit)
        return bool(_c.result(ticket) == _c.LOST)

    async def await_lost(self) -> bool:
        ticket = _c.lost(self._lock)
        await self._connection.wait_async(ticket)
        return bool(_c.result(ticket) == _c.LOST)

    def __bool__(self) -> bool:
        """The same as held()."""
        if not _c.held(self._lock):
            return False
        self._warn_if_dropped(sys._getframe().f_back, whole_line=False)
        return True

    def _refuse(self) -> NoReturn:
        self.release(wait=False)  # The traceback would keep it.
        raise TypeError(unkept_message(self.name))

    def _return_to(self, caller: FrameType | None, method: str) -> Lock:
        """Raises if the caller of `method` would delete this object at once."""
        if drops_result(caller, method):
            self._refuse()
        return self._warn_if_dropped(caller)

    def _warn_if_dropped(self, caller: FrameType | None, whole_line: bool = True) -> Lock:
        """Warns if the caller's current line or instruction deletes this object."""
        if caller is not None and not self._entered:
            place = caller.f_lineno if whole_line else caller.f_lasti
            self._seen = (caller.f_code, whole_line, place)
            self.__class__ = _UnkeptLock  # pyright: ignore[reportAttributeAccessIssue]
        return self

    def __reduce_ex__(self, protocol: SupportsIndex) -> NoReturn:
        raise TypeError(
            "a Lock cannot be copied or sent to another process: send the text of hand_over()"
        )

    def __repr__(self) -> str:
        state = f"held for {self.remaining:.1f} s" if self.held() else "not held"
        return f"<quorumlock.Lock {self.name!r}, {state}>"

    def __enter__(self) -> Lock:
        if not _c.held(self._lock):
            raise NotHeld(f"the lock {self.name!r} is not held any more: acquire it again")
        if self._entered:
            raise RuntimeError(f"the lock {self.name!r} is in a `with` block already")
        _nesting.enter(self)
        if _c.begin_block(self._lock) != _c.OK:
            raise Closed("the service is closed")
        self._entered = True
        self.__class__ = Lock  # pyright: ignore[reportAttributeAccessIssue]
        return self

    def __exit__(self, kind: object, error: BaseException | None, trace: object) -> None:
        end_block(self._connection, _c.end_block(self._lock), error)

    async def __aenter__(self) -> Lock:
        self.__enter__()
        self._watch = CancelOnLoss(self)
        return self

    async def __aexit__(self, kind: object, error: BaseException | None, trace: object) -> None:
        watch, self._watch = self._watch, None
        await aend_block(self._connection, _c.end_block(self._lock), error, watch)


def end_block(connection: Connection, verdict: _c.Ticket, error: BaseException | None) -> None:
    """An error of the body takes precedence, so it need not wait for stalled servers."""
    if error is not None:
        _c.cancel(verdict)
    connection.wait(verdict)
    if error is None:
        check(verdict)


async def aend_block(
    connection: Connection, verdict: _c.Ticket, error: BaseException | None, watch: CancelOnLoss | None
) -> None:
    loss = None if watch is None else watch.end(error)
    if isinstance(error, GeneratorExit):  # The event loop may be gone.
        return
    if error is not None:
        _c.cancel(verdict)
    await connection.wait_async(verdict)
    if loss is not None:
        raise (error_of(verdict) if _c.result(verdict) == _c.LOST else loss) from error
    if error is None:
        check(verdict)


class _UnkeptLock(Lock):
    """Only this class has a __del__, because what a signal handler raises there is lost."""

    __slots__ = ()

    def __del__(self, here: Callable[[], FrameType] = sys._getframe) -> None:
        caller = here().f_back
        code, whole_line, place = self._seen
        if caller is None or caller.f_code is not code or not _c.held(self._lock):
            return
        if place == (caller.f_lineno if whole_line else caller.f_lasti):
            warnings.warn(dropped_message(self.name), RuntimeWarning, stacklevel=2)


class CancelOnLoss:
    """Cancels the current task when the lock is lost."""

    def __init__(self, lock: Lock) -> None:
        task = asyncio.current_task()
        assert task is not None
        self._task, self._name = task, lock.name
        self._cancelled = False
        self._ended = False
        self._earlier_cancels = task.cancelling()
        self._loop = lock._connection.running_loop()
        self._lost: _c.Ticket = _c.lost(lock._lock)
        self._loop.done(self._lost).add_done_callback(self._on_done)

    def _on_done(self, _: Future[None]) -> None:
        # With another result the body has released the lock.
        if not self._ended and _c.result(self._lost) == _c.LOST:
            self._cancelled = True
            self._task.cancel()

    def end(self, error: BaseException | None) -> LockLost | None:
        """The loss of the lock, if that ended the body, and not also a cancel from outside."""
        self._ended = True
        self._loop.forget(self._lost)
        if not self._cancelled:
            return None
        if self._task.uncancel() > self._earlier_cancels:
            return None
        lost = LockLost(f"the lock {self._name!r} was lost: another client may hold it now")
        return lost if isinstance(error, CancelledError) else None


class Acquire(_c.Unique):
    """What acquire() and adopt() return. Use it once, in one of four ways:

    with locks.acquire("orders:42") as lock: ...
    async with locks.acquire("orders:42") as lock: ...
    lock = locks.acquire("orders:42").get()
    lock = await locks.acquire("orders:42")
    """

    __slots__ = ("_names", "_several", "_options", "_connect", "_lock", "_handover", "_table")

    def __init__(
        self,
        name: str | Iterable[str],
        options: _c.AcquireOptions,
        connect: Callable[[], Connection],
        handover: bytes | None = None,
    ) -> None:
        self._handover = handover
        self._table: _c.Table | None = None  # Of a Mutex.
        self._several = not isinstance(name, (str, bytes)) and isinstance(name, Iterable)
        self._names: tuple[str, ...] = tuple(name) if self._several else (cast(str, name),)
        self._options = options
        self._connect = connect
        self.__class__ = UnusedAcquire  # pyright: ignore[reportAttributeAccessIssue]

    def _start(self) -> tuple[Connection, _c.Ticket]:
        if type(self) is Acquire:
            raise RuntimeError("this acquire() was used before: call locks.acquire() for each lock")
        self.__class__ = Acquire  # pyright: ignore[reportAttributeAccessIssue]
        connection = self._connect()
        connection.log.follow()
        if self._handover is not None:
            return connection, _c.adopt(connection.service, self._handover, self._options)
        if not self._several:
            name = encoded("name", self._names[0])
            if self._table is not None:
                return connection, _c.table_enter(self._table, name, len(name), 0, self._options)
            return connection, _c.acquire_n(connection.service, name, len(name), self._options)
        names = [text("name", each) for each in self._names]
        array = (_c.c_char_p * len(names))(*names)
        return connection, _c.acquire_all(connection.service, array, len(names), self._options)

    def _take(self, ticket: _c.Ticket, connection: Connection) -> Lock:
        lock = _c.take_lock(ticket)
        if not lock:
            if _c.result(ticket) == _c.WOULD_DEADLOCK:  # As threading reports a misused lock.
                raise RuntimeError(str(error_of(ticket)))
            raise error_of(ticket)
        if not self._options.slots and self._handover is None:
            return Lock(self._names, lock, connection, self._options.shared != 0)
        names: list[str] = []
        while name := _c.resource_at(lock, len(names)):
            names.append(name.decode(errors="replace"))
        if self._handover is not None:
            return Lock(tuple(names), lock, connection, shared=True)
        return Lock(tuple(names), lock, connection, semaphore=self._names[0])

    def get(self) -> Lock:
        """Blocks until you hold the lock, and returns it."""
        lock = self._get()
        if drops_result(caller := sys._getframe().f_back, "get"):
            lock._refuse()
        try:
            check_result_is_used(caller, "get", dropped_message, lock.name)
        except RuntimeWarning:  # Its traceback would keep the lock.
            del lock
            raise
        return lock

    def _get(self, if_slow: tuple[int, Callable[[], None]] | None = None) -> Lock:
        connection, ticket = self._start()
        if self._options.wait >= _nesting.ENDLESS_MS and self._warn_if_own(connection, ticket):
            if_slow = None  # One warning is enough.
        if self._options.wait > 0 and running_loop() is not None:
            warn_if_loop_blocked(connection, ticket, ", ".join(self._names))
        elif if_slow is not None:
            warn_if_slow(connection, ticket, *if_slow)
        connection.wait(ticket)
        return self._take(ticket, connection)

    async def _get_async(self) -> Lock:
        connection, ticket = self._start()
        if self._options.wait >= _nesting.ENDLESS_MS:
            self._warn_if_own(connection, ticket)
        await connection.wait_async(ticket)
        return self._take(ticket, connection)

    def _warn_if_own(self, connection: Connection, ticket: _c.Ticket) -> bool:
        """Warns, and returns True, if the caller waits for itself."""
        try:
            if (name := _nesting.own_obstacle(connection, self._names, self._options)) is not None:
                warn_caller(own_lock_message(name))
        except BaseException:
            ticket.free()
            raise
        return name is not None

    def _return_to(self, caller: FrameType | None, method: str) -> Acquire:
        """Raises if the caller of `method` would never use this object. __bool__() has better advice for an `if`."""
        if caller is not None and drops_result(caller, method) and not _bytecode.tests_truth(caller):
            self.__class__ = Acquire  # pyright: ignore[reportAttributeAccessIssue]
            raise TypeError(self._unused_message(method))
        return self

    def _unused_message(self, method: str) -> str:
        return (
            f"{method}({', '.join(map(repr, self._names))}) did not acquire the lock: "
            "use it in a `with` block, or call get() on the result"
        )

    def __await__(self) -> Generator[Any, None, Lock]:
        lock = yield from self._get_async().__await__()
        return lock._return_to(sys._getframe().f_back, "__await__")

    def __bool__(self) -> NoReturn:
        self.__class__ = Acquire  # pyright: ignore[reportAttributeAccessIssue]
        raise TypeError(
            "acquire() has not acquired the lock yet, so it is neither true nor false: use it in a "
            "`with` block, or use try_acquire() or lock().acquire()"
        )

    def __enter__(self) -> Lock:
        self._lock = self._get()
        return self._lock.__enter__()

    def __exit__(self, kind: object, error: BaseException | None, trace: object) -> None:
        self._lock.__exit__(kind, error, trace)

    async def __aenter__(self) -> Lock:
        self._lock = await self._get_async()
        return await self._lock.__aenter__()

    async def __aexit__(self, kind: object, error: BaseException | None, trace: object) -> None:
        await self._lock.__aexit__(kind, error, trace)


class UnusedAcquire(Acquire):
    """Only this class has a __del__, because what a signal handler raises there is lost."""

    __slots__ = ()

    def __getattr__(self, name: str) -> Any:
        raise AttributeError(
            f"there is no lock yet, so it has no {name!r}: use acquire() in a `with` block, call "
            "get() on its result, or `await` it in asyncio"
        )

    def __del__(self) -> None:
        call = "acquire" if self._handover is None else "adopt"
        warnings.warn(self._unused_message(call), RuntimeWarning, stacklevel=2)
