"""The writing side of a lane: it chooses the next frame, under the peer's credit."""

from __future__ import annotations

import threading
from collections import deque
from typing import TYPE_CHECKING, Final, Protocol

from snakepit._lane.limits import LaneError

if TYPE_CHECKING:
    from collections.abc import Callable, Sized

    from snakepit._calls.call import Call
    from snakepit.v1 import lane_pb2

    Frame = lane_pb2.Frame

# The most control frames that may wait: 1024 pongs, 2048 ends of refused calls, and 1024 others.
_MAX_CONTROL: Final = 4096
# How many frames, and how many payload bytes, are written at once. A write gives up the
# interpreter's lock, which is slow to get back beside busy threads, so one write takes many frames.
_MAX_BATCH: Final = 64
_MAX_BATCH_BYTES: Final = 64 << 10


class Carrier(Protocol):
    """Moves frames. write is called by one thread at a time."""

    def write(self, frames: list[Frame]) -> bool:
        """Takes frames without blocking; False: it takes no more until it calls lane.resume().

        Raises:
            OSError: the carrier is gone.
        """
        ...

    def close(self) -> None:
        """Ends both directions; from any thread. Later calls do nothing."""
        ...


class Source(Protocol):
    """What the writer asks of a stream: its frames, one at a time."""

    listed: bool
    """Whether the stream is among the writer's _senders."""
    closed: bool
    credit: int
    """How many bytes the peer still takes on this stream."""

    @property
    def call(self) -> Call | None:
        """The call to notify when everything is sent."""
        ...

    @property
    def outbox(self) -> Sized:
        """The messages that wait to be sent."""
        ...

    def can_send(self) -> bool:
        """Tells whether the stream has a frame that the peer takes now."""
        ...

    def next_frame(self) -> Frame:
        """Cuts off the next frame, and lowers the credit by its cost."""
        ...


class Writer:
    """Writes control frames first, then the calls' messages, frame by frame in turns.

    The caller holds the lane's lock for control, schedule, add_credit and clear, but not for pump.
    Any thread that has a frame pumps. A thread that finds another one writing only sets dirty.
    """

    def __init__(
        self,
        lock: threading.Lock,
        carrier: Carrier,
        window: int,
        sent_all: Callable[[Source], None],
    ) -> None:
        """Writes nothing yet.

        Args:
            lock: the lane's.
            carrier: moves the frames.
            window: the peer's lane_window.
            sent_all: called, with the lock held, with each stream that has sent everything.
        """
        self._lock = lock
        self._carrier = carrier
        self._window = window
        self._sent_all = sent_all
        # Held by the thread that writes. Another thread sets dirty when it has added something.
        self._writing = threading.Lock()
        self.dirty = False
        self._full = False
        self._is_gone = False
        # Guarded by the lock.
        self._credit = window
        self._control: deque[Frame] = deque()
        self._senders: deque[Source] = deque()

    def control(self, frame: Frame) -> bool:
        """Queues a control frame before any data; False when too many wait."""
        self._control.append(frame)
        return len(self._control) <= _MAX_CONTROL

    def schedule(self, stream: Source) -> None:
        """Adds a stream to those that write in turns, if it has a frame that it may send."""
        if not stream.listed and stream.can_send():
            stream.listed = True
            self._senders.append(stream)

    def add_credit(self, n: int) -> None:
        """Adds credit that the peer gives back.

        Raises:
            LaneError: it's more than was used.
        """
        if n > self._window - self._credit:
            raise LaneError("more credit than the lane's window")
        self._credit += n

    def is_drained(self) -> bool:
        """Tells whether nothing that could be sent is queued. The lock is held."""
        return not (self._senders or self._control)

    def clear(self) -> None:
        """Drops everything that waits."""
        self._control.clear()
        self._senders.clear()

    def resume(self) -> None:
        """Notes that the carrier takes frames again."""
        self._full = False

    def pump(self) -> bool:
        """Writes what credit allows, unless another thread does; False: the carrier is gone."""
        self.dirty = True
        while self.dirty and self._writing.acquire(blocking=False):
            try:
                self.dirty = False
                while not self._full and self._write_next():
                    pass
            except OSError:
                return False
            finally:
                self._writing.release()
        return not self._is_gone

    def write_now(
        self, send: Callable[[bytes], bool], data: bytes, cost: int, stream: Source | None
    ) -> bool:
        """Writes an encoded frame; False if it would have to wait, or the carrier is gone.

        The caller pumps if dirty is set, and finds out then whether the carrier is gone.

        Args:
            send: the carrier's function that writes it.
            data: the frame.
            cost: what it takes of the credit.
            stream: its call, which pays too; None for a call on the fast path.
        """
        if not self._writing.acquire(False):  # blocking=False; a keyword is slower on the fast path
            return False
        try:
            if self._full or self._credit <= 0:
                return False
            if stream is None:
                self._credit -= cost  # without the lock: it's the fast path that reads the lane
            else:
                with self._lock:
                    if stream.closed or stream.outbox or stream.credit <= 0:
                        return False
                    stream.credit -= cost
                    self._credit -= cost
            self._full = True
            if send(data):
                self._full = False
        except OSError:
            self._is_gone = self.dirty = True
            return False
        finally:
            self._writing.release()
        return True

    def _write_next(self) -> bool:
        """Writes the frames that wait, up to a batch; False when there are none."""
        frames: list[Frame] = []
        senders: list[Source] = []
        with self._lock:
            room = self._credit - _MAX_BATCH_BYTES
            while len(frames) < _MAX_BATCH and self._credit > room:
                if self._control:
                    frames.append(self._control.popleft())
                    continue
                sender = self._next_sender()
                if sender is None:
                    break
                frames.append(self._cut(sender))
                senders.append(sender)
        if not frames:
            return False
        self._full = True  # before the write: the carrier may resume before that has returned
        if self._carrier.write(frames):
            self._full = False
        for sender in senders:
            if not sender.outbox and sender.call is not None:
                sender.call.notify()
        return True

    def _next_sender(self) -> Source | None:
        if self._credit <= 0:
            return None
        while self._senders:
            stream = self._senders.popleft()
            if stream.can_send():
                return stream
            stream.listed = False
        return None

    def _cut(self, stream: Source) -> Frame:
        before = stream.credit
        frame = stream.next_frame()
        self._credit -= before - stream.credit
        if stream.can_send():
            self._senders.append(stream)  # behind the others
        else:
            stream.listed = False
            if not stream.outbox:
                self._sent_all(stream)
        return frame
