"""Waits for tickets of the C library: blocking, and in event loops."""

import asyncio
import atexit
import contextlib
import os
import sys
import threading
import weakref
from asyncio import AbstractEventLoop, Future
from multiprocessing import parent_process
from multiprocessing.util import Finalize, register_after_fork
from typing import Callable

from . import _c, _exit, _green, _system, _threads
from ._errors import check, make_error
from ._log import EventLog
from ._passwords import Passwords, Provider

_connections: weakref.WeakSet[Connection] = weakref.WeakSet()

# Python runs a signal's handler only after our call has returned. Those of uWSGI and Apache run at once.
if "uwsgi" not in sys.modules and "mod_wsgi" not in sys.modules:
    _c.trust_signal_handlers()


@atexit.register
def _close_all() -> None:
    """Daemon threads and other exit functions may still work under a lock, so the locks are
    released when the interpreter has stopped. uWSGI may exit without that step."""
    _threads.park_deleted()
    _close_each(_c.close_for_host if "uwsgi" not in sys.modules and _c.close_all_at_end() else _c.close_now)
    if not _threads.end_all():
        _threads.flush_files()


def _close_each(close: Callable[[_c.Service], _c.Ticket]) -> None:
    _exit.exiting = True
    for connection, closed in [(each, close(each.service)) for each in list(_connections)]:
        if closed:
            _c.wait(closed, -1)
        connection.log.drain()


def _block(ticket: _c.Ticket, timeout: int) -> None:
    while not 0 <= timeout <= 50:  # Python handles Ctrl-C between the calls.
        if _c.wait(ticket, 50):
            return
        timeout -= 50 if timeout > 0 else 0
        if threading.get_ident() != threading.main_thread().ident:  # Most waits end before this question.
            break
    _c.wait(ticket, timeout)


class Connection:
    """An open service of the C library."""

    def __init__(self, nodes: bytes, options: _c.ServiceOptions, provider: Provider | None) -> None:
        error = _c.Error()
        self.service: _c.Service = _c.open(nodes, options, error)
        if not self.service:
            raise make_error(error.code, error.message)
        _c.await_closed(self.service)  # The log and the passwords then outlast close(), as work does.
        # While a ticket is looked up, it must not be freed. The garbage collector may run anywhere,
        # and make a thread that has the mutex call forget().
        self.mutex = threading.RLock()
        # By the id of the event loop. Only the event loop keeps its Loop: if it is abandoned, its
        # tasks and locks are deleted.
        self.loops: weakref.WeakValueDictionary[int, Loop] = weakref.WeakValueDictionary()
        self.watch = _system.QueueWatch(self.service, self._pass_on_all)
        self.log = EventLog(self.service)
        self._passwords = None if provider is None else Passwords(self.service, provider)
        self.successors: list[Connection] = []  # In a forked child, the first one replaces this.
        self.shut_down_by: int | None = None  # The thread that has called shutdown().
        _connections.add(self)
        self._pid = os.getpid()
        if parent_process():
            self._release_when_child_ends()
        else:  # While a child of a fork server imports modules, it does not know its parent yet.
            register_after_fork(self, Connection._release_when_child_ends)

    def _release_when_child_ends(self) -> None:
        if self._pid == os.getpid():  # A service that was inherited has no locks here.
            # The child skips our exit function. This runs after its threads and its own children.
            Finalize(None, _close_each, (_c.close_now,), exitpriority=-100)

    def wait(self, ticket: _c.Ticket, timeout: int = -1) -> None:
        """Blocks until the operation is done, or for `timeout` ms."""
        if not ticket:
            raise MemoryError
        try:
            if self._passwords is not None and timeout < 0:
                self._passwords.serve_until(ticket)
            if not _green.wait(ticket, timeout):
                _block(ticket, timeout)
            if _exit.exiting:
                _exit.end_daemon_thread()
            self.log.flush()
        except BaseException:
            ticket.free()
            raise

    def wait_on(self, thread: _threads.Daemon, ticket: _c.Ticket) -> bool:
        """wait() for a thread of the package. Returns False if that must end."""
        if not ticket:
            raise MemoryError
        if self._passwords is not None:
            self._passwords.serve_until(ticket, thread.ending)
        if goes_on := thread.wait(ticket) and not _exit.exiting:
            self.log.flush()
        return goes_on

    async def wait_async(self, ticket: _c.Ticket) -> None:
        """Waits in the running event loop until the operation is done."""
        if not ticket:
            raise MemoryError
        if _c.result(ticket) != _c.PENDING and not _exit.exiting:
            return
        loop = self.running_loop()
        try:
            await loop.done(ticket)
            self.log.flush()
        except BaseException:
            loop.forget(ticket)
            ticket.free()
            raise

    def get(self, ticket: _c.Ticket) -> _c.Ticket:
        """Waits, and raises the error of an operation that has failed."""
        self.wait(ticket)
        return check(ticket)

    async def get_async(self, ticket: _c.Ticket) -> _c.Ticket:
        await self.wait_async(ticket)
        return check(ticket)

    def running_loop(self) -> Loop:
        running = asyncio.get_running_loop()
        with self.mutex:
            loop = self.loops.get(id(running))
            if loop is None:
                loop = self.loops[id(running)] = Loop(self, running)
        return loop

    def pass_on(self, ticket: int) -> None:
        """Tells the loop that waits for this ticket. The caller has the mutex."""
        for loop in list(self.loops.values()):
            loop.finish_soon(ticket)

    def _pass_on_all(self) -> None:
        with self.mutex:
            while (ticket := _c.next(self.service)) is not None:
                self.pass_on(ticket)


class Loop:
    """The tickets that an event loop waits for.

    All loops watch the same queue while they wait for something. The first one to see a
    ticket that is done tells the loop that waits for it.
    """

    def __init__(self, connection: Connection, loop: AbstractEventLoop) -> None:
        self._connection = connection
        self._loop = loop
        self._futures: dict[int, Future[None]] = {}  # By the address of the ticket.

    def done(self, ticket: _c.Ticket) -> Future[None]:
        """Call forget() if you stop waiting, before the ticket is freed: the next one may get its
        address."""
        if not self._futures:
            self._connection.watch.start(self._loop, self._dispatch)
        future: Future[None] = self._loop.create_future()
        assert ticket.value is not None
        with self._connection.mutex:
            self._futures[ticket.value] = future
        _c.enqueue(ticket, None)
        return future

    def forget(self, ticket: _c.Ticket) -> None:
        assert ticket.value is not None
        if sys.is_finalizing():  # Python may have stopped a daemon thread that has the mutex.
            return
        with self._connection.mutex:
            self._futures.pop(ticket.value, None)
        self._rest()

    def _rest(self) -> None:
        if not self._futures and not self._loop.is_closed():
            self._connection.watch.stop(self._loop)

    def _dispatch(self) -> None:
        _exit.end_daemon_thread()
        connection = self._connection
        while True:
            with connection.mutex:
                ticket = _c.next(connection.service)
                if ticket is None:
                    break
                future = self._futures.pop(ticket, None)
                if future is None:
                    connection.pass_on(ticket)
                    continue
            _finish(future)
        self._rest()

    def finish_soon(self, ticket: int) -> None:
        """Any thread may call this, with any ticket."""
        future = self._futures.get(ticket)
        if future is not None:
            with contextlib.suppress(RuntimeError):  # The loop is closed.
                self._loop.call_soon_threadsafe(self._finish_here, ticket, future)

    def _finish_here(self, ticket: int, future: Future[None]) -> None:
        _exit.end_daemon_thread()
        with self._connection.mutex:
            if self._futures.get(ticket) is future:
                del self._futures[ticket]
        _finish(future)
        self._rest()


def _finish(future: Future[None]) -> None:
    if not future.done():  # It may have been cancelled.
        future.set_result(None)
