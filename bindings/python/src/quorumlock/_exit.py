"""What happens to daemon threads while the process ends."""

import asyncio
import sys
import threading
from typing import Callable

from . import _c

exiting = False

# asyncio exports this form too. It returns None, which is much faster than raising an exception.
running_loop: Callable[[], asyncio.AbstractEventLoop | None] = asyncio._get_running_loop


def end_daemon_thread() -> None:
    """While the process ends, daemon threads end here. They would report a closed service. One that
    is ending already may tidy up."""
    if not exiting or sys.exc_info()[0] is SystemExit:
        return
    if threading.current_thread().daemon:
        if loop := running_loop():  # Python would complain about its tasks.
            _c.never_delete(loop)
            _c.never_delete(asyncio.current_task(loop))
        raise SystemExit
