"""Jobs that run once, and their history."""

from __future__ import annotations

import asyncio
import inspect
from collections.abc import Awaitable
from concurrent import futures
from datetime import datetime, timedelta, timezone
from typing import Any, Callable, NamedTuple

from . import _c
from ._connection import Connection
from ._errors import check
from ._lock import CancelOnLoss, Lock
from ._mistakes import check_has_run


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
    check(ticket)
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


def _futures_in(result: object) -> list[futures.Future[Any]]:
    """The work that a job has passed to an executor. The run lasts until all of it is done."""
    results = result if isinstance(result, (list, tuple, set)) else [result]
    return [each for each in results if isinstance(each, futures.Future)]


def _lock_of(turn: _c.Ticket, job: str, connection: Connection) -> Lock:
    handle = _c.job_lock(turn)
    if not handle:
        raise MemoryError
    lock = Lock((job,), handle, connection)
    lock._entered = True  # The end of a `with` block would release it before the run is recorded.
    return lock


def run(connection: Connection, turn: _c.Ticket, job: str, function: Callable[..., object]) -> Run:
    """Waits for `turn`, and calls the function if the job must run."""
    connection.wait(turn)
    if not _c.must_run(turn):
        return _run_of(turn, ran=False)
    succeeded = False
    try:
        result = _call(function, _lock_of(turn, job, connection))
        check_has_run(result, "use aonce()")
        for future in futures.wait(_futures_in(result)).done:
            future.result()
        succeeded = True
    finally:
        end = _c.end_job(turn, succeeded)
        connection.wait(end)
    return _run_of(end, ran=True)


async def run_async(
    connection: Connection, turn: _c.Ticket, job: str, function: Callable[..., object]
) -> Run:
    await connection.wait_async(turn)
    if not _c.must_run(turn):
        return _run_of(turn, ran=False)
    lock = _lock_of(turn, job, connection)
    watch = CancelOnLoss(lock._lock, connection)
    try:
        result = _call(function, lock)
        if isinstance(result, Awaitable):
            result = await result
        else:
            check_has_run(result, "")
        if asyncio.isfuture(result):
            await result
        if waits := [asyncio.wrap_future(each) for each in _futures_in(result)]:
            await asyncio.gather(*waits, return_exceptions=True)
            for each in waits:
                each.result()
    except BaseException as error:
        ended_by_loss = watch.end(error)
        end = _c.end_job(turn, False)
        if not isinstance(error, GeneratorExit):  # Otherwise the event loop is gone.
            await connection.wait_async(end)
        if ended_by_loss:
            raise lock._loss(None) from error
        raise
    watch.end(None)
    end = _c.end_job(turn, True)
    await connection.wait_async(end)
    return _run_of(end, ran=True)
