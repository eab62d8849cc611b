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

    A key has several objects if another call has written it between two reads.
    """

    def __init__(self) -> None:
        self._by_content: dict[tuple[str, bytes], LiveValue] = {}

    def find(self, key: str, data: bytes) -> LiveValue | None:
        """Gives the object for a key with this stored content."""
        return self._by_content.get((key, data))

    def add(self, key: str, data: bytes, live: LiveValue) -> LiveValue:
        """Keeps an object, and gives it, or the object of a thread that was quicker."""
        return self._by_content.setdefault((key, data), live)

    def forget(self, keys: Container[str]) -> None:
        """Drops the objects of keys that have been written or deleted."""
        for key, data in list(self._by_content):
            if key in keys:
                self._by_content.pop((key, data), None)

    def forget_objects(self, values: Mapping[str, Any]) -> None:
        """Drops the objects that the call writes itself, so that a failure is raised only once."""
        for (key, data), live in list(self._by_content.items()):
            if key in values and values[key] is live.value:
                self._by_content.pop((key, data), None)

    def changed(self, only: str | None = None) -> dict[str, LiveValue]:
        """Gives the changed objects of all keys, or of one.

        Of several for one key it gives the oldest, whose write the host refuses.
        """
        found: dict[str, LiveValue] = {}
        for (key, data), live in list(self._by_content.items()):
            if only in (None, key) and _differs(live.value, data):
                found.setdefault(key, live)
        return found


def _differs(value: Any, stored: bytes) -> bool:
    try:
        data = _values.encode(value, strict=True)
    except errors.InvalidResultError:
        return True  # its write raises the error
    # Another SDK may have encoded the same value in another way.
    return data != stored and data != _values.encode(_values.decode(stored))
