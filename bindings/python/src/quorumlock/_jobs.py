"""Jobs that run once, and their history."""

import asyncio
import inspect
import os
import socket
import threading
from collections.abc import Awaitable
from datetime import datetime, timedelta, timezone
from typing import Any, Callable, NamedTuple

from . import _c, _nesting, _pools
from ._connection import Connection
from ._errors import Contended, check
from ._exit import running_loop
from ._futures import await_tasks, tasks_in
from ._lock import CancelOnLoss, Lock, Time, ms, text, typed
from ._log import logger
from ._mistakes import check_runs_when_called, own_lock_message, warn_caller
from ._results import Unfinished, check_result


class Run(NamedTuple):
    """A run of a job that counts now."""

    ran: bool  #: The job ran here. False: this is an earlier run, which made another one needless.
    by: str  #: "host7, pid 4711"
    started: datetime
    counts_for: timedelta  #: For how long from now the job need not run again.


class RunRecord(NamedTuple):
    """One run in the history of a job."""

    by: str  #: "host7, pid 4711"
    run_key: str | None
    outcome: str  #: "running", "succeeded", "failed", or "abandoned" if it lost the lock.
    exit_code: int | None  #: Only commands have one.
    started: datetime
    duration: timedelta | None  #: None: it has not ended, or that is not known.


class JobHistory(NamedTuple):
    """What the servers remember about a job."""

    runs: list[RunRecord]  #: The last runs, newest first. Empty if the job is not known.
    last_success: RunRecord | None
    last_failure: RunRecord | None
    overdue: bool  #: The next success should have come by now.
    failing: bool  #: The last run that has ended did not succeed.


def _run_of(ticket: _c.Ticket, ran: bool) -> Run:
    check(ticket)
    its = _c.run_of(ticket).contents
    return Run(
        ran=ran,
        by=its.by.decode(errors="replace"),
        started=datetime.fromtimestamp(its.started / 1000, timezone.utc),
        counts_for=timedelta(milliseconds=its.counts_for),
    )


def _record(its: Any) -> RunRecord:
    return RunRecord(
        by=its.by.decode(errors="replace"),
        run_key=its.run_key.decode(errors="replace") or None,
        outcome=its.outcome.decode(),
        exit_code=None if its.exit_code < 0 else its.exit_code,
        started=datetime.fromtimestamp(its.started / 1000, timezone.utc),
        duration=None if its.duration < 0 else timedelta(milliseconds=its.duration),
    )


def history_of(ticket: _c.Ticket) -> JobHistory:
    runs: list[RunRecord] = []
    while record := _c.record_at(ticket, len(runs)):
        runs.append(_record(record.contents))
    its = _c.history_of(ticket).contents
    success, failure = (
        _record(last.contents) if last else None for last in (its.last_success, its.last_failure)
    )
    return JobHistory(runs, success, failure, bool(its.overdue), bool(its.failing))


def _call(function: Callable[..., object], lock: Lock) -> object:
    """Passes the lock only to a function that asks for it: `def report(day=None)` does not."""
    try:
        parameters = list(inspect.signature(function).parameters.values())
    except (TypeError, ValueError):  # Some built-in functions have no signature.
        parameters = []
    for each in parameters:
        required = each.default is each.empty
        if required and each.kind in (each.POSITIONAL_ONLY, each.POSITIONAL_OR_KEYWORD):
            return function(lock)
        by_name = each.kind in (each.POSITIONAL_OR_KEYWORD, each.KEYWORD_ONLY)
        if each.name == "lock" and by_name and (required or each.default is None):
            return function(lock=lock)
    return function()


def _refuse_tasks(result: object) -> None:
    """once() blocks their loop. They would start after the release, and again in the next run."""
    if running_loop() is not None and [each for each in tasks_in(result) if each.cancel()]:
        raise TypeError("the function returned tasks, which once() cannot await: use aonce()")


def _counts(unfinished: Unfinished | None) -> bool:
    """False if the job never started. If a part of it may have run, a failure would repeat that part."""
    return unfinished is None or unfinished.started


class _LeftRunning(threading.local):
    """The jobs whose futures may be waiting for this thread."""

    jobs: tuple[tuple[Job, Run, _pools.Work], ...] = ()


_left_running = _LeftRunning()


class Job:
    """One call of once() or aonce()."""

    def __init__(
        self,
        connection: Connection,
        name: str,
        period: Time,
        function: Callable[..., object],
        options: _c.AcquireOptions,
        run_key: str | None,
        again: bool,
        parallel: bool,
    ) -> None:
        check_runs_when_called(function)
        options.run_key = None if run_key is None else text("run_key", run_key)
        options.again = bool(typed("again", again, bool, int))
        options.parallel = bool(typed("parallel", parallel, bool, int))
        self._connection, self._name, self._function = connection, name, function
        self._arguments = (connection.service, text("job", name), ms("period", period), options)
        self._options = options
        self._result: object = None  # Of the function.
        self._advice: str | None = "use aonce()"  # None if the result was awaited.
        connection.log.follow()

    def run(self) -> Run:
        if left := self._in_the_way():
            return left
        self._connection.wait(turn := self._start())
        if not _c.must_run(turn):
            return _run_of(turn, ran=False)
        work = _pools.Work(None)
        try:
            self._result = _call(self._function, self._begin(turn))
            _refuse_tasks(self._result)
            work = _pools.Work(self._result)
            if work.may_need_this_thread() and work.stalls():
                return self._leave_running(turn, work)
        except BaseException:
            if end := self._fail(turn, work):
                self._connection.wait(end)
            raise
        return self._finish(turn, work)

    async def run_async(self) -> Run:
        if left := self._in_the_way():
            return left
        await self._connection.wait_async(turn := self._start())
        if not _c.must_run(turn):
            return _run_of(turn, ran=False)
        lock = self._begin(turn)
        watch, work = CancelOnLoss(lock), _pools.Work(None)
        try:
            result = _call(self._function, lock)
            if isinstance(result, Awaitable):
                result, self._advice = await result, None
            self._result = await result if asyncio.isfuture(result) else result
            results: list[object] = [self._result]
            try:
                await await_tasks(results)
            except BaseException:
                (work := _pools.Work(results)).fail()
                raise
            work = _pools.Work(results)
            if work.may_need_this_thread() and await asyncio.to_thread(work.stalls):
                watch.end(None)
                return self._leave_running(turn, work)
            if waits := [asyncio.wrap_future(each) for each in work.futures]:
                await asyncio.gather(*waits, return_exceptions=True)
                for each in waits:
                    each.result()
            unfinished = check_result(self._result, self._advice)
        except BaseException as error:
            loss, end = watch.end(error), self._fail(turn, work)
            if end and not isinstance(error, GeneratorExit):  # Otherwise the event loop is gone.
                await self._connection.wait_async(end)
            if loss is not None:
                raise loss from error
            raise
        watch.end(None)
        await self._connection.wait_async(end := _c.end_job(turn, _counts(unfinished)))
        return self._report(end, unfinished)

    def _start(self) -> Any:
        """Returns the ticket that waits for the job's lock."""
        endless = self._options.wait >= _nesting.ENDLESS_MS
        if endless and _nesting.own_obstacle(self._connection, (self._name,), self._options):
            warn_caller(own_lock_message(self._name))
        return _c.once(*self._arguments)

    def _begin(self, turn: _c.Ticket) -> Lock:
        self._started = datetime.now(timezone.utc)
        if not (handle := _c.job_lock(turn)):
            raise MemoryError
        lock = self._lock = Lock((self._name,), handle, self._connection, shared=self._options.parallel != 0)
        lock._entered = True  # The end of a `with` block would release it before the run is recorded.
        _nesting.enter(lock)
        return lock

    def _finish(self, turn: _c.Ticket, work: _pools.Work) -> Run:
        try:
            work.wait()
            unfinished = check_result(self._result, self._advice)
        except BaseException:
            if end := self._fail(turn, work):
                self._connection.wait(end)
            raise
        self._connection.wait(end := _c.end_job(turn, _counts(unfinished)))
        return self._report(end, unfinished)

    def _report(self, end: _c.Ticket, unfinished: Unfinished | None) -> Run:
        """Warns after the run is recorded, so that `-W error` does not change the record."""
        run = _run_of(end, ran=True) if _counts(unfinished) else self._uncounted()
        if unfinished is not None and unfinished.started:
            warn_caller(unfinished.outlasts_lock(self._function))
        elif unfinished is not None:
            warn_caller(f"the run is recorded as failed, because {unfinished.never_ran(self._function)}")
        return run

    def _uncounted(self) -> Run:
        return Run(True, f"{socket.gethostname()}, pid {os.getpid()}", self._started, timedelta())

    def _fail(self, turn: _c.Ticket, work: _pools.Work) -> Any:
        """Ends the run, and returns that ticket. Futures outlast an exit or a cancellation of their
        caller: then they decide the run, and this returns None."""
        if work.done():
            return _c.end_job(turn, False)
        self._finish_later(turn, work)
        return None

    def _finish_later(self, turn: _c.Ticket, work: _pools.Work) -> None:
        def finish() -> None:
            try:
                self._finish(turn, work)
            except Exception:
                logger.exception("quorumlock: %r failed after once() had returned", self._name)

        _nesting.leave(self._lock)
        work.then(finish)

    def _leave_running(self, turn: _c.Ticket, work: _pools.Work) -> Run:
        """Frees this thread for the job's futures. The run keeps its lock until they are done."""
        left = self._uncounted()
        _left_running.jobs += ((self, left, work),)
        self._finish_later(turn, work)
        return left

    def _in_the_way(self) -> Run | None:
        """A run that this thread has left running. Waiting for its lock here might never end."""
        _left_running.jobs = tuple(each for each in _left_running.jobs if not each[2].done())
        for other, left, work in _left_running.jobs:
            if other._connection is not self._connection or other._name != self._name:
                continue
            same_key = other._options.run_key == self._options.run_key
            if same_key and not self._options.again:
                return left._replace(ran=False)
            if (same_key or not (other._options.parallel and self._options.parallel)) and work.stalls():
                raise Contended(
                    f"{self._name}: the futures of an earlier run wait for this thread of the pool: "
                    "do the work in the job's function, or submit it to another pool"
                )
        return None
