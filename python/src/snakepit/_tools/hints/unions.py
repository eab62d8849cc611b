"""Unions: one of several hints."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

from typing_extensions import override

from snakepit._tools.hints.node import Definitions, Node, Schema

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
        names = sorted((o.name for o in options), key="null".__eq__)
        self.name = " | ".join(dict.fromkeys(names))

    @override
    def parts(self) -> Iterable[Node]:
        return self.options

    @override
    def alternatives(self) -> Iterable[Node]:
        return self.options

    def in_order(self) -> OneOf:
        """Gives the union for pydantic's union_mode="left_to_right"."""
        made = OneOf(self.hint, self.options)
        made.is_in_order = True
        return made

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
