"""A lane on a Unix socket. Only such a lane has the fast path, arenas and claims."""

from __future__ import annotations

from time import monotonic
from typing import TYPE_CHECKING, Final, Protocol

from typing_extensions import override

from snakepit._calls.call import FRAME_COST
from snakepit._lane.compact import CHUNK, RESULT, lent_result, result_head, serialize
from snakepit._lane.lane import Lane
from snakepit._lane.limits import LaneError, report_lane_error
from snakepit._lane.sharing import NOTHING
from snakepit._lane.streams import Inbound
from snakepit._lane.writer import Carrier
from snakepit._sessions import memorytools
from snakepit.v1 import lane_pb2

if TYPE_CHECKING:
    from collections.abc import Callable, Sequence

    from snakepit._lane.compact import CompactCall
    from snakepit._lane.fastpath import FastPath
    from snakepit._lane.lane import Server
    from snakepit._lane.limits import Limits
    from snakepit._lane.sharing import Sharing
    from snakepit._values import Parts

    Frame = lane_pb2.Frame

# The frames whose handlers look for a call of the host's.
_ABOUT_CALLS: Final = frozenset({"call", "cancel", "data", "half_close"})
# These requests take no slot, and look at no call.
_OF_CHECKPOINTS: Final = frozenset({memorytools.SAVE, memorytools.CONFIRM})
# The frames after which a result or a call of a host tool is likely to follow soon.
_WITH_REPLY: Final = frozenset({"call", "end"})
_EMPTY_END: Final = lane_pb2.End()


class _Socket(Carrier, Protocol):
    send: Callable[[bytes], bool]
    """Does what write does, for encoded frames."""
    send_soon: Callable[[bytes], bool]
    """Does what send does, for a frame that others are likely to follow at once."""
    expect_burst: Callable[[], None]
    """Says that several calls have arrived, whose results may travel together."""


class LocalLane(Lane):
    """A worker's lane on a LocalCarrier."""

    def __init__(
        self,
        carrier: _Socket,
        server: Server,
        ours: Limits,
        theirs: Limits,
        *,
        sharing: Sharing,
        fast_path: FastPath,
        compact_chunks: bool,
    ) -> None:
        """Opens the lane as Lane does, with the features that the hellos have agreed on."""
        super().__init__(carrier, server, ours, theirs)
        self._socket = carrier
        self._sharing = sharing
        self._fast_path = fast_path
        # The carrier sets these two for each read. A wrong value costs a write, or a millisecond.
        self.replies_due = 0
        """Counts the calls and answers of the last read that this side hasn't replied to."""
        self.has_unread = False
        """More frames of that read are yet to be handled."""
        # A smaller result is neither lent, nor cut, nor refused.
        self._small = min(theirs.max_frame, theirs.max_payload)
        self._max_compact_chunk = self._small if compact_chunks else 0
        if sharing.arenas is not None:
            self._small = min(self._small, sharing.arenas.threshold)
            self._handlers["loan_return"] = self._on_loan_return

    @override
    def receive(self, frame: Frame) -> None:
        kind = frame.WhichOneof("kind")
        if kind in _WITH_REPLY:
            self.replies_due += 1
        if kind in _ABOUT_CALLS and frame.call.tool not in _OF_CHECKPOINTS:
            self._fast_path.promote_all()
        super().receive(frame)

    @override
    def _on_credit(self, frame: Frame) -> None:
        with self._fast_path.lock:  # its calls spend credit under that lock, on any thread
            super()._on_credit(frame)

    def receive_calls(self, first: int, cost: int, calls: list[CompactCall]) -> None:
        """Does what receive does, for a compact frame."""
        fast_path, ours = self._fast_path, self.ours
        if first <= self._last_in or not first & 1 or not calls:
            raise LaneError("a compact frame out of place")
        self._last_in = first + 2 * len(calls) - 2
        self._charge_cost(cost)
        if len(calls) > 1:
            self._socket.expect_burst()
        fits = cost <= ours.max_payload and len(fast_path.waiting) + len(calls) <= ours.max_calls
        is_taken = fits and fast_path.offer(self, first, calls)
        if not is_taken or fast_path.slots > 1:
            self.replies_due += len(calls)
        if not is_taken:
            with fast_path:
                self.open_all(first, calls, monotonic())

    @override
    def close(self) -> None:
        with self._fast_path:
            super().close()

    def stop_sharing(self) -> None:
        """Lets go of the arenas and the claims: the socket is read no more."""
        self._sharing = NOTHING

    @override
    def claim(self, number: int) -> bool:
        claims = self._sharing.claims
        return claims is not None and claims.claim(number)

    @override
    def lend(self, inbound: Inbound, parts: Sequence[bytes | memoryview]) -> lane_pb2.Loan | None:
        # An end behind chunks may be dropped unsent, and its loan would never be returned.
        if inbound.outbox or inbound.finishing:
            return None
        loan = self._lend(parts)
        if loan is None:
            return None
        offset, length = loan
        return lane_pb2.Loan(offset=offset, length=length)

    @override
    def send_chunk(self, inbound: Inbound, payload: bytes) -> None:
        size, is_sent = len(payload), False
        if 0 < size <= self._max_compact_chunk:
            frame = result_head(RESULT + size, CHUNK + inbound.number) + payload
            send = self._socket.send_soon
            is_sent = self._writer.write_now(send, frame, FRAME_COST + size, inbound)
        if not is_sent:
            super().send_chunk(inbound, payload)
        elif self._writer.dirty:
            self._pump()

    @override
    def finish_now(self, inbound: Inbound, payload: bytes) -> bool:
        size = len(payload)
        is_compact = size < self._max_compact_chunk and size < self._small
        if not is_compact or inbound.request.input:
            return False
        if size:
            frame, cost = result_head(RESULT + size, inbound.number) + payload, FRAME_COST + size
        else:  # a compact frame can't be empty
            frame, cost = serialize(lane_pb2.Frame(call_id=inbound.number, end=_EMPTY_END)), 0
        with self.lock:
            if inbound.closed or inbound.finishing or inbound.outbox:
                return False
            send = self._sender()
            is_sent = self._writer.is_drained() and self._writer.write_now(send, frame, cost, None)
            if is_sent:
                inbound.finishing = True
                self._forget(inbound)
        if self._writer.dirty:
            self._pump()
        return is_sent

    def _sender(self) -> Callable[[bytes], bool]:
        """Lets the replies to frames that have arrived together travel together."""
        return self._socket.send_soon if self.expects_replies() else self._socket.send

    def expects_replies(self) -> bool:
        """Counts a reply to the last read, and tells whether more are likely to follow at once."""
        self.replies_due -= 1
        if self.replies_due <= 0 and not self.has_unread:
            return False
        self._socket.expect_burst()
        return True

    @override
    def finish(self, inbound: Inbound, payload: bytes, end: lane_pb2.End) -> None:
        loan = self.lend(inbound, [payload])
        if loan is not None:
            payload = b""
            end.loan.CopyFrom(loan)
        super().finish(inbound, payload, end)

    @override
    def _ask_now(self, number: int, opening: lane_pb2.Call, payload: bytes) -> bool:
        if len(payload) >= self._small:
            return False
        frame = lane_pb2.Frame(call_id=number, call=opening)
        frame.call.payload = payload
        cost = FRAME_COST + len(payload)
        return self._writer.write_now(self._sender(), serialize(frame), cost, None)

    # For the fast path.

    def arguments_of(self, asked: CompactCall) -> bytes | memoryview:
        """Gives a call's encoded arguments, wherever they are.

        Raises:
            LaneError: its loan doesn't lie in the host's arena.
        """
        return asked.payload if asked.loan is None else self._borrow(*asked.loan)

    def end_plain(self, number: int, result: Parts, is_last: bool) -> bool:
        """Sends the result of a call that has no Inbound; False if the call must be promoted."""
        if type(result) is bytes and (size := len(result)) < self._small:
            send = self._socket.send if is_last else self._socket.send_soon
            frame = result_head(RESULT + size, number) + result
            is_sent = self._writer.write_now(send, frame, FRAME_COST + size, None)
        else:
            is_sent = self._end_by_loan(number, result)
        if self._writer.dirty:
            self._pump()
        return is_sent and not self.closed  # close has promoted it

    def _end_by_loan(self, number: int, result: Parts) -> bool:
        loan = self._lend([result] if isinstance(result, bytes) else result)
        if loan is None:
            return False
        if not self._writer.write_now(self._socket.send, lent_result(number, *loan), 0, None):
            self.control(lane_pb2.Frame(call_id=number, end=_end_with(*loan)))
        return True

    def adopt(self, number: int, asked: CompactCall, arrived: float) -> Inbound:
        """Gives an Inbound to a call that runs already."""
        inbound = self._inbound_of(number, asked, arrived)
        inbound.parts = None
        with self.lock:
            self._in[number] = inbound
        return inbound

    def open_all(self, first: int, calls: Sequence[CompactCall], arrived: float) -> None:
        """Gives calls with consecutive numbers to the server."""
        try:
            for i, asked in enumerate(calls):
                inbound = self._inbound_of(first + 2 * i, asked, arrived)
                if not self.closed and self._admit(inbound):
                    self._add_arguments(inbound, self.arguments_of(asked), more=False, cost=0)
        except LaneError as e:
            report_lane_error(e)
            self.close()

    def _inbound_of(self, number: int, asked: CompactCall, arrived: float) -> Inbound:
        inbound = Inbound(self, number, asked)
        inbound.request.deadline = asked.deadline(arrived)
        return inbound

    # Loans.

    def _lend(self, parts: Sequence[bytes | memoryview]) -> tuple[int, int] | None:
        arenas = self._sharing.arenas
        if arenas is None or sum(map(len, parts)) > self.theirs.max_payload:
            return None
        return arenas.lend(parts)

    def _borrow(self, offset: int, length: int) -> memoryview:
        arenas = self._sharing.arenas
        if arenas is None:
            raise LaneError("a loan without an arena")
        return arenas.read(offset, length)

    @override
    def _payload_of(self, frame: Frame) -> bytes | memoryview:
        if frame.call.HasField("loan"):
            return self._borrow(frame.call.loan.offset, frame.call.loan.length)
        return frame.call.payload

    def _on_loan_return(self, frame: Frame) -> None:
        arenas = self._sharing.arenas
        if arenas is not None:
            for offset in frame.loan_return.offsets:
                arenas.free(offset)
            if frame.loan_return.idle:
                arenas.trim()


def _end_with(offset: int, length: int) -> lane_pb2.End:
    return lane_pb2.End(loan=lane_pb2.Loan(offset=offset, length=length))
