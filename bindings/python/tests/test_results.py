"""Every call that runs a function of the user notices work that the function has left unfinished."""

import asyncio
import collections
import contextlib
import inspect
import itertools
import threading
import warnings
from concurrent.futures import Future, ThreadPoolExecutor

import pytest
from conftest import eventually

import quorumlock


@pytest.fixture
def locks():
    with quorumlock.connect("memory:") as locks:
        yield locks


@pytest.fixture
def said():
    with warnings.catch_warnings(record=True) as caught:
        warnings.simplefilter("always")
        warnings.filterwarnings("ignore", "coroutine .* was never awaited")
        yield caught


async def coroutine():
    pass


def generator():
    yield 1
    yield 2


async def async_generator():
    yield 1
    yield 2


def advanced(its, steps):
    for _ in range(steps):
        with contextlib.suppress(StopIteration, StopAsyncIteration):
            its.asend(None).send(None) if inspect.isasyncgen(its) else its.send(None)
    return its


def done(future, result=None):
    future.set_result(result)
    return future


class Query:
    """Only its own library knows whether this is work or a value."""

    def __await__(self):
        return iter(())


NOT_STARTED = {
    "long list": lambda: [coroutine() for _ in range(100)],
    "coroutine": coroutine,
    "list": lambda: [coroutine(), coroutine()],
    "dict": lambda: {"a": coroutine()},
    "result of a future": lambda: done(Future(), coroutine()),
}
STARTED = {
    "unread generator": generator,
    "unread async generator": async_generator,
    "context manager": contextlib.contextmanager(generator),
    "async context manager": contextlib.asynccontextmanager(async_generator),
    "generators": lambda: {"rows": generator()},
    "generator of a future": lambda: done(Future(), generator()),
    "coroutine and generator": lambda: [coroutine(), generator()],
    "generator": lambda: advanced(generator(), 1),
    "async generator": lambda: advanced(async_generator(), 1),
    "coroutine under a finished key": lambda: {done(Future()): coroutine()},
    "many coroutines and a value": lambda: [*(coroutine() for _ in range(100)), 1],
    "one of several": lambda: (200, generator()),
}
FINISHED = {
    "none": lambda: None,
    "empty": list,
    "long list, whose end is not read": lambda: [*range(100), generator()],
    "long dict, whose end is not read": lambda: {**dict.fromkeys(range(100)), "rows": generator()},
    "other awaitable": Query,
    "other awaitables": lambda: [Query()],
    "data": lambda: {"rows": [1, 2], "more": iter([3])},
    "future": lambda: done(Future()),
    "asyncio future": lambda: done(asyncio.Future()),
    "futures": lambda: [done(Future()), done(asyncio.Future())],
    "coroutine": lambda: [advanced(coroutine(), 1)],
    "generator": lambda: advanced(generator(), 3),
    "async generator": lambda: advanced(async_generator(), 3),
}


def each_of(results):
    return pytest.mark.parametrize("make", results.values(), ids=list(results))


def as_async(make):
    async def function():
        return make()

    return function


def outcomes(locks):
    return [run.outcome for run in locks.job_history("job").runs]


@each_of({**NOT_STARTED, **{f"started {kind}": make for kind, make in STARTED.items()},
          "future": Future, "keys": lambda: {Future(): "item"}})
def test_a_decorated_coroutine_function_warns_and_returns_its_result(locks, said, make):
    async def main():
        assert await locks.locked("a")(as_async(lambda: made.append(make()) or made[0]))() is made[0]

    made = []
    asyncio.run(main())
    [warning] = said
    assert "the lock is released before" in str(warning.message) and warning.filename == __file__


@each_of(FINISHED)
def test_finished_work_is_an_ordinary_result(locks, said, make):
    asyncio.run(locks.locked("a")(as_async(make))())
    assert asyncio.run(locks.aonce("job", 60, as_async(make))).ran
    assert outcomes(locks) == ["succeeded"] and not said


@pytest.mark.parametrize("kind", ["list", "dict", "result of a future"])
def test_a_decorated_function_warns_of_work_inside_its_result(locks, said, kind):
    assert locks.locked("a")(NOT_STARTED[kind])()
    assert len(said) == 1


@each_of(NOT_STARTED)
@pytest.mark.parametrize("form", ["async def", "task", "once", "once in a pool"])
def test_a_job_that_never_started_does_not_count(locks, said, make, form):
    if form == "async def":
        assert not asyncio.run(locks.aonce("job", 60, as_async(make))).counts_for
    elif form == "task":
        asyncio.run(locks.aonce("job", 60, as_async(lambda: asyncio.ensure_future(as_async(make)()))))
    elif form == "once":
        try:
            locks.once("job", 60, lambda: make())
        except TypeError as error:
            said.append(error)
    else:
        with ThreadPoolExecutor(1) as pool:
            locks.once("job", 60, lambda: pool.submit(make))
    assert outcomes(locks) == ["failed"] and len(said) == 1
    assert locks.once("job", 60, dict).ran


@each_of(STARTED)
def test_a_job_that_may_have_done_work_counts_and_warns(locks, said, make):
    assert asyncio.run(locks.aonce("job", 60, as_async(make))).ran
    assert outcomes(locks) == ["succeeded"] and len(said) == 1


@pytest.mark.parametrize("wrap", [lambda rows: [rows], lambda rows: {"rows": rows}, lambda rows: done(Future(), rows)])
def test_a_job_that_returns_the_unread_results_of_a_pool_runs_once(locks, said, wrap):
    def job():
        with ThreadPoolExecutor(1) as pool:
            return wrap(pool.map(paid.append, ["Ann"]))

    paid = []
    assert [locks.once("job", 60, job).ran for _ in range(2)] == [True, False]
    assert paid == ["Ann"] and len(said) == 1


@pytest.mark.parametrize("kind", ["unread generator", "unread async generator", "context manager", "other awaitable"])
def test_a_plain_function_must_not_return_a_generator_or_an_awaitable(locks, kind):
    with pytest.raises(TypeError):
        locks.once("job", 60, lambda: {**STARTED, **FINISHED}[kind]())
    assert outcomes(locks) == ["failed"]


@pytest.mark.parametrize("call", [
    lambda locks: locks.once("job", 60, STARTED["one of several"]),
    lambda locks: asyncio.run(locks.aonce("job", 60, as_async(generator))),
    lambda locks: locks.locked("a")(lambda: [Future()])(),
    lambda locks: locks.locked("a")(STARTED["generator of a future"])(),
    lambda locks: asyncio.run(locks.locked("a")(as_async(Future))()),
])
def test_unfinished_work_raises_if_warnings_are_errors_but_the_run_counts(locks, call):
    with pytest.raises(RuntimeWarning):
        call(locks)
    assert "failed" not in outcomes(locks)


def test_the_pending_future_of_a_plain_function_raises_if_warnings_are_errors(locks):
    with pytest.raises(RuntimeWarning, match="the lock is released before the returned future is done"):
        locks.locked("a")(Future)()


def cyclic(item):
    its = [item]
    its.append(its)
    return its


SHAPES = {
    "alone": lambda item: item,
    "list": lambda item: [item],
    "after other items": lambda item: [*[None] * 2000, *([] for _ in range(2000)), item],
    "after a table": lambda item: {"rows": [[] for _ in range(2000)], "work": [item]},
    "nested": lambda item: [[], ({item},)],
    "key": lambda item: {item: "label"},
    "value": lambda item: {"label": item},
    "view": lambda item: {"label": item}.values(),
    "deque": lambda item: collections.deque([item]),
    "subclass": lambda item: collections.defaultdict(list, label=[item]),
    "cyclic": cyclic,
}
CALLS = {
    "job": lambda locks, make: locks.aonce("job", 60, make),
    "async job": lambda locks, make: locks.aonce("job", 60, as_async(make)),
    "decorator": lambda locks, make: locks.locked("job")(as_async(make))(),
}
each_call = pytest.mark.parametrize("call", CALLS.values(), ids=list(CALLS))


@each_call
@each_of({**SHAPES, "result of a task": lambda item: [asyncio.create_task(asyncio.sleep(0, [item]))],
          "after a failure": lambda item: [asyncio.create_task(as_async(lambda: 1 / 0)()), item]})
def test_returned_tasks_run_under_the_lock_and_fail_the_call(locks, call, make):
    async def step():
        await asyncio.sleep(0.01)
        holders.append((await locks.ainspect("job")).holder)
        raise ZeroDivisionError

    holders = []
    with pytest.raises(ZeroDivisionError):
        asyncio.run(call(locks, lambda: make(asyncio.create_task(step()))))
    assert len(holders) == 1 and holders[0] and "succeeded" not in outcomes(locks)


@each_call
def test_all_of_many_nested_tasks_are_awaited(locks, call):
    def make():
        last = asyncio.create_task(as_async(lambda: 1 / 0)())
        return [{"tasks": [each]} for each in [*(done(asyncio.Future()) for _ in range(1100)), last]]

    with pytest.raises(ZeroDivisionError):
        asyncio.run(call(locks, make))


@pytest.mark.parametrize("call", [
    lambda locks, rows: locks.once("job", 60, lambda: rows),
    *(lambda locks, rows, each=each: asyncio.run(each(locks, lambda: rows)) for each in CALLS.values()),
    lambda locks, rows: asyncio.run(locks.aonce("job", 60, lambda: [asyncio.create_task(asyncio.sleep(0, rows))])),
])
def test_only_a_sample_of_a_large_result_is_searched(locks, monkeypatch, call):
    opened, items = [], quorumlock._futures._items
    monkeypatch.setattr(quorumlock._futures, "_items", lambda each: opened.append(each) or items(each))
    assert call(locks, [{"id": each, "tags": []} for each in range(5000)])
    assert 0 < len(opened) < 1000


def test_tasks_that_succeed_count_and_are_returned(locks):
    def make():
        return [asyncio.create_task(asyncio.sleep(0.01, "sent")), asyncio.get_running_loop().run_in_executor(None, int)]

    assert [each.result() for each in asyncio.run(CALLS["decorator"](locks, make))] == ["sent", 0]
    assert asyncio.run(locks.aonce("job", 60, make)).ran and outcomes(locks) == ["succeeded"]


@each_call
def test_a_cancellation_keeps_the_lock_until_the_tasks_have_ended(locks, call):
    async def step(began):
        try:
            began.set()
            await asyncio.sleep(3600)
        finally:
            await asyncio.sleep(0.01)
            holders.append((await locks.ainspect("job")).holder)

    async def main():
        began = asyncio.Event()
        caller = asyncio.create_task(call(locks, lambda: [asyncio.create_task(step(began))]))
        await began.wait()
        caller.cancel()
        await asyncio.wait([caller])
        assert caller.cancelled() and holders[0]

    holders = []
    asyncio.run(main())
    assert "succeeded" not in outcomes(locks)


def test_a_failed_task_fails_a_run_whose_future_succeeds_later(locks):
    future = Future()
    with pytest.raises(ZeroDivisionError):
        asyncio.run(locks.aonce("job", 60, lambda: [future, asyncio.create_task(as_async(lambda: 1 / 0)())]))
    assert outcomes(locks) == ["running"]
    future.set_result(None)
    assert outcomes(locks) == ["failed"]


@each_of(SHAPES)
def test_a_job_fails_with_a_future_in_any_collection(locks, make):
    with ThreadPoolExecutor(1) as pool, pytest.raises(ZeroDivisionError):
        locks.once("job", 60, lambda: make(pool.submit(divmod, 1, 0)))
    assert outcomes(locks) == ["failed"]


def test_once_refuses_tasks_and_does_not_let_them_run(locks):
    async def main():
        with pytest.raises(TypeError, match="aonce"):
            locks.once("job", 60, lambda: [asyncio.create_task(as_async(lambda: ran.append(1))())])
        await asyncio.sleep(0)

    ran = []
    asyncio.run(main())
    assert not ran and outcomes(locks) == ["failed"]


def test_another_thread_may_change_the_result(locks, monkeypatch):
    def islice(items, count):
        begun = itertools.islice(items, count)
        result[len(result)] = None
        return begun

    result = {}
    monkeypatch.setattr(quorumlock._results, "islice", islice)
    assert locks.locked("a")(lambda: result)() is result


def test_the_check_leaves_the_error_of_a_task_unretrieved(locks):
    async def main():
        asyncio.get_running_loop().set_exception_handler(lambda _, context: errors.append(context))
        await locks.locked("a")(as_async(failed))()

    def failed():
        (future := asyncio.Future()).set_exception(ArithmeticError())
        return future

    errors = []
    asyncio.run(main())
    assert len(errors) == 1


@pytest.mark.parametrize("function", ["on_elected", "on_term"])
@pytest.mark.parametrize("finishes", [False, True])
def test_a_leaders_future_is_reported_if_it_outlasts_the_lock(locks, caplog, function, finishes):
    future, called = Future(), threading.Event()
    with locks.elect("a", **{function: lambda *_: called.set() or future}):
        assert called.wait(30)
        if finishes:
            future.set_result(None)
    assert caplog.text.count("released before the returned future") == (not finishes)


def test_a_leaders_work_that_never_started_is_reported_at_once(locks, caplog, said):
    with locks.elect("a", on_elected=lambda term: [coroutine()]) as election:
        eventually(lambda: "nobody has run" in caplog.text)
        assert election.leads()
    assert len(caplog.records) == 1
