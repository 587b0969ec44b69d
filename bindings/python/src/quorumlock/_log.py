"""Passes the events of the C library to `logging`."""

from __future__ import annotations

import logging
import sys
import threading
import weakref

from . import _c, _green

logger = logging.getLogger("quorumlock")
_LEVELS = (logging.DEBUG, logging.INFO, logging.WARNING, logging.ERROR)
_KINDS = ("warning", "lost", "server_down", "server_up", "log")


class EventLog:
    """The events of one service. Each call logs those that are due when it returns. A thread logs
    those that come between the calls, such as the loss of a lock."""

    def __init__(self, service: _c.Service) -> None:
        self._service = service
        self._mutex = threading.RLock()  # Keeps the order of the events.
        self._followed = False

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

    def follow(self) -> None:
        """Starts the thread, unless it runs."""
        if self._followed or is_uwsgi_master():
            return
        self._followed = True
        thread = threading.Thread(
            target=EventLog._run, args=(weakref.ref(self),), name="quorumlock-log", daemon=True
        )
        try:
            thread.start()
        except RuntimeError:  # The interpreter exits, or has no thread left.
            pass
        except BaseException:
            # A signal handler has raised it, which may end the new thread. Two would do no harm.
            self._followed = False
            raise

    @staticmethod
    def _run(reference: weakref.ref[EventLog]) -> None:
        while (log := reference()) is not None:
            log.flush()
            ticket = _c.await_event(log._service)
            del log  # The service is freed when nobody else needs it, which ends the wait.
            if not ticket:
                return
            if not _green.wait(ticket, -1, background=True):
                _c.wait(ticket, -1)
            if _c.result(ticket) != _c.OK:
                return


def is_uwsgi_master() -> bool:
    """uWSGI forks behind Python's back. If a thread had the GIL then, the worker would hang."""
    worker_id = getattr(sys.modules.get("uwsgi"), "worker_id", None)
    return worker_id is not None and worker_id() == 0
