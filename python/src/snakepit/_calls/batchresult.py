"""Splits the result of a batch tool into an item for each call."""

from __future__ import annotations

import io
import itertools
from collections import UserString
from collections.abc import Mapping, MappingView, Set
from typing import Any

from snakepit import errors


def items_of(result: Any, tool: str, count: int) -> list[Any]:
    """Gives the items of a result.

    Raises:
        InvalidResultError: the result isn't a sequence of results, or hasn't one for each call.
    """
    why = _why_no_sequence(result)
    if why:
        kind = errors.qualified_name(type(result))
        text = f"{tool} gave a {kind} for a batch, where it must give a list: {why}"
        raise errors.InvalidResultError(text, hint="return a list with one item for each call")
    items = list(itertools.islice(result, count + 1))  # an iterator may have no end
    if len(items) == count:
        return items
    given: int | str = len(items)
    if len(items) > count:
        given = len(result) if hasattr(result, "__len__") else f"more than {count}"
    text = f"{tool} gave {given} results for a batch of {count}"
    raise errors.InvalidResultError(text)


def _why_no_sequence(result: object) -> str:
    """Says why a loop over a value doesn't give results in the order of the calls, if so."""
    kind = type(result)
    dimensions = getattr(result, "ndim", None)
    if isinstance(result, str | UserString | bytes | bytearray | io.IOBase):
        return "its items are pieces of one text or of bytes"
    if hasattr(kind, "columns"):
        return "the items of a table are its columns"
    if isinstance(result, Mapping) or (hasattr(kind, "keys") and dimensions != 1):  # 1: a Series
        return "the items of a mapping are its keys"
    if isinstance(result, Set) and not isinstance(result, MappingView):
        return "a set has no order"
    if any(hasattr(kind, name) for name in ("_fields", "n_fields", "__fields_set__")):
        return "the items of a record are its fields"
    if dimensions == 0 or not (hasattr(kind, "__iter__") or hasattr(kind, "__getitem__")):
        return "it has no items"
    return ""
