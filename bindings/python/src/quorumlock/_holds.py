"""Who holds each Mutex of this process, and what happens when that owner ends."""

import threading
import weakref
from typing import TYPE_CHECKING, Any

from . import _c, _exit, _threads
from ._connection import Connection
from ._lock import CancelOnLoss, Lock
from ._log import is_uwsgi_master, warn
from ._owner import Owner
from ._receiver import Receiver

if TYPE_CHECKING:
    Block = weakref.ref[Any]

_SWEEP_SECONDS = 0.5


class Hold(Owner):
    """One acquire of a Mutex.

    Re-entrant acquires share a Lock, and a table of the C library that counts them. Deleting the
    table releases the lock, also if a signal handler has raised between two of our calls.
    """

    def __init__(self, lock: Lock, table: _c.Table, mutex: object, block: Block | None) -> None:
        super().__init__()
        name = lock.name.encode()
        self.lock, self.table, self.key = lock, table, (name, len(name), 0, 0)
        self.watch: CancelOnLoss | None = None
        self.receiver: Receiver | None = None
        self.mutex = weakref.ref(mutex)
        self.block = block  # Lives as long as its `with` statement runs.
        self.ttl = lock.remaining
        self.ownerless = 0.0  # For how many seconds its owner has been gone.
        self.disowned = False  # See Holds.disown() and RecursiveMutex._release_save().
        self.suspended = False  # A Condition.wait() will restore it.

    def has_block(self) -> bool:
        return self.block is not None or self.watch is not None

    def is_abandoned(self) -> bool:
        """A thread that has acquired for a task may end long before the work does."""
        if self.receiver is None:
            return self.runner_has_ended()
        return self.receiver.has_given_up() or (self.runner_has_ended() and not self.receiver.may_work())

    def block_was_left(self) -> bool:
        return self.block is not None and self.block() is None


class Holds:
    """The holds of one service. While there are any, a thread looks for unreachable ones."""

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
            if not self._sweeping and _threads.END_IS_ANNOUNCED and not (is_uwsgi_master() or _exit.exiting):
                self._sweeping = _threads.start(None, self._sweep)

    def end(self, hold: Hold) -> _c.Ticket | None:
        """Returns the verdict, or None if another thread has just ended this hold."""
        return _c.table_leave(hold.table, *hold.key) if self.forget(hold) else None

    def forget(self, hold: Hold) -> bool:
        with self._mutex:
            holds = self._by_name.get(hold.lock.name, [])
            if found := hold in holds:
                holds.remove(hold)
                hold.retire()
            if not holds:
                self._by_name.pop(hold.lock.name, None)
        return found

    def disown(self, lost: list[Hold]) -> None:
        """owned() has denied these holds (newest first), so no release may follow. They must neither
        fail an rlock's next acquire, nor pile up. Those of the newest lock stay, so that a
        release() still raises LockLost."""
        for hold in lost:
            hold.disowned = True
            if hold.lock is not lost[0].lock:
                self.end(hold)

    def suspend(self, holds: list[Hold]) -> None:
        with self._mutex:
            for hold in holds:
                hold.suspended = hold.disowned = True

    def end_suspension(self, holds: list[Hold]) -> None:
        """Unless they were resumed, they are ordinary lost holds from now on."""
        with self._mutex:
            for hold in holds:
                hold.suspended = False

    def resume(self, suspended: list[Hold], table: _c.Table) -> None:
        """The owner has acquired these holds again, so they are the newest."""
        name = suspended[0].lock.name
        with self._mutex:
            for hold in suspended:
                hold.table, hold.disowned = table, False
            self._by_name[name] = sorted(self._by_name.get(name, []), key=lambda each: each in suspended)

    def _sweep(self, thread: _threads.Daemon) -> None:
        while not thread.ending.wait(_SWEEP_SECONDS):
            with self._mutex:
                names = list(self._by_name)
                if not names:
                    self._sweeping = False
                    return
            for name in names:
                self._check_owners(name)

    def _check_owners(self, name: str) -> None:
        """The program reaches a hold through its Mutex. The thread or task that acquired it also
        reaches it through a new Mutex of that name, even in another context."""
        for hold in self.of(name):
            with self._mutex:  # A wait() may be beginning or ending.
                if hold.suspended:
                    continue
                disowned = hold.disowned
            abandoned = hold.is_abandoned()
            ended = abandoned or hold.runner_has_ended()
            has_mutex = hold.mutex() is not None
            if disowned and not has_mutex:
                self.end(hold)
            elif abandoned and not has_mutex and _c.table_count(hold.table, *hold.key) > 1:
                self.end(hold)
            elif abandoned and not has_mutex:
                _report(hold, "nothing refers to the mutex, so the lock is released")
                hold.lock._table = hold.table  # The program may have kept the Lock.
                self.forget(hold)
            elif hold.block is None and (ended or (not has_mutex and hold.context_has_ended())):
                before, hold.ownerless = hold.ownerless, hold.ownerless + _SWEEP_SECONDS
                if before <= hold.ttl < hold.ownerless:
                    _report(hold, "the lock stays held until release()")


_by_connection: weakref.WeakKeyDictionary[Connection, Holds] = weakref.WeakKeyDictionary()


def holds_of(connection: Connection) -> Holds:
    return _by_connection.get(connection) or _by_connection.setdefault(connection, Holds())


def _report(hold: Hold, consequence: str) -> None:
    if hold.lock.held():
        name = hold.lock.name
        warn(name, f"the thread, task or request that acquired {name!r} has ended: {consequence}")
