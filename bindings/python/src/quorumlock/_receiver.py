"""Follows the result of an acquire that a thread makes for asyncio, as with asyncio.to_thread()."""

import asyncio
import contextlib
import inspect
import sys
import threading
import weakref
from concurrent.futures import Future
from types import FrameType, FunctionType
from typing import Any

from ._exit import running_loop


def _future_of_this_thread() -> Any:
    """The future that gets the result of this pool thread's function. A pool does not tell its function."""
    frame: FrameType | None = sys._getframe()
    while frame is not None:
        module = frame.f_globals.get("__name__")
        if module == "concurrent.futures.thread" and "work_item" in frame.f_locals:
            return getattr(frame.f_locals["work_item"], "future", None)
        if module == "anyio._backends._asyncio" and "future" in frame.f_locals:
            return frame.f_locals["future"]
        frame = frame.f_back
    return None


def _wrappers_of(future: Future[Any]) -> list[Any]:
    """The futures of asyncio that wrap_future() has chained to this one."""
    callbacks = [each for each in vars(future).get("_done_callbacks", ()) if isinstance(each, FunctionType)]
    chained = [each for each in callbacks if each.__module__ == "asyncio.futures"]
    return [its for each in chained for its in inspect.getclosurevars(each).nonlocals.values() if asyncio.isfuture(its)]


class _WatchedFuture(Future[Any]):
    """The program may have kept the future, and take its result after a timeout."""

    receiver: Receiver

    @property
    def _result(self) -> object:
        self.receiver.was_read = True
        return vars(self)["_result"]

    @_result.setter
    def _result(self, result: object) -> None:
        vars(self)["_result"] = result


class Receiver:
    """The tasks that wait for the calling thread. A timeout ends their wait, but not the thread's. Only a
    result that nobody can take any more shows that they have given up, whatever else they await."""

    def __init__(self, future: Any, made_in: asyncio.AbstractEventLoop | None) -> None:
        self.was_read = False
        self._made_in = made_in
        self._awaited: list[Any] = []
        self._has_no_waiter = False
        self._pooled: weakref.ref[Future[Any]] | None = None
        if asyncio.isfuture(future):
            self._awaited.append(future)
            with contextlib.suppress(RuntimeError):  # The loop is closed.
                future.get_loop().call_soon_threadsafe(self._look_for_waiter, future)
        elif type(future) is Future:
            self._pooled = weakref.ref(future)
            future.add_done_callback(self._on_done)
            if made_in is not None:
                vars(future)["receiver"] = self
                future.__class__ = _WatchedFuture

    @staticmethod
    def of_this_thread(made_in: weakref.ref[asyncio.AbstractEventLoop] | None) -> Receiver | None:
        """`made_in`: the loop in which the Mutex was made."""
        if running_loop() is not None or threading.current_thread() is threading.main_thread():
            return None
        return Receiver(_future_of_this_thread(), None if made_in is None else made_in())

    def _look_for_waiter(self, future: asyncio.Future[Any]) -> None:
        """AnyIO shows its future to nobody, and does not cancel it. The loop calls this before it sets the result."""
        graph = asyncio.capture_call_graph(future)
        self._has_no_waiter = graph is not None and not graph.awaited_by

    def _on_done(self, future: Future[Any]) -> None:
        self._awaited = _wrappers_of(future)

    def has_given_up(self) -> bool:
        """False for a Mutex that the thread has made, because its function may have started work of its own."""
        if self._made_in is None:
            return False
        if self._pooled is None:
            return self._has_no_waiter
        cancelled = bool(self._awaited) and all(each.cancelled() for each in self._awaited)
        return cancelled and self._pooled() is None and not self.was_read

    def may_work(self) -> bool:
        """Tasks pass results on, so any task of the loop may rely on the lock."""
        loops = [self._made_in, *(each.get_loop() for each in self._awaited)]
        return any(each is not None and not each.is_closed() for each in loops)
