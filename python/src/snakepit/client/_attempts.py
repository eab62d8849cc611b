"""Decides what follows a failed request: the same again, a question for the call, or the error.

A call is sent again only if it certainly hasn't run, or if it's idempotent. A call that was lost
with its host is asked for by its id, with a tool that runs nothing. Go's client has the same rules,
in host/client/resume.go.
"""

from __future__ import annotations

import random
import secrets
import time
from typing import TYPE_CHECKING, Final

from snakepit import errors
from snakepit._calls import wire
from snakepit.client import _failures
from snakepit.v1 import host_pb2

if TYPE_CHECKING:
    from snakepit.client._connection import Connection
    from snakepit.client._nodes import Nodes

RESULT_TOOL: Final = "snakepit.result"
# A request lasts this much longer than its call, since only the host knows whether the call began.
_ANSWER_ALLOWANCE: Final = 0.25
_MAX_TIMEOUT: Final = 365 * 24 * 3600.0
_MAX_LOSSES: Final = 100  # without a chunk between them
_MIN_PAUSE: Final = 0.02
_MAX_PAUSE: Final = 0.25
_LOSSES: Final = ("host_unreachable", "session_moved")
_PASSING: Final = (*_LOSSES, "draining", "fenced", "node_removed", "not_leader", "no_quorum")


class Patience:
    """For how long a request is tried."""

    def __init__(self, nodes: Nodes, timeout: float | None) -> None:
        self.is_cancelled = False
        self._nodes = nodes
        self._deadline = None if timeout is None else time.monotonic() + min(timeout, _MAX_TIMEOUT)
        self._away_since: float | None = None
        self._failures = 0

    def time_left(self) -> float | None:
        return None if self._deadline is None else self._deadline - time.monotonic()

    def request_timeout(self) -> float | None:
        left = self.time_left()
        return None if left is None else left + _ANSWER_ALLOWANCE

    def check(self) -> None:
        """Raises if the caller has cancelled, or its time is up."""
        if self.is_cancelled:
            raise errors.CallCancelledError("the caller has cancelled the call")
        left = self.time_left()
        if left is not None and left <= 0:
            text = f"the deadline passed before {self._nodes.name} took the request"
            raise errors.DeadlineError(text)

    def reset(self) -> None:
        """Notes that a host had the request, so that the wait for the next host begins anew."""
        self._away_since, self._failures = None, 0

    def pause_after(self, error: errors.Error, at_least: float = 0.0) -> float | None:
        """Gives the seconds until the next request; None if the error won't pass in time.

        Args:
            error: the last request's.
            at_least: how long to wait for a host, if that's longer than the client's own time.
        """
        is_of_one_node = error.reason == "disk_full" and self._nodes.count() > 1
        if error.ran or not (error.reason in _PASSING or is_of_one_node):
            return None
        now = time.monotonic()
        if self._away_since is None:
            self._away_since = now
        self._failures += 1
        if self._failures < self._nodes.count():
            return 0.0
        away = now - self._away_since
        if not self._nodes.has_answered or away >= max(self._nodes.reconnect_wait, at_least):
            return None
        return min(_MIN_PAUSE + away / 8, _MAX_PAUSE) * random.uniform(0.5, 1)  # noqa: S311


class Attempts:
    """The requests of one call."""

    def __init__(self, nodes: Nodes, call: host_pb2.Invocation, timeout: float | None) -> None:
        self.patience = Patience(nodes, timeout)
        self.may_have_run = False
        """One of the requests may have begun the call."""
        self._nodes = nodes
        self._call = call
        self._id = call.call_id
        self._chunks = 0  # how many the caller has got
        self._run = 0  # the run that has given them; 0: not known
        self._lost: errors.Error | None = None  # the error with which the call was lost
        self._losses = 0
        self._resume_wait = 0.0  # 0: the call ends with its host
        self._input_is_taken = False
        self._sent_at = 0.0
        self._sent_to = ""
        self._asks_same_host = False

    def invocation(self, connection: Connection, *, has_input: bool) -> host_pb2.Invocation:
        """Describes the next request."""
        made = host_pb2.Invocation()
        made.CopyFrom(self._call)
        if self._lost is None:
            self._begin(connection, has_input=has_input)
        elif made.tool != RESULT_TOOL:
            made.resumed_tool, made.resumed_named = made.tool, made.named
            made.tool, made.named, made.idempotent = RESULT_TOOL, False, True
        # Behind a network address there may be several hosts that know nothing of each other.
        address = connection.address
        is_same_socket = address.local is not None and address.name == self._sent_to
        self._asks_same_host = is_same_socket or connection.status.is_node
        made.call_id, made.resumable, made.skip = self._id, self._resume_wait > 0, self._chunks
        made.other_nodes = self._nodes.count() > 1
        left = self.patience.time_left()
        if left is not None:
            made.timeout_us = max(int(left * 1e6), 1)
        return made

    def payload(self, arguments: bytes) -> bytes:
        """Leaves the arguments out of a question, unless another call may have the same id."""
        return b"0" if self._lost is not None and not self._call.named else arguments

    def note(self, answer: host_pb2.HostStreamResponse) -> None:
        """Counts a stream's message, and refuses one of another run than the earlier chunks."""
        self.may_have_run = True
        if self._run and answer.run and answer.run != self._run:
            text = "the rest of this stream was lost, and its id has run again for another caller"
            hint = "discard the chunks so far, and repeat the id to read the new run"
            raise errors.make("outcome_unknown", text, hint=hint)
        if answer.HasField("chunk"):
            self._run = self._run or answer.run
            self._chunks += 1
            self._losses = 0

    def pause_after(self, error: errors.Error) -> float | None:
        """Gives the seconds until the next request; None if the call has failed."""
        self.may_have_run |= error.may_have_run
        if self._input_is_taken or error.ran or self._losses >= _MAX_LOSSES:
            return None
        if self._resume_wait and self._is_loss(error):
            self._losses += 1
            self.patience.reset()
            if self._lost is None and self.may_have_run:
                self._lost = error
        elif self._lost is not None:
            return self._pause_after_question(error)
        elif self._chunks or (self.may_have_run and not self._may_repeat()):
            return None
        return self.patience.pause_after(error, self._resume_wait if self._losses else 0.0)

    def failure(self, last: errors.Error) -> errors.Error:
        """Gives the caller's error. A question that has failed says less than the call's loss."""
        is_telling = last.reason in ("outcome_unknown", "conflict", "cancelled", "deadline")
        error = last if self._lost is None or is_telling or _is_of_call(last) else self._lost
        error.may_have_run |= self.may_have_run or error.ran
        return error

    def _begin(self, connection: Connection, *, has_input: bool) -> None:
        status = connection.status
        runs_elsewhere = status.is_node and self._call.idempotent
        self._resume_wait = 0.0 if has_input or runs_elsewhere else status.resume_wait_us / 1e6
        if not self._call.named:
            self._id = secrets.token_hex(12) if self._resume_wait else ""
        self._input_is_taken = has_input
        self._sent_at, self._sent_to = time.monotonic(), connection.address.name

    def _may_repeat(self) -> bool:
        return self._call.idempotent or self._call.tool == RESULT_TOOL

    def _is_loss(self, error: errors.Error) -> bool:
        """Tells whether a host had the request, and has died or left the call to the next host."""
        if _failures.is_leaving(error):
            return True
        # A call can end with these errors itself. Asking for it then gives the same error again.
        is_first = self._lost is None or _failures.is_of_connection(error)
        return is_first and error.may_have_run and error.reason in _LOSSES

    def _pause_after_question(self, error: errors.Error) -> float | None:
        if error.reason == "call_not_found" and not self._chunks and not _is_of_call(error):
            horizon = vars(error).get(wire.HORIZON, 0.0) if self._asks_same_host else 0.0
            has_never_run = time.monotonic() - self._sent_at < horizon
            if has_never_run or self._call.idempotent:
                self._lost, self.may_have_run = None, not has_never_run
                return 0.0
        return None if _is_of_call(error) else self.patience.pause_after(error, self._resume_wait)


def _is_of_call(error: errors.Error) -> bool:
    """Tells the error with which a call has ended from that of a question for the call."""
    return error.where.tool not in ("", RESULT_TOOL)
