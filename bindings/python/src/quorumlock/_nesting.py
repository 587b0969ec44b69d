"""Notices a caller that waits without a limit for a lock in whose block it is.

Only a block, a Mutex or a job ties a lock to its caller. A Lock outside a block belongs to nobody:
the program may have passed it to another thread, which will release it.
"""

import contextvars
import weakref
from itertools import islice
from typing import TYPE_CHECKING

from . import _c
from ._owner import _runner

if TYPE_CHECKING:
    from ._connection import Connection
    from ._lock import Lock

    _Key = str | tuple[str, int]  # The name of a lock, or of a semaphore with one of its slots.

#: The library treats a wait of a year as one without a limit.
ENDLESS_MS = 365 * 24 * 3600 * 1000
_SPARE_ENTRIES = 16


class _Caller:
    """A task, greenlet or thread, in one context. Its references are weak, because deleting a Lock
    must release it. The end of a block costs nothing here: an entry counts only while its lock is held."""

    __slots__ = ("runner", "locks", "limit")

    def __init__(self, runner: object) -> None:
        self.runner = weakref.ref(runner)
        self.locks: dict[_Key, weakref.ref[Lock]] = {}
        self.limit = _SPARE_ENTRIES

    def held(self, connection: Connection, key: _Key) -> Lock | None:
        reference = self.locks.get(key)
        lock = None if reference is None else reference()
        return lock if lock is not None and lock._connection is connection and _c.held(lock._lock) else None

    def prune(self) -> None:
        self.locks = {key: each for key, each in self.locks.copy().items() if each() is not None}
        self.limit = 2 * len(self.locks) + _SPARE_ENTRIES


# A child task or a pool thread gets a copy of the context, so compare the runner too.
_caller: contextvars.ContextVar[_Caller | None] = contextvars.ContextVar("quorumlock_caller", default=None)


def enter(lock: Lock) -> None:
    """The caller begins to work under this lock."""
    caller, runner = _caller.get(), _runner()
    if caller is None or caller.runner() is not runner:
        _caller.set(caller := _Caller(runner))
    elif len(caller.locks) > caller.limit:
        caller.prune()
    if lock._semaphore is not None:
        for slot in lock.slots:
            caller.locks[lock._semaphore, slot] = weakref.ref(lock)
        return
    for name in lock.names:
        if not lock._shared or caller.held(lock._connection, name) is None:  # An outer reader lasts longer.
            caller.locks[name] = weakref.ref(lock)


def leave(lock: Lock) -> None:
    """The work under this lock continues without the caller."""
    if (caller := _caller.get()) is not None:
        caller.locks.pop(lock.name, None)


def own_obstacle(connection: Connection, names: tuple[str, ...], options: _c.AcquireOptions) -> str | None:
    """The name that this acquire cannot get until its caller has released something."""
    if (caller := _caller.get()) is None:
        return None
    for name in names:
        if options.slots:
            others = (slot for slot in range(options.slots) if caller.held(connection, (name, slot)) is None)
            needed = options.permits or 1
            blocked = len(list(islice(others, needed))) < needed <= options.slots
        else:
            lock = caller.held(connection, name)
            blocked = lock is not None and not (lock._shared and (options.shared or options.parallel))
        if blocked:
            return name if caller.runner() is _runner() else None
    return None
