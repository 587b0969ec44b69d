"""Who has acquired a Mutex: a task, greenlet or thread, in one context of `contextvars`."""

import asyncio
import contextvars
import threading
import weakref
from typing import Any

from . import _green
from ._exit import running_loop

# A context never forgets a variable, so they are used again. One variable for all owners would have
# to be copied at each acquire.
_spare_variables: list[contextvars.ContextVar[object]] = []


def _runner() -> Any:
    """The task, greenlet or thread that is running."""
    task = None if (loop := running_loop()) is None else asyncio.current_task(loop)
    return task or _green.current() or threading.current_thread()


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
