"""A call's arguments, one of which may be the tool's input stream."""

from __future__ import annotations

from collections.abc import AsyncIterable
from typing import TYPE_CHECKING, Final

from snakepit import errors
from snakepit.client import _inputs, _payloads

if TYPE_CHECKING:
    from snakepit.client._queries import Query

# A list above this size isn't sent on trial: it may fit into a stream, but not into one message.
_LARGE_PAYLOAD: Final = 8 << 20


class Arguments:
    """Encodes arguments at once, so that later changes to them don't reach the tool.

    Only the host knows which parameter is an Input. It's asked if an argument is a stream, or after
    it has refused a call that has a list. So a plain call needs one request. A host of an earlier
    release refuses no such call, and is asked before each call.
    """

    def __init__(self, given: dict[str, object]) -> None:
        self.chunks: object = None
        """The argument of the Input parameter, once that is known."""
        self._given = given
        self._streams = [name for name, value in given.items() if _inputs.is_stream(value)]
        self._has_asked = False
        self.payload = b"" if self._streams else _payloads.encode(given)

    def is_async(self) -> bool:
        return any(isinstance(self._given[name], AsyncIterable) for name in self._streams)

    def is_ready(self) -> bool:
        """Tells whether the call may be sent without a question for its tool's Input."""
        is_large = len(self.payload) > _LARGE_PAYLOAD and self._may_have_chunks()
        return self._has_asked or not (self._streams or is_large)

    def may_explain(self, error: errors.Error) -> bool:
        """Tells whether the host may have refused the call because a list is meant as its input."""
        is_refusal = isinstance(error, errors.InvalidArgumentsError | errors.UnimplementedError)
        if self._has_asked or not is_refusal or error.ran or error.may_have_run:
            return False
        return self._may_have_chunks()

    async def find_input(self, query: Query, tool: str, pool: str, *, required: bool) -> None:
        """Takes the tool's input out of the arguments, if they have it."""
        if self._has_asked:
            return
        name = await query.input_of(tool, pool)
        self._has_asked = True
        if not name and not self._streams:
            return
        if name is None and self._streams:  # the call will say why the tool isn't known
            name = self._streams[0]
        if name and _inputs.has_chunks(self._given.get(name)):
            self.chunks = self._given.pop(name)
        elif name and required:
            text = f"the argument {name!r} is the tool's input, and needs an iterable of chunks"
            fault, hint = errors.Fault(f"$.{name}", text), "pass [chunk] for one, and [] for none"
            raise errors.InvalidArgumentsError(text, path=fault.path, faults=[fault], hint=hint)
        try:
            self.payload = _payloads.encode(self._given)
        except errors.InvalidArgumentsError as e:
            e.hint = "only a tool's Input parameter takes a generator or an open file"
            raise

    def _may_have_chunks(self) -> bool:
        return any(map(_inputs.has_chunks, self._given.values()))
