"""Splits the result of a batch tool into an item for each call."""

from __future__ import annotations

import io
import itertools
from collections import UserString
from collections.abc import Mapping, MappingView, Set
from typing import TYPE_CHECKING, Any

from snakepit import errors

if TYPE_CHECKING:
    from collections.abc import Callable, Sequence


def items_of(result: Any, tool: str, encoders: Sequence[Callable[[Any], Any]]) -> list[Any]:
    """Gives the items of a result.

    Args:
        result: what the tool has returned.
        tool: its name, for errors.
        encoders: for each call, what encodes its item. An iterator's item is encoded before the
            next one is made, which may reuse its memory.

    Raises:
        InvalidResultError: the result isn't a sequence of results, or hasn't one for each call.
    """
    why = _why_no_sequence(result)
    if why:
        kind = errors.qualified_name(type(result))
        text = f"{tool} gave a {kind} for a batch, where it must give a list: {why}"
        raise errors.InvalidResultError(text, hint="return a list with one item for each call")
    count, iterator = len(encoders), iter(result)
    if type(result) in (list, tuple) or hasattr(result, "ndim"):  # these have all items at once
        items = list(itertools.islice(iterator, count))
    else:
        items = [encode(item) for encode, item in zip(encoders, iterator, strict=False)]
    items += itertools.islice(iterator, 1)  # no more, since an iterator may have no end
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
    loop_from = getattr(getattr(kind, "__iter__", None), "__qualname__", "")
    if hasattr(kind, "_fields") or hasattr(kind, "n_fields") or loop_from == "BaseModel.__iter__":
        return "the items of a record are its fields"
    if dimensions == 0 or not (hasattr(kind, "__iter__") or hasattr(kind, "__getitem__")):
        return "it has no items"
    return ""
