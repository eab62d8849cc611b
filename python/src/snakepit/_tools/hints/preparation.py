"""Converts the value of a field for pydantic, which checks the field afterwards.

A part that pydantic checks again, such as a hint with a validator, is left for pydantic to finish.
Otherwise the author's validator would run twice.
"""

from __future__ import annotations

import contextlib
import dataclasses
from typing import TYPE_CHECKING, Any

from typing_extensions import is_typeddict

from snakepit._tools.hints.constraints import Constrained
from snakepit._tools.hints.node import Misfit, reachable
from snakepit._tools.hints.records import Record
from snakepit._tools.hints.unquoting import copied

if TYPE_CHECKING:
    from snakepit._tools.hints.node import Node, Tried


class Preparation:
    """Knows the parts of one field's hint that pydantic finishes."""

    def __init__(self, root: Node, *, passes_config: bool) -> None:
        """Reads the hint.

        Args:
            root: the field's hint.
            passes_config: the config of the field's class applies to plain classes inside it.
        """
        self._root = root
        self._passes_config = passes_config
        nodes = reachable(root, through_validators=True)
        self._open = {id(n) for n in nodes if self._has_open_part(n, set())}

    def convert(self, value: Any, tried: Tried) -> Any:
        """Gives what pydantic is to get.

        Raises:
            Misfit: the value doesn't fit.
        """
        return self._prepared(self._root, value, tried)

    def _has_open_part(self, node: Node, seen: set[int]) -> bool:
        kind: Any = getattr(node, "kind", None)
        takes_config = isinstance(node, Record) and (
            dataclasses.is_dataclass(kind) or is_typeddict(kind)
        )
        if node.rechecked or (takes_config and self._passes_config):
            return True
        if id(node) in seen or node.makes_instance:
            return False
        seen.add(id(node))
        return any(self._has_open_part(part, seen) for part in node.parts())

    def _prepared(self, node: Node, value: Any, tried: Tried) -> Any:
        if id(node) not in self._open:
            return node.convert(value, tried)
        if node.rechecked:
            return node.unvalidated(value, tried, self._prepared)
        if isinstance(node, Constrained):
            return node.verify(self._prepared(node.base, value, tried))
        if node.alternatives():
            return self._option(node, value, tried)
        if type(value) is dict:
            return {key: self._part(node, key, item, tried) for key, item in value.items()}
        if type(value) in (list, tuple):
            return type(value)(self._part(node, i, item, tried) for i, item in enumerate(value))
        return value

    def _option(self, node: Node, value: Any, tried: Tried) -> Any:
        options = [option for option in node.alternatives() if option.name != "null"]
        if value is None:
            return None
        if len(options) == 1:
            return self._prepared(options[0], value, tried)
        for option in options:
            with contextlib.suppress(Misfit):
                option.convert(copied(value), tried)
                return self._prepared(option, value, tried)
        return value

    def _part(self, node: Node, key: Any, item: Any, tried: Tried) -> Any:
        part = node.part_at(key)
        try:
            return item if part is None else self._prepared(part, item, tried)
        except Misfit as e:
            if isinstance(node, Record) and isinstance(key, str):
                raise e.in_field(key) from None
            raise (e.in_item(key) if type(key) is int else e.in_map(key)) from None
