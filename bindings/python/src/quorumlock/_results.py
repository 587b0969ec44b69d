"""Notices work that a user's function has returned instead of doing it."""

from __future__ import annotations

from collections.abc import AsyncGenerator, Awaitable, Coroutine, Generator


def check_has_run(result: object, advice: str) -> None:
    """Refuses the result of a function that has put off its work."""
    if isinstance(result, Awaitable):
        if isinstance(result, Coroutine):
            result.close()
        raise TypeError(f"the function returned an awaitable: {advice}")
    if isinstance(result, (Generator, AsyncGenerator)):
        raise TypeError("the function returned a generator, which would run after the release")
    if type(result).__module__ == "contextlib" and hasattr(result, "gen"):
        raise TypeError("a @contextmanager would run after the release: acquire the lock inside it")
