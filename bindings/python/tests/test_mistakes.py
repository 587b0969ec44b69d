"""Code that looks right must work, fail or warn. Code that is right must not warn."""

import asyncio
import concurrent.futures
import contextlib
import functools
import math
import pickle
import sys
import threading
import types
from datetime import timedelta
from unittest import mock
from urllib.parse import urlparse

import pytest

import quorumlock


def test_acquire_is_neither_true_nor_false(locks, name):
    with pytest.raises(TypeError, match="try_acquire"):
        if locks.acquire(name):
            pytest.fail("the lock is not held")


def run_line(locks, line):
    """Compiles the line itself, because pytest would give the values in an `assert` a variable."""
    names = {"locks": locks, "asyncio": asyncio, "functools": functools, "kept": [], "wrapped": lambda: locks.try_acquire("a")}
    exec(f"async def main():\n    {line}", names)  # noqa: S102
    asyncio.run(names["main"]())
    return names["kept"]


@pytest.fixture
def own_locks():
    with quorumlock.connect("memory:") as locks:
        yield locks


@pytest.mark.parametrize("line", [
    "if locks.try_acquire('a'): pass",
    "if not locks.try_acquire('a', ttl=30): return",
    "if locks.try_acquire(*['a']) is not None: pass",
    "while locks.try_acquire('a') is None: pass",
    "got = (locks\n.try_acquire('a') != None)",
    "if kept or locks.try_acquire('a'): pass",
    "if locks.acquire('a').get(): pass",
    "if await locks.acquire('a'): pass",
    "if await locks.atry_acquire('a'): pass",
    "if await locks.atry_acquire('a') is None: return",
    "locks.try_acquire('a')",
    "locks.acquire('a').get()",
    "await locks.acquire('a')",
    "await locks.atry_acquire('a')",
    "locks.acquire('a')",
    "locks.adopt('text')",
    "locks.lock('a')",
    "if locks.rlock('a'): pass",
])
def test_a_lock_that_nothing_keeps_raises(own_locks, line):
    for _ in range(2):
        with pytest.raises(TypeError, match="`with` block") as _kept:
            run_line(own_locks, line)
        assert own_locks.inspect("a").holder is None


@pytest.mark.parametrize("line", [
    "locks.try_acquire('a')",
    "await locks.atry_acquire('a')",
    "locks.lock('a').acquire(False)",
    "locks.rlock('a').acquire(timeout=0.01)",
])
def test_a_refusal_that_nothing_checks_raises(own_locks, line):
    with own_locks.acquire("a"):
        with pytest.raises(TypeError, match="nothing checks"):
            run_line(own_locks, line)
        assert run_line(own_locks, f"if not {line}: kept.append('refused')") == ["refused"]
        assert run_line(own_locks, "kept.append(await asyncio.create_task(locks.atry_acquire('a')))") == [None]


def test_a_refusal_raises_if_nothing_can_ask_the_mutex(own_locks):
    mutex = own_locks.lock("a")
    with own_locks.acquire("a"), pytest.raises(TypeError, match="nothing checks"):
        mutex.acquire(blocking=False)
        mutex.release()


@pytest.mark.parametrize(("line", "warning"), [
    ("kept.append(bool(locks.try_acquire('a')))", "released at once"),
    ("kept.append(all(locks.try_acquire(each) for each in 'a'))", "released at once"),
    ("if wrapped(): kept.append(True)", "released at once"),
    ("held = {'a': wrapped()}\n    if held.pop('a', None): kept.append(True)", "released at once"),
    ("mutex = lambda: locks.lock('a')\n    if mutex():\n        with mutex(): kept.append(True)", "did not acquire"),
    ("lock = wrapped()\n    mutex = locks.lock('a')\n    mutex.acquire(False)\n    kept.append(not mutex.owned())", "nothing checks"),
    ("lock = wrapped()\n    mutex = locks.lock('a')\n    mutex.acquire(False)\n    kept.append(mutex)", "nothing checks"),
    ("lock = wrapped()\n    kept.append(locks.lock('a'))\n    kept[0].acquire(False)", "nothing checks"),
])
def test_code_that_may_be_right_only_warns(own_locks, line, warning):
    with pytest.warns(RuntimeWarning, match=warning):
        [result] = run_line(own_locks, line)
    assert result is True or isinstance(result, quorumlock.Mutex)


@pytest.mark.parametrize("method", ["try_acquire", "acquire", "lock"])
def test_yield_from_passes_locks_on(own_locks, method):
    def each_lock():
        yield from map(getattr(own_locks, method), "ab")

    with contextlib.ExitStack() as stack:
        assert [stack.enter_context(each).held() for each in each_lock()] == [True, True]


@pytest.mark.parametrize("line", [
    "if lock := locks.try_acquire('a'): kept.append(lock)",
    "lock = wrapped()\n    if lock and bool(lock): kept.append(lock)",
    "kept.append(locks.try_acquire('a') or None)",
    "kept.extend(map(locks.try_acquire, 'a'))",
    "kept.extend(filter(None, (locks.try_acquire(each) for each in 'a')))",
    "exec('kept += [each for each in map(locks.try_acquire, names) if each]', {**globals(), 'names': 'a'})",
    "kept.append(await asyncio.create_task(locks.atry_acquire('a')))",
    "kept.append(await asyncio.wait_for(locks.acquire('a'), 30))",
    "kept.append(hold := functools.cache(wrapped))\n    if hold(): hold()",
    "kept.append(wrapped())\n    if kept[0]: pass",
])
def test_a_lock_that_something_keeps_does_not_raise(own_locks, line):
    kept = run_line(own_locks, line)
    assert kept and own_locks.inspect("a").holder


def test_a_lock_that_is_dropped_in_another_way_warns(locks, name):
    get = locks.acquire(name).get
    with pytest.warns(RuntimeWarning, match="released at once") as caught:
        get()
        locks.try_acquire(name + " 2").held()
    assert [warning.filename for warning in caught] == [__file__] * 2


def test_a_lock_in_a_variable_does_not_warn(locks, name, recwarn):
    def work():
        lock = locks.try_acquire(name)
        if lock:
            return lock.fence
        return 0

    assert work()
    if lock := locks.acquire(name, wait=30).get():
        del lock
    assert not recwarn.list


def test_held_is_right_without_parentheses(locks, name):
    with locks.acquire(name) as lock:
        assert lock.held and lock
    assert not lock.held and not lock and lock.held() is False


def test_a_block_that_never_asks_whether_it_leads_warns(locks, name):
    with pytest.warns(RuntimeWarning, match="wait_elected"), locks.elect(name):
        pass


def test_true_is_no_time(locks, name):
    with locks.acquire(name, wait=1), pytest.raises(TypeError, match="wait must be a time"):
        locks.acquire(name, wait=True)


def test_a_zero_is_refused_where_it_is_no_time(locks, name):
    for option in ("max_hold", "renew_every"):
        with pytest.raises(quorumlock.InvalidArgument, match=f"{option} is 0"):
            locks.acquire(name, **{option: 0}).get()
    with pytest.raises(quorumlock.InvalidArgument, match="connect_timeout"):
        quorumlock.connect("memory:", connect_timeout=timedelta())


@pytest.mark.parametrize("wait", [1e300, 10**400], ids=["float", "int"])
def test_a_huge_wait_has_no_limit(locks, name, wait):
    with locks.acquire(name, wait=wait) as lock:
        assert lock.held


@pytest.mark.short_ttl
def test_several_locks_follow_renew_false(locks, name):
    lock = locks.acquire([name, name + " 2"], ttl=1, renew=False).get()
    assert lock.wait_lost(30)


def test_names_and_tokens_release_any_lock(locks, name):
    for lock in (locks.acquire(name, slots=2).get(), locks.acquire([name, name + " 2"]).get()):
        lock.detach()
        for i, token in enumerate(lock.tokens):
            assert locks.inspect(lock.names[i]).holder == token
            locks.release(lock.names[i], token)


def test_errors_show_no_password():
    uri = "redis://:hunter2@localhost"
    for wrong in (uri.encode(), [{"password": "hunter2"}], uri + "\0", uri + "\ud800", urlparse(uri)):
        with pytest.raises((TypeError, ValueError)) as error:
            quorumlock.connect(wrong)
        assert "hunter2" not in str(error.value) + repr(error.value.__cause__)


def test_a_mutex_that_is_never_acquired_warns(locks, name):
    with pytest.warns(RuntimeWarning, match="did not acquire the lock") as caught:
        lock = locks.lock(name, 10000)  # As in redlock-py.
        assert lock
        del lock
    assert [warning.filename for warning in caught] == [__file__]


def test_an_optional_mutex_does_not_warn(locks, name, recwarn):
    mutex, unused = locks.lock(name), locks.lock(name)
    with mutex or contextlib.nullcontext():
        assert mutex and mutex.locked
    assert not mutex.locked and unused.locked() is False
    del mutex, unused
    assert not recwarn.list


def test_a_refusal_that_another_function_may_check_warns_once(locks, name):
    with locks.acquire(name), pytest.warns(RuntimeWarning, match="nothing checks") as caught:
        for _ in range(2):
            functools.partial(locks.try_acquire, name)()
    assert [warning.filename for warning in caught] == [__file__]


def test_waiting_for_your_own_mutex_warns(locks, name):
    mutex = locks.lock(name)
    with mutex, pytest.raises(RuntimeWarning, match="rlock"), mutex:  # Warnings are errors here.
        pass


def test_a_wait_that_blocks_the_event_loop_warns(locks, name):
    async def main():
        with locks.acquire(name, wait=30), locks.acquire(name, wait=60):
            pass

    with pytest.raises(RuntimeWarning, match="async with"):
        asyncio.run(main())
    locks.acquire(name, wait=30).get().release()


def test_a_decorator_notices_work_that_it_does_not_cover(locks, name):
    @locks.locked(name)
    @contextlib.contextmanager
    def session():
        yield

    with pytest.raises(TypeError, match="contextmanager"), session():
        pass
    with pytest.warns(RuntimeWarning, match="future"):
        locks.locked(name, wait=30)(concurrent.futures.Future)()

    def task():
        pass

    task.apply_async = task
    with pytest.raises(TypeError, match="below @task"):
        locks.locked(name)(task)
    assert locks.locked(name, wait=30)(mock.Mock(return_value=7))() == 7


def test_a_decorator_above_a_route_warns(locks, name):
    app = types.SimpleNamespace(route=lambda path: lambda function: function)

    @app.route("/right")
    @locks.locked(name)
    def right():
        pass

    with pytest.warns(RuntimeWarning, match=r"below @app.route\(\)"):

        @locks.locked(name)
        @app.route("/wrong")
        def wrong():
            pass


def test_errors_name_the_right_call(locks, name):
    with locks.acquire(name) as lock, pytest.raises(TypeError, match="hand_over"):
        pickle.dumps(lock)
    with pytest.raises(TypeError, match="never waits"):
        locks.try_acquire(name, wait=5)


@pytest.mark.parametrize("huge", [math.inf, sys.maxsize, threading.TIMEOUT_MAX, timedelta.max])
def test_a_huge_time_means_forever(locks, name, huge):
    with locks.acquire(name, wait=huge, max_hold=huge) as lock:
        assert lock.held()


def test_a_deadline_that_has_just_passed_does_not_mean_forever(locks, name):
    with pytest.raises(quorumlock.InvalidArgument, match="negative"):
        locks.acquire(name, wait=-0.001).get()
