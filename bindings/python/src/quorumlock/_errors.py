"""The errors of quorumlock."""

from collections.abc import Sequence
from typing import NamedTuple

from . import _c, _exit


class NodeReport(NamedTuple):
    """What one server had to do with a failure."""

    node: str  #: Its name, without a password.
    vote: str  #: "granted", "refused", "failed" or "unknown".
    cause: str  #: One line.


class LockError(Exception):
    """What all errors of quorumlock have in common. The text says what happened, and has one more
    line for each server that was asked."""

    code = "error"  #: The name of the error in all languages, for logs.
    nodes: Sequence[NodeReport]  #: One report for each server that was asked.

    def __init__(self, message: str, nodes: Sequence[NodeReport] = ()) -> None:
        super().__init__(message)
        self.nodes = nodes


class Contended(LockError):
    """Another client holds the lock. Try again later."""

    code = "contended"
    #: The seconds after which the holder's lease ends unless it is extended. None: not known.
    holder_remaining: float | None = None


class NoQuorum(LockError):
    """Too few servers replied. Try again later."""

    code = "no_quorum"


class TimedOut(LockError):
    """The wait ended before enough servers had replied, or shutdown() before all locks were released."""

    code = "timed_out"


class NotHeld(LockError):
    """The lock is not held: it was released before, or it has ended."""

    code = "not_held"


class Expired(LockError):
    """The lock was acquired too late to be useful."""

    code = "expired"


class LockLost(LockError):
    """The lock was held and is gone. Another client may have it: stop the work that it protects."""

    code = "lost"


class Closed(LockError):
    """The service is closed, or the lock belongs to the parent process."""

    code = "closed"


class InvalidArgument(LockError, ValueError):
    """An argument is out of its bounds. The text names both."""

    code = "invalid_argument"


class Unsupported(LockError):
    """This kind of server cannot do it."""

    code = "unsupported"


class RejectedByServer(LockError):
    """The servers refuse this client: password, permission or role."""

    code = "rejected_by_server"


class DuplicateNode(LockError, ValueError):
    """Two URIs name the same server."""

    code = "duplicate_node"


_KINDS = {kind.code.encode(): kind for kind in LockError.__subclasses__()}


def make_error(code: int, message: bytes, nodes: Sequence[NodeReport] = ()) -> LockError:
    return _KINDS.get(_c.code_name(code), LockError)(message.decode(errors="replace"), nodes)


def error_of(ticket: _c.Ticket) -> LockError:
    """Why the operation failed."""
    _exit.end_daemon_thread()
    nodes: list[NodeReport] = []
    while report := _c.report_at(ticket, len(nodes)):
        its = report.contents
        nodes.append(NodeReport(its.node.decode(), its.vote.decode(), its.cause.decode()))
    error = make_error(_c.result(ticket), _c.message(ticket), nodes)
    if isinstance(error, Contended):
        remaining = _c.holder_remaining(ticket)
        error.holder_remaining = None if remaining < 0 else remaining / 1000
    return error


def check(ticket: _c.Ticket) -> _c.Ticket:
    """Raises the error of an operation that failed."""
    if _c.result(ticket) != _c.OK:
        raise error_of(ticket)
    return ticket
