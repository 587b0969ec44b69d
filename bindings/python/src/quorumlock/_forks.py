"""Keeps forks and the calls of a password provider apart.

Python keeps fork hooks until its very end, and with them this module's globals. So these must not lead to the
logger, through which they would keep the program's own objects from being finalized in time.
"""

import threading
import time

from ._system import register_at_fork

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


def begin_call() -> None:
    while True:
        _calls[threading.get_ident()] = time.monotonic()
        if not _forking:
            return
        del _calls[threading.get_ident()]
        time.sleep(_POLL_SECONDS)


def end_call() -> None:
    _calls.pop(threading.get_ident(), None)


register_at_fork(
    before=_before_fork, after_in_parent=_after_fork_in_parent, after_in_child=_after_fork_in_child
)
