"""Gives a dataclass that msgspec has made the attributes that its __init__ would have set.

msgspec leaves out a default that the class has as an attribute. Reading the field works, but
``vars(options)`` and ``options.__dict__`` lack it.
"""

from __future__ import annotations

import collections
import dataclasses
from typing import Any, Final, NamedTuple

from snakepit._tools.hints.node import Node, reachable
from snakepit._tools.hints.records import Record

_LISTS: Final = (list, tuple, set, frozenset, collections.deque)


class _Plan(NamedTuple):
    defaults: dict[str, Any]
    names: list[str]
    """All fields, in their order."""
    holding: list[str]
    """The fields in which there may be further such dataclasses."""


class ClassDefaults:
    """Completes the dataclasses inside the values of one hint."""

    def __init__(self, root: Node) -> None:
        records = [node for node in reachable(root) if isinstance(node, Record)]
        lacking = {id(record) for record in records if _defaults_of(record.kind)}
        self.is_needed = bool(lacking)
        self._plans: dict[type, _Plan] = {}
        for record in records if lacking else ():
            holding = [f.name for f in record.fields if lacking & set(map(id, reachable(f.node)))]
            known = self._plans.get(record.kind)  # a generic class has a node for each use
            self._plans[record.kind] = _Plan(
                _defaults_of(record.kind),
                [f.name for f in record.fields],
                holding + (known.holding if known else []),
            )

    def complete(self, value: Any) -> None:
        """Changes the dataclasses in a value that was just made."""
        left, seen = [value], set()
        while left:
            part = left.pop()
            plan = self._plans.get(type(part))
            if plan is None:
                if isinstance(part, (dict, *_LISTS)):
                    left += part.values() if isinstance(part, dict) else part
                continue
            _set_defaults(part, plan)
            if plan.holding and id(part) not in seen:  # __post_init__ may have made a ring
                seen.add(id(part))
                left += [getattr(part, name, None) for name in plan.holding]


def _set_defaults(record: Any, plan: _Plan) -> None:
    held = getattr(record, "__dict__", None)
    if held is not None and not held.keys() >= plan.defaults.keys():
        whole = plan.defaults | held
        held.clear()
        held.update({name: whole[name] for name in plan.names if name in whole}, **whole)


def _defaults_of(kind: Any) -> dict[str, Any]:
    every = dataclasses.fields(kind) if dataclasses.is_dataclass(kind) else ()
    plain = (f for f in every if f.init and not hasattr(type(f.default), "__set__"))
    return {f.name: f.default for f in plain if getattr(kind, f.name, kind) is f.default}
