"""The calls that a worker keeps for its next host. proto/LANE.md has the rules.

A result that was sent is lost if the host dies before it passes the result on, and only the caller
knows whether that happened. So the worker keeps its latest results without an acknowledgement.
"""

from __future__ import annotations

import threading
from collections import OrderedDict, deque
from datetime import timedelta
from time import monotonic
from typing import TYPE_CHECKING, Final, Protocol, cast

from google.protobuf.duration_pb2 import Duration
from msgspec.structs import replace

from snakepit import _values
from snakepit._calls.keptlink import MAX_REPLAY, KeptLink, Record, not_kept
from snakepit.v1 import lane_pb2, worker_pb2

if TYPE_CHECKING:
    from collections.abc import Mapping

    from snakepit._calls.call import Call, Link
    from snakepit._sessions.memory.stay import Stay

MAX_RECORDS: Final = 1024
_MAX_SENT: Final = 1 << 20  # bytes of one result that is kept although it was sent
_MAX_NAMED: Final = 32 << 20
_MAX_LEFT: Final = 272 << 20  # the largest result, and more
_TTL: Final = 60.0  # seconds with a host for which a call without a name is kept
_NAMED: Final = lane_pb2.KEEP_NAMED
_YEAR: Final = 365 * 24 * 3600.0


class Asked(Protocol):
    """The fields of a call on the fast path that its Record needs."""

    id: str
    tool: str
    session: str
    keep: int
    digest: int
    run: int
    declared: bool


class _Records:
    """Records of ended calls, of which the oldest are dropped."""

    def __init__(self, count: int, size: int) -> None:
        self.by_id: OrderedDict[str, Record] = OrderedDict()
        self.dropped = -_YEAR
        """The latest end among the dropped calls, on the monotonic clock."""
        self._count = count
        self._room = size

    def add(self, record: Record) -> None:
        same = self.by_id.pop(record.id, None)
        if same is not None:
            self._room += same.size
        self.by_id[record.id] = record
        self._room -= record.size
        while self._room < 0 or len(self.by_id) > self._count:
            self._drop()

    def expire(self, before: float) -> None:
        while self.by_id and next(iter(self.by_id.values())).ended < before:
            self._drop()

    def _drop(self) -> None:
        _, record = self.by_id.popitem(last=False)
        self._room += record.size
        self.dropped = max(self.dropped, record.ended)


class _SentRecords:
    """Is like _Records, without the index. Only the next host asks for these, and nearly all go."""

    def __init__(self, count: int, size: int) -> None:
        self.dropped = -_YEAR
        self.records: deque[Record] = deque()
        self._count = count
        self._room = size

    def add(self, record: Record) -> None:
        records = self.records
        records.append(record)
        self._room -= record.size
        while len(records) > self._count or self._room < 0:
            self._drop()

    def expire(self, before: float) -> None:
        while self.records and self.records[0].ended < before:
            self._drop()

    def move_to(self, other: _Records) -> None:
        for record in self.records:
            other.add(record)
            self._room += record.size
        self.records.clear()

    def _drop(self) -> None:
        record = self.records.popleft()
        self._room += record.size
        if record.ended > self.dropped:  # noqa: PLR1730  max is slower on the fast path
            self.dropped = record.ended


class KeptCalls:
    """The running and ended calls that have Request.keep. Any thread may use it."""

    def __init__(self, stays: Mapping[str, Stay]) -> None:
        """Takes the worker's table of sessions' memories."""
        self._stays = stays
        self._lock = threading.Lock()
        # Guarded by the lock.
        self._running: set[KeptLink] = set()
        self._sent = _SentRecords(MAX_RECORDS, MAX_REPLAY + _MAX_SENT)
        # The calls of earlier hosts are kept apart, so that new calls don't push them out.
        self._left = _Records(3 * MAX_RECORDS, _MAX_LEFT)
        self._named = _Records(MAX_RECORDS, _MAX_NAMED)
        self._named_ttl = 0.0
        self._next_expiry = 0.0
        self._enabled = True

    def add(self, call: Call, *, begun: bool) -> None:
        """Makes a call outlive its lane, once it has begun."""
        link = KeptLink(call, self._ended, begun=begun)
        with self._lock:
            self._running.add(link)

    def add_result(self, asked: Asked, result: _values.Parts) -> None:
        """Keeps a result that the fast path has sent."""
        kept = result if type(result) is bytes and len(result) <= _MAX_SENT else _keepable(result)
        size = 0 if kept is None else len(kept)
        record = Record(asked.id, asked.tool, asked.session, asked.keep, kept, monotonic(), size)
        if asked.digest or asked.run:
            record.digest, record.run = asked.digest, asked.run
        record.declared = asked.declared
        with self._lock:
            self._add_sent(record)

    def _ended(self, link: KeptLink) -> None:
        record, begun = link.record, link.has_begun()
        with self._lock:
            self._running.discard(link)
            if not begun or (record.error is not None and record.error.not_begun):
                return
            if not link.has_host():
                (self._named if _is_named(record) else self._left).add(record)
                return
            size = len(record.result or b"")
            if size > _MAX_SENT:
                record = replace(record, result=None, size=record.size - size)
            self._add_sent(record)

    def _add_sent(self, record: Record) -> None:
        if _is_named(record):
            self._named.add(record)
        else:
            self._sent.add(record)
        now = record.ended
        if now > self._next_expiry:
            self._next_expiry = now + _TTL
            self._left.expire(now)
            self._sent.expire(now - _TTL)
            self._named.expire(now - self._named_ttl)

    def attach(self, settings: worker_pb2.WorkerSettings) -> worker_pb2.KeptCalls | None:
        """Lists the calls for a host that attaches.

        If that host doesn't resume calls, it stops the running calls and returns None.
        """
        now = monotonic()
        with self._lock:
            if not (self._enabled and settings.resume_calls):
                self._left.dropped = now
            self._enabled, self._next_expiry = settings.resume_calls, now + _TTL
            self._named_ttl = settings.result_ttl.ToTimedelta().total_seconds()
            self._named.expire(now - self._named_ttl)
            self._sent.move_to(self._left)
            running = [link for link in self._running if link.has_begun()]
            if self._enabled:
                return self._list(running, now)
            self._left.expire(now)
        for link in running:
            link.call.stop("cancelled")
        return None

    def _list(self, running: list[KeptLink], now: float) -> worker_pb2.KeptCalls:
        dropped = max(self._sent.dropped, self._left.dropped, self._named.dropped)
        kept = worker_pb2.KeptCalls(horizon=_duration(now - dropped))
        for link in running:
            left = link.call.time_left(now)
            listed = self._listed(link.record, _YEAR if left is None else left)
            listed.running, listed.first_chunk = True, link.first_chunk()
            kept.calls.append(listed)
        for record in self._named.by_id.values():
            kept.calls.append(self._listed(record, record.ended + self._named_ttl - now))
        kept.calls.extend(self._listed(record, _TTL) for record in self._left.by_id.values())
        return kept

    def _listed(self, record: Record, left: float) -> worker_pb2.KeptCall:
        stay = self._stays.get(record.session)
        if stay is not None and 0 < record.ended < stay.stored_until:
            stay = None
        return worker_pb2.KeptCall(
            id=record.id,
            tool=record.tool,
            session=record.session,
            stream=record.chunks is not None,
            keep=cast("lane_pb2.Keep", record.keep),
            left=_duration(min(left, _YEAR)),
            first_chunk=record.first_chunk,
            digest=record.digest,
            run=record.run,
            declared=record.declared,
            stay=record.lost_stay or (0 if stay is None else stay.number),
        )

    def note_dropped(self, session: str, stay: Stay) -> None:
        """Marks the calls whose changes may leave the worker with a session's dict."""
        with self._lock:
            for link in self._running:  # a call that loads the next dict has another epoch
                if link.record.session == session and link.call.request.epoch == stay.epoch:
                    link.record.lost_stay = stay.number
            for records in (
                self._sent.records,
                self._left.by_id.values(),
                self._named.by_id.values(),
            ):
                for record in records:
                    if record.session == session and record.ended >= stay.stored_until:
                        record.lost_stay = stay.number

    def resume(self, call_id: str, link: Link) -> Call | None:
        """Sends what a call has given, and what it still gives, to another link."""
        with self._lock:
            orphans = (k for k in self._running if k.record.id == call_id and not k.has_host())
            running = next(orphans, None)
            ended = self._named.by_id.get(call_id) or self._left.by_id.get(call_id)
            record = ended if running is None else running.record
        if record is None:
            link.end(b"", not_kept())
        elif running is None:
            record.replay(link)
        else:
            return running.resume(record, link)
        return None


def _is_named(record: Record) -> bool:
    return record.keep == _NAMED and record.size <= _MAX_NAMED


def _keepable(result: _values.Parts) -> bytes | None:
    """Gives a sent result whole; None if it's too large to be kept."""
    parts = (result,) if isinstance(result, bytes) else result
    return _values.joined(result) if sum(map(len, parts)) <= _MAX_SENT else None


def _duration(seconds: float) -> Duration:
    """Makes the message, since older versions of protobuf take no timedelta in its place."""
    made = Duration()
    made.FromTimedelta(timedelta(seconds=seconds))
    return made
