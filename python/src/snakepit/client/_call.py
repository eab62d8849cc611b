"""One call, from its first request to its result."""

from __future__ import annotations

import inspect
import sys
import threading
from dataclasses import dataclass
from typing import TYPE_CHECKING, Any, Final

from snakepit import errors
from snakepit.client import _failures
from snakepit.client._arguments import Arguments
from snakepit.client._attempts import Attempts
from snakepit.client._exchange import Exchange
from snakepit.client._options import Options, Progress
from snakepit.client._queries import Query
from snakepit.client._waiting import Blocking, Waiter
from snakepit.v1 import host_pb2

if TYPE_CHECKING:
    from snakepit.client._nodes import Nodes
    from snakepit.client._payloads import Decoder

END: Final = object()
"""Follows the last value of a call that has ended well."""


@dataclass(frozen=True, slots=True)
class Settings:
    """What the calls of one client share."""

    nodes: Nodes
    waiter: Waiter
    options: Options
    invocation: host_pb2.Invocation
    decoder: Decoder
    requires_input: bool = True
    """A call that leaves out its tool's Input is refused, and doesn't run with no chunks."""


class Call:
    """Gives a call's chunks, or with gather its result. The first ``next`` sends the call."""

    def __init__(
        self, settings: Settings, tool: str, arguments: dict[str, object], *, gather: bool
    ) -> None:
        self._settings = settings
        self._gather = gather
        self._arguments = Arguments(arguments)
        if isinstance(settings.waiter, Blocking) and self._arguments.is_async():
            raise TypeError("Client can't read an async iterator: use AsyncClient")
        self._invocation = host_pb2.Invocation(tool=tool, metadata=_trace_context())
        self._invocation.MergeFrom(settings.invocation)
        self._invocation.requires_input = settings.requires_input
        self._attempts = Attempts(settings.nodes, self._invocation, settings.options.get("timeout"))
        self._on_progress = settings.options.get("on_progress")
        self._reading = threading.Lock()  # its holder owns all below
        self._exchange: Exchange | None = None
        self._is_sent = False
        self._is_whole = False
        self._failure: Exception | None = None

    async def next(self) -> Any:
        """Gives the next value, or END. A call that has failed raises each time."""
        if not self._reading.acquire(blocking=False):
            if self._attempts.patience.is_cancelled:
                raise self._cancelled()
            raise RuntimeError("another thread or task is reading this stream")
        try:
            return await self._next_value()
        except BaseException as e:
            self._failure = e if isinstance(e, Exception) else self._cancelled()
            self._end_exchange()
            if isinstance(e, errors.Error):  # the client's own frames would bury the message
                e.__traceback__ = None
            raise
        finally:
            self._reading.release()

    def cancel(self) -> None:
        """Stops the call, unless it has ended; from any thread."""
        self._attempts.patience.is_cancelled = True
        exchange = self._exchange
        if exchange is None:
            return
        exchange.cancel()
        if self._reading.acquire(blocking=False):  # otherwise the reader ends the exchange
            try:
                self._end_exchange()
            finally:
                self._reading.release()

    async def _next_value(self) -> Any:
        if self._failure is not None:
            raise self._failure
        if self._is_whole:
            return END
        if not self._arguments.is_ready():
            await self._find_input()
        answer = await self._next_answer()
        while answer.WhichOneof("kind") not in ("chunk", "result"):
            await self._report(answer)
            answer = await self._next_answer()
        if answer.HasField("chunk"):
            return self._settings.decoder.decode(answer.chunk)
        self._is_whole = True
        self._end_exchange()
        result = answer.result
        return self._settings.decoder.decode(result) if result or self._gather else END

    async def _find_input(self) -> None:
        query = Query(self._settings.nodes, self._settings.waiter, self._attempts.patience)
        tool, pool = self._invocation.tool, self._invocation.pool
        await self._arguments.find_input(query, tool, pool, required=self._settings.requires_input)

    async def _report(self, answer: host_pb2.HostStreamResponse) -> None:
        if self._on_progress is None or not answer.HasField("progress"):
            return
        report = answer.progress
        outcome = self._on_progress(Progress(report.done, report.total, report.message))
        if inspect.isawaitable(outcome):
            await outcome

    async def _next_answer(self) -> host_pb2.HostStreamResponse:
        while True:
            try:
                return await self._receive()
            except errors.Error as e:
                error = e
            await self._recover(error)

    async def _receive(self) -> host_pb2.HostStreamResponse:
        if self._exchange is None:
            self._exchange = await self._connect()
            result = await self._send(self._exchange)
            if result is not None:
                return host_pb2.HostStreamResponse(result=result)
        if self._attempts.patience.is_cancelled:
            raise self._cancelled()
        answer = await self._exchange.receive()
        self._attempts.note(answer)
        return answer

    async def _connect(self) -> Exchange:
        waiter, patience = self._settings.waiter, self._attempts.patience
        patience.check()
        connection = await self._settings.nodes.connect(waiter, patience.check)
        if self._arguments.chunks is None:
            try:
                left = patience.time_left()
                await connection.muxes.prepare(waiter, left, for_stream=not self._gather)
                patience.check()
            except BaseException:
                connection.release()
                raise
        return Exchange(connection, waiter, patience.request_timeout())

    async def _send(self, exchange: Exchange) -> bytes | None:
        """Gives the result of a plain call. For any other call it opens a stream."""
        if self._must_ask_for_input(exchange):
            await self._find_input()
        chunks = self._arguments.chunks
        has_input = chunks is not None
        invocation = self._attempts.invocation(exchange.connection, has_input=has_input)
        payload = self._attempts.payload(self._arguments.payload)
        _failures.check_size(payload)
        self._is_sent = True
        if self._gather and not has_input and self._on_progress is None:
            return await exchange.call(invocation, payload)
        opening = host_pb2.HostStreamOpen(
            invocation=invocation, input=has_input, gather=self._gather
        )
        await exchange.open(opening, payload, chunks)
        return None

    def _must_ask_for_input(self, exchange: Exchange) -> bool:
        """Tells whether the host would run a tool with an Input instead of refusing the call."""
        if exchange.connection.status.checks_input and self._settings.requires_input:
            return False
        return not self._attempts.may_have_run and not self._invocation.tool.startswith("snakepit.")

    async def _recover(self, error: errors.Error) -> None:
        """Returns when it's time for the next request, or raises the error of the whole call."""
        if self._attempts.patience.is_cancelled:
            raise self._cancelled()
        if self._exchange is not None:
            failure = self._exchange.input_failure()
            if failure is not None:
                raise _after_begin(failure)
            self._settings.nodes.note(self._exchange.connection, error)
        self._end_exchange()
        if await self._has_overlooked_input(error):
            return
        pause = self._attempts.pause_after(error)
        if pause is None:
            raise self._attempts.failure(error)
        await self._settings.waiter.sleep(pause)

    async def _has_overlooked_input(self, error: errors.Error) -> bool:
        if self._attempts.may_have_run or not self._arguments.may_explain(error):
            return False
        try:
            await self._find_input()
        except errors.Error:
            return False  # the refusal says more
        return self._arguments.chunks is not None

    def _cancelled(self) -> errors.Error:
        text, where = "the caller has cancelled the call", errors.Where(tool=self._invocation.tool)
        return errors.CallCancelledError(text, may_have_run=self._is_sent, where=where)

    def _end_exchange(self) -> None:
        exchange, self._exchange = self._exchange, None
        if exchange is not None:
            exchange.close()


def _after_begin(failure: BaseException) -> BaseException:
    """Marks the error of a caller's chunks, since the tool may have got the earlier chunks."""
    if isinstance(failure, errors.Error):
        failure.may_have_run = True
    return failure


def _trace_context() -> dict[str, str]:
    """Names the caller's current span, if the program uses OpenTelemetry."""
    current = getattr(sys.modules.get("opentelemetry.trace"), "get_current_span", None)
    span = None if current is None else current().get_span_context()
    if span is None or not span.is_valid:
        return {}
    return {"traceparent": f"00-{span.trace_id:032x}-{span.span_id:016x}-{span.trace_flags:02x}"}
