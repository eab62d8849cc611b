"""The steps between a cell's end and its result's departure, while the cell can be undone."""

from __future__ import annotations

import logging
import time
from typing import TYPE_CHECKING, Final

import msgspec

from snakepit import _values, errors
from snakepit._calls.call import Encoded
from snakepit._interpreter.plain import cut
from snakepit._interpreter.results import CellError
from snakepit._sessions.state import State

if TYPE_CHECKING:
    from snakepit._calls.call import Call
    from snakepit._interpreter.results import Result

# The key of the session's state that has News.told_calls. The state outlives a lost worker.
_TOLD: Final = "snakepit.interpreter.told_calls"
_SHRUNK: Final = "Parts of this result are left out, since it's larger than max_payload."
# The first attempt to shrink a result leaves each text so many characters, and the last one 64.
_FIRST_SIZE: Final = 1 << 20
_LAST_SIZE: Final = 64


def send_output(call: Call, chunk: dict[str, str]) -> None:
    """Sends a cell's output ahead of the result, which alone the tool's hint describes."""
    call.deliver(Encoded(call.request.codec.encode(chunk, strict=True)), None)


def encode(call: Call, result: Result) -> Encoded:
    """Encodes a result, and leaves out as much as it takes to fit max_payload.

    Raises:
        PayloadTooLargeError: not even its smallest form fits.
    """
    most = call.link.max_payload
    data = _values.joined(call.encode(result))
    size = min(_FIRST_SIZE, most // 2)
    while len(data) > most and size >= _LAST_SIZE:
        data = _values.joined(call.encode(_shrunk(result, size)))
        size //= 2
    if len(data) > most:
        text = f"the cell's result doesn't fit into {most} bytes, and the cell is undone"
        raise errors.PayloadTooLargeError(text, hint="raise max_payload")
    return Encoded(data)


def check_caller(call: Call) -> None:
    """Raises Cancelled if the caller has given up, also before the SDK's timer has noticed."""
    if call.deadline is not None and time.monotonic() >= call.deadline:
        call.stop("deadline")
    call.raise_if_stopped()


def read_told_calls(call: Call) -> int:
    """Gives what record_told_calls has last recorded; 0 if that can't be read."""
    try:
        count = State(call).get(_TOLD, 0)
    except errors.Error as e:
        _log_failure(e)
        return 0
    return count if isinstance(count, int) else 0  # callers can write the state too


def record_told_calls(call: Call, count: int) -> None:
    """Notes how many lost calls results have told. The host counts from the last checkpoint."""
    if not call.request.session:
        return
    try:
        State(call)[_TOLD] = count
    except errors.Error as e:
        _log_failure(e)


def _log_failure(cause: errors.Error) -> None:
    text = "the session's state is out of reach, so lost_calls may count a call twice: %s"
    logging.getLogger("snakepit").warning(text, cause)


def _shrunk(result: Result, size: int) -> Result:
    """Gives a result of which each part has about so many bytes at most."""
    error = result.error
    if error is not None:
        error = CellError(error.type, cut(error.message, size), cut(error.traceback, size))
    images, room = [], size
    for image in result.images:
        room -= len(image.content)
        if room >= 0:
            images.append(image)
    outputs = result.outputs
    if outputs is not msgspec.UNSET:
        outputs = [o for o in outputs[: size // 64] if sum(map(len, o.bundle.values())) <= size]
    return msgspec.structs.replace(
        result,
        stdout=cut(result.stdout, size),
        stderr=cut(result.stderr, size),
        value=None if result.value is None else cut(result.value, size),
        data=result.data if len(msgspec.json.encode(result.data)) <= size else None,
        images=images,
        files=result.files[: size // 128],
        error=error,
        not_kept=result.not_kept[: size // 128],
        truncated=True,
        outputs=outputs,
        notes=[*(cut(note, size) for note in result.notes[: size // 64]), _SHRUNK],
    )
