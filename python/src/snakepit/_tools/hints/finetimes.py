"""Cuts the digits of a time's text beyond microseconds, as Python and pydantic do.

msgspec rounds them, which moves 23:59:59.9999999 into the next day.
"""

from __future__ import annotations

import datetime as dt
import re
from typing import Any, Final

from snakepit._tools.hints.node import Node, reachable
from snakepit._tools.hints.scalars import Anything

_ROUNDS_UP: Final = re.compile(rb":\d\d\.\d{6}[5-9]")
_FINE: Final = re.compile(r"(:\d\d\.\d{6})\d+")


def has_times(node: Node) -> bool:
    """Reports whether a hint has a time at any depth."""
    return any(map(_is_time, reachable(node, through_validators=True)))


def may_be_in(payload: bytes | memoryview) -> bool:
    """Reports whether encoded values have a text that msgspec would round up."""
    return _ROUNDS_UP.search(payload) is not None


def cut(root: Node, value: Any) -> Any:
    """Cuts each text that can only become a time. Lists and maps are changed in place."""
    whole = [value]
    left: list[tuple[list[Node], Any, Any]] = [([root], whole, 0)]
    while left:
        nodes, holder, key = left.pop()
        options, item = _options_of(nodes), holder[key]
        if any(isinstance(option, Anything) for option in options):
            continue
        if type(item) is str and _takes_as_time(options, item):
            holder[key] = _FINE.sub(r"\1", item)
        elif options and type(item) in (dict, list):
            for inner in item if type(item) is dict else range(len(item)):
                parts = (o.part_at(inner) for o in options if not o.reads_text_at(inner))
                left.append(([part for part in parts if part is not None], item, inner))
    return whole[0]


def _takes_as_time(options: list[Node], text: str) -> bool:
    return any(map(_is_time, options)) and not any(o.holds(text) for o in options)


def _options_of(nodes: list[Node]) -> list[Node]:
    """Gives the hints and their alternatives, but none whose own code reads the value as sent."""
    found: dict[int, Node] = {}
    left = list(nodes)
    while left:
        node = left.pop()
        if id(node) not in found and not node.reads_text:
            found[id(node)] = node
            left += node.alternatives()
    return list(found.values())


def _is_time(node: Node) -> bool:
    return node.hint is dt.datetime or node.hint is dt.time
