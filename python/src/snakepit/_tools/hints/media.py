"""Finds the node for a tensor, an image, a sparse matrix or a file in memory."""

from __future__ import annotations

import io
from typing import TYPE_CHECKING, Any

from typing_extensions import override

from snakepit._tools.hints import images, sparse, tensors
from snakepit._tools.hints.node import Leaf, Node
from snakepit._tools.hints.scalars import KINDS, Scalar

if TYPE_CHECKING:
    from snakepit._tools.hints.node import Definitions, Schema, Spent


def node_of(hint: Any, kind: type) -> Node | None:
    """Gives None for any other class."""
    if kind is io.BytesIO:
        return MemoryFile()
    if tensors.is_tensor(kind):
        return tensors.Tensor(kind)
    if images.is_image(kind):
        return images.Image(kind)
    return sparse.Sparse(hint, kind) if sparse.is_sparse_class(kind) else None


class MemoryFile(Leaf):
    """A BytesIO, which travels as its bytes."""

    hint = io.BytesIO
    name = "io.BytesIO"

    def __init__(self) -> None:
        self._bytes = Scalar(bytes, KINDS[bytes])

    @override
    def holds(self, value: object) -> bool:
        return isinstance(value, io.BytesIO)

    @override
    def convert(self, value: Any, spent: Spent) -> Any:
        return value if self.holds(value) else io.BytesIO(self._bytes.convert(value, spent))

    @override
    def schema(self, defs: Definitions) -> Schema:
        return self._bytes.schema(defs)
