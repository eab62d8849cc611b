"""The value of a union in a model, if pydantic finds no option that it fits exactly.

pydantic would send all that such a value holds. So it gets the value in a Box, which only the
options open, and its fallback for an unknown class lets the Box choose an option.
"""

from __future__ import annotations

import contextlib
import dataclasses
import functools
from collections.abc import Iterator, Mapping
from typing import TYPE_CHECKING, Any

from snakepit._tools.hints.node import got
from snakepit._tools.results import dropped, held, sources, tags

if TYPE_CHECKING:
    from collections.abc import Callable


@dataclasses.dataclass(frozen=True)
class Option:
    """An option that declares fields at some depth."""

    kinds: tuple[type, ...]
    """The models and dataclasses of which it takes an instance."""
    literals: dict[str, list[Any]]
    """The values that its keys with a Literal allow, if it's a TypedDict."""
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
    others_lack_text: bool
    """Those options hold only numbers, so a dict with a text is more likely a row."""
    by_tag: dict[Any, Option | None] = dataclasses.field(default_factory=dict)
    discriminator: Any = None
    """As in pydantic's schema: a function, a key, or paths of keys. None for a plain union."""

    def boxed(self, value: Any) -> Box:
        """Gives what pydantic's union gets in the place of a value."""
        return Box(self, value)


class Box:
    """A value on its way through a union. It's no dataclass, since pydantic would know that."""

    __slots__ = ("_options", "value")

    def __init__(self, options: Options, value: Any) -> None:
        self._options = options
        self.value = value

    def tag(self) -> Any:
        """Gives what the union's discriminator finds in the value, or None."""
        discriminator = self._options.discriminator
        if discriminator is None or callable(discriminator):
            return discriminator and discriminator(self.value)
        paths = [discriminator] if isinstance(discriminator, str) else discriminator
        found = (tags.part_of(self.value, p if isinstance(p, str) else p[0]) for p in paths)
        return next((tag for tag in found if tag is not None), None)

    def by_nearest_option(self) -> Any:
        """Serializes by the option of the value's class, or else by the one that keeps the most.

        Raises:
            Misfit: the value is another thing than each option says.
        """
        value, options = self.value, self._options
        if sources.has_no_fields(value):
            return value
        if isinstance(value, Iterator):
            value = held.items_of(value)
        own = self._own_option()
        if own is not None:
            return self._by_own_option(own, value)
        is_for_another = options.is_for_another(value)
        if is_for_another and not (_has_text(value) and options.others_lack_text):
            return value
        allowed = [option for option in options.declaring if tags.allow(option.literals, value)]
        dumps = _dumps_by(allowed or options.declaring, value)
        if dumps:  # a value with an unknown tag gets the fewest fields
            return (max if allowed else min)(dumps, key=_size)
        if is_for_another:
            return value
        raise got("an option of the union", value)

    def _by_own_option(self, own: Option, value: Any) -> Any:
        dump = own.dump(value)
        if dump != {} or not isinstance(value, Mapping):
            return dump
        # Validation may have dropped the key that a function as discriminator reads.
        others = _dumps_by(self._options.declaring, value)
        return next((d for d in others if type(d) is dict and d.keys() == value.keys()), dump)

    def _own_option(self) -> Option | None:
        """Finds the option of the value's tag, or of the nearest of its classes."""
        with contextlib.suppress(Exception):  # the author's discriminator raises anything
            return self._options.by_tag[self.tag()]
        for kind in type(self.value).__mro__:
            for option in self._options.declaring:
                if kind in option.kinds:
                    return option
        return None


def _dumps_by(options: list[Option], value: Any) -> list[Any]:
    """Serializes by each option that takes a value."""
    dumps = []
    noting = dropped.current.set(None)  # only one of the dumps is sent
    try:
        for option in options:
            with contextlib.suppress(Exception):  # pydantic wraps what an option raises
                dumps.append(option.dump(value))
    finally:
        dropped.current.reset(noting)
    # A dict with none of a TypedDict's keys comes out empty.
    return [dump for dump in dumps if dump != {} or value == {}]


def _has_text(value: Any) -> bool:
    return isinstance(value, Mapping) and any(type(item) is str for item in value.values())


def _size(dump: Any) -> int:
    items = dump.values() if type(dump) is dict else dump if type(dump) is list else ()
    return 1 + sum(map(_size, items))
