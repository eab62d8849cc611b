"""The categories of a pandas column, which travel in the text of its type."""

from __future__ import annotations

import json
from typing import Any, Final

from snakepit._values.exact import Unencodable

PREFIX: Final = "category{"
_BARE: Final = "category"
_OF_JSON: Final = frozenset({str, int, float, bool})
_SENT_AS_TEXT: Final = ("IntervalIndex", "PeriodIndex")


def type_of(name: Any, elements: Any) -> str:
    """Gives the type of a categorical series or index; the bare word if its values say it all.

    An unordered column's unused categories stay behind: they're the values of the rows that a
    filter has kept from the caller.

    Raises:
        Unencodable: the ordered categories can't be written.
    """
    is_ordered = bool(elements.dtype.ordered)
    categories = (
        elements if is_ordered else elements.array.remove_unused_categories()
    ).dtype.categories
    if not is_ordered and categories.is_monotonic_increasing:
        return _BARE
    are_texts = type(categories).__name__ in _SENT_AS_TEXT
    listed = categories.tolist()
    if are_texts or categories.dtype.kind in "mM":
        listed = list(map(str, listed))
    elif not _OF_JSON.issuperset(map(type, listed)):
        if not is_ordered:
            return _BARE
        msg = (
            f"the column {name!r:.64} would lose the order of its categories; make them texts "
            "or numbers, or drop them with astype(object)"
        )
        raise Unencodable(msg)
    dtype = None if are_texts else str(categories.dtype)
    return _BARE + json.dumps({"categories": listed, "dtype": dtype, "ordered": is_ordered})


def column_of(pd: Any, dtype: str, elements: Any) -> Any:
    """Makes the series for a type that begins with PREFIX.

    Raises:
        ValueError: the type is malformed, or an element is none of its categories.
    """
    match json.loads(dtype.removeprefix(_BARE)):
        case {"categories": list(listed), "dtype": str() | None as kind, "ordered": bool(ordered)}:
            categories = _index(pd, listed, kind)
        case _:
            raise ValueError("a column's categories can't be read")
    values = pd.Index(elements, dtype=object)
    codes = categories.astype(object).get_indexer(values)
    if ((codes < 0) & values.notna()).any():
        raise ValueError("a column has a value that is none of its categories")
    return pd.Series(pd.Categorical.from_codes(codes, categories, ordered=ordered))


def _index(pd: Any, listed: list[Any], kind: str | None) -> Any:
    if not _OF_JSON.issuperset(map(type, listed)) or len(set(listed)) < len(listed):
        raise ValueError("a column's categories aren't distinct texts or numbers")
    index = pd.Index(listed)
    if kind is None or not kind.startswith(("int", "uint", "float", "datetime64", "timedelta64")):
        return index
    return pd.Index(listed, dtype=kind)
