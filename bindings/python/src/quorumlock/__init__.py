"""A distributed lock over several independent Redis or Valkey servers.

    import quorumlock

    locks = quorumlock.connect("redis://10.0.0.1,redis://10.0.0.2,redis://10.0.0.3")
    with locks.acquire("orders:42", wait=5) as lock:
        ...

Times are seconds or timedeltas. See LockService and Lock for the rest.
"""

from . import _c
from ._async_election import AsyncElection
from ._election import Election
from ._errors import (
    Closed,
    Contended,
    DuplicateNode,
    Expired,
    InvalidArgument,
    LockError,
    LockLost,
    NodeReport,
    NoQuorum,
    NotHeld,
    RejectedByServer,
    TimedOut,
    Unsupported,
)
from ._jobs import JobHistory, Run, RunRecord
from ._lock import Acquire, Lock
from ._mutex import Mutex
from ._service import Inspection, LockService, Node, connect

__version__: str = _c.version().decode()
__all__ = [
    "Acquire",
    "AsyncElection",
    "Closed",
    "Contended",
    "DuplicateNode",
    "Election",
    "Expired",
    "Inspection",
    "InvalidArgument",
    "JobHistory",
    "Lock",
    "LockError",
    "LockLost",
    "LockService",
    "Mutex",
    "NoQuorum",
    "Node",
    "NodeReport",
    "NotHeld",
    "RejectedByServer",
    "Run",
    "RunRecord",
    "TimedOut",
    "Unsupported",
    "connect",
]
_name = ""
for _name in __all__:
    globals()[_name].__module__ = __name__  # Error messages and help() then show the public name.
del _name
