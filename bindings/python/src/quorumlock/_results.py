"""Notices work that a user's function has returned instead of doing it."""

import asyncio
import inspect
from collections.abc import AsyncGenerator, Awaitable, Coroutine, Generator
from concurrent.futures import Future
from itertools import islice
from types import AsyncGeneratorType, CoroutineType, GeneratorType
from typing import Any, NamedTuple

# Other awaitables, such as the models of an ORM, may be ordinary values.
_WORK = (Future, asyncio.Future, CoroutineType, GeneratorType, AsyncGeneratorType)
# Most results consist of these types, which need no slower test.
_VALUES = frozenset((type(None), bool, int, float, str, bytes))
_COLLECTIONS = frozenset((list, tuple, set, frozenset, dict))
_MAX_ITEMS = 32  # The check runs under the lock, so its time must not grow with the result.


class Unfinished(NamedTuple):
    """Work in the result of a function."""

    kind: str
    started: bool = True  #: False only if the whole result is coroutines that nobody has started.

    def outlasts_lock(self, function: object) -> str:
        return (
            f"the lock is released before the returned {self.kind} is done: "
            f"finish that work inside {_name_of(function)}"
        )

    def never_ran(self, function: object) -> str:
        return f"nobody has run the {self.kind} that {_name_of(function)} returned: run it inside that function"


def check_result(result: object, advice: str | None) -> Unfinished | None:
    """The check for every call that runs a user's function under a lock. Returns the work that is
    left in the result, or in the first items of a list, tuple, set or dict.

    If the result was not awaited, pass `advice`. An awaitable or a generator is then a TypeError.
    All else is only worth a warning, because working programs return it."""
    if type(result) in _VALUES:
        return None
    if advice is not None and type(result) not in _COLLECTIONS:
        _refuse(result, advice)
    return _unfinished(result, depth=2)


def _refuse(result: object, advice: str) -> None:
    if isinstance(result, Awaitable):
        if isinstance(result, Coroutine):
            result.close()
        raise TypeError(f"the function returned an awaitable: {advice}")
    if isinstance(result, (Generator, AsyncGenerator)):
        raise TypeError("the function returned a generator, which would run after the release")
    if _is_of_contextlib(type(result)) and hasattr(result, "gen"):
        raise TypeError("a @contextmanager would run after the release: acquire the lock inside it")


def _unfinished(result: Any, depth: int) -> Unfinished | None:
    """Goes by types, because isinstance() evaluates a lazy object. `depth` is the number of futures
    that it opens: pool.submit() of a coroutine function only makes a coroutine."""
    items = _first_items(result)
    if _VALUES.issuperset(map(type, items)):
        return None
    found = [_state_of(each, depth) for each in items]
    if (first := next(filter(None, found), None)) is None:
        return None
    if all(each is not None and not each.started for each in found):
        # Only a mistake comes here, so it may take the time to look at all items.
        found = [_state_of(each, depth) for each in _first_items(result, None)] or [None]
    return first._replace(started=any(each is None or each.started for each in found))


def _first_items(result: Any, count: int | None = _MAX_ITEMS) -> list[object]:
    """A subclass of a collection may be lazy. A key that is not work is only a label."""
    try:
        if type(result) is dict:
            keys = [key for key in islice(result, count) if issubclass(type(key), _WORK)]
            return [*keys, *islice(result.values(), count)]
        return list(islice(result, count)) if type(result) in _COLLECTIONS else [result]
    except RuntimeError:  # Another thread has changed the collection.
        return []


def _is_of_contextlib(kind: type) -> bool:
    return getattr(kind, "__module__", None) == "contextlib"


def _state_of(item: Any, depth: int) -> Unfinished | None:
    kind = type(item)
    if _is_of_contextlib(kind):
        kind = type(item := getattr(item, "gen", None))
    if issubclass(kind, Future):
        if not item.done():
            return Unfinished("future")
        has_result = not item.cancelled() and item.exception() is None
        return _unfinished(item.result(), depth - 1) if has_result and depth else None
    if issubclass(kind, asyncio.Future):  # Reading its error would keep asyncio from logging it.
        return None if item.done() else Unfinished("task or future")
    if kind is CoroutineType:
        created = inspect.getcoroutinestate(item) == inspect.CORO_CREATED
        return None if item.cr_frame is None else Unfinished("coroutine", not created)
    # An unread generator proves nothing: that of Executor.map() only has the results of the work.
    if kind is GeneratorType:
        return None if item.gi_frame is None else Unfinished("generator")
    if kind is AsyncGeneratorType:
        return None if item.ag_frame is None else Unfinished("generator")
    return None


def _name_of(function: object) -> str:
    """Python shows a warning once for each text. With the name of a lock, it would store one for each."""
    return f"{getattr(function, '__qualname__', type(function).__name__)}()"
