"""Finds the futures that a user's function has returned, and awaits those of asyncio."""

import asyncio
import sys
from collections import deque
from collections.abc import Iterable
from itertools import compress, islice
from typing import Any

# Their own __iter__() is used, because that of a subclass may be lazy.
_COLLECTIONS: tuple[Any, ...] = (list, tuple, set, frozenset, deque, dict, type({}.keys()), type({}.values()))


def _items(collection: Any) -> list[Any]:
    kind = next(each for each in _COLLECTIONS if issubclass(type(collection), each))
    return [*kind.__iter__(collection), *(kind.values(collection) if kind is dict else ())]


def _of_type(items: list[Any], kinds: set[type], wanted: Any) -> Iterable[Any]:
    """Goes by types, because isinstance() evaluates a lazy object."""
    matching = {each for each in kinds if issubclass(each, wanted)}
    return compress(items, map(matching.__contains__, map(type, items))) if matching else ()


def _search[T](result: object, kind: type[T], width: int, total: int) -> list[T]:
    """Opens the first `width` collections in each collection, and `total` in all. Tests every item of these."""
    found: dict[T, None] = {}
    opened: dict[int, object] = {}  # By id, because a collection may contain itself.
    collections: deque[object] = deque([[result]])
    while collections and len(opened) <= total:
        if id(collection := collections.popleft()) not in opened:
            opened[id(collection)] = collection
            kinds = set(map(type, items := _items(collection)))
            found.update(dict.fromkeys(_of_type(items, kinds, kind)))
            collections += islice(_of_type(items, kinds, _COLLECTIONS), width)
    return list(found)


def futures_in[T](result: object, kind: type[T]) -> list[T]:
    """The futures in the result and in its collections. It is data if a sample of it has none, so a table
    of rows does not prolong the lock."""
    return _search(result, kind, 100, 1000) and _search(result, kind, sys.maxsize, sys.maxsize)


def tasks_in(result: object) -> list[asyncio.Future[Any]]:
    """The tasks and futures of the running loop, except the caller itself."""
    loop, own = asyncio.get_running_loop(), asyncio.current_task()
    found: Iterable[asyncio.Future[Any]] = futures_in(result, asyncio.Future)  # pyright: ignore[reportUnknownVariableType]
    return [each for each in found if each.get_loop() is loop and each is not own]


async def await_tasks(results: list[object]) -> None:
    """Awaits the tasks in `results`, adds their results to it, and repeats that. A cancellation passes on
    to the tasks. Raises the first error only when all have ended."""
    awaited: dict[asyncio.Future[Any], None] = {}
    cancellation: asyncio.CancelledError | None = None
    while tasks := {each: None for result in results for each in tasks_in(result) if each not in awaited}:
        awaited.update(tasks)
        all_ended = asyncio.gather(*tasks, return_exceptions=True)
        if cancellation is not None:
            all_ended.cancel()
        try:
            await all_ended
        except asyncio.CancelledError as error:
            cancellation = error
        results += [each.result() for each in tasks if not each.cancelled() and each.exception() is None]
    if cancellation is not None:
        raise cancellation
    for each in awaited:
        each.result()
