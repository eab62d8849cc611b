"""Spans that the host exports, and the trace context of the running call."""

from __future__ import annotations

import os
import re
import time
from contextvars import ContextVar
from typing import TYPE_CHECKING, Any, Final, NamedTuple

from snakepit._telemetry.recorder import recorder, text

if TYPE_CHECKING:
    from collections.abc import Mapping

METADATA_KEYS: Final = ("traceparent", "tracestate", "snakepit-spans")
"""The entries of a call's metadata that TraceContext reads."""
_TRACEPARENT: Final = re.compile(r"[0-9a-f]{2}-([0-9a-f]{32})-([0-9a-f]{16})-([0-9a-f]{2})")
JOB_KEY: Final = "snakepit-job"
_MAX_ATTRIBUTES: Final = 32
_MAX_TEXT: Final = 256
_MAX_ITEMS: Final = 32


class TraceContext(NamedTuple):
    """A span as W3C's traceparent names it, in hexadecimal digits."""

    trace_id: str
    span_id: str
    flags: str
    state: str
    exported: bool
    """The host exports the spans under it."""
    job: str = ""
    """The id of the stored job that the call runs."""

    @classmethod
    def of(cls, metadata: Mapping[str, str]) -> TraceContext | None:
        """Reads a call's metadata."""
        found = _TRACEPARENT.match(metadata.get("traceparent", ""))
        if found is None:
            return None
        state, exported = metadata.get("tracestate", ""), "snakepit-spans" in metadata
        return cls(found[1], found[2], found[3], state, exported, metadata.get(JOB_KEY, ""))

    def metadata(self) -> dict[str, str]:
        """Gives the metadata of a call under this span."""
        parent = {"traceparent": f"00-{self.trace_id}-{self.span_id}-{self.flags}"}
        return {**parent, "tracestate": self.state} if self.state else parent


current: Final[ContextVar[TraceContext | None]] = ContextVar("snakepit.trace", default=None)


class RecordedSpan:
    """A span that is reported at its end."""

    def __init__(self, parent: TraceContext, name: str) -> None:
        # Not from random, which tools seed.
        self.context = parent._replace(span_id=os.urandom(8).hex())
        self.name = name
        self.kind = 1  # OTLP's number for internal
        self.error = ""
        self.scope: Mapping[str, str] = {}
        """The entries of a report that name the span's library."""
        self.start = time.time_ns()
        self.ended = False
        self._parent = parent.span_id
        self._attributes: dict[str, object] = {"snakepit.job": parent.job} if parent.job else {}

    def set_attribute(self, key: str, value: object) -> None:
        """Keeps booleans, numbers and lists as they are, and anything else as text."""
        key = text(key, 64)
        if self.ended or (key not in self._attributes and len(self._attributes) >= _MAX_ATTRIBUTES):
            recorder.drop()
        elif _is_scalar(value):
            self._attributes[key] = value
        elif isinstance(value, list | tuple):
            self._attributes[key] = _list_of(list(value[:_MAX_ITEMS]))
        else:
            self._attributes[key] = text(value, _MAX_TEXT)

    def end(self, at: int | None = None) -> None:
        """Queues the span for the host. Later calls do nothing."""
        if self.ended:
            return
        self.ended = True
        item: dict[str, object] = {
            "trace": self.context.trace_id,
            "id": self.context.span_id,
            "parent": self._parent,
            "name": text(self.name, _MAX_TEXT),
            "kind": self.kind,
            "start": int(self.start),
            "end": int(at or time.time_ns()),
            "attributes": self._attributes,
            "error": text(self.error, _MAX_TEXT),
            **self.scope,
        }
        recorder.queue("spans", item)


def _is_scalar(value: object) -> bool:
    return type(value) in {bool, float} or (type(value) is int and abs(value) < 2**63)


def _list_of(items: list[Any]) -> list[Any]:
    """Gives the items one type, as OpenTelemetry asks. Texts share the room of a single text."""
    first = next((item for item in items if item is not None), "")
    empty = type(first)() if type(first) in {bool, int, float} else ""
    items = [empty if item is None else item for item in items]  # the wire's lists have no null
    if all(map(_is_scalar, items)):
        types = set(map(type, items))
        if len(types) == 1:
            return items
        if types == {int, float}:
            return [float(item) for item in items]
    texts: list[str] = []
    room = _MAX_TEXT
    for item in items:
        if room > 0:
            texts.append(text(item, room))
            room -= len(texts[-1].encode())
    return texts
