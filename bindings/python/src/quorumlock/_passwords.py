"""Calls the password provider of a service."""

import asyncio
import threading
import time
from collections.abc import Awaitable
from typing import Callable

from . import _c, _system
from ._log import Pump, is_uwsgi_master

Provider = Callable[[str], str | Awaitable[str]]

_FORK_DELAY_SECONDS = 5
_POLL_SECONDS = 0.005
_calls: dict[int, float] = {}  # When each running call began, by its thread.
_forking: set[int] = set()  # The threads that are about to fork.

# A child would inherit the mutexes that a running call holds, and its own calls would hang. So forks
# and calls exclude each other: each side announces itself first, and then looks for the other.


def _before_fork() -> None:
    _forking.add(threading.get_ident())
    for thread, began in _calls.copy().items():
        while thread in _calls and thread != threading.get_ident():
            if time.monotonic() > began + _FORK_DELAY_SECONDS:
                break
            time.sleep(_POLL_SECONDS)


def _after_fork_in_parent() -> None:
    _forking.discard(threading.get_ident())


def _after_fork_in_child() -> None:
    _forking.clear()
    _calls.clear()


def _begin_call() -> None:
    while True:
        _calls[threading.get_ident()] = time.monotonic()
        if not _forking:
            return
        del _calls[threading.get_ident()]
        time.sleep(_POLL_SECONDS)


_system.register_at_fork(
    before=_before_fork, after_in_parent=_after_fork_in_parent, after_in_child=_after_fork_in_child
)


async def _result_of(password: Awaitable[str]) -> str:
    return await password


class Passwords(Pump):
    """Each call gets a thread, so that a slow one delays no other."""

    thread_name = "quorumlock-password"

    def __init__(self, service: _c.Service, provider: Provider) -> None:
        super().__init__(service, _c.await_password_request)
        self._provider = provider
        self.follow()

    def flush(self) -> None:
        while request := _c.next_password_request(self._service):
            if is_uwsgi_master() or not self._spawn(self._answer, request):
                self._answer(request)

    def serve_until(self, ticket: _c.Ticket) -> None:
        """For a process that cannot start the thread."""
        while not self._followed and not _c.wait(ticket, 10):
            self.flush()

    def _answer(self, request: int) -> None:
        try:
            _begin_call()
            result = self._provider(_c.password_node(request).decode(errors="replace"))
            if isinstance(result, Awaitable):
                result = asyncio.run(_result_of(result))
            password = result.encode() if isinstance(result, str) and "\0" not in result else None
        except BaseException as error:  # Its text may contain a secret.
            _c.fail_password(request, type(error).__name__.encode())
        else:
            if password is None:
                _c.fail_password(request, b"the result must be a str without null characters")
            else:
                _c.supply_password(request, password)
        finally:
            _calls.pop(threading.get_ident(), None)
