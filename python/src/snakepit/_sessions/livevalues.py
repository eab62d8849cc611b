"""The values of a session's state that a call holds, and may change in place."""

from __future__ import annotations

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
        if assigned is not None and _differs(assigned.value, data):
            return assigned
        return self._by_content.get((key, data, False))

    def add_read(self, key: str, data: bytes, live: LiveValue) -> LiveValue:
        """Keeps a decoded object, and gives it, or the object of a thread that was quicker."""
        self._decoded[id(live.value)] = live.value
        return self._by_content.setdefault((key, data, False), live)

    def add_assigned(self, key: str, data: bytes, live: LiveValue) -> None:
        """Keeps an object that the tool has written, unless another key has a part of it."""
        others = [one.value for place, one in list(self._by_content.items()) if place[0] != key]
        if not others or _ids_in([live.value]).isdisjoint(_ids_in(others)):
            self._by_content[key, data, id(live.value) not in self._decoded] = live

    def forget(self, keys: Container[str]) -> None:
        """Drops the objects of keys that have been written or deleted."""
        for place in list(self._by_content):
            if place[0] in keys:
                self._by_content.pop(place, None)

    def forget_objects(self, values: Mapping[str, Any]) -> None:
        """Drops the objects that the call writes itself, so that a failure is raised only once."""
        for place, live in list(self._by_content.items()):
            if place[0] in values and values[place[0]] is live.value:
                self._by_content.pop(place, None)

    def changed(self, only: str | None = None) -> dict[str, LiveValue]:
        """Gives the changed objects of all keys, or of one.

        Of several for one key it gives the oldest, whose write the host refuses.

        Raises:
            InvalidArgumentsError: the tool has changed both objects of a key.
        """
        found: dict[str, LiveValue] = {}
        for (key, data, _), live in list(self._by_content.items()):
            if only not in (None, key) or not _differs(live.value, data):
                continue
            first = found.setdefault(key, live)
            if first is not live and first.version == live.version:
                text = (
                    f"the tool has changed both the object that it has assigned to {key!r}, and "
                    "the copy that it has read from the state; neither change is stored"
                )
                raise errors.InvalidArgumentsError(text, hint="change only one of them")
        return found


def _ids_in(values: list[Any]) -> set[int]:
    """Gives the ids of some values' parts that can be changed in place."""
    found: set[int] = set()
    left = values.copy()
    while left:
        part = left.pop()
        if type(part) in (tuple, frozenset):
            left += part
        elif type(part).__hash__ is None and id(part) not in found:
            found.add(id(part))
            left += part.values() if type(part) is dict else part if type(part) is list else ()
    return found


def _differs(value: Any, stored: bytes) -> bool:
    try:
        data = _values.encode(value, strict=True)
    except errors.InvalidResultError:
        return True  # its write raises the error
    # Another SDK may have encoded the same value in another way.
    return data != stored and data != _values.encode(_values.decode(stored))
