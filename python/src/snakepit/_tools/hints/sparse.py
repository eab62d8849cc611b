"""scipy's sparse matrices. Adapters that use them have imported scipy; this module doesn't."""

from __future__ import annotations

from typing import Any, Final

from typing_extensions import override

from snakepit._tools.hints.allowance import Allowance
from snakepit._tools.hints.arrays import numpy
from snakepit._tools.hints.node import Definitions, Leaf, Misfit, Schema, Spent, got, type_name
from snakepit._tools.hints.tensors import array_of
from snakepit._values.libraries import imported

_KEYS: Final = ("shape", "coords", "data")
_DEFINITION: Final = "scipy.SparseMatrix"
_MAX_LENGTH: Final = 2**31 - 1
_MAX_DIMENSIONS: Final = 32
_MAX_OVERHEAD: Final = 128 << 20
_OVERHEAD: Final = Allowance(
    "bytes beside its entries", "send a smaller shape, or let the tool take a coo_array"
)
_CONCRETE: Final = {"spmatrix": "csr_matrix", "sparray": "csr_array"}


def is_sparse_class(kind: type) -> bool:
    """Reports whether a class is one of scipy's sparse matrices or arrays, or their base."""
    name = kind.__name__
    is_of_scipy = getattr(imported("scipy.sparse"), name, None) is kind
    return is_of_scipy and name.endswith(("matrix", "array"))


class Sparse(Leaf):
    """A sparse matrix, made of its shape and its entries, or of a dense array."""

    def __init__(self, hint: Any, kind: type) -> None:
        self.hint = hint
        self.name = type_name(kind)
        self._kind = kind
        self._format, family = _CONCRETE.get(kind.__name__, kind.__name__).split("_")
        self._coo = getattr(imported("scipy.sparse"), f"coo_{family}")
        self._indexes = array_of("int64")
        self._items = array_of(None)

    @override
    def holds(self, value: object) -> bool:
        return isinstance(value, self._kind)

    @override
    def convert(self, value: Any, spent: Spent) -> Any:
        if self.holds(value):
            return value
        try:
            entries = self._entries(value, spent)
            _OVERHEAD.spend(self._overhead(entries), _MAX_OVERHEAD, spent)
            return entries.asformat(self._format)
        except (ValueError, TypeError, OverflowError, IndexError) as e:
            msg = f"Expected `{self.name}`: {str(e)[:200]}"
            raise Misfit(msg) from None

    def _entries(self, value: Any, spent: Spent) -> Any:
        """Makes the format COO, which checks each index and takes no memory for its shape."""
        if type(value) is dict and "$array" not in value:
            return self._from_map(value, spent)
        if not isinstance(value, (list, tuple, dict, numpy().ndarray)):
            raise got(self.name, value)
        dense = self._numbers(value, spent)
        self._shape(dense.shape, spent)  # an empty array may have any length
        return self._coo(dense)

    def _from_map(self, value: dict[Any, Any], spent: Spent) -> Any:
        if value.keys() != set(_KEYS):
            raise ValueError("its keys must be shape, coords and data")
        parts = []
        for key, read in zip(_KEYS, (self._shape, self._coords, self._numbers), strict=True):
            try:
                parts.append(read(_or_empty(value[key]), spent))
            except Misfit as e:
                raise e.in_field(key) from None
        shape, coords, data = parts
        if not coords.size:
            coords = coords.reshape(len(shape), 0)
        if data.ndim != 1 or coords.shape != (len(shape), len(data)):
            raise ValueError("coords must have a list for each dimension, each as long as data")
        # scipy narrows the indexes to 32 bits before it checks them.
        if (coords < 0).any() or (numpy().array(shape) <= coords.T).any():
            raise Misfit("an index is outside the shape").in_field("coords")
        # scikit-learn refuses indexes of 64 bits.
        return self._coo((data, tuple(coords.astype("i4"))), shape=shape)

    def _shape(self, value: Any, spent: Spent) -> Any:
        lengths = self._indexes.convert(value, spent)
        is_list = lengths.ndim == 1 and 0 < len(lengths) <= _MAX_DIMENSIONS
        if not is_list or lengths.min() < 0 or lengths.max() > _MAX_LENGTH:
            msg = f"Expected a shape with lengths from 0 to {_MAX_LENGTH}"
            raise Misfit(msg)
        return tuple(lengths.tolist())

    def _coords(self, value: Any, spent: Spent) -> Any:
        if type(value) not in (list, tuple) or len(value) > _MAX_DIMENSIONS:
            return self._indexes.convert(value, spent)
        rows = [self._indexes.convert(_or_empty(row), spent) for row in value]
        return self._indexes.convert(rows, spent)

    def _numbers(self, value: Any, spent: Spent) -> Any:
        node = array_of("uint8") if isinstance(value, bytes) else self._items  # Go's []uint8
        array = node.convert(value, spent)
        if array.dtype.kind not in "biufc":
            msg = f"Expected numbers, got an array of {array.dtype.name}"
            raise Misfit(msg)
        dtype = "f4" if array.dtype.name == "float16" else array.dtype.newbyteorder("=")
        return numpy().require(array, dtype, "W")

    def _overhead(self, entries: Any) -> int:
        """Estimates the bytes that the hint's format takes for the shape, whatever was sent."""
        rows, columns = (1, *entries.shape)[-2:]
        if self._format == "dia":
            diagonals = len(numpy().unique(entries.col - entries.row))
            return int(max(diagonals * columns - entries.nnz, 0) * entries.dtype.itemsize)
        costs = {"csr": 4 * rows, "bsr": 4 * (rows + columns), "csc": 4 * columns}
        return int((costs | {"lil": 128 * rows}).get(self._format, 0))

    @override
    def schema(self, defs: Definitions) -> Schema:
        integers = {"type": "array", "items": {"type": "integer"}}
        properties = {
            "shape": integers,
            "coords": {
                "type": "array",
                "items": self._indexes.schema(defs) | {"x-rank": 1},
                "description": "the entries' indexes for each dimension: rows, then columns",
            },
            "data": self._items.schema(defs) | {"x-rank": 1},
        }
        entries = {"type": "object", "properties": properties, "required": list(_KEYS)}
        # All formats share the definition, so a client can send any result to any parameter.
        defs.schemas.setdefault(_DEFINITION, {"title": "SparseMatrix"} | entries)
        return {"$ref": f"#/$defs/{_DEFINITION}", "description": self.name}


def _or_empty(value: Any) -> Any:
    """Go sends a nil slice as None."""
    return [] if value is None else value
