"""What a tool returns in the place of a class, a list or a map: rows, objects, frames and queries.

The core hands such a value back, and gets a dict or a list for it. A value of no known kind stays
as it is, so that the core words the error.
"""

from __future__ import annotations

import contextvars
import dataclasses
import enum
import functools
import math
import sys
from collections.abc import Iterator, Mapping
from pathlib import PurePath
from typing import TYPE_CHECKING, Any, Final

from snakepit._tools.hints import Misfit, fields
from snakepit._tools.hints.coreschema import is_pydantics, is_root_model
from snakepit._tools.hints.node import got
from snakepit._tools.hints.scalars import without_numpy
from snakepit._tools.results import masks
from snakepit._values import contents
from snakepit._values.contents import Unfaithful, entries_of, items_of
from snakepit._values.convert import simpler
from snakepit._values.exact import EXACT
from snakepit._values.libraries import MAX_CLASSES

if TYPE_CHECKING:
    from collections.abc import Callable, Collection

_WITHOUT_FIELDS: Final = (*EXACT, bytearray, enum.Enum, PurePath)
_GAPS: Final = ("NAType", "NaTType")
_MAX_KEY: Final = 1 << 64  # str refuses a huge int

drained: Final = contextvars.ContextVar[dict[int, tuple[object, list[Any]]]]("snakepit.drained")
"""The items of the current result's iterators."""


def has_no_fields(value: object) -> bool:
    """Reports whether a value is None, a number, a text or the like, which hides no field."""
    return isinstance(without_numpy(value), _WITHOUT_FIELDS)


def is_gap(value: object) -> bool:
    """Reports whether a value is what pandas puts into a row in place of None."""
    value = without_numpy(value)
    return math.isnan(value) if isinstance(value, float) else type(value).__name__ in _GAPS


def as_fields(keys: Collection[str], reads_objects: bool, value: Any) -> Any:
    """Gives the dict for a value in the place of a class.

    Args:
        keys: each key or attribute that the class reads.
        reads_objects: the class reads the attributes of a plain object by itself.
        value: the value.
    """
    kind: Any = type(value)
    return _reader_for(kind, reads_objects)(value, keys)


@functools.lru_cache(maxsize=MAX_CLASSES)
def _reader_for(kind: Any, reads_objects: bool) -> Callable[[Any, Collection[str]], Any]:
    if is_pydantics(kind):
        return masks.shown_object if reads_objects else masks.shown_fields
    if issubclass(kind, Mapping) or _is_row_with_keys(kind):
        return lambda value, _: as_entries(value)
    is_named = hasattr(kind, "_fields") or hasattr(kind, "n_fields")  # as of torch.topk
    if issubclass(kind, _WITHOUT_FIELDS) or (issubclass(kind, list | tuple | set) and not is_named):
        return _refused
    has_dump = any(callable(getattr(kind, name, None)) for name in ("to_dict", "_asdict"))
    if has_dump and not dataclasses.is_dataclass(kind):
        return _by_dump
    return _as_it_is if reads_objects else _by_attributes


def _as_it_is(value: Any, _keys: Collection[str]) -> Any:
    return value


def _refused(value: Any, _keys: Collection[str]) -> Any:
    raise got("object", value)


def _by_attributes(value: Any, keys: Collection[str]) -> Any:
    found = masks.attributes(value, keys)
    return found if found or not keys else _refused(value, keys)


def _by_dump(value: Any, keys: Collection[str]) -> Any:
    """Reads what to_dict or _asdict gives, and from attributes the fields that it lacks."""
    dump = value._asdict() if hasattr(value, "_asdict") else value.to_dict()
    if not isinstance(dump, Mapping):
        return masks.attributes(value, keys)
    return masks.attributes(value, [key for key in keys if key not in dump]) | dict(dump)


def _is_row_with_keys(kind: type) -> bool:
    """Recognizes a row of sqlite3 and a series of pandas."""
    has_keys = callable(getattr(kind, "keys", None)) and hasattr(kind, "__getitem__")
    return has_keys and kind.__name__ != "DataFrame"


def as_entries(value: Any) -> Any:
    """Gives the dict for a value in the place of a map.

    Raises:
        Misfit: it has no entries, or they can't be read.
    """
    if is_root_model(type(value)):
        return as_entries(value.root)
    if isinstance(value, Mapping):
        return _faithful(entries_of, value)
    if is_pydantics(type(value)):
        return masks.own_dump.get()(value)
    if fields.is_record(type(value)):
        return simpler(value)
    if not _is_row_with_keys(type(value)):
        raise got("object", value)
    return dict(value.items() if hasattr(value, "items") else value)


def as_map(value: Any, *, has_texts: bool, has_lists: bool) -> Any:
    """Does what as_entries does. The options say whether the hint has texts and lists there."""
    is_multi = not has_lists and contents.has_lists(value)
    entries = dict(value.items()) if is_multi else as_entries(value)
    if not has_texts:
        return entries
    made = {_text_of(key): item for key, item in entries.items()}
    if len(made) < len(entries):
        raise Misfit("Expected `str`, got an integer whose text is another key")
    return made


def _text_of(key: Any) -> Any:
    plain = without_numpy(key)
    return str(plain) if type(plain) is int and abs(plain) <= _MAX_KEY else key


def as_items(value: Any) -> Any:
    """Gives the list for a value in the place of a list, a tuple or a set.

    Raises:
        Misfit: it has no items, or they can't be read.
    """
    kind = type(value)
    if is_root_model(kind):
        return as_items(value.root)
    library = kind.__module__.partition(".")[0]
    if kind.__name__ == "DataFrame" and library in ("pandas", "polars"):
        return value.to_dicts() if library == "polars" else _rows_of(value)
    for base in (list, tuple):
        if isinstance(value, base):
            return _faithful(functools.partial(items_of, base=base), value)
    is_text = isinstance(value, (*_WITHOUT_FIELDS, memoryview)) or kind.__name__ == "UserString"
    if is_text or isinstance(value, Mapping) or is_pydantics(kind):
        raise got("array", value)
    return _listed(value)


def _listed(value: Any) -> Any:
    kind = type(value)
    if (
        getattr(getattr(value, "dtype", None), "kind", "") in ("M", "m")
        and kind.__name__ == "ndarray"
    ):
        return value.astype(f"{value.dtype.kind}8[us]").tolist()  # nanoseconds would be ints
    for name in ("tolist", "to_list", "to_pylist"):
        if callable(getattr(kind, name, None)):
            return getattr(value, name)()
    if not (hasattr(kind, "__iter__") or hasattr(kind, "__getitem__")):
        raise got("array", value)
    return listed_once(value) if isinstance(value, Iterator) else list(value)


def listed_once(iterator: Iterator[Any]) -> list[Any]:
    """Drains an iterator, so that each option of a union and each form gets the same items."""
    known = drained.get({})
    if id(iterator) not in known:
        known[id(iterator)] = iterator, list(iterator)  # the entry keeps its id alive
    return known[id(iterator)][1]


def _faithful(read: Callable[[Any], Any], value: Any) -> Any:
    try:
        return read(value)
    except Unfaithful as e:
        msg = f"a {type(value).__name__} can't be sent: {e}"
        raise Misfit(msg) from None


def _rows_of(frame: Any) -> list[dict[Any, Any]]:
    """Gives the rows of a frame of pandas, with their labels.

    Labels become fields, unless they are unnamed integers or repeat a column. If another column has
    their name, they get the suffix ``_label``.
    """
    if not frame.columns.is_unique:
        raise Misfit("Expected `array`, got a data frame that has a column's name twice")
    columns = _labels_of(frame) | {name: column.tolist() for name, column in frame.items()}
    rows = zip(*columns.values(), strict=True) if columns else [()] * len(frame)
    return [dict(zip(columns, row, strict=True)) for row in rows]


def _labels_of(frame: Any) -> dict[Any, list[Any]]:
    """Gives each level of a frame's labels that is more than a count or a copy of a column."""
    names = list(frame.index.names)
    unnamed = frame.index.set_names([None] * len(names))  # pandas takes an int for a name first
    found: dict[Any, list[Any]] = {}
    for i, name in enumerate(names):
        level = unnamed.get_level_values(i)
        if name is None and i == len(names) - 1 and level.dtype.kind in "iu":
            continue
        key = name if name is not None else f"level_{i}" if len(names) > 1 else "index"
        has_column = key in list(frame.columns)
        if has_column and level.equals(sys.modules["pandas"].Index(frame[key])):
            continue
        found[f"{key}_label" if has_column or key in found else key] = level.tolist()
    return found
