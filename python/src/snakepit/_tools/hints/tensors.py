"""torch's tensors. Adapters that use them have imported torch; this module doesn't."""

from __future__ import annotations

import copy
from typing import TYPE_CHECKING, Any, Final

from typing_extensions import override

from snakepit._tools.hints.arrays import NumpyArray, numpy
from snakepit._tools.hints.node import (
    Definitions,
    Leaf,
    Misfit,
    Node,
    Schema,
    Spent,
    got,
    type_name,
)
from snakepit._tools.hints.shapes import sizes_of
from snakepit._values.libraries import imported

if TYPE_CHECKING:
    from collections.abc import Iterable

_WIDER: Final = {"bool": "bool_", "bfloat16": "float32", "complex32": "complex64"}
"""numpy's class for each dtype of torch that numpy lacks or names otherwise, apart from float8."""


def is_tensor(kind: type) -> bool:
    """Reports whether a class is Tensor, or a name for one dtype such as LongTensor."""
    torch = imported("torch")
    if torch is None or numpy() is None:  # torch imports numpy if it's installed
        return False
    return kind is torch.Tensor or isinstance(kind, type(torch.FloatTensor))


def with_dtype(node: Node, metadata: Iterable[Any]) -> Node:
    """Applies ``Annotated[torch.Tensor, torch.bfloat16, tuple[int, int]]``.

    An array of numpy gets only the shape, and other nodes stay.
    """
    sizes = next((found for found in map(sizes_of, metadata) if found is not None), None)
    if isinstance(node, NumpyArray) and sizes is not None:
        node = copy.copy(node)
        node.sizes = sizes
    if not isinstance(node, Tensor):
        return node
    dtypes = [item for item in metadata if isinstance(item, imported("torch").dtype)]
    tensor = Tensor(node.hint, dtypes[-1]) if dtypes else node
    tensor.array.sizes = node.array.sizes if sizes is None else sizes
    return tensor


class Tensor(Leaf):
    """A tensor on the CPU, made of an array or of nested lists."""

    def __init__(self, hint: Any, dtype: Any = None) -> None:
        self.hint = hint
        self.name = type_name(hint)
        self._torch = imported("torch")
        self._dtype = dtype if hint is self._torch.Tensor else hint.dtype
        self.array = array_of(None if self._dtype is None else _numpy_name(self._dtype))

    @override
    def holds(self, value: object) -> bool:
        return isinstance(value, self._torch.Tensor) and self._dtype in (None, value.dtype)

    @override
    def convert(self, value: Any, spent: Spent) -> Any:
        if self.holds(value):
            return value
        array = self._to_array(value, spent)
        if array.dtype.kind not in "biufc":
            msg = f"Expected `{self.name}`, got an array of {array.dtype.name}"
            raise Misfit(msg)
        # torch has no read-only tensors, and a write to shared memory would crash the worker.
        array = numpy().require(array, array.dtype.newbyteorder("="), "CAW")
        try:
            made = self._torch.from_numpy(array)
        except (TypeError, RuntimeError):
            msg = f"torch has no tensor of {array.dtype.name} with the shape {array.shape}"
            raise Misfit(msg) from None
        if self._dtype is not None:
            return self._narrowed(made, self._dtype)
        if made.is_floating_point() and not _has_dtype(value):  # as torch.tensor reads a list
            return self._narrowed(made, self._torch.get_default_dtype())
        return made

    def _to_array(self, value: Any, spent: Spent) -> Any:
        if isinstance(value, numpy().generic):
            value = numpy().asarray(value)
        # Go sends a []uint8 as bytes. Bytes alone are more likely a file than a row.
        if type(value) is list and isinstance(first_item(value), bytes):
            value = array_of("uint8").convert(value, spent)
        try:
            return self.array.convert(value, spent)
        except Misfit as e:
            if e.what.startswith(f"Expected `{self.array.name}`, got"):
                raise got(self.name, value) from None
            e.what = e.what.replace(self.array.name, self.name)
            raise

    def _narrowed(self, tensor: Any, dtype: Any) -> Any:
        """Rounds to a dtype, and refuses a finite number that would become infinite."""
        if tensor.dtype == dtype:
            return tensor
        if ((tensor.abs() > self._torch.finfo(dtype).max) & tensor.isfinite()).any():
            msg = f"Expected `{dtype}`, got a number that it doesn't hold"
            raise Misfit(msg)
        return tensor.to(dtype)

    @override
    def schema(self, defs: Definitions) -> Schema:
        of = "" if self._dtype is None else f" of {self._dtype}".replace("torch.", "")
        return self.array.schema(defs) | {"description": self.name + of}


def array_of(scalar: str | None) -> NumpyArray:
    """Makes the node of an array whose items have this class of numpy, or any class."""
    np = numpy()
    return NumpyArray(np.ndarray, np.ndarray, None if scalar is None else getattr(np, scalar))


def first_item(value: Any) -> Any:
    """Gives the first item of nested lists."""
    while type(value) in (list, tuple) and value:
        value = value[0]
    return value


def _has_dtype(value: Any) -> bool:
    """Tells arrays, and lists of them, from plain numbers."""
    return type(first_item(value)) not in (int, float, str, list, tuple)


def _numpy_name(dtype: Any) -> str:
    name = str(dtype).removeprefix("torch.")
    return "float32" if name.startswith("float8") else _WIDER.get(name, name)
