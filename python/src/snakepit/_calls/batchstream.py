"""Sends the chunks of one run to several callers."""

from __future__ import annotations

import asyncio
import time
from dataclasses import dataclass, field
from typing import TYPE_CHECKING, Any, Final

from snakepit import _values, errors
from snakepit._calls import batchresult
from snakepit._calls.call import FRAME_COST, Encoded

if TYPE_CHECKING:
    import contextvars
    from collections.abc import Callable, Mapping

    from snakepit._calls.batchport import BatchPort
    from snakepit._calls.call import Call
    from snakepit._tools.toolbox import Tool

_MAX_BACKLOG: Final = 1 << 20  # bytes beyond a caller's window, before the run waits for the caller
_PATIENCE: Final = 5.0  # seconds for which a caller may hold up the others at a time
_PAUSE: Final = 0.02  # seconds between two looks at a caller that holds up the run


@dataclass(slots=True)
class _Reader:
    """A call's side of the stream."""

    call: Call
    variables: contextvars.Context
    gathered: list[bytes] = field(default_factory=list[bytes])
    """The chunks for a caller that takes them as one list."""
    gathered_size: int = 0
    backlog: int = 0
    """The bytes that were sent since the caller last had room."""
    outcome: Encoded | BaseException | None = None

    def is_open(self) -> bool:
        return self.outcome is None and self.call.reason is None

    def has_room(self) -> bool:
        return not self.call.request.stream or self.call.link.writable()

    def result(self) -> Encoded:
        request = self.call.request
        return Encoded(request.codec.join(self.gathered) if request.gathers else b"")

    def encoded(self, item: Any) -> Encoded | BaseException | None:
        """Encodes an item that is a chunk. An exception ends this call alone."""
        if item is None or not self.is_open():
            return None
        if item is StopIteration:
            return StopIteration()
        if isinstance(item, Encoded | BaseException):
            return item
        call, request = self.call, self.call.request
        encode = call.tool.signature.result.of_chunks.encode
        try:
            parts = self.variables.run(
                encode,
                item,
                request.codec,
                call.knobs,
                strict=call.strict,
                declared=request.declared,
                pictures=request.pictures,
                sent_figures=call.sent_figures,
            )
        except Exception as e:  # noqa: BLE001  the item's own methods may raise
            return self.variables.run(call.described, e)
        return Encoded(_values.joined(parts))

    def send(self, data: bytes) -> None:
        """Sends or gathers a chunk, without waiting."""
        link = self.call.link
        if self.call.request.gathers:
            self.gathered_size += len(data) + 8
            self._check_size("the list of chunks", self.gathered_size)
            self.gathered.append(data)
            self.call.check_gathered(self.gathered_size, len(self.gathered))
        if self.call.request.stream:
            self._check_size("a message", len(data))
            self.backlog = (0 if link.writable() else self.backlog) + FRAME_COST + len(data)
            link.send(data)

    def _check_size(self, what: str, size: int) -> None:
        most = self.call.link.max_payload
        if size > most:
            text = f"{what} has {size} bytes, and the caller takes {most}"
            raise errors.PayloadTooLargeError(text, hint="raise max_payload")


class BatchStream:
    """Splits each step that a tool yields into a chunk for each call."""

    def __init__(
        self,
        tool: Tool,
        calls: Mapping[Call, contextvars.Context],
        port: BatchPort,
        leave: Callable[[Call, Any], None],
    ) -> None:
        """Sends nothing yet.

        Args:
            tool: the tool.
            calls: the run's calls in their order, with their context variables.
            port: the run's port.
            leave: ends a call with its outcome, before the run's end.
        """
        self._tool = tool
        self._readers = [_Reader(call, variables) for call, variables in calls.items()]
        self._port = port
        self._leave = leave
        self._all_full_at = 0.0  # while no caller has room, none holds up another

    def run(self, steps: Any) -> list[Any]:
        """Takes steps until they end or no call is left, and gives each call's outcome."""
        iterator = iter(steps)
        try:
            for step in iterator:
                with self._port.mask_interrupt():
                    self._deliver(step)
                    since = time.monotonic()
                    while (slow := self._held_up_by(since)) is not None:
                        slow.call.wait_for(slow.has_room, _PAUSE)
                if not self._open():
                    break
        finally:
            if hasattr(iterator, "close"):
                iterator.close()
        return self._outcomes()

    async def run_async(self, steps: Any) -> list[Any]:
        """Does what run does, on an event loop."""
        iterator = aiter(steps)
        try:
            async for step in iterator:
                self._deliver(step)
                since = time.monotonic()
                while self._held_up_by(since) is not None:  # noqa: ASYNC110  time ends it, too
                    await asyncio.sleep(_PAUSE)
                if not self._open():
                    break
        finally:
            if hasattr(iterator, "aclose"):
                await iterator.aclose()
        return self._outcomes()

    def _deliver(self, step: Any) -> None:
        items = batchresult.items_of(step, self._tool, [r.encoded for r in self._readers])
        for reader, item in zip(self._readers, items, strict=True):
            chunk = reader.encoded(item)
            if isinstance(chunk, Encoded):
                try:
                    reader.send(_values.joined(chunk.data))
                except Exception as e:  # noqa: BLE001  also from a link that a cancel has just ended
                    self._end(reader, e)
            elif chunk is not None:
                self._end(reader, reader.result() if isinstance(chunk, StopIteration) else chunk)

    def _held_up_by(self, since: float) -> _Reader | None:
        """Gives a reader to wait for, and ends the readers that hold up others for too long."""
        readers = self._open()
        allowed = _MAX_BACKLOG if len(readers) > 1 else 0
        slow = [r for r in readers if r.backlog > allowed and not r.has_room()]
        if not slow:
            return None
        if not any(r.has_room() for r in readers):
            self._all_full_at = time.monotonic()
        if time.monotonic() - max(since, self._all_full_at) < _PATIENCE:
            return slow[0]
        for reader in slow:
            self._end(reader, _too_slow())
        return None

    def _end(self, reader: _Reader, outcome: Encoded | BaseException) -> None:
        reader.outcome = outcome
        self._leave(reader.call, outcome)

    def _open(self) -> list[_Reader]:
        return [reader for reader in self._readers if reader.is_open()]

    def _outcomes(self) -> list[Any]:
        # Call.end puts the reason of a stopped call in the place of Cancelled.
        for reader in self._open():
            reader.outcome = reader.result()
        return [
            errors.Cancelled("cancelled") if r.outcome is None else r.outcome for r in self._readers
        ]


def _too_slow() -> errors.Error:
    text = f"the caller's unread chunks held up the other calls of its batch for {_PATIENCE:g} s"
    error = errors.make("queue_full", text, hint="read faster, or use a tool without batch")
    error.may_have_run = True
    return error
