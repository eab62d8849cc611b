"""The Link of a call that outlives its lane, and the record of what the call has given."""

from __future__ import annotations

import threading
from collections import deque
from time import monotonic
from typing import TYPE_CHECKING, Final

import msgspec
from typing_extensions import override

from snakepit import errors
from snakepit._calls import wire
from snakepit._calls.call import FRAME_COST, Link

if TYPE_CHECKING:
    from collections.abc import Callable

    from snakepit._calls.call import Call, HostCall
    from snakepit.v1 import error_pb2

# The cost of the latest chunks that are kept. It's above what the buffers between a worker and its
# caller hold.
MAX_REPLAY: Final = 8 << 20
# The cost of the chunks that a tool may give without a host: a call's credit.
_MAX_UNSENT: Final = 1 << 20


class Record(msgspec.Struct, gc=False):
    """What a call has given."""

    id: str
    tool: str
    session: str
    keep: int
    result: bytes | None = b""
    """None if the result was sent, and is too large to be kept."""
    ended: float = 0.0
    """On the monotonic clock; 0 while it runs."""
    size: int = 0
    error: error_pb2.Error | None = None
    chunks: deque[bytes] | None = None
    """None if the caller takes no chunks."""
    first_chunk: int = 0
    digest: int = 0
    run: int = 0
    declared: bool = False
    lost_stay: int = 0
    """Of the session's dict that has left this worker without a checkpoint after the call."""

    def replay(self, link: Link) -> None:
        """Sends the chunks and the end of a call that has ended."""
        for chunk in self.chunks or ():
            link.send(chunk)
        if self.result is None:
            link.end(b"", not_kept())
        else:
            link.end(self.result, None if self.error is None else wire.from_proto(self.error))


def not_kept() -> errors.Error:
    """Makes the error of a call whose result is gone."""
    text = "the tool has ended, and its worker doesn't have the result any more"
    return errors.UnavailableError(text, reason="outcome_unknown", may_have_run=True)


class KeptLink(Link):
    """Passes everything on to the call's present lane, and records it for the next one."""

    def __init__(self, call: Call, on_end: Callable[[KeptLink], None], *, begun: bool) -> None:
        """Takes the place of the call's link. on_end is called before the end is sent."""
        r = call.request
        self.record = Record(r.id, r.tool, r.session, r.keep, chunks=deque() if r.stream else None)
        self.record.digest, self.record.run = r.digest, r.run
        self.record.declared = r.declared
        self.call = call
        self.closed = False
        self._on_end = on_end
        self._claim = r.claim
        r.claim = self._begin
        # No link is written under the lock: a write that fails closes its lane, which asks here.
        self._lock = threading.Lock()
        self._link = call.link
        self._begun = begun
        self._unsent = 0
        self._progress: tuple[float, float, str] | None = None
        call.link = call.keeping = self

    def _begin(self) -> bool:
        with self._lock:
            self._begun = not self._link.closed and (self._claim is None or self._claim())
            return self._begun

    def has_begun(self) -> bool:
        """Tells whether the call has begun. After its lane's end the answer never changes."""
        with self._lock:
            return self._begun

    def has_host(self) -> bool:
        """Tells whether the call has a lane."""
        return not self._link.closed

    def first_chunk(self) -> int:
        """Counts the chunks that were dropped. None is dropped without a host."""
        with self._lock:
            return self.record.first_chunk

    def resume(self, record: Record, link: Link) -> Call | None:
        """Goes on over another lane, beginning with the chunks in its record."""
        link.call = call = self.call
        if self._progress is not None:
            link.progress(*self._progress)
        sent = 0
        while True:
            with self._lock:
                missing, ended = list(record.chunks or ())[sent:], record.ended
                if not missing:
                    self._link, self._unsent = link, 0
                    break
            for chunk in missing:
                link.send(chunk)
            sent += len(missing)
        if ended:
            msgspec.structs.replace(record, chunks=None).replay(link)
        elif call is not None:
            call.notify()
        return call

    @property
    @override
    def max_payload(self) -> int:
        return self._link.max_payload

    @property
    @override
    def tables(self) -> bool:
        return self._link.tables

    @override
    def writable(self) -> bool:
        link = self._link
        return self._unsent < _MAX_UNSENT if link.closed else link.writable()

    @override
    def send(self, payload: bytes) -> None:
        record, chunks, cost = self.record, self.record.chunks, FRAME_COST + len(payload)
        assert chunks is not None  # noqa: S101  only streams send
        with self._lock:
            link = self._link
            chunks.append(payload)
            record.size += cost
            if link.closed:
                self._unsent += cost
            while record.size > MAX_REPLAY and not link.closed:
                record.size -= FRAME_COST + len(chunks.popleft())
                record.first_chunk += 1
        link.send(payload)

    @override
    def readable(self) -> bool:
        return True  # a call with input isn't kept

    @override
    def take(self) -> bytes | None:
        return None

    @override
    def progress(self, done: float, total: float, message: str) -> None:
        self._progress = done, total, message
        self._link.progress(done, total, message)

    @override
    def end(self, payload: bytes, error: errors.Error | None) -> None:
        record = self.record
        record.error = None if error is None else wire.to_proto(error)
        record.result = payload
        with self._lock:
            record.size += len(payload) + (0 if record.error is None else record.error.ByteSize())
            record.ended = monotonic()
            link = self._link
        self._on_end(self)
        # A Call lives until a garbage collection, and mustn't hold the result for so long.
        self.record = Record(record.id, record.tool, record.session, record.keep)
        link.end(payload, error)

    @override
    def ask(self, tool: str, payload: bytes, deadline: float | None) -> HostCall:
        return self._link.ask(tool, payload, deadline)
