"""The value of a union in a model, if pydantic finds no option that it fits exactly.

pydantic would send all that such a value holds. So it gets the value in a Box, which only the
options open, and its fallback for an unknown class lets the Box choose an option.
"""

from __future__ import annotations

import contextlib
import dataclasses
import functools
from typing import TYPE_CHECKING, Any

from snakepit._tools.hints.node import got
from snakepit._tools.results import sources

if TYPE_CHECKING:
    from collections.abc import Callable


@dataclasses.dataclass(frozen=True)
class Option:
    """An option that declares fields at some depth."""

    kinds: tuple[type, ...]
    """Its outermost models and dataclasses."""
    make_dump: Callable[[], Callable[[Any], Any]]
    """Makes the function that serializes by this option alone."""

    @functools.cached_property
    def dump(self) -> Callable[[Any], Any]:
        """The result of make_dump, which few unions ever need."""
        return self.make_dump()


@dataclasses.dataclass(frozen=True, slots=True)
class Options:
    """The options of one union."""

    declaring: list[Option]
    is_for_another: Callable[[Any], bool]
    """Reports whether an option that declares no fields may be meant for a value."""

    def boxed(self, value: Any) -> Box:
        """Gives what pydantic's union gets in the place of a value."""
        return Box(self, value)


class Box:
    """A value on its way through a union. It's no dataclass, since pydantic would know that."""

    __slots__ = ("_options", "value")

    def __init__(self, options: Options, value: Any) -> None:
        self._options = options
        self.value = value

    def by_nearest_option(self) -> Any:
        """Serializes by the option of the value's class, or else by the one that keeps the most.

        Raises:
            Misfit: the value is another thing than each option says.
        """
        value, options = self.value, self._options
        if sources.has_no_fields(value):
            return value
        own = [option for option in options.declaring if isinstance(value, option.kinds)]
        if not own and options.is_for_another(value):
            return value
        dumps = []
        for option in own or options.declaring:
            with contextlib.suppress(Exception):  # pydantic wraps what an option raises
                dumps.append(option.dump(value))
        # A dict with none of a TypedDict's keys comes out empty.
        dumps = [dump for dump in dumps if dump != {} or own or value == {}]
        if not dumps:
            raise got("an option of the union", value)
        return max(dumps, key=_size)


def _size(dump: Any) -> int:
    items = dump.values() if type(dump) is dict else dump if type(dump) is list else ()
    return 1 + sum(map(_size, items))
