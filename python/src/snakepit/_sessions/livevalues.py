"""The values of a session's state that a call holds, and may change in place."""

from __future__ import annotations

import copy
from typing import TYPE_CHECKING, Any

import msgspec

from snakepit import _values, errors

if TYPE_CHECKING:
    from collections.abc import Container, Mapping


class LiveValue(msgspec.Struct):
    """An object that a call has read from a key, or has written to it."""

    value: Any
    version: int | None
    """The version of the key that the object stands for; None if the host hasn't told it."""
    borrowed: dict[int, Any] = {}
    """The parts that belong to other keys, as they were at the assignment: a memo of deepcopy."""

    def content(self) -> Any:
        """Gives what the key is to have. A later change of a borrowed part is the other key's."""
        return copy.deepcopy(self.value, dict(self.borrowed)) if self.borrowed else self.value


class LiveValues:
    """Finds the objects that no longer have the content that is stored.

    A key has several objects if another call has written it between two reads. It has two if the
    tool reads it after assigning an object from elsewhere, such as a module's default: a read gives
    that object only once the tool has changed it, so that no session writes into a shared one.
    """

    def __init__(self) -> None:
        self._by_content: dict[tuple[str, bytes, bool], LiveValue] = {}
        """The last part of a key says that the object is from elsewhere."""
        self._decoded: dict[int, object] = {}  # it keeps each object alive, and so its id

    def find(self, key: str, data: bytes) -> LiveValue | None:
        """Gives the object for a key with this stored content."""
        assigned = self._by_content.get((key, data, True))
        if assigned is not None and _differs(assigned.content(), data):
            return assigned
        return self._by_content.get((key, data, False))

    def add_read(self, key: str, data: bytes, live: LiveValue) -> LiveValue:
        """Keeps a decoded object, and gives it, or the object of a thread that was quicker."""
        self._decoded[id(live.value)] = live.value
        return self._by_content.setdefault((key, data, False), live)

    def add_assigned(self, key: str, data: bytes, live: LiveValue) -> None:
        """Keeps an object that the tool has written."""
        others = [one for place, one in list(self._by_content.items()) if place[0] != key]
        parts = _own_parts(live) if others else {}
        for other in others:
            for shared in parts.keys() & _own_parts(other).keys():
                copy.deepcopy(parts[shared], live.borrowed)
        is_from_elsewhere = id(live.value) not in self._decoded or id(live.value) in live.borrowed
        self._by_content[key, data, is_from_elsewhere] = live

    def forget(self, keys: Container[str]) -> None:
        """Drops the objects of keys that have been written or deleted."""
        for place in list(self._by_content):
            if place[0] in keys:
                self._by_content.pop(place, None)

    def forget_objects(self, values: Mapping[str, Any]) -> None:
        """Drops the objects that the call writes itself, so that a failure is raised only once.

        Raises:
            InvalidArgumentsError: the write would drop a change of the object's copy.
        """
        for (key, data, is_from_elsewhere), live in list(self._by_content.items()):
            if key not in values or values[key] is not live.value:
                continue
            read = self._by_content.get((key, data, False)) if is_from_elsewhere else None
            if read is not None and _differs(read.content(), data):
                self.forget({key})
                raise _two_objects(key)
            self._by_content.pop((key, data, is_from_elsewhere), None)

    def changed(self, only: str | None = None) -> dict[str, LiveValue]:
        """Gives the changed objects of all keys, or of one.

        Of several for one key it gives the oldest, whose write the host refuses.

        Raises:
            InvalidArgumentsError: the tool has changed both objects of a key.
        """
        found: dict[str, LiveValue] = {}
        for (key, data, _), live in list(self._by_content.items()):
            if only not in (None, key) or not _differs(live.content(), data):
                continue
            first = found.setdefault(key, live)
            if first is not live and first.version == live.version:
                raise _two_objects(key)
        return found


def _two_objects(key: str) -> errors.InvalidArgumentsError:
    text = (
        f"the tool has changed both the object that it has assigned to {key!r}, and "
        "the copy that it has read from the state; neither change is stored"
    )
    hint = f"after the assignment, read state[{key!r}] and use only that object"
    return errors.InvalidArgumentsError(text, hint=hint)


def _own_parts(live: LiveValue) -> dict[int, Any]:
    """Gives the parts that can be changed in place and aren't borrowed, by their ids."""
    found: dict[int, Any] = {}
    left = [live.value]
    while left:
        part = left.pop()
        if id(part) in live.borrowed:
            continue
        if type(part) in (tuple, frozenset):
            left += part
        elif type(part).__hash__ is None and id(part) not in found:
            found[id(part)] = part
            left += part.values() if type(part) is dict else part if type(part) is list else ()
    return found


def _differs(value: Any, stored: bytes) -> bool:
    try:
        data = _values.encode(value, strict=True)
    except errors.InvalidResultError:
        return True  # its write raises the error
    # Another SDK may have encoded the same value in another way.
    return data != stored and data != _values.encode(_values.decode(stored))
