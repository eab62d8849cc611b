"""One run of a tool for several calls, in the slot of the first call.

A batch tool needs at least one ``list`` parameter, and a default is the value for one call. Hints
that could be a list or an option are refused: ``Any``, arrays and ``list[str] | None``. Write an
option with several values as a tuple. The oldest waiting call decides which options run next.

The result is a list, a tuple, an array, a series or an iterator with one item for each call, taken
in its order and regardless of labels. A mapping, a set or a data frame fails the batch. So may a
tuple of columns: return ``list(zip(labels, scores))``. If the function raises, all calls fail.

A call that has wrong arguments or is cancelled leaves the batch alone, and the function is stopped
when no call is left. With ``cache``, the function gets only the calls that weren't found. A batch
can't receive chunks, and its ``Context`` has no session, metadata, deadline or host tools. A worker
accepts twice ``batch`` calls at once for each of its slots, and its status counts them as slots.

A call of another tool takes the first worker that is really free, or waits for its session's home.
While it waits it counts as one of those slots, and ``queue_timeout`` doesn't apply to it. With
``auto_prefetch``, it can still wait behind a long call of a tool whose last 128 calls were quick.
That ends once a session of the pool has a memory, so that sessions can leave such a worker.

A batch tool with the hint ``Iterator[list[…]]`` streams. Each ``yield`` is one step, with an item
for each call: a chunk, ``None`` for nothing, ``StopIteration()`` to end that stream, or another
exception to fail it. An ended call keeps its place in the lists; ``ctx.active`` tells which still
wait. A new call waits for the next run. The run waits for a caller that is 1 to 2 MiB behind, and
fails that caller with ``queue_full`` once it has held up others for 5 s.

To stream, the tool itself must yield, with ``yield from`` if need be: an iterator that it returns
is taken as the calls' results. When no call is left, the generator is closed, so put its clean-up
into ``finally``.
"""

from __future__ import annotations

import functools
import inspect
import threading
from typing import TYPE_CHECKING, Any

from snakepit import _values, errors
from snakepit._api.context import Context, leave, running, under_way
from snakepit._calls import batchoptions, batchresult, failures, interrupt, wire, within
from snakepit._calls.batchcontext import BatchContext
from snakepit._calls.batchport import BatchPort
from snakepit._calls.batchstream import BatchStream
from snakepit._calls.batchtask import BatchTask
from snakepit._calls.call import Encoded
from snakepit._tools.callresources import CallScope

if TYPE_CHECKING:
    import contextvars
    from collections.abc import Callable

    from snakepit._calls.cachedrun import CachedRun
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
        self._task = BatchTask(token)

    def calls(self) -> list[Call]:
        """Lists the calls that haven't ended yet."""
        with self._lock:
            return list(self._calls)

    def add(self, calls: list[Call], refusal: Callable[[Call], errors.Error | None]) -> None:
        """Takes calls, and ends those that can't begin or whose result is in the cache."""
        with self._lock:
            self._calls.update({call: {} for call in calls})
        for call in calls:
            # Checking the arguments may take longer than the host waits for a cancelled call.
            call.interrupt = functools.partial(self._drop, call)
        for call in calls:
            variables = self._variables[call] = self._new_variables()
            found: dict[str, Any] | Encoded | BaseException
            try:
                found = _cancel_of(call) or refusal(call) or variables.run(self._prepare, call)
            except BaseException as e:  # noqa: BLE001  a hint's own code may raise anything
                found = self._described(call, e)
            if isinstance(found, dict):
                self._calls.get(call, {}).update(found)
            elif self._remove(call):
                self._end(call, found)

    def _prepare(self, call: Call) -> dict[str, Any] | Encoded:
        """Gives a call's arguments, or its result from the cache."""
        _, named = call.prepare()
        if call.cached is not None:
            call.cached.search()
            found = call.cached.result()
            if found is not None:
                return Encoded(found)
        if self.tool.options:
            with self._lock:
                shared = next(iter(self._calls.values()), None)
            batchoptions.check_shared(self.tool, named, shared or named)
        return named

    def begin(self) -> None:
        """Starts the tool's time for all calls. One that was stopped meanwhile ends instead."""
        for call in self.calls():
            if call.reason is None:
                call.begin()
                call.token, call.thread = self._token, self._token.thread
            elif self._remove(call):
                call.end(None, errors.Cancelled(call.reason))

    def run(self, loop: ToolLoop) -> None:
        """Runs the tool, and ends each call with its item of the result."""
        rows = dict(self._calls)
        for call in rows:
            call.interrupt = functools.partial(self._stop, call)
            if call.reason is not None:
                self._stop(call, call.reason)
        if not rows:
            return
        context = BatchContext(self._port, self.tool.name, list(rows))
        running.set(context)
        work = functools.partial(self._items, rows, context, loop)
        under_way.add(context)
        items, failure = interrupt.run(self._token, work)
        leave(context)
        self._port.end()
        with self._lock:
            owed, self._calls = self._calls, {}
        if failure is not None:
            failures.clear_own_frames(failure)
            items = [self._described(call, failure) for call in rows]
            del failure
        for call, item in zip(rows, items, strict=True):
            outcome = item if call.cached is None else self._kept(call, call.cached, item)
            if call in owed:
                self._end(call, outcome)

    def _items(self, rows: dict[Call, dict[str, Any]], ctx: Context, loop: ToolLoop) -> list[Any]:
        given = list(rows.values())
        named: dict[str, Any] = {name: [row[name] for row in given] for name in given[0]}
        named |= {name: given[0][name] for name in self.tool.options}
        if self.tool.signature.context:
            named[self.tool.signature.context] = ctx
        if self.tool.resources is None:
            return self._run_function(rows, named, loop)

        def work() -> list[Any]:
            items = self._run_function(rows, named, loop)
            return [self._encoded(call, item) for call, item in zip(rows, items, strict=True)]

        def raise_if_all_stopped() -> None:
            if all(call.reason is not None for call in rows):
                self._port.raise_if_stopped()

        scope = CallScope(self.tool.resources)
        return within.run(scope, named, self._token, work, raise_if_all_stopped)

    def _run_function(
        self, rows: dict[Call, dict[str, Any]], named: dict[str, Any], loop: ToolLoop
    ) -> list[Any]:
        result = self.tool.function(**named)
        if inspect.isawaitable(result):
            result = self._task.run(result, loop)
        if not self.tool.signature.stream:
            encoders = [functools.partial(self._encoded, call) for call in rows]
            return batchresult.items_of(result, self.tool, encoders)
        calls = {call: self._variables[call] for call in rows}
        stream = BatchStream(self.tool, calls, self._port, self._leave)
        if hasattr(result, "__aiter__"):
            return list(self._task.run(stream.run_async(result), loop))
        return stream.run(result)

    def _kept(self, call: Call, cached: CachedRun, item: Any) -> Encoded | BaseException:
        """Encodes a call's item, and gives it to the cache."""
        outcome = self._encoded(call, item)
        # A tool that was asked to stop, or that reads ctx.active, may have returned half its work.
        if isinstance(outcome, Encoded) and self._port.reason is None and call.reason is None:
            cached.keep(outcome.data, call.request.session, call.host_tools)
        return outcome

    def _end(self, call: Call, item: Any) -> None:
        own = wire.own_copy(item)
        raised = own if isinstance(own, BaseException) else None
        self._variables[call].run(call.end, own, raised)

    def _encoded(self, call: Call, item: Any) -> Encoded | BaseException:
        """Encodes a call's item. An exception fails that call alone."""
        if isinstance(item, Encoded | BaseException):
            return item
        try:
            return Encoded(_values.joined(self._variables[call].run(call.encode, item)))
        except Exception as e:  # noqa: BLE001  the item's own methods may raise
            return self._described(call, e)

    def _described(self, call: Call, failure: BaseException) -> BaseException:
        return self._variables[call].run(call.described, wire.own_copy(failure))

    def _stop(self, call: Call, reason: str) -> None:
        """Ends a call at once, or stops the tool for the run's last call."""
        self._drop(call, reason)
        if call in self.calls():
            self._port.stop(reason)
            # A cooperative tool may be waiting for the thread that has failed.
            if self.tool.cancel == "interrupt" or self._port.has_failed:
                self._token.request(reason)
                self._task.cancel()

    def _drop(self, call: Call, reason: str) -> None:
        if self._remove_unless_last(call):
            call.end(None, errors.Cancelled(reason))

    def _leave(self, call: Call, outcome: Any) -> None:
        """Ends a call whose stream is over. After the last one, the tool's threads see a cancel."""
        if self._remove_unless_last(call):
            self._end(call, outcome)
        elif call in self.calls():
            self._port.stop("cancelled")

    def _remove(self, call: Call) -> bool:
        """Reports whether the call was still there. The thread that removes a call ends it."""
        with self._lock:
            return self._calls.pop(call, None) is not None

    def _remove_unless_last(self, call: Call) -> bool:
        """The last call stays open until the tool stops, so that the host sees a stuck run."""
        with self._lock:
            return len(self._calls) > 1 and self._calls.pop(call, None) is not None


def _cancel_of(call: Call) -> errors.Cancelled | None:
    if call.link.closed:
        call.stop("cancelled")
    return None if call.reason is None else errors.Cancelled(call.reason)
