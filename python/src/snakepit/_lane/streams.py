"""The calls on a lane: Inbound ones, opened by the host, and Outbound ones, to host tools."""

from __future__ import annotations

import time
from collections import deque
from typing import TYPE_CHECKING, Final, Protocol

from typing_extensions import override

from snakepit import errors
from snakepit._api.tool import NAME
from snakepit._calls import wire
from snakepit._calls.call import FRAME_COST, Link
from snakepit._calls.request import Request
from snakepit._lane.forms import codec_for
from snakepit._telemetry import baggage, tracing
from snakepit.v1 import lane_pb2

if TYPE_CHECKING:
    import threading
    from collections.abc import Sequence
    from queue import SimpleQueue

    from snakepit._calls.call import Call
    from snakepit._lane.compact import CompactCall
    from snakepit._lane.limits import Limits

    Frame = lane_pb2.Frame

_MAX_MESSAGE: Final = 256  # bytes of a progress message
_PROGRESS_PAUSE: Final = 0.05  # seconds


class _Named(Protocol):
    id: str
    session: str


class Parent(Protocol):
    """A host's call, during which the worker calls a host tool."""

    number: int

    @property
    def request(self) -> _Named:
        """Names the call and its session."""
        ...


class Connection(Protocol):
    """What a stream asks of its lane."""

    @property
    def lock(self) -> threading.Lock:
        """Guards what the streams and the lane share."""
        ...

    @property
    def ours(self) -> Limits:
        """What this side takes."""
        ...

    @property
    def theirs(self) -> Limits:
        """What the peer takes."""
        ...

    def send_chunk(self, inbound: Inbound, payload: bytes) -> None:
        """Sends a chunk when it's the call's turn."""
        ...

    def control(self, frame: Frame) -> None:
        """Sends a control frame before any data."""
        ...

    def give_credit(self, number: int, n: int) -> None:
        """Gives n bytes of credit back to the stream with this number."""
        ...

    def claim(self, number: int) -> bool:
        """Tells whether a revocable call may begin."""
        ...

    def lend(self, inbound: Inbound, parts: Sequence[bytes | memoryview]) -> lane_pb2.Loan | None:
        """Copies a call's result into shared memory; None: the frames have to carry it."""
        ...

    def finish_now(self, inbound: Inbound, payload: bytes) -> bool:
        """Writes a call's result without queueing it; False: finish must end the call."""
        ...

    def finish(self, inbound: Inbound, payload: bytes, end: lane_pb2.End) -> None:
        """Ends a call that the peer has opened."""
        ...

    def ask(
        self,
        tool: str,
        payload: bytes,
        deadline: float | None,
        *,
        call: Call | None = None,
        parent: Parent | None = None,
    ) -> Outbound:
        """Opens a call to a host tool."""
        ...

    def abandon(self, asked: Outbound) -> None:
        """Cancels a call to a host tool."""
        ...


class ReceiveWindow:
    """The receiving side of a credit window, for one call or a whole lane.

    ``balance`` is what the peer may still send, ``owed`` what it has sent and will get back.
    """

    __slots__ = ("balance", "owed", "window")

    def __init__(self, window: int) -> None:
        self.window = window
        self.balance = window
        self.owed = 0

    def take_due(self) -> int:
        """Takes the credit to give back now; 0 while little is owed and the peer has some."""
        n = self.owed
        if n == 0 or (2 * n < self.window and self.balance > 0):
            return 0
        self.owed = 0
        self.balance += n
        return n


class Message:
    """A message that waits to be sent, wholly or in part."""

    __slots__ = ("call", "end", "payload", "sent", "size")

    def __init__(
        self,
        payload: bytes,
        *,
        call: lane_pb2.Call | None = None,
        end: lane_pb2.End | None = None,
    ) -> None:
        self.payload = payload
        self.size = len(payload)
        self.sent = 0
        self.call = call  # a call's first frame without its payload
        self.end = end  # an end's last frame without its payload


class Stream:
    """A call's messages that wait to be sent, under the peer's credit."""

    def __init__(self, lane: Connection, number: int) -> None:
        self.lane = lane
        self.number = number
        # Guarded by the lane's lock.
        self.outbox: deque[Message] = deque()
        self.credit = lane.theirs.call_window
        self.gauge = ReceiveWindow(lane.ours.call_window)
        self.call: Call | None = None  # notified when there is room
        self.listed = False  # among the writer's _senders
        self.closed: bool = False  # nothing is sent or received any more

    def can_send(self) -> bool:
        """Tells whether this call's credit allows its next frame."""
        if not self.outbox:
            return False
        m = self.outbox[0]
        if (m.call is not None or m.end is not None) and m.size <= self.lane.theirs.max_frame:
            return True
        return self.credit > 0

    def next_frame(self) -> Frame:
        """Cuts off the next frame."""
        m = self.outbox[0]
        most = self.lane.theirs.max_frame
        part = m.payload if m.size <= most else m.payload[m.sent : m.sent + most]
        m.sent += len(part)
        more = m.sent < m.size
        if not more:
            self.outbox.popleft()
        frame = lane_pb2.Frame(call_id=self.number)
        if more:
            frame.more = True
        if m.call is not None:
            if m.sent == len(part):  # only the first frame describes the call
                frame.call.CopyFrom(m.call)
            else:
                frame.call.SetInParent()
            frame.call.payload = part
        elif m.end is not None:
            frame.end.CopyFrom(lane_pb2.End() if more else m.end)
            frame.end.payload = part
        else:
            frame.data.payload = part
        if part or m.end is None:
            self.credit -= FRAME_COST + len(part)
        return frame


class Inbound(Stream, Link):
    """A call that the host has opened. It's the Link to the host."""

    def __init__(self, lane: Connection, number: int, opened: lane_pb2.Call | CompactCall) -> None:
        super().__init__(lane, number)
        self.parts: list[bytes | memoryview] | None = []  # the arguments; None once complete
        self.size = 0
        self.request = request_of(opened)
        if opened.revocable:
            self.request.claim = self._claim
        self._revoked = False
        self._loan: lane_pb2.Loan | None = None  # of the result
        self.half_closed = not opened.input
        self.inbox: deque[tuple[bytes, int]] = deque()
        self.partial: list[bytes] = []
        self.partial_size = 0
        self.held = 0  # the cost of the unfinished message's frames, not owed yet
        self.finishing = False  # its end is queued
        self.last_report = 0.0
        self.report: lane_pb2.Progress | None = None

    def _claim(self) -> bool:
        self._revoked = not self.lane.claim(self.number)
        return not self._revoked

    @property
    @override
    def max_payload(self) -> int:
        return self.lane.theirs.max_payload

    @property
    @override
    def tables(self) -> bool:
        return self.lane.theirs.tables

    @override
    def writable(self) -> bool:
        return self.closed or (not self.outbox and self.credit > 0)

    @override
    def send(self, payload: bytes) -> None:
        self.lane.send_chunk(self, payload)

    @override
    def readable(self) -> bool:
        return bool(self.inbox) or self.closed or (self.half_closed and not self.partial)

    @override
    def take(self) -> bytes | None:
        with self.lane.lock:
            if not self.inbox:
                return None
            payload, cost = self.inbox.popleft()
            self.gauge.owed += cost
            if not self.inbox:
                self.gauge.owed += self.held
                self.held = 0
            due = 0 if self.half_closed else self.gauge.take_due()
        if due:
            self.lane.give_credit(self.number, due)
        return payload

    @override
    def progress(self, done: float, total: float, message: str) -> None:
        report = lane_pb2.Progress(done=done, total=total, message=wire.cut(message, _MAX_MESSAGE))
        now = time.monotonic()
        if now - self.last_report < _PROGRESS_PAUSE:
            self.report = report  # the newest one is sent before the end
            return
        self.last_report, self.report = now, None
        self.lane.control(lane_pb2.Frame(call_id=self.number, optional=True, progress=report))

    def lend(self, parts: Sequence[bytes | memoryview]) -> bool:
        """Copies a result into shared memory, for an end without a payload."""
        self._loan = self.lane.lend(self, parts)
        return self._loan is not None

    @override
    def end(self, payload: bytes, error: errors.Error | None) -> None:
        if self.report is not None:
            frame = lane_pb2.Frame(call_id=self.number, optional=True, progress=self.report)
            self.lane.control(frame)
        has_asked = self.call is not None and self.call.has_asked_for_memory
        is_plain = error is None and self._loan is None and not has_asked
        if is_plain and self.lane.finish_now(self, payload):
            return
        end = lane_pb2.End(loan=self._loan, error=None if error is None else wire.to_proto(error))
        if error is not None and self.call is not None and self.call.stack:
            end.error.diagnosis.stack.extend(self.call.stack)
        if self._revoked:
            end.revoked = True
        if has_asked and self.call is not None:
            end.asked_for_memory, end.checkpoint = True, self.call.checkpoint
        self.lane.finish(self, payload, end)

    @override
    def ask(self, tool: str, payload: bytes, deadline: float | None) -> Outbound:
        return self.lane.ask(tool, payload, deadline, call=self.call, parent=self)


class Outbound(Stream):
    """A call to a host tool."""

    def __init__(self, lane: Connection, number: int, call: Call | None) -> None:
        super().__init__(lane, number)
        self.call = call
        self.wakeups: SimpleQueue[None] | None = None  # of a call on the fast path
        self.done = False
        self.abandoned = False
        self.parts: list[bytes] = []
        self.size = 0
        self.payload = b""
        self.error: errors.Error | None = None

    def result(self) -> bytes:
        """Gives the result of a call that is done."""
        if self.error is not None:
            # A copy, since the error's traceback will lead to the tool's frames and back here.
            raise wire.own_copy(self.error)
        return self.payload

    def begun(self) -> bool:
        """Tells whether the carrier has got any frame of the call."""
        return not self.outbox or self.outbox[0].sent > 0

    def abandon(self) -> None:
        """Cancels the call and ignores its result."""
        self.lane.abandon(self)

    def complete(self, payload: bytes, error: errors.Error | None) -> None:
        """Stores the result and notifies the waiting call."""
        self.payload, self.error, self.done = payload, error, True
        if self.call is not None:
            self.call.notify()
        elif self.wakeups is not None:
            self.wakeups.put(None)


def request_of(opened: lane_pb2.Call | CompactCall) -> Request:
    """Reads the request from a call's first frame, without the payload."""
    timeout = opened.timeout_us
    return Request(
        tool=opened.tool,
        payload=b"",
        id=opened.id,
        session=opened.session,
        epoch=opened.epoch,
        away=opened.away,
        deadline=time.monotonic() + timeout / 1e6 if timeout else None,
        stream=opened.stream,
        input=opened.input,
        metadata=dict(opened.metadata) if opened.metadata else {},
        codec=codec_for(opened),
        declared=opened.declared,
        identity=opened.identity,
        keep=0 if opened.input else opened.keep,
        digest=opened.digest,
        run=opened.run,
        resume=opened.resume,
    )


def opening_of(tool: str, deadline: float | None, parent: Parent | None) -> lane_pb2.Call:
    """Makes the first frame of a call to a host tool, without the payload.

    Raises:
        InvalidToolNameError: it can't be a tool's name.
        DeadlineError: there is no time left.
    """
    if not NAME.fullmatch(tool):
        text = f"{tool[:64]!r} can't be a tool's name"
        raise errors.InvalidToolNameError(text)
    opening = lane_pb2.Call(tool=tool)
    if deadline is not None:
        left = deadline - time.monotonic()
        if left <= 0:
            raise errors.DeadlineError("the call's time is over")
        opening.timeout_us = max(1, int(left * 1e6))
    if parent is not None:
        opening.parent = parent.number
        request = parent.request
        opening.session, opening.id = request.session, request.id
        if (span := tracing.current()) is not None:
            opening.metadata.update(span.metadata())
        if carried := baggage.outgoing():
            opening.metadata.update(carried)
    return opening
