"""One run of a tool for several calls, in the slot of the first call."""

from __future__ import annotations

import copy
import functools
import inspect
import threading
from typing import TYPE_CHECKING, Any

from snakepit import _values, errors
from snakepit._api.context import Context, running
from snakepit._calls import batchresult, interrupt
from snakepit._calls.batchcontext import BatchContext
from snakepit._calls.batchport import BatchPort
from snakepit._calls.call import Encoded

if TYPE_CHECKING:
    import contextvars
    from collections.abc import Callable

    from snakepit._calls.call import Call
    from snakepit._tools.toolbox import Tool
    from snakepit._tools.toolloop import ToolLoop


class Batch:
    """The calls of one run that haven't ended yet."""

    def __init__(
        self, tool: Tool, token: interrupt.Token, new_variables: Callable[[], contextvars.Context]
    ) -> None:
        self.tool = tool
        self._new_variables = new_variables
        # A call's arguments are checked, and its result is encoded, with variables of its own.
        self._variables: dict[Call, contextvars.Context] = {}
        self._token = token
        self._lock = threading.Lock()
        self._calls: dict[Call, dict[str, Any]] = {}  # with their arguments; guarded by the lock
        self._port = BatchPort(self.calls, token)

    def calls(self) -> list[Call]:
        """Lists the calls that haven't ended yet."""
        with self._lock:
            return list(self._calls)

    def add(self, call: Call, refusal: Callable[[Call], errors.Error | None]) -> None:
        """Takes a call, or ends one that can't begin."""
        if call.link.closed:
            call.stop("cancelled")
        failure = refusal(call) if call.reason is None else errors.Cancelled(call.reason)
        if failure is not None:
            call.end(None, failure)
            return
        variables = self._variables[call] = self._new_variables()
        try:
            _, named = variables.run(call.prepare)
        except BaseException as e:  # noqa: BLE001  a hint's own code may raise anything
            call.end(None, e)
            return
        call.begin()
        call.token, call.thread = self._token, self._token.thread
        with self._lock:
            self._calls[call] = named

    def run(self, loop: ToolLoop) -> None:
        """Runs the tool, and ends each call with its item of the result."""
        rows = dict(self._calls)
        for call in rows:
            call.interrupt = functools.partial(self._stop, call)
            if call.reason is not None:
                self._stop(call, call.reason)
        if not rows:
            return
        context = BatchContext(self._port, self.tool.name, [call.request for call in rows])
        running.set(context)
        work = functools.partial(self._items, rows, context, loop)
        items, failure = interrupt.run(self._token, work)
        self._port.end()
        with self._lock:
            owed, self._calls = self._calls, {}
        if failure is not None:
            items = [failure] * len(rows)
        for call, item in zip(rows, items, strict=True):
            if call in owed:
                # Call.end writes the call's id into an Error, so each call gets its own copy.
                own = copy.copy(item) if isinstance(item, errors.Error) else item
                raised = own if isinstance(own, BaseException) else None
                self._variables[call].run(call.end, own, raised)

    def _items(self, rows: dict[Call, dict[str, Any]], ctx: Context, loop: ToolLoop) -> list[Any]:
        given = list(rows.values())
        named: dict[str, Any] = {name: [row[name] for row in given] for name in given[0]}
        if self.tool.signature.context:
            named[self.tool.signature.context] = ctx
        result = self.tool.function(**named)
        if inspect.isawaitable(result):
            result = loop.run(result)
        encoders = [functools.partial(self._encoded, call) for call in rows]
        return batchresult.items_of(result, self.tool, encoders)

    def _encoded(self, call: Call, item: Any) -> Encoded | BaseException:
        """Encodes a call's item. An exception fails that call alone."""
        if isinstance(item, BaseException):
            return item
        try:
            return Encoded(_values.joined(self._variables[call].run(call.encode, item)))
        except Exception as e:  # noqa: BLE001  the item's own methods may raise
            return e

    def _stop(self, call: Call, reason: str) -> None:
        """Ends a call at once, unless it's the run's last call.

        The last call stays open until the tool stops, so that the host sees a run that is stuck.
        """
        with self._lock:
            last = list(self._calls) == [call]
            leaves = not last and call in self._calls
            if leaves:
                del self._calls[call]
        if leaves:
            call.end(None, errors.Cancelled(reason))
        elif last:
            self._port.stop(reason)
            if self.tool.cancel == "interrupt":
                self._token.request(reason)
