"""The work that a job has passed to an executor. The run lasts until all of it is done."""

import gc
import threading
import traceback
from concurrent.futures import Future, ThreadPoolExecutor
from queue import SimpleQueue
from typing import Any, Callable

from . import _system
from ._futures import futures_in

_STALL_SECONDS = 1
_QUEUE_DEPTH = 4  # A queue may have a list, which has items, whose attributes may be in a dict.


def _queued_here() -> list[object]:
    """The futures that are queued in the calling thread's pool. A future does not say which pool
    it belongs to, so this asks the garbage collector. If it finds none, once() waits."""
    found: list[object] = []
    for frame, _ in traceback.walk_stack(None):
        if frame.f_globals.get("__name__") != ThreadPoolExecutor.__module__:
            continue
        level: list[object] = [each for each in frame.f_locals.values() if isinstance(each, SimpleQueue)]
        for _ in range(_QUEUE_DEPTH):
            level = gc.get_referents(*filter(_is_part_of_queue, level))
            found += [each for each in level if isinstance(each, Future)]
    return found


def _is_part_of_queue(part: object) -> bool:
    return isinstance(part, (SimpleQueue, list, dict)) or type(part).__module__ == ThreadPoolExecutor.__module__


class Work:
    """The futures in the result of a job's function."""

    def __init__(self, result: object) -> None:
        self.futures: list[Future[Any]] = futures_in(result, Future)

    def fail(self) -> None:
        """Another part of the job has failed, so wait() must raise whatever the futures do."""
        failed: Future[Any] = Future()
        failed.set_exception(RuntimeError("a task of the job has failed or was cancelled"))
        self.futures.append(failed)

    def done(self) -> bool:
        return all(each.done() for each in self.futures)

    def then(self, function: Callable[[], object]) -> None:
        """Calls the function when all are done, on the thread that finishes the last one."""
        counts = list(range(len(self.futures)))
        for each in self.futures:
            each.add_done_callback(lambda _: counts.pop() or function())

    def wait(self) -> None:
        """Waits for all, and raises the first error. futures.wait() can miss a cancelled one."""
        if not self.done():
            _system.interruptible(self._all_done().wait)
        for each in self.futures:
            each.result()

    def may_need_this_thread(self) -> bool:
        """True if one of them waits in the queue of the pool whose thread this is."""
        waiting = {id(each) for each in self.futures if not each.done()}
        return bool(waiting) and any(id(each) in waiting for each in _queued_here())

    def stalls(self) -> bool:
        """Waits until all are done, or until none has run for a second: then it returns True."""
        all_done, before = self._all_done(), None
        while True:
            left = [each for each in self.futures if not each.done()]
            idle = None if any(each.running() for each in left) else len(left)
            if idle and idle == before:
                return True
            if all_done.wait(_STALL_SECONDS):
                return False
            before = idle

    def _all_done(self) -> threading.Event:
        self.then((event := threading.Event()).set)
        return event
