"""A call on the fast path, and the Port through which its tool asks for more."""

from __future__ import annotations

from time import monotonic
from typing import TYPE_CHECKING, Any, Final, Protocol

import msgspec

from snakepit import _values
from snakepit._api.context import Context, running, under_way
from snakepit._calls.call import in_loop
from snakepit._lane.streams import Connection, Inbound, Outbound
from snakepit._sessions import state

if TYPE_CHECKING:
    import asyncio
    import threading
    from collections.abc import Awaitable, Mapping, Sequence
    from pathlib import Path
    from queue import SimpleQueue

    from snakepit._api.children import Children
    from snakepit._calls.call import Call
    from snakepit._calls.dispatch import Dispatcher
    from snakepit._calls.interrupt import Token
    from snakepit._calls.threads import Threads
    from snakepit._lane.compact import CompactCall
    from snakepit._lane.plaintool import PlainTool
    from snakepit._sessions.memory.stay import Stay
    from snakepit._values import Parts

# For so many seconds after its arrival a call's own copy of the session's state is used.
_MAX_STATE_AGE: Final = 0.05


class PlainLane(Connection, Protocol):
    """What the fast path asks of a lane."""

    closed: bool

    def arguments_of(self, asked: CompactCall) -> bytes | memoryview:
        """Gives a call's encoded arguments."""
        ...

    def end_plain(self, number: int, result: Parts, is_last: bool) -> bool:
        """Sends a result; False: the call must be promoted for that.

        is_last says that no other call waits, with whose result this one could travel.
        """
        ...

    def expects_replies(self) -> bool:
        """Counts a reply to the last read, and tells whether more are likely to follow at once."""
        ...

    def adopt(self, number: int, asked: CompactCall, arrived: float) -> Inbound:
        """Gives an Inbound to a call that runs already."""
        ...

    def open_all(self, first: int, calls: Sequence[CompactCall], arrived: float) -> None:
        """Sends calls that haven't begun the long way."""
        ...


class PlainPath(Protocol):
    """What a call asks of the fast path."""

    dispatcher: Dispatcher
    in_child: bool
    lock: threading.RLock

    def has(self, plain: PlainCall) -> bool:
        """Tells whether the call runs in this process, and isn't promoted."""
        ...

    def may_wait(self, plain: PlainCall) -> bool:
        """Tells whether this thread may wait for a host tool without a promotion."""
        ...

    def wait(self, plain: PlainCall, asked: Outbound) -> None:
        """Returns when there is an answer, or the call needs a promotion."""
        ...

    def promote(self, plain: PlainCall) -> Call:
        """Gives the call its Call."""
        ...


class PlainCall(msgspec.Struct, eq=False):
    """A call that has begun. Its Context and its Call are made when something needs them."""

    path: PlainPath
    lane: PlainLane
    number: int
    asked: CompactCall
    tool: PlainTool
    token: Token
    arrived: float
    started: float
    task: asyncio.Task[Any] | None = None
    """Runs an ``async def`` tool."""
    call: Call | None = None
    """What it was promoted to."""
    wakeups: SimpleQueue[None] | None = None
    """Is there once the call has stepped aside. An answer or a promotion puts an item in."""
    host_time: float = 0.0
    """The seconds that its calls of host tools took."""
    live_state: state.State | None = None
    """The session's state, once the tool holds a value that it can change in place."""
    _context: Context | None = None

    def context(self) -> Context:
        """Gives the tool's context."""
        if self._context is None:
            asked = self.asked
            self._context = Context(
                self,
                tool=asked.tool,
                call_id=asked.id,
                session=asked.session,
                epoch=asked.epoch,
                home=not asked.away,
                deadline=asked.deadline(self.arrived),
                metadata=asked.metadata,
                identity=asked.identity,
            )
        return self._context

    @property
    def request(self) -> CompactCall:
        """Names the call and its session, for the host tools that it calls."""
        return self.asked

    def promoted(self) -> Call:
        """Gives its Call."""
        return self.call or self.path.promote(self)

    # Port.

    @property
    def ended(self) -> bool:
        """Whether the tool has ended."""
        return self not in under_way

    @property
    def reason(self) -> str | None:
        """Why the call is being stopped. It's promoted before anything stops it."""
        return None if self.call is None else self.call.reason

    def raise_if_stopped(self) -> None:
        """Raises Cancelled if the call is being stopped."""
        if self.call is not None:
            self.call.raise_if_stopped()

    def in_loop(self) -> bool:
        """Tells whether this thread runs an event loop."""
        return in_loop()

    def report(self, done: float, total: float, message: str) -> None:
        """Reports progress to the caller."""
        self.promoted().report(done, total, message)

    def stay(self) -> Stay:
        """Gives the memory of the call's session."""
        asked = self.asked
        stay = self.path.dispatcher.stays.get(asked.session)
        if stay is None or stay.askers is not None:  # only a Call's end can say that it has asked
            return self.promoted().stay()
        if stay.epoch == asked.epoch and running.get() is self:
            return stay
        return self.promoted().stay()

    def children(self) -> Children:
        """Gives the processes that end with the call."""
        return self.promoted().children()

    def threads(self) -> Threads:
        """Gives the threads that the tool has started."""
        return self.promoted().threads()

    def tempdir(self) -> Path:
        """Gives the folder that is removed at the call's end."""
        return self.promoted().tempdir()

    def ask(self, tool: str, arguments: Mapping[str, object]) -> Any:
        """Calls a host tool and waits in this thread."""
        carried = self._take_state(tool)
        if carried:
            return _values.decode(carried)
        began = monotonic()
        try:
            return self._ask_host(tool, arguments)
        finally:
            self.host_time += monotonic() - began

    def _ask_host(self, tool: str, arguments: Mapping[str, object]) -> Any:
        if not self.path.may_wait(self):
            return self.promoted().ask(tool, arguments)
        with self.token:
            payload = _values.encode_arguments(arguments, tables=self.lane.theirs.tables)
            with self.path.lock:  # a result that meets this write would need a promotion
                asked = self.lane.ask(tool, payload, self.asked.deadline(self.arrived), parent=self)
            try:
                self.path.wait(self, asked)
            except BaseException:  # from a signal handler of the adapter's
                asked.abandon()
                raise
            if asked.done and self.call is None:
                return _values.decode(asked.result())
            call = asked.call = self.promoted()
            return call.await_answer(asked)

    def _take_state(self, tool: str) -> bytes:
        """Gives the state that has come with the call, if that still is the host's answer.

        Any call of a host tool may change the state, and a call that is old may be fenced.
        """
        carried, self.asked.state = self.asked.state, b""
        if tool != state.GET or not self.path.has(self):
            return b""
        return carried if monotonic() - self.arrived < _MAX_STATE_AGE else b""

    def tell(self, tool: str, arguments: Mapping[str, object]) -> bool:
        """Calls a host tool that answers at once, and reports whether that has succeeded."""
        return self.promoted().tell(tool, arguments)

    async def ask_async(self, tool: str, arguments: Mapping[str, object]) -> Any:
        """Calls a host tool, on an event loop."""
        carried = self._take_state(tool)
        if carried:
            return _values.decode(carried)
        return await self.promoted().ask_async(tool, arguments)

    def next_input(self) -> Any:
        """Waits for the caller's next chunk."""
        return self.promoted().next_input()

    def next_input_async(self) -> Awaitable[Any]:
        """Waits for the caller's next chunk, on an event loop."""
        return self.promoted().next_input_async()
