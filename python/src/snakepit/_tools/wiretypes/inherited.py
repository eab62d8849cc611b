"""The aliases that a model's alias_generator gives to the plain classes inside that model."""

from __future__ import annotations

import dataclasses
from typing import TYPE_CHECKING, Any

import typing_extensions

from snakepit._tools.hints.models import Validated, config_of
from snakepit._tools.hints.records import Record

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator

    from snakepit._tools.hints import Node


class InheritedAliases:
    """The generators that pydantic applies to each dataclass and TypedDict below some hints."""

    def __init__(self, roots: Iterable[Node]) -> None:
        self._generators: list[tuple[Any, Any]] = []  # each with its class
        left: list[tuple[Node, Any]] = [(root, None) for root in roots]
        seen = set()
        while left:
            node, generator = left.pop()
            if (id(node), id(generator)) in seen:
                continue
            seen.add((id(node), id(generator)))
            if isinstance(node, Validated) and not node.is_annotated:
                generator = config_of(node.kind).get("alias_generator")
            elif generator and isinstance(node, Record) and _inherits(node.kind):
                self._generators.append((node.kind, generator))
            left += ((part, generator) for part in (*node.parts(), *node.alternatives()))

    def of(self, kind: Any, name: str) -> Iterator[str]:
        """Lists the aliases of a class's field that are single keys."""
        for generator in (found for owner, found in self._generators if owner is kind):
            if callable(generator):
                alias = generator(name)
            else:
                for_both, for_validation, _ = generator.generate_aliases(name)
                alias = for_validation or for_both
            yield from (key for key in getattr(alias, "choices", [alias]) if isinstance(key, str))


def _inherits(kind: Any) -> bool:
    return dataclasses.is_dataclass(kind) or typing_extensions.is_typeddict(kind)
