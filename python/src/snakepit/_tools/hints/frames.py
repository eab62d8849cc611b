"""Data frames and series of pandas and polars, made of the shapes that callers have.

Adapters that use them have imported the library; this module doesn't.
"""

from __future__ import annotations

import array
import re
from typing import TYPE_CHECKING, Any, Final, get_origin

import msgspec
from typing_extensions import override

from snakepit._tools.hints.node import Definitions, Leaf, Misfit, Schema, Spent, got
from snakepit._tools.hints.scalars import NON_FINITE
from snakepit._values.libraries import imported

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable

_SHAPES: Final = (
    'columns ({"a": [1, 2]}), columns with labels ({"a": {"0": 1, "1": 2}}), rows ([{"a": 1}]), '
    'or {"columns": […], "index": […], "data": [[…]]}'
)


class Table(msgspec.Struct):
    """A frame's content."""

    columns: list[Any]
    data: list[Any]
    """A list or an array for each column."""
    index: list[Any] | None = None


def library(kind: Any) -> Any:
    """Finds the library whose frame or series a class is; None for other classes."""
    for name in ("pandas", "polars"):
        found = imported(name)
        if found is not None and issubclass(kind, (found.DataFrame, found.Series)):
            return found
    return None


class Frame(Leaf):
    """A data frame or a series."""

    def __init__(self, hint: Any) -> None:
        self.hint = hint
        self.kind: Any = get_origin(hint) or hint
        self._library = library(self.kind)
        self.name = f"{self._library.__name__}.{self.kind.__name__}"
        self._is_frame = issubclass(self.kind, self._library.DataFrame)
        self._is_pandas = self._library.__name__ == "pandas"

    @override
    def convert(self, value: Any, spent: Spent) -> Any:
        if isinstance(value, self.kind):
            return value
        read = read_frame if self._is_frame else read_series
        try:
            converted = self._converted(value)
            return converted if converted is not None else self._make(read(value))
        except Misfit:
            raise
        except Exception as e:  # noqa: BLE001  the libraries have errors of their own
            msg = f"Expected `{self.name}`: {str(e).partition(chr(10))[0][:200]}"
            raise Misfit(msg) from None

    def _converted(self, value: Any) -> Any:
        """Converts arrays, Arrow tables and the other library's frames; gives None for the rest."""
        if not self._is_frame:
            array = type(value).__module__.startswith("numpy")
            return self.kind(value) if array else None
        if self._is_pandas and hasattr(value, "to_pandas"):
            return value.to_pandas()
        pandas = imported("pandas")
        if pandas is not None and isinstance(value, pandas.DataFrame):
            return self._library.from_pandas(value)
        if type(value).__module__.startswith("pyarrow"):
            return self._library.from_arrow(value)
        return self.kind(value) if type(value).__module__.startswith("numpy") else None

    def _make(self, table: Table) -> Any:
        data = [_numbers(column) for column in table.data]
        if self._is_pandas:
            data = [_exact(column, self._library) for column in data]
        if not self._is_frame:
            if self._is_pandas:
                return self.kind(data[0], index=table.index)
            return self.kind(self._polars_column("", data[0]))
        if len(set(map(len, data))) > 1:
            raise ValueError("the columns have different lengths")
        if not self._is_pandas:
            if len(set(table.columns)) < len(table.columns):
                raise ValueError("two columns have one name")
            columns = zip(map(str, table.columns), data, strict=True)
            return self.kind({name: self._polars_column(name, cells) for name, cells in columns})
        made = self.kind(dict(enumerate(data)), index=table.index)
        made.columns = table.columns if table.columns else made.columns
        return made

    def _polars_column(self, name: str, cells: Any) -> Any:
        """Makes a column. polars would put null in the place of a cell that it can't convert.

        A column of texts and numbers becomes text.
        """
        made = self._library.Series(name, cells, strict=False)
        may_differ = made.dtype.is_nested() or made.null_count()
        if may_differ and isinstance(cells, list | tuple) and not _is_kept(cells, made.to_list()):
            where = f"the column {name!r}" if name else "it"
            msg = f"{where} has values that don't fit one type"
            raise ValueError(msg)
        return made

    @override
    def holds(self, value: object) -> bool:
        return isinstance(value, self.kind)

    @override
    def schema(self, defs: Definitions) -> Schema:
        if defs.output:
            return {"type": "object" if self._is_frame else ["object", "array"], "title": self.name}
        shapes = _SHAPES if self._is_frame else 'values ([1, 2]), or labels ({"a": 1})'
        return {"type": ["object", "array"], "description": f"{self.name}: {shapes}"}


def _exact(column: Any, pd: Any) -> Any:
    """Gives big integers beside None a nullable dtype, if one holds them. pandas makes floats."""
    if not isinstance(column, list | tuple) or set(map(type, column)) != {int, type(None)}:
        return column
    numbers: list[int] = [cell for cell in column if cell is not None]
    most = max(map(abs, numbers))
    if not 2**53 < most < (2**63 if min(numbers) < 0 else 2**64):
        return column
    dtype = "int64" if most < 2**63 else "uint64"
    exact = pd.Series([cell or 0 for cell in column], dtype=dtype).to_numpy(copy=True)
    return pd.arrays.IntegerArray(exact, pd.isna(list(column)))


def _is_kept(given: Any, kept: Any) -> bool:
    """Reports whether a cell has kept its shape and all of its values."""
    if type(given) is dict:
        return type(kept) is dict and all(_is_kept(v, kept.get(k)) for k, v in given.items())
    if type(given) in (list, tuple):
        return type(kept) is list and len(kept) == len(given) and all(map(_is_kept, given, kept))
    if type(given) in (bool, int, float, str):
        return kept is not None and type(kept) not in (dict, list)
    return True


def read_series(value: Any) -> Table:
    """Reads a series: a list, or a map from labels to values."""
    if isinstance(value, dict):
        return Table([], [list(value.values())], _labels(value))
    if isinstance(value, list | tuple):
        return Table([], [list(value)])
    raise got("array", value)


def read_frame(value: Any) -> Table:
    """Reads a frame in any of the shapes of _SHAPES."""
    if isinstance(value, list | tuple):
        return _of_rows(list(value))
    if not isinstance(value, dict):
        raise got("object", value)
    if _is_split(value):
        return _of_split(value)
    if value and all(isinstance(v, dict) for v in value.values()):
        return _of_labelled(value)
    for name, column in value.items():
        if not _is_column(column):
            raise got("array", column).in_map(name)
    return Table(list(value), list(value.values()))


def _is_column(value: Any) -> bool:
    return isinstance(value, list | tuple | array.array) or getattr(value, "ndim", 0) == 1


def _is_split(value: dict[Any, Any]) -> bool:
    if not {"columns", "data"} <= value.keys() <= {"columns", "index", "data"}:
        return False
    columns, data = _plain(value["columns"]), _plain(value["data"])
    rows = isinstance(columns, list) and isinstance(data, list)
    return rows and all(isinstance(r, list | tuple) and len(r) == len(columns) for r in data)


def _plain(value: Any) -> Any:
    """Gives the list of an array, and anything else as it is."""
    return value.tolist() if hasattr(value, "tolist") else value


def _of_split(value: dict[str, Any]) -> Table:
    columns = [tuple(c) if isinstance(c, list) else c for c in _plain(value["columns"])]
    index, data = _plain(value.get("index")), _plain(value["data"])
    if index is not None:
        index = [tuple(label) if isinstance(label, list) else label for label in index]
        if len(index) != len(data):
            raise Misfit("Expected an index as long as the data").in_field("index")
    return Table(columns, [[row[i] for row in data] for i in range(len(columns))], index)


def _of_rows(rows: list[Any]) -> Table:
    for i, row in enumerate(rows):
        if not isinstance(row, dict):
            raise got("object", row).in_item(i)
    names = dict.fromkeys(name for row in rows for name in row)
    _check_size(len(names), len(rows), sum(map(len, rows)))
    return Table(list(names), [[row.get(name) for row in rows] for name in names])


def _of_labelled(value: dict[Any, dict[Any, Any]]) -> Table:
    labels = dict.fromkeys(label for column in value.values() for label in column)
    _check_size(len(value), len(labels), sum(map(len, value.values())))
    data = [[column.get(label) for label in labels] for column in value.values()]
    # Columns without names are numbered from 0, which is text in JSON.
    numbered = list(value) == [str(i) for i in range(len(value))]
    columns = list(range(len(value))) if numbered else list(value)
    return Table(columns, data, _labels(labels))


def _check_size(columns: int, rows: int, given: int) -> None:
    """Bounds the cells that nobody has given, of which a few names can make very many."""
    if columns * rows > 64 * given + (1 << 20):
        raise Misfit("Expected rows with the same columns: nearly all cells are empty")


_INT: Final = r"0|-?[1-9]\d{0,17}"


def _labels(labels: Iterable[Any]) -> list[Any]:
    """Gives the labels, as ints if all of them are the texts of ints, as in JSON."""
    found = list(labels)
    if all(type(label) is str and re.fullmatch(_INT, label) for label in found):
        return [int(label) for label in found]
    return found


def _numbers(column: Any) -> Any:
    """Replaces the texts that JSON has for NaN and the infinities, if all others are numbers."""
    if not isinstance(column, list | tuple):
        return column
    kinds = set(map(type, column))
    if str not in kinds or not kinds <= {str, int, float, type(None)}:
        return column
    if any(type(v) is str and v not in NON_FINITE for v in column):
        return column
    replace: Callable[[Any, Any], Any] = NON_FINITE.get
    return [replace(v, v) if type(v) is str else v for v in column]
