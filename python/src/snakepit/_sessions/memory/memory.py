"""The dict that a tool gets as ``session.memory``."""

from __future__ import annotations

from typing import Any, Final, Self, SupportsIndex

from typing_extensions import override

from snakepit._sessions.memory import trial
from snakepit._sessions.memory.shapes import PLAIN_TYPES

# How many assignments between two checkpoints get a trial. The checkpoint names what they miss.
_TRIALS: Final = 16


class _Absent:
    """Has a type that no value has."""


_ABSENT: Final = _Absent()
_set_item: Final = dict.__setitem__


class Memory(dict[Any, Any]):
    """A dict that refuses a value if it can cheaply tell that the value can't be pickled.

    Stored checkpoints name this class and its module, so both keep their names.
    """

    __slots__ = ("_trials",)

    def __init__(self, *items: Any, **named: Any) -> None:
        super().__init__(*items, **named)
        self._trials = _TRIALS

    @override
    def __setitem__(self, key: Any, value: Any) -> None:
        if type(self.get(key, _ABSENT)) is not type(value):
            self._check(key, value)
        _set_item(self, key, value)

    @override
    def setdefault(self, key: Any, default: Any = None, /) -> Any:
        if key not in self:
            self._check(key, default)
        return super().setdefault(key, default)

    @override
    def update(self, other: Any = (), /, **more: Any) -> None:
        """Sets all items, or none if one is refused."""
        items = dict(other, **more)
        for key, value in items.items():
            if type(self.get(key, _ABSENT)) is not type(value):
                self._check(key, value)
        super().update(items)

    @override
    def __ior__(self, other: Any, /) -> Self:
        self.update(other)
        return self

    @override
    def __reduce_ex__(self, protocol: SupportsIndex, /) -> tuple[Any, ...]:
        """Makes the adapter's own copies and pickles plain dicts."""
        return dict, (), None, None, iter(self.items())

    def _check(self, key: object, value: object) -> None:
        if type(value) in PLAIN_TYPES and type(key) in PLAIN_TYPES:
            return
        if self._trials > 0:
            self._trials -= 1
        elif not trial.is_suspect(value):
            return
        trial.run(self, key, value)


def renew_trials(memory: Memory) -> None:
    """Gives a memory its trials back, at a checkpoint."""
    memory._trials = _TRIALS  # noqa: SLF001  a method would be offered to tools
