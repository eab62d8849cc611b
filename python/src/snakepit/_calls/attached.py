"""Ends a call together with the checkpoint of its session's memory, if that is quick to take."""

from __future__ import annotations

import contextvars
import time
from functools import partial
from typing import TYPE_CHECKING, Final

import msgspec

from snakepit._sessions.memory import costs, snapshot
from snakepit._sessions.memory.askers import Read
from snakepit._sessions.memory.save import files_of

if TYPE_CHECKING:
    from snakepit._calls.call import Call
    from snakepit._sessions.memory.stay import Stay
    from snakepit._sessions.memory.tracker import Taken

_encode: Final = msgspec.msgpack.Encoder().encode


def end(call: Call, payload: bytes) -> None:
    """Sends the result of a call that has asked for the memory. The call still has its slot."""
    stay = call.stays.get(call.request.session)
    if stay is None or stay.epoch != call.request.epoch or call.tool.name.startswith("snakepit."):
        call.link.end(payload, None)
        return
    stay.costs.note_tool(call.tool.name, time.monotonic() - call.started)
    if not stay.attaches or not stay.costs.is_quick or call.link.closed:
        call.link.end(payload, None)
        return
    with Read(stay.askers) as is_free:
        # A value's own code gets none of the call's context variables, as in any checkpoint.
        taken = contextvars.Context().run(_take, stay) if is_free else None
        _end_with(stay, taken, call, payload)


def attach(call: Call, stay: Stay, taken: Taken) -> None:
    """Lets a Keeper's checkpoint go with the result of a call that changes nothing any more."""
    call.end_asker, call.has_asked_for_memory = partial(_end_with, stay, taken), True


def _end_with(stay: Stay, taken: Taken | None, call: Call, payload: bytes) -> None:
    if taken is not None:
        call.checkpoint = _encode(taken)
    call.link.end(payload, None)
    if taken is not None:
        stay.last_attached = taken.serial, time.monotonic()


def _take(stay: Stay) -> Taken | None:
    """Gives None if the host has to ask. That request has a thread, and reports what fails."""
    began = time.monotonic()

    def check() -> None:
        if time.monotonic() - began > costs.MAX_IN_SLOT:
            raise snapshot.OverBudget

    def meet(kind: type) -> None:
        if kind not in stay.costs.classes:
            raise snapshot.OverBudget

    stay.begin_checkpoint(None, is_unused=False)
    tracker = stay.tracker
    try:
        files, pickled = files_of(stay, check), snapshot.take(stay, check, meet=meet)
        if files is not None:
            pickled.add_files(files)
        cut = tracker.cut(pickled, check)
        taken = tracker.patch(cut, tracker.baseline.serial, stay.max_patch, check)
    except BaseException:  # noqa: BLE001  a value's own code may raise anything
        taken = None
    if taken is None:
        stay.costs.is_quick = False
        return None
    stay.size = cut.snapshot.layout.size()
    taken.microseconds = int((time.monotonic() - began) * 1e6)
    return taken
