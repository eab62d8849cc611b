"""Unions: one of several hints."""

from __future__ import annotations

import collections.abc
import contextlib
import functools
import operator
from typing import TYPE_CHECKING, Any

from typing_extensions import override

from snakepit._tools.hints import ranking
from snakepit._tools.hints.containers import Map
from snakepit._tools.hints.node import (
    NOT_NATIVE,
    Definitions,
    Misfit,
    Node,
    Schema,
    Tried,
    got,
    msgspec_takes,
)
from snakepit._tools.hints.scalars import without_numpy

if TYPE_CHECKING:
    from collections.abc import Iterable


class OneOf(Node):
    """A value that fits one of several hints: the first that it fits, in their order.

    Among classes with fields, one of which the value fills more comes first, and then one that
    coerces nothing, as in pydantic.
    Among the hints of arrays, one whose dtype loses nothing comes first.
    """

    def __init__(self, hint: Any, options: list[Node]) -> None:
        self.hint = hint
        self.options = options
        self.is_in_order = False
        self.fixed = any(o.fixed for o in options)
        self.bounded = any(o.bounded for o in options)
        self.crashes = self.fixed and self.bounded
        self._arrays = [o for o in options if o.casts]
        names = sorted((o.name for o in options), key="null".__eq__)
        self.name = " | ".join(dict.fromkeys(names))

    @override
    def parts(self) -> Iterable[Node]:
        return self.options

    @override
    def alternatives(self) -> Iterable[Node]:
        return self.options

    @override
    def is_exact(self) -> bool:
        return self._taken

    @functools.cached_property
    def _taken(self) -> bool:
        return msgspec_takes(self)

    @override
    def native(self) -> Any:
        options = [o.native() for o in self.options]
        if not self.is_exact() or any(o is NOT_NATIVE for o in options):
            return NOT_NATIVE
        return functools.reduce(operator.or_, options)

    @override
    def convert(self, value: Any, tried: Tried) -> Any:
        known = (id(self), id(value))
        if known in tried:
            raise tried[known][1].copy()
        plain = without_numpy(value)
        nearest: Misfit | None = None
        of_type = False
        for option in sorted(self._ranked(value), key=lambda o: not o.holds(plain)):
            try:
                made = option.convert(value, tried)
            except Misfit as e:
                of_type = of_type or e.of_type
                if nearest is None or e.depth > nearest.depth:
                    nearest = e
            else:
                if option.casts and len(self._arrays) > 1 and option.loses(value, made):
                    return self._without_loss(value, made, tried)
                if option.drops_keys and type(made) is type(value) is dict and not self.is_in_order:
                    return self._with_other_keys(value, made, option, tried)
                return made
        failure = self._failure(value, nearest)
        failure.of_type = of_type
        if isinstance(value, collections.abc.Mapping | list | tuple):
            tried[known] = (value, failure.copy())  # the value is kept so that its id stays its own
        raise failure

    def _ranked(self, value: Any) -> list[Node]:
        return ranking.ranked(self.options, self._rivals, value) if self._rivals else self.options

    @functools.cached_property
    def _rivals(self) -> list[Node]:
        return [] if self.is_in_order else ranking.rivals_among(self.options)

    def in_order(self) -> OneOf:
        """Gives the union for pydantic's union_mode="left_to_right"."""
        made = OneOf(self.hint, self.options)
        made.is_in_order = True
        return made

    def _with_other_keys(self, value: Any, made: Any, chosen: Node, tried: Tried) -> Any:
        """Keeps the keys that a TypedDict has dropped, if the value fits a map of the union too."""
        maps = [option for option in self.options if isinstance(option, Map)]
        for option in maps if maps and not all(map(chosen.reads_key, value)) else ():
            with contextlib.suppress(Misfit):
                return {**option.convert(value, tried), **made}
        return made

    def _without_loss(self, value: Any, rounded: Any, tried: Tried) -> Any:
        """Gives the first array that has the value exactly, or else the rounded one."""
        for option in self._arrays:
            with contextlib.suppress(Misfit):
                made = option.convert(value, tried)
                if not option.loses(value, made):
                    return made
        return rounded

    def _failure(self, value: Any, nearest: Misfit | None) -> Misfit:
        """Gives the failure of the option that read furthest, or one that names them all."""
        real = [o for o in self.options if o.name != "null"]
        if nearest is None or (not nearest.depth and len(real) > 1):
            return got(self.name, value)
        mistaken = nearest.what.startswith(f"Expected `{real[0].name}`, got `")
        return got(self.name, value) if mistaken and not nearest.depth else nearest

    @override
    def schema(self, defs: Definitions) -> Schema:
        schemas: list[Schema] = []
        for option in self.options:
            schema = option.schema(defs)
            if not schema:
                return {}  # anything
            alike = schema.get("anyOf", [schema]) if schema.keys() == {"anyOf"} else [schema]
            schemas += [s for s in alike if s not in schemas]
        return schemas[0] if len(schemas) == 1 else {"anyOf": schemas}

    @override
    def impossible(self, seen: set[int]) -> Node | None:
        """Finds a part for which no caller can send a value, if every option has such a part."""
        found = [o.impossible(seen) for o in self.options]
        return found[0] if all(found) else None
