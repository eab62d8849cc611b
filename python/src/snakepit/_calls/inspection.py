"""The reserved tool by which a host asks what a worker's threads do. It needs no slot."""

from __future__ import annotations

import sys
import threading
import time
from collections import Counter, deque
from typing import TYPE_CHECKING, Final

from google.protobuf.message import DecodeError

from snakepit import errors
from snakepit._calls import threadlimit, wire
from snakepit._calls.stacks import Frames, of_threads, of_tool, to_proto
from snakepit.v1 import debug_pb2

if TYPE_CHECKING:
    from snakepit._calls.call import Call, Link
    from snakepit._calls.request import Request

TOOL: Final = "snakepit.stacks"

_MAX_STACKS: Final = 2000
# The next three are in seconds.
_MAX_SAMPLING: Final = 5.0
_SAMPLE_INTERVAL: Final = 0.01
# With the usual 5 ms, the sampler would only see short tools where they give up the lock.
_SWITCH_INTERVAL: Final = 0.0001


class Inspection:
    """Answers calls of TOOL."""

    def __init__(self) -> None:
        self._overdue: deque[debug_pb2.Stack] = deque(maxlen=64)
        self._sampling = threading.Lock()

    def remember(self, call: Call) -> None:
        """Keeps where a call was at its deadline: the host may ask after it has ended."""
        if call.stack:
            self._overdue.append(debug_pb2.Stack(call=call.request.id, frames=call.stack))

    def answer(self, request: Request, link: Link, running: list[Call]) -> None:
        """Sends the stack of the call with the request's id, else all stacks, or their samples."""
        try:
            seconds = debug_pb2.StacksRequest.FromString(bytes(request.payload)).sample_us / 1e6
        except DecodeError:
            link.end(b"", errors.InvalidArgumentsError(f"{TOOL} takes a StacksRequest"))
            return
        if request.id:
            overdue = [s for s in self._overdue.copy() if s.call == request.id]
            if overdue:
                _send(link, overdue[-1:])
            else:
                _send(link, [_of(c) for c in running if c.request.id == request.id])
        elif not seconds:
            _send(link, _all(running))
        elif self._sampling.acquire(blocking=False):
            args = link, min(seconds, _MAX_SAMPLING)
            sampler = threading.Thread(target=self._sample, args=args, name="sampler", daemon=True)
            try:
                sampler.start()
            except RuntimeError:
                self._sampling.release()
                link.end(b"", threadlimit.refusal("the profile"))
        else:
            link.end(b"", errors.ConflictError("the worker is being profiled already"))

    def _sample(self, link: Link, seconds: float) -> None:
        usual = sys.getswitchinterval()
        sys.setswitchinterval(_SWITCH_INTERVAL)
        try:
            samples = _samples(seconds)
        finally:
            sys.setswitchinterval(usual)
            self._sampling.release()
        _send(link, samples)


def _send(link: Link, stacks: list[debug_pb2.Stack]) -> None:
    link.end(debug_pb2.StacksResponse(stacks=stacks[:_MAX_STACKS]).SerializeToString(), None)


def _of(call: Call) -> debug_pb2.Stack:
    frames = of_tool(call.thread, call.task)
    return debug_pb2.Stack(thread=f"async {call.tool.name}", call=call.request.id, frames=frames)


def _names() -> dict[int | None, str]:
    return {t.ident: wire.cut(t.name, 64) for t in threading.enumerate()}


def _all(running: list[Call]) -> list[debug_pb2.Stack]:
    names = _names()
    calls = {c.thread: c.request.id for c in running if c.task is None}
    of_tasks = [_of(c) for c in running if c.task is not None]
    return of_tasks + [
        debug_pb2.Stack(thread=names.get(t, hex(t)), call=calls.get(t), frames=to_proto(f))
        for t, f in of_threads().items()
    ]


def _samples(seconds: float) -> list[debug_pb2.Stack]:
    """Weighs each sample by the time since the last one, which C code can make long."""
    times: Counter[tuple[str, Frames]] = Counter()
    last = began = time.monotonic()
    while last - began < seconds:
        time.sleep(_SAMPLE_INTERVAL)
        stacks, names, now = of_threads(), _names(), time.monotonic()
        del stacks[threading.get_ident()]
        for thread, frames in stacks.items():
            times[names.get(thread, hex(thread)), frames] += int((now - last) * 1e6)
        last = now
    return [
        debug_pb2.Stack(thread=name, frames=to_proto(frames), time_us=us)
        for (name, frames), us in times.most_common(_MAX_STACKS)
    ]
