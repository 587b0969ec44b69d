"""Calls the password provider of a service."""

import asyncio
import threading
from collections.abc import Awaitable
from functools import partial
from typing import Callable

from . import _c, _forks, _threads
from ._log import Pump, is_uwsgi_master

Provider = Callable[[str], str | Awaitable[str]]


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
            if is_uwsgi_master() or not _threads.start(self.thread_name, partial(self._answer, request)):
                self._answer(request)

    def serve_until(self, ticket: _c.Ticket, stop: threading.Event | None = None) -> None:
        """For a process that cannot start the thread."""
        while not self._followed and not (stop and stop.is_set()) and not _c.wait(ticket, 10):
            self.flush()

    def _answer(self, request: int, thread: object = None) -> None:
        try:
            _forks.begin_call()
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
            _forks.end_call()
