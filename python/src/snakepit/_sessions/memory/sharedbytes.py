"""Finds the objects that share bytes now, and that no pickle would let share them."""

from __future__ import annotations

import enum
import mmap
import sys
from operator import attrgetter
from typing import TYPE_CHECKING, Any, Final, NamedTuple

from snakepit._sessions.memory.mappings import SharedMappings

if TYPE_CHECKING:
    from collections.abc import Iterator

MAX_WORK: Final = 1000
"""What numpy may spend on one pair of arrays, after which that counts as sharing."""


class Family(enum.Enum):
    """How the bytes of an object are pickled."""

    VIEWS = "an array"
    """They go on being shared with others of this family."""
    FRAMES = "a data frame"
    """pandas copies them before a write could show in another frame."""
    STORAGE = "a tensor"
    COPY = "an array of objects or of a subclass"


class Span(NamedTuple):
    """The addresses between an object's first and last byte."""

    start: int
    end: int
    array: Any
    family: Family = Family.VIEWS

    def is_like(self, other: Span) -> bool:
        """Tells the span of the same object in another pickle, which may have made it anew."""
        is_alike = self.family is other.family and type(self.array) is type(other.array)
        return is_alike and self[:2] == other[:2]


class Conflict(NamedTuple):
    """A write to one of these shows in the other, or in a file, and wouldn't after a restore."""

    first: Span
    second: Span | None
    """None stands for the file."""

    def reason(self, key_of_first: str) -> str:
        """Says why the key of the last of them isn't stored."""
        if self.second is None:
            return (
                "it has an array that writes to a mapped file, and would come back as a copy; "
                'map the file with mode "r" or "c", or in a @resource(scope="session")'
            )
        return (
            f"{self.second.family.value} in it shares its bytes with {self.first.family.value} in "
            f"the key {key_of_first!r}, and would come back as a copy; store a copy of one of them"
        )


def groups_of(spans: list[Span]) -> Iterator[list[Span]]:
    """Gives the groups of several spans whose bounds overlap."""
    group: list[Span] = []
    end = 0
    for span in sorted(spans, key=attrgetter("start")):
        if span.start >= end:
            if len(group) > 1:
                yield group
            group = []
        group.append(span)
        end = max(end, span.end)
    if len(group) > 1:
        yield group


def conflict_in(group: list[Span]) -> Conflict | None:
    """Finds two spans of a group that can both be written, and would come back apart."""
    writable = [span for span in group if span.array.flags.writeable]
    families = {span.family for span in writable}
    if families in ({Family.VIEWS}, {Family.FRAMES}):
        return None
    for one in (span for span in writable if span.family is not Family.VIEWS):
        for other in writable:
            if other is not one and _come_apart(one, other):
                is_frame = other.family is Family.FRAMES  # a frame's column is easier to copy
                return Conflict(other, one) if is_frame else Conflict(one, other)
    return None


def _come_apart(one: Span, other: Span) -> bool:
    if one.family is other.family is Family.FRAMES:
        return False
    is_own_content = type(one.array) is not type(other.array) and one[:2] == other[:2]
    if is_own_content and {one.family, other.family} == {Family.COPY, Family.VIEWS}:
        return False  # a subclass's own pickle has made the plain array
    return bool(sys.modules["numpy"].may_share_memory(one.array, other.array, MAX_WORK))


def may_be_file(owner: object) -> bool:
    """Tells a mapping, unless it's one in which a restore has put an array."""
    return isinstance(owner, mmap.mmap) and not type(owner).__module__.startswith("snakepit.")


def writes_to_file(span: Span) -> bool:
    """Tells an array over a mapping whose writes reach a file that others can open."""
    if not span.array.flags.writeable:
        return False
    if sys.platform != "linux":
        return getattr(span.array, "mode", None) in ("r+", "w+") and bool(span.array.filename)
    return any(span.start in addresses for addresses in SharedMappings().of_files)
