"""Waits that let other greenlets run, under gevent and eventlet."""

import sys
import time
from typing import Any

from . import _c, _system

_POLL_SECONDS = 0.005
_BACKGROUND_POLL_SECONDS = 0.05


def wait(ticket: _c.Ticket, timeout: int, background: bool = False) -> bool:
    """Waits until the operation is done, or for `timeout` ms unless that is negative.

    Returns False at once if this thread has no scheduler of greenlets. A wait in the `background`
    does not keep gevent's loop running.
    """
    if "greenlet" not in sys.modules:
        return False
    hub = _gevent_hub()
    if hub is None and not _in_eventlet():
        return False
    if _c.result(ticket) != _c.PENDING:
        return True
    seconds = None if timeout < 0 else timeout / 1000
    fd = _system.pollable_fd(ticket)
    library = sys.modules["eventlet" if hub is None else "gevent"]
    if fd < 0:
        options = {} if hub is None else {"ref": not background}
        end = time.monotonic() + (float("inf") if seconds is None else seconds)
        while _c.result(ticket) == _c.PENDING and time.monotonic() < end:
            library.sleep(_BACKGROUND_POLL_SECONDS if background else _POLL_SECONDS, **options)
        return True
    with library.Timeout(seconds, False):
        if hub is None:
            library.hubs.trampoline(fd, read=True)
        else:
            with hub.loop.io(fd, 1, ref=not background) as readable:
                hub.wait(readable)
    return True


def current() -> object:
    """The running greenlet, or None if the program has none."""
    greenlet = sys.modules.get("greenlet")
    running = None if greenlet is None else greenlet.getcurrent()
    return None if running is None or running.parent is None else running


class Killed(BaseException):
    """What kill() raises in a greenlet."""


def kill(greenlet: object) -> None:
    sys.modules["eventlet" if _in_eventlet() else "gevent"].kill(greenlet, Killed)


def _gevent_hub() -> Any:
    """Also without monkey patching. A thread without a hub has no other greenlet to run."""
    get_hub = getattr(sys.modules.get("gevent.hub"), "_get_hub", None)
    hub = None if get_hub is None else get_hub()
    return None if hub is current() else hub  # The hub itself cannot wait.


def _in_eventlet() -> bool:
    patcher = sys.modules.get("eventlet.patcher")
    if patcher is None or not patcher.is_monkey_patched("socket"):
        return False
    return sys.modules["eventlet.hubs"].get_hub().greenlet is not current()
