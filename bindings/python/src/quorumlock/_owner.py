"""The work that has acquired a Mutex, and whether it still runs.

That work can outlast the thread or task that made the call: a generator continues elsewhere, and
asyncio.to_thread() and wait_for() acquire for the task that awaits them.
"""

from __future__ import annotations

import asyncio
import contextlib
import functools
import gc
import inspect
import sys
import threading
import weakref
from collections.abc import Iterator
from concurrent.futures import Future
from types import FrameType
from typing import Any

from . import _c, _green

_GENERATOR = inspect.CO_GENERATOR | inspect.CO_ASYNC_GENERATOR


def runner() -> Any:
    """The task, greenlet or thread that is running."""
    task = asyncio.current_task() if asyncio._get_running_loop() else None
    return task or _green.current() or threading.current_thread()


def _has_ended(running: Any) -> bool:
    if isinstance(running, threading.Thread):
        try:  # The main thread runs atexit functions after it has "ended".
            return running is not threading.main_thread() and not running.is_alive()
        except (AssertionError, RuntimeError):  # Python has not started this thread.
            return False
    if asyncio.isfuture(running):
        return running.done() or running.get_loop().is_closed()
    if isinstance(running, Future):
        return running.done()
    return running is None or bool(getattr(running, "dead", False))


def _woken_by(future: Any) -> Iterator[Any]:
    """The futures that its callbacks refer to. asyncio has no public way to ask who awaits one."""
    callbacks = [each[0] for each in getattr(future, "_callbacks", None) or ()]
    for callback in [*callbacks, *getattr(future, "_done_callbacks", ())]:
        values = [getattr(callback, "__self__", None)]
        if isinstance(callback, functools.partial):
            values += callback.args
        for cell in getattr(callback, "__closure__", None) or ():
            with contextlib.suppress(ValueError):  # The cell is empty.
                values.append(cell.cell_contents)
        yield from filter(asyncio.isfuture, values)


def _awaiters(future: Any) -> list[Any]:
    """The tasks that wait for it, nearest first. A cancelled future is one that has given up."""
    found = [future]
    for each in found:
        found += [woken for woken in _woken_by(each) if woken not in found]
    return [each for each in found[1:] if hasattr(each, "get_coro") or each.cancelled()]


class _Step:
    """A task or pool job. It remembers the outcome, and does not keep the future alive."""

    def __init__(self, future: Any) -> None:
        self.future = weakref.ref(future)
        self.cancelled = self.succeeded = False
        self.returned_the_lock = False  # The Lock, the Mutex, or the True of acquire().
        if future.done():
            self._record(future)
        else:
            with contextlib.suppress(RuntimeError):  # It has just ended, on another thread.
                future.add_done_callback(self._record)

    def _record(self, future: Any) -> None:
        # result() and exception() would silence "exception was never retrieved".
        result = getattr(future, "_result", None)
        self.cancelled = future.cancelled()
        self.succeeded = not self.cancelled and getattr(future, "_exception", None) is None
        self.returned_the_lock = result is True or isinstance(result, _c.Unique)

    def runs(self) -> bool:
        future = self.future()
        if not _has_ended(future):
            return True
        if future is not None and future.done():  # Its callbacks may not have run yet.
            self._record(future)
        return False


_steps: weakref.WeakKeyDictionary[Any, _Step] = weakref.WeakKeyDictionary()


def _step_of(future: Any) -> _Step:
    """One for each future, so that a task that locks in a loop collects no callbacks."""
    return _steps.get(future) or _steps.setdefault(future, _Step(future))


class Owner:
    """Describes the caller."""

    def __init__(self) -> None:
        running = runner()
        self._runner = weakref.ref(running)
        self._thread = weakref.ref(_green.current() or threading.current_thread())
        self._job: _Step | None = None  # Of a pool, whose jobs may share one context.
        self._frames: list[FrameType] = []  # Of the generators that the call came through.
        self._generators: list[weakref.ref[Any]] | None = None
        awaited = self._read_stack()
        self._in_task = asyncio.isfuture(running)
        tasks = [running, *_awaiters(running)] if self._in_task else _awaiters(awaited)
        self._tasks = [_step_of(task) for task in tasks]

    def _read_stack(self) -> Any:
        """Returns the future of the pool job that this thread runs, or None."""
        frame = sys._getframe().f_back  # Its own frame would be a cycle that keeps the Lock.
        while frame is not None:
            module = frame.f_globals.get("__name__")
            if frame.f_code.co_flags & _GENERATOR:
                self._frames.append(frame)
            elif module == "concurrent.futures.thread":
                future = getattr(frame.f_locals.get("self"), "future", None)
                if isinstance(future, Future):
                    self._job = _step_of(future)
                    return future
            elif module == "anyio._backends._asyncio" and "future" in frame.f_locals:
                future = frame.f_locals["future"]  # This is FastAPI's pool.
                if asyncio.isfuture(future):
                    self._job = _step_of(future)
                    return future
            frame = frame.f_back
        return None

    def on_this_runner(self) -> bool:
        return self._runner() is runner()

    def runner_has_ended(self) -> bool:
        return _has_ended(self._runner())

    def job_has_ended(self) -> bool:
        # A job whose future was cancelled runs on.
        return self._job is not None and not self._job.runs() and not self._job.cancelled

    def continues_in(self, other: Owner) -> bool:
        """True if the other call comes from the same generator, or is made for the same task."""
        task = next((each for each in self._tasks if each.runs()), None)
        return task in other._tasks or any(frame in other._frames for frame in self._frames)

    def works(self) -> bool | None:
        """None: it has returned the lock to a caller that we don't know."""
        if not (self.runner_has_ended() or self.job_has_ended()) or self._generator_is_open():
            return True
        job = None if self._in_task else self._job
        if job is not None and not (job.succeeded if self._tasks else job.returned_the_lock):
            return False
        for task in self._tasks:
            if task.runs():
                return True
            if not task.returned_the_lock:
                return False
        return False if _has_ended(self._thread()) else None

    def _generator_is_open(self) -> bool:
        if self._generators is None:  # A frame does not name its generator, and the search is slow.
            found = gc.get_referrers(*self._frames) if self._frames else []
            self._generators = [
                weakref.ref(each) for each in found if _frame_of(each) in self._frames
            ]
        return any(_frame_of(each()) is not None for each in self._generators)


def _frame_of(generator: object) -> FrameType | None:
    if inspect.isgenerator(generator):
        return generator.gi_frame
    return generator.ag_frame if inspect.isasyncgen(generator) else None
