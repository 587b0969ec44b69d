"""Passes the events of the C library to `logging`."""

import logging
import sys
import threading
import weakref
from functools import partial
from typing import Callable

from . import _c, _exit, _threads

logger = logging.getLogger("quorumlock")
_LEVELS = (logging.DEBUG, logging.INFO, logging.WARNING, logging.ERROR)
_KINDS = ("warning", "lost", "server_down", "server_up", "log")


def warn(subject: str, message: str) -> None:
    logger.warning("quorumlock: %s", message, extra={"event": "warning", "subject": subject})


class Pump:
    """A thread that empties a queue of the service. It does not keep the service alive."""

    thread_name = ""

    def __init__(self, service: _c.Service, await_more: Callable[[_c.Service], _c.Ticket]) -> None:
        self._service, self._await_more = service, await_more
        self._followed = False

    def flush(self) -> None:
        raise NotImplementedError

    def follow(self) -> None:
        """Starts the thread, unless it runs."""
        if self._followed or is_uwsgi_master():
            return
        self._followed = True
        try:
            self._followed = _threads.start(self.thread_name, partial(Pump._run, weakref.ref(self)))
        except BaseException:
            # A signal handler has raised it, which may end the new thread. Two would do no harm.
            self._followed = False
            raise

    @staticmethod
    def _run(reference: weakref.ref[Pump], thread: _threads.Daemon) -> None:
        while (pump := reference()) is not None:
            pump.flush()
            ticket = pump._await_more(pump._service)
            del pump  # The service is freed when nobody else needs it, which ends the wait.
            if not ticket or not thread.wait(ticket, background=True) or _c.result(ticket) != _c.OK:
                break
        if thread.ending.is_set() and (pump := reference()) is not None:
            pump._followed = False  # The callers empty the queue from now on.


class EventLog(Pump):
    """The events of one service. Each call logs those that are due when it returns. The thread logs
    those that come between the calls, such as the loss of a lock."""

    thread_name = "quorumlock-log"

    def __init__(self, service: _c.Service) -> None:
        super().__init__(service, _c.await_event)
        self._mutex = threading.RLock()  # Keeps the order of the events.
        self.follow()  # A server may be lost before the first call.

    def follow(self) -> None:
        if not self._followed and not _exit.exiting:  # Nobody would end the thread.
            super().follow()

    def flush(self) -> None:
        if _c.next_event(self._service, None):
            self.drain()

    def drain(self) -> None:
        """Like flush(), but also waits for a line that the thread is writing."""
        if _c.inherited(self._service):
            return
        event = _c.Event()
        with self._mutex:
            while _c.next_event(self._service, event):
                logger.log(
                    _LEVELS[event.level],
                    "quorumlock: %s",
                    event.message.decode(errors="replace"),
                    extra={
                        "event": _KINDS[event.kind],
                        "subject": event.name.decode(errors="replace"),
                    },
                )


def is_uwsgi_master() -> bool:
    """uWSGI forks behind Python's back. If a thread had the GIL then, the worker would hang."""
    worker_id = getattr(sys.modules.get("uwsgi"), "worker_id", None)
    return worker_id is not None and worker_id() == 0
