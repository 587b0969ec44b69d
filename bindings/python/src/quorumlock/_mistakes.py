"""Notices code that looks right and would run without its lock."""

import inspect
import linecache
import re
import warnings
from types import CodeType, FrameType, MethodType
from typing import TYPE_CHECKING, Any, Callable

from . import _bytecode, _c
from ._connection import Connection

# Decorators with which Flask, FastAPI and schedulers keep a function, and return it unchanged.
_REGISTERS = re.compile(r"@\w[\w.]*\.(route|get|post|put|patch|delete|websocket|scheduled_job)\(")
_reported: set[tuple[CodeType, int]] = set()


def dropped_message(name: str) -> str:
    return (
        f"the lock {name!r} was released at once, because nothing keeps it: "
        "use it in a `with` block, or assign it to a variable"
    )


def unkept_message(name: str) -> str:
    return (
        f"nothing keeps the lock {name!r}, so your code would run without it: use it in a `with` block, "
        "or assign it to a variable, as in `if lock := locks.try_acquire(name):`"
    )


def refused_message(name: str) -> str:
    return (
        f"another client holds the lock {name!r}, and nothing checks the result: "
        "your code would continue without the lock"
    )


def unused_mutex_message(name: str) -> str:
    return (
        f"lock({name!r}) did not acquire the lock: "
        "use it in a `with` block, or call acquire() on the result"
    )


def own_lock_message(name: str) -> str:
    return (
        f"you hold the lock {name!r} and now wait for it: release it first. "
        "rlock() is only for nested calls of one piece of work"
    )


def warn_caller(message: str) -> None:
    """Warns at the line that has called into this package."""
    level, frame = 1, inspect.currentframe()
    while frame is not None and frame.f_globals.get("__package__") == __package__:
        level, frame = level + 1, frame.f_back
    warnings.warn(message, RuntimeWarning, stacklevel=level)


def warn_if_loop_blocked(connection: Connection, ticket: _c.Ticket, name: str) -> None:
    """For a blocking wait in a coroutine. The holder may be a task that now cannot run."""
    message = f"the wait for the lock {name!r} blocks the event loop: use `async with`"
    warn_if_slow(connection, ticket, 1, lambda: warn_caller(message))


def warn_if_slow(
    connection: Connection, ticket: _c.Ticket, seconds: int, warn: Callable[[], None]
) -> None:
    connection.wait(ticket, seconds * 1000)
    if _c.result(ticket) != _c.PENDING:
        return
    try:
        warn()
    except BaseException:
        ticket.free()
        raise


def check_result_is_used(
    caller: FrameType | None, method: str, message: Callable[[str], str], name: str, certain: Callable[[], bool] = lambda: True
) -> None:
    """Raises if `caller` discards the result of `method`. If another function is in between and may keep it,
    or the mistake is not `certain`, this only warns, once for each line."""
    if caller is None or not _bytecode.discards(caller) or (key := (caller.f_code, caller.f_lasti)) in _reported:
        return
    if drops_result(caller, method) and certain():
        raise TypeError(message(name))
    place = caller.f_code.co_filename, caller.f_lineno
    module = caller.f_globals.get("__name__", "<string>")
    warnings.warn_explicit(message(name), RuntimeWarning, *place, module)
    _reported.add(key)  # Not before: `-W error` raises every time.


def drops_result(caller: FrameType | None, method: str) -> bool:
    """True if it is certain that nothing will keep the result of `method`."""
    return caller is not None and _bytecode.drops(caller) and (_bytecode.awaits(caller) or _bytecode.calls(caller, method))


def check_runs_when_called(function: object) -> None:
    """The body of a generator would run after the release."""
    if not callable(function):
        raise TypeError(
            f"expected a function, not {type(function).__name__}: pass it without calling it"
        )
    if inspect.isgeneratorfunction(function) or inspect.isasyncgenfunction(function):
        raise TypeError("a generator would run after the release: acquire the lock inside it")


def check_not_registered(function: object) -> None:
    """For @locked above a decorator that has already handed the bare function to a framework."""
    if "apply_async" in dir(function):  # hasattr() is true for a Mock.
        raise TypeError("a worker would run this task without the lock: put @locked below @task")
    if not inspect.isfunction(function):
        return
    code, below = function.__code__, False
    for line in map(str.lstrip, linecache.getlines(code.co_filename)[code.co_firstlineno - 1 :]):
        if line.startswith(("def ", "async def ")) or code.co_name == "<lambda>":
            return
        if below and (found := _REGISTERS.match(line)):
            warn_caller(f"this function is called without the lock: put @locked below {found[0]})")
        below = below or (line.startswith("@") and "locked(" in line)


class _Answer:
    __slots__ = ("_ask",)

    def __init__(self, ask: Callable[[], bool]) -> None:
        self._ask = ask

    def __call__(self) -> bool:
        return self._ask()

    __bool__ = __call__

    def __repr__(self) -> str:
        return repr(self._ask)


class _Question:
    """A method that also gives the right answer without parentheses: `while lock.held:`."""

    def __init__(self, method: Callable[[Any], bool]) -> None:
        self._method = method

    def __get__(self, instance: object, owner: object = None) -> object:
        return self._method if instance is None else _Answer(MethodType(self._method, instance))

    def __call__(self, instance: object) -> bool:
        return self._method(instance)

    def __getattribute__(self, name: str) -> object:
        """Passes for the function, even with isinstance(), so that mock's autospec sees a method."""
        if name in ("_method", "__get__"):
            return object.__getattribute__(self, name)
        return getattr(self._method, name)


if TYPE_CHECKING:

    def question[F: Callable[..., Any]](method: F) -> F:
        return method

else:
    question = _Question
