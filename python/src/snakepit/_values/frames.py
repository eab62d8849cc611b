"""Data frames and series of pandas and polars, as tables and as plain maps."""

from __future__ import annotations

import ast
import contextlib
import datetime as dt
import importlib
from typing import TYPE_CHECKING, Any, Final, NamedTuple

from msgspec.msgpack import Ext

from snakepit._values import categories, codes
from snakepit._values.convert import POLARS_NUMBERS, polars_elements
from snakepit._values.libraries import imported

if TYPE_CHECKING:
    from collections.abc import Callable

PANDAS: Final = "pandas"
SERIES: Final = "pandas.Series"
POLARS: Final = "polars"


class Column(NamedTuple):
    """A column of a frame, or of its row labels."""

    name: Any
    type: str
    """Its dtype, as its library names it."""
    elements: Any
    """The column itself, as its library has it."""


class Frame(NamedTuple):
    """A data frame or a series, whichever library it comes from."""

    kind: str
    labels: list[Column]
    """The labels of the rows; empty for 0, 1, 2, …"""
    columns: list[Column]

    def table(self) -> list[Any]:
        """Gives what the table extension holds, with each column as compact as it gets.

        Raises:
            Unencodable: a column would lose its categories.
        """
        return [self.kind, *([*map(self._packed, part)] for part in (self.labels, self.columns))]

    def _packed(self, c: Column) -> list[Any]:
        if self.kind == POLARS:
            return [c.name, c.type, polars_elements(c.elements)]
        dtype = categories.type_of(c.name, c.elements) if c.type == "category" else c.type
        return [c.name, dtype, _packed_pandas(c.elements)]

    def plain(self) -> Any:
        """Gives maps and lists for a reader that doesn't know tables.

        A frame is a map of its columns, each a map from the row's label. Where a label is there
        twice that would lose rows, so the labels get lists of their own.
        """
        if self.kind == POLARS:
            return {c.name: polars_elements(c.elements) for c in self.columns}
        names = [c.name for c in self.columns]
        columns = [_listed(c.elements) for c in self.columns]
        labels = self._row_labels(len(columns[0]) if columns else 0)
        unique = len(set(labels)) == len(labels)
        if self.kind == SERIES:
            if unique:
                return dict(zip(labels, columns[0], strict=True))
            return {"name": names[0], "index": labels, "data": columns[0]}
        if unique and len(set(names)) == len(names):
            labelled = [dict(zip(labels, c, strict=True)) for c in columns]
            return dict(zip(names, labelled, strict=True))
        rows = [list(row) for row in zip(*columns, strict=True)]
        return {"columns": names, "index": labels, "data": rows}

    def _row_labels(self, rows: int) -> list[Any]:
        levels = [_listed(c.elements) for c in self.labels]
        if not levels:
            return list(range(rows))
        return levels[0] if len(levels) == 1 else list(zip(*levels, strict=True))


def frame_of(value: Any) -> Frame | None:
    """Reads a data frame or a series of pandas, or a data frame of polars; None for others."""
    if _is(value, "pandas", "DataFrame"):
        return _from_pandas(value)
    if _is(value, "pandas", "Series"):
        column = Column(value.name, str(value.dtype), value)
        return Frame(SERIES, _index_of(value.index), [column])
    if _is(value, "polars", "DataFrame"):
        columns = [Column(s.name, str(s.dtype), s) for s in value.get_columns()]
        return Frame(POLARS, [], columns)
    return None


def _is(value: object, module: str, name: str) -> bool:
    """Tells whether a value is of a class, without importing its module."""
    kind = getattr(imported(module), name, None)
    return isinstance(kind, type) and isinstance(value, kind)


def _from_pandas(value: Any) -> Frame:
    # By position, since several columns may have one name.
    series = [value.iloc[:, i] for i in range(value.shape[1])]
    columns = [Column(n, str(s.dtype), s) for n, s in zip(value.columns, series, strict=True)]
    return Frame(PANDAS, _index_of(value.index), columns)


def _index_of(index: Any) -> list[Column]:
    if _is(index, "pandas", "RangeIndex") and (index.start, index.step, index.name) == (0, 1, None):
        return []
    levels = [index.get_level_values(i) for i in range(index.nlevels)]
    return [Column(level.name, str(level.dtype), level) for level in levels]


def _packed_pandas(elements: Any) -> Any:
    dtype = elements.dtype
    if _has_named_zone(dtype):
        return getattr(elements, "dt", elements).tz_convert(None).to_numpy()
    if _numpy_kind(dtype) in set("biufcmM"):
        return elements.to_numpy()
    return _listed(elements)


def _numpy_kind(dtype: Any) -> str:
    """Gives the letter of a numpy dtype's kind; empty for pandas' own dtypes."""
    return str(dtype.str)[1:2] if type(dtype).__module__.startswith("numpy") else ""


def _has_named_zone(dtype: Any) -> bool:
    """Tells whether a column is of times in UTC or in a zone that Go finds by its name."""
    zone = getattr(dtype, "tz", None)
    return zone is dt.UTC or isinstance(getattr(zone, "key", None), str)


def _listed(elements: Any) -> list[Any]:
    """Lists a column, with None for what is missing. In a column of floats that is NaN."""
    values: list[Any] = elements.tolist()
    if _numpy_kind(elements.dtype) in set("biufc"):
        return values
    missing: list[bool] = elements.isna().tolist()
    return [None if gone else v for v, gone in zip(values, missing, strict=True)]


# Reading.


def read(kind: object, index: list[Any], columns: list[Any]) -> Any:
    """Makes the frame or series that a table names; None where its library isn't installed."""
    make = _MAKERS.get(str(kind))
    if make is None:
        raise ValueError("a table of an unknown kind")
    for name, dtype, _ in (*index, *columns):
        if not isinstance(dtype, str) or (
            len(dtype) > codes.MAX_DTYPE and not dtype.startswith(categories.PREFIX)
        ):
            msg = f"the column {name!r:.64} has no type"
            raise ValueError(msg)
    try:
        library = importlib.import_module(str(kind).partition(".")[0])
    except ImportError:
        return None
    return make(library, index, columns)


def _to_pandas(pd: Any, index: list[Any], columns: list[Any]) -> Any:
    series = {i: _pandas_column(pd, c) for i, c in enumerate(columns)}
    frame = pd.DataFrame(series)
    frame.columns = _names(pd, [c[0] for c in columns])
    return _with_index(pd, frame, index)


def _to_series(pd: Any, index: list[Any], columns: list[Any]) -> Any:
    (column,) = columns
    series = _pandas_column(pd, column)
    series.name = column[0]
    return _with_index(pd, series, index)


def _names(pd: Any, names: list[Any]) -> Any:
    if names and all(isinstance(n, tuple) for n in names):
        return pd.MultiIndex.from_tuples(names)
    return pd.Index(names)


def _with_index(pd: Any, made: Any, index: list[Any]) -> Any:
    levels = [pd.Index(_pandas_column(pd, c), name=c[0]) for c in index]
    if levels:
        made.index = levels[0] if len(levels) == 1 else pd.MultiIndex.from_arrays(levels)
    return made


def _pandas_column(pd: Any, column: list[Any]) -> Any:
    _, dtype, elements = column
    if dtype.startswith("datetime64[") and ", " in dtype and getattr(elements, "dtype", None):
        zone = dtype[:-1].split(", ", 1)[1]
        return pd.Series(elements).dt.tz_localize("UTC").dt.tz_convert(zone)
    if dtype.startswith(categories.PREFIX):
        return categories.column_of(pd, dtype, elements)
    try:
        return pd.Series(elements, dtype=dtype)
    except (TypeError, ValueError):  # a type of another version, or of a package that isn't here
        return pd.Series(elements)


def _to_polars(pl: Any, _: list[Any], columns: list[Any]) -> Any:
    return pl.DataFrame([_polars_column(pl, c) for c in columns])


def _polars_column(pl: Any, column: list[Any]) -> Any:
    name, dtype, elements = column
    if isinstance(elements, Ext):
        msg = f"the column {name!r:.64} is a numpy array, and numpy isn't installed here"
        raise ValueError(msg)  # noqa: TRY004  it's data, not a type of ours
    if dtype.startswith(_ENUM):
        with contextlib.suppress(Exception):  # Go may have added a value, which stays a text
            listed = ast.literal_eval(dtype.removeprefix(_ENUM).removesuffix(")"))
            return pl.Series(name, elements, dtype=pl.Enum(listed))
    known = getattr(pl, dtype, None) if dtype in _POLARS_TYPES else None
    return pl.Series(name, elements, dtype=known)


_ENUM: Final = "Enum(categories="

# The types that have no parameters. polars finds the others from the elements.
_POLARS_TYPES: Final = frozenset({*POLARS_NUMBERS, "Boolean", "String", "Binary", "Date", "Time"})

_MAKERS: Final[dict[str, Callable[[Any, list[Any], list[Any]], Any]]] = {
    PANDAS: _to_pandas,
    SERIES: _to_series,
    POLARS: _to_polars,
}
