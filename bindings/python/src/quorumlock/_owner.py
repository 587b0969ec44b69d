"""Who has acquired a Mutex: a task, greenlet or thread, in one context of `contextvars`."""

import asyncio
import contextvars
import threading
import weakref
from typing import Any, Callable

from . import _green
from ._exit import running_loop

# A context never forgets a variable, so they are used again. One variable for all owners would have
# to be copied at each acquire.
_spare_variables: list[contextvars.ContextVar[object]] = []


def _runner() -> Any:
    """The task, greenlet or thread that is running."""
    task = None if (loop := running_loop()) is None else asyncio.current_task(loop)
    return task or _green.current() or threading.current_thread()


def current_task() -> weakref.ref[asyncio.Task[Any]] | None:
    runner = _runner()
    return weakref.ref(runner) if isinstance(runner, asyncio.Task) else None


class Receiver:
    """A task that lets another thread acquire for it, as with asyncio.to_thread(). A timeout ends
    the task's wait, but not the thread's."""

    def __init__(self, task: asyncio.Task[Any]) -> None:
        self.has_left = False
        self._task, self._loop = weakref.ref(task), task.get_loop()
        self._awaited: object = None
        self._ran_at_grant = self._was_waiting = False
        self._in_loop(self._note)

    @staticmethod
    def of(reference: weakref.ref[asyncio.Task[Any]] | None) -> Receiver | None:
        task = None if reference is None else reference()
        on_other_thread = task is not None and not task.done() and not isinstance(_runner(), asyncio.Task)
        return Receiver(task) if task is not None and on_other_thread else None

    def on_granted(self) -> None:
        running = asyncio.current_task(self._loop)
        self._ran_at_grant = running is not None and running is self._task()
        self._in_loop(self._compare)

    def _in_loop(self, function: Callable[[], None]) -> None:
        try:
            self._loop.call_soon_threadsafe(function)
        except RuntimeError:  # The loop is closed.
            self.has_left = True

    def _now_awaited(self) -> object:
        task = self._task()
        awaited: object = None if task is None else task.get_coro()
        while hasattr(awaited, "cr_await"):
            awaited = awaited.cr_await  # pyright: ignore[reportAttributeAccessIssue, reportOptionalMemberAccess]
        return awaited

    def _note(self) -> None:
        # A task that was still running at the grant can take the result without yielding, and end before this call.
        self._was_waiting = not self._ran_at_grant
        self._awaited = self._now_awaited()

    def _compare(self) -> None:
        awaited, self._awaited = self._awaited, None
        self.has_left = self._was_waiting and (awaited is None or awaited is not self._now_awaited())


class _Stamp:
    """Lives as long as a context has it."""


class Owner:
    """The caller. Its references are weak, so that it notices what has gone.

    Web frameworks give each request a context, also on a pool thread. The jobs of an executor share
    the context of their thread.
    """

    def __init__(self) -> None:
        self._runner = weakref.ref(_runner())
        try:
            self._variable = _spare_variables.pop()
        except IndexError:
            self._variable = contextvars.ContextVar("quorumlock_owner")
        self._variable.set(stamp := _Stamp())
        self._stamp = weakref.ref(stamp)

    def retire(self) -> None:
        """Call this at most once."""
        _spare_variables.append(self._variable)

    def on_this_runner(self) -> bool:
        return self._runner() is _runner()

    def in_this_context(self) -> bool:
        """Also true in a copy of the context, such as that of a child task."""
        return self._variable.get(self) is self._stamp()

    def is_caller(self) -> bool:
        return self.in_this_context() and self.on_this_runner()

    def context_has_ended(self) -> bool:
        return self._stamp() is None

    def runner_has_ended(self) -> bool:
        runner = self._runner()
        if isinstance(runner, threading.Thread):
            try:  # The main thread runs atexit functions after it has "ended".
                return runner is not threading.main_thread() and not runner.is_alive()
            except (AssertionError, RuntimeError):  # Python has not started this thread.
                return False
        if asyncio.isfuture(runner):
            return runner.done() or runner.get_loop().is_closed()
        return runner is None or bool(getattr(runner, "dead", False))
