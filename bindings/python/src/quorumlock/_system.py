"""What differs between Windows and the other systems."""

import contextvars
import ctypes
import os
import sys
import threading
import time
import weakref
from asyncio import AbstractEventLoop, TimerHandle
from functools import partial
from typing import Callable

from . import _c, _exit, _threads

if sys.platform != "win32":
    register_at_fork = os.register_at_fork

    def pollable_fd(ticket: _c.Ticket) -> int:
        """A descriptor that is readable once the ticket is done, or -1."""
        return int(_c.ticket_fd(ticket))

    def interruptible(wait: Callable[[float | None], object], seconds: float | None = None) -> None:
        """Calls a wait of `threading` so that Ctrl-C ends it. `wait` returns false after its timeout."""
        wait(seconds)

    class QueueWatch:
        """Tells event loops that tickets are done. `pass_on` takes them, for a thread without a loop."""

        def __init__(self, service: _c.Service, pass_on: Callable[[], None]) -> None:
            self._service = service

        def start(self, loop: AbstractEventLoop, dispatch: Callable[[], None]) -> None:
            """The loop keeps `dispatch` alive until stop()."""
            loop.add_reader(_c.fd(self._service), dispatch)

        def stop(self, loop: AbstractEventLoop) -> None:
            loop.remove_reader(_c.fd(self._service))

else:
    _SLICE_SECONDS = 0.05
    _POLL_SECONDS = 0.005
    _IDLE_SECONDS = 3600
    _THIS_PROCESS = ctypes.c_void_p(-1)
    _SYNCHRONIZE = 0x100000
    _kernel = ctypes.WinDLL("kernel32")

    def register_at_fork(**hooks: Callable[[], object]) -> None:
        """Windows has no fork."""

    def pollable_fd(ticket: _c.Ticket) -> int:
        """The library has only events here, and schedulers poll only sockets."""
        return -1

    def interruptible(wait: Callable[[float | None], object], seconds: float | None = None) -> None:
        """Python handles Ctrl-C only between the waits."""
        if threading.current_thread() is not threading.main_thread():
            wait(seconds)
            return
        end = time.monotonic() + (float("inf") if seconds is None else seconds)
        while (left := end - time.monotonic()) > 0 and not wait(min(left, _SLICE_SECONDS)):
            pass

    class QueueWatch:
        """No event loop can watch the service's event, so a thread does. It ends after the service."""

        def __init__(self, service: _c.Service, pass_on: Callable[[], None]) -> None:
            self._service, self._pass_on = service, weakref.WeakMethod(pass_on)
            self._timers: weakref.WeakValueDictionary[int, TimerHandle] = weakref.WeakValueDictionary()
            self._has_thread = False

        def start(self, loop: AbstractEventLoop, dispatch: Callable[[], None]) -> None:
            """A timer keeps `dispatch` alive, and with it the tasks that wait. It also takes over
            when the thread cannot run."""

            def tick() -> None:
                self.start(loop, dispatch)
                dispatch()

            self.stop(loop)
            self._has_thread = self._has_thread or self._start_thread()
            delay = _IDLE_SECONDS if self._has_thread and not _exit.exiting else _POLL_SECONDS
            # A cancelled timer would keep the caller's context for a while.
            self._timers[id(loop)] = loop.call_later(delay, tick, context=contextvars.Context())

        def stop(self, loop: AbstractEventLoop) -> None:
            if timer := self._timers.pop(id(loop), None):
                timer.cancel()

        def _start_thread(self) -> bool:
            # The service closes its own handle when it is freed.
            its, event = ctypes.c_void_p(_c.fd(self._service)), ctypes.c_void_p()
            if not _kernel.DuplicateHandle(_THIS_PROCESS, its, _THIS_PROCESS, ctypes.byref(event), _SYNCHRONIZE, False, 0):
                return False
            if _exit.exiting or not _threads.start("quorumlock-asyncio", partial(_follow, event, self._pass_on)):
                _kernel.CloseHandle(event)
                return False
            return True

    def _follow(event: ctypes.c_void_p, reference: weakref.WeakMethod[Callable[[], None]], thread: _threads.Daemon) -> None:
        while not thread.ending.is_set() and (pass_on := reference()) is not None:
            pass_on()
            del pass_on
            _kernel.WaitForSingleObject(event, 100)
        _kernel.CloseHandle(event)
