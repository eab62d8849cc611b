"""Splits the result of a batch tool into an item for each call."""

from __future__ import annotations

import io
import itertools
import numbers
from collections import UserString
from collections.abc import Mapping, MappingView, Set
from typing import TYPE_CHECKING, Any

from snakepit import errors
from snakepit._values.libraries import imported

if TYPE_CHECKING:
    from collections.abc import Callable, Sequence

    from snakepit._tools.batchhints import TupleHolds
    from snakepit._tools.toolbox import Tool


def items_of(result: Any, tool: Tool, encoders: Sequence[Callable[[Any], Any]]) -> list[Any]:
    """Gives the items of a result.

    Args:
        result: what the tool has returned.
        tool: the tool.
        encoders: for each call, what encodes its item. An iterator's item is encoded before the
            next one is made, which may reuse its memory.

    Raises:
        InvalidResultError: the result isn't a sequence of results, or hasn't one for each call.
    """
    why = _why_no_sequence(result)
    if not why and isinstance(result, tuple) and _has_columns(result, tool.tuple_holds):
        why = "its items are columns, not the calls' results; return list(zip(*columns))"
    if not why and _is_shuffled_series(result):
        why = (
            "its labels are out of order, so its callers might get each other's items; return "
            "series.sort_index(), or series.tolist() if the order is right"
        )
    if why:
        kind = errors.qualified_name(type(result))
        text = f"{tool.name} gave a {kind} for a batch, where it must give a list: {why}"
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
    text = f"{tool.name} gave {given} results for a batch of {count}"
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


def _is_shuffled_series(result: Any) -> bool:
    """Recognizes a series of pandas whose labels are its places in another order."""
    pd = imported("pandas")
    if pd is None or not isinstance(result, pd.Series):
        return False
    labels, places = list(result.index), list(range(len(result)))
    return result.index.name is None and set(labels) == set(places) and labels != places


def _has_columns(result: tuple[Any, ...], hinted: TupleHolds) -> bool:
    """Tells ``labels, scores`` from ``tuple(results)``.

    Without a hint, columns pass for results only if they are as many as the calls, and so as many
    as each one's items. The results of one tool are alike, and columns mostly aren't.
    """
    if hinted != "unknown":
        return hinted == "columns"
    kinds = {_kind_of_column(item, len(result)) for item in result}
    return len(kinds) > 1 and None not in kinds


def _kind_of_column(column: Any, length: int) -> object:
    """Says what a list or an array of this length holds; None for any other value."""
    is_array = hasattr(column, "dtype") and len(getattr(column, "shape", ())) > 0
    if not (is_array or isinstance(column, list | tuple)) or len(column) != length:
        return None
    if is_array:
        return getattr(column.dtype, "kind", str(column.dtype)), len(column.shape)
    # One caller's numbers may be whole where another's aren't.
    kinds = {numbers.Number if isinstance(v, numbers.Number) else type(v) for v in column}
    kinds.discard(type(None))
    return kinds.pop() if len(kinds) == 1 else None
