"""Leader election in asyncio."""

import asyncio
import contextlib
import inspect
import math
import sys
import weakref
from collections.abc import Awaitable
from contextvars import ContextVar
from typing import TYPE_CHECKING, Callable, NoReturn

from . import _c
from ._connection import Connection
from ._errors import Closed, check
from ._exit import running_loop
from ._futures import await_tasks
from ._lock import Time, ms, text
from ._log import logger, warn
from ._mistakes import check_runs_when_called, question
from ._results import check_result

_SLOW_CLEANUP_SECONDS = 5
#: The election whose function is running here, or has started this task.
_inside: ContextVar[AsyncElection | None] = ContextVar("quorumlock election", default=None)


class AsyncElection(_c.Unique):
    """Takes part in an election until aresign(), or the end of an `async with` block. LockService.elect()
    makes it if `on_term` is a coroutine function. After a loss it takes part again. It is true while this
    process leads.

    Any thread may ask leads() and `term`. The other methods belong to the event loop that called elect().
    """

    def __init__(
        self,
        connection: Connection,
        name: str,
        ttl: Time | None,
        on_elected: Callable[[int], object] | None,
        on_lost: Callable[[], object] | None,
        on_term: Callable[..., object],
    ) -> None:
        for function in (on_elected, on_lost):
            if function is not None:
                check_runs_when_called(function)
        _check_takes_only_the_term(on_term)
        if (loop := running_loop()) is None:
            raise TypeError(
                "on_term is a coroutine function, but no event loop is running: "
                "write `async with locks.elect(...)` in a coroutine"
            )
        self.name = name
        self._connection, self._loop = connection, loop
        self._on_elected, self._on_lost, self._on_term = on_elected, on_lost, on_term
        self._changed = asyncio.Event()
        self._ended: asyncio.Future[None] = loop.create_future()
        self._error: Exception | None = None
        self._left: list[tuple[object, object]] = []  # Functions of the last term, and their unfinished results.
        self._releasing = False
        its_name = text("name", name)
        self._election = _c.elect(connection.service, its_name, len(its_name), ms("ttl", ttl))
        if not self._election:
            raise MemoryError
        connection.log.follow()
        self._anchor = _anchor(loop, self, self._election)
        # A task that is cancelled before its first step would skip its `finally`.
        self._runner = asyncio.Task(self._run(), loop=loop, name="quorumlock-election", eager_start=True)

    @question
    def leads(self) -> bool:
        """True while this process leads. Reads the clock, so ask before each step that only the
        leader may take."""
        return not self._ended.done() and bool(_c.leads(self._election))

    @property
    def term(self) -> int:
        """A number that is larger for every new leader. 0: this process does not lead."""
        return 0 if self._ended.done() else int(_c.term(self._election))

    async def await_elected(self) -> bool:
        """Waits until this process leads, and returns True. Returns False after aresign(). If the servers
        have refused this process, or one of its functions has failed since it was last elected, this ends
        the election and raises that error."""
        self._check_loop()
        while not (self._ended.done() or self._error is not None or self.leads()):
            self._changed.clear()
            await self._changed.wait()
        if (error := self._error) is not None:
            await self.aresign()
            raise error
        return self.leads()

    async def aresign(self) -> None:
        """Stops taking part: cancels `on_term`, waits until it has ended, and releases the lock. All that
        continues if you cancel this call. In a function of the election, the call returns at once."""
        self._check_loop()
        self._end()
        if _inside.get() is not self:
            await asyncio.wait([self._runner])

    def __bool__(self) -> bool:
        return self.leads()

    async def __aenter__(self) -> AsyncElection:
        self._check_loop()
        return self

    async def __aexit__(self, kind: object, error: BaseException | None, trace: object) -> None:
        if isinstance(error, GeneratorExit):  # The garbage collector may have raised it, on any thread.
            with contextlib.suppress(RuntimeError):  # The loop is closed.
                self._loop.call_soon_threadsafe(self._end)
            return
        self._end()
        cancellation: asyncio.CancelledError | None = None
        while not self._runner.done():  # As in a TaskGroup, the leader's work never outlasts the block.
            try:
                await asyncio.wait([self._runner])
            except asyncio.CancelledError as cancelled:
                cancellation = cancelled
                if self._releasing:  # The servers may be stalled.
                    self._runner.cancel()
        if cancellation is not None:
            raise cancellation

    if not TYPE_CHECKING:  # A type checker reports this mistake by itself.

        def __enter__(self) -> NoReturn:
            self._end()
            raise TypeError("on_term is a coroutine function, so write `async with locks.elect(...)`")

        def __exit__(self, *error: object) -> None:
            """Python looks for this before it calls __enter__()."""

    def _check_loop(self) -> None:
        if running_loop() is not self._loop:
            raise RuntimeError(f"the election {self.name!r} belongs to the event loop that called elect()")

    def _end(self) -> None:
        if not self._ended.done():
            self._ended.set_result(None)
        self._changed.set()

    async def _run(self) -> None:
        _inside.set(self)
        try:
            while not self._ended.done():
                try:
                    await self._follow()
                except Exception as error:
                    self._fail(error)
        finally:
            if not isinstance(sys.exception(), GeneratorExit):  # Otherwise the loop is gone, and the anchor too.
                await self._release()

    async def _follow(self) -> None:
        """Handles one event, and returns when its functions have ended. Only then may we await the next
        one, because that gives up the lock of a former term (rule Y1)."""
        await self._await_ticket(news := _c.await_election(self._election), self._ended)
        if self._ended.done():
            return
        check(news)
        event = _c.next_election_event(self._election, term := _c.c_uint64())
        if event == _c.ELECTED:
            self._error = None
            self._left.clear()
            self._changed.set()
            await self._lead(term.value)
        elif event == _c.TERM_LOST and self._on_lost is not None:
            await self._join(asyncio.create_task(self._call(self._on_lost), name="quorumlock-lost"), cancelled=False)

    async def _lead(self, term: int) -> None:
        work = asyncio.create_task(self._work(term), name="quorumlock-term")
        try:
            await self._await_ticket(_c.await_election(self._election), self._ended, work)
        finally:
            if not isinstance(sys.exception(), GeneratorExit):
                # asyncio.run() ends by cancelling every task, and a second cancel would interrupt the cleanup.
                # The count of `work` alone proves nothing, because its own asyncio.timeout() also raises that.
                all_cancelled = self._runner.cancelling() > 0 and work.cancelling() > 0
                await self._join(work, cancelled=all_cancelled or work.cancel())

    async def _work(self, term: int) -> None:
        if self._on_elected is not None:
            await self._call(self._on_elected, term)
        if self.leads():
            await self._call(self._on_term, term)

    async def _call(self, function: Callable[..., object], *arguments: object) -> None:
        result = function(*arguments)
        if isinstance(result, Awaitable):
            result = await result
        await await_tasks([result])
        if (work := check_result(result, None)) and not work.started:
            warn(self.name, work.never_ran(function))
        elif work:
            self._left.append((function, result))

    async def _join(self, task: asyncio.Task[None], cancelled: bool) -> None:
        """Waits until the task has ended, whatever happens to this one, and raises its error."""
        message = (
            f"this process no longer leads {self.name!r}, but a function of the election is still running, and the "
            "process cannot stand again or resign until it ends: don't suppress its CancelledError"
        )
        warning = self._loop.call_later(_SLOW_CLEANUP_SECONDS if cancelled else math.inf, warn, self.name, message)
        while not task.done():
            await self._await_any(task)
        warning.cancel()
        try:
            task.result()
        except asyncio.CancelledError as error:
            if not cancelled and not self._ended.done():  # Otherwise this process would lead, and do no work.
                raise RuntimeError("a function of the election was cancelled, but not by the election") from error
        except (KeyboardInterrupt, SystemExit):  # asyncio has passed it to the caller of the loop.
            self._end()

    def _fail(self, error: Exception) -> None:
        again = not self._ended.done() and bool(_c.stand_again(self._election))
        if again or not isinstance(error, Closed):
            outcome = "failed in" if again else "left"
            logger.error("quorumlock: this process %s the election %r", outcome, self.name, exc_info=error)
        if not self._ended.done():
            self._error = error
            self._changed.set()
        if not again:
            self._end()

    async def _release(self) -> None:
        self._end()
        self._releasing = True
        resigned = _c.resign(self._election)
        if (anchor := self._anchor()) is not None:
            anchor.cancel()
        for function, result in self._left:
            if work := check_result(result, None):
                warn(self.name, work.outlasts_lock(function))
        await self._await_ticket(resigned)

    async def _await_ticket(self, ticket: _c.Ticket, *others: asyncio.Future[None]) -> None:
        """Waits until the ticket or one of the others is done."""
        if not ticket:
            raise MemoryError
        tickets = self._connection.running_loop()
        try:
            await self._await_any(tickets.done(ticket), *others)
        finally:
            tickets.forget(ticket)
        self._connection.log.flush()

    async def _await_any(self, *futures: asyncio.Future[None]) -> None:
        """A cancellation of the runner counts as a resignation."""
        try:
            await asyncio.wait(futures, return_when=asyncio.FIRST_COMPLETED)
        except asyncio.CancelledError:
            self._end()


def _check_takes_only_the_term(on_term: Callable[..., object]) -> None:
    """A function for a thread also takes an event. It would fail only once this process leads."""
    try:
        inspect.signature(on_term, follow_wrapped=False).bind(1)
    except TypeError as error:
        raise TypeError(
            f"a coroutine function on_term gets only the term, and is cancelled when that ends: {error}"
        ) from None


def _anchor(loop: asyncio.AbstractEventLoop, owner: object, election: _c.Election) -> weakref.ref[asyncio.TimerHandle]:
    """A timer that never fires. It keeps `owner` alive, and resigns when the loop drops it. A loop that is closed
    does that at once, but never ends its tasks, so the process would lead forever without doing the work."""

    def keep() -> object:
        return owner

    weakref.finalize(keep, _c.resign, election).atexit = False
    return weakref.ref(loop.call_later(math.inf, keep))
