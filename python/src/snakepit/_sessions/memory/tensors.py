"""Pickles a large tensor of torch without a copy. Its own pickle has one, made by torch.save."""

from __future__ import annotations

import ctypes
import pickle
import sys
from operator import methodcaller
from typing import TYPE_CHECKING, Any

from snakepit._sessions.memory.layout import MIN_PART
from snakepit._sessions.pickling.deferred import Call

if TYPE_CHECKING:
    from collections.abc import Callable


def reducer_of(kind: Any) -> Callable[[Any], Any] | None:
    """Gives None for any class but Tensor itself. A Parameter's pickle has such a tensor."""
    return _reduce if kind is getattr(sys.modules.get("torch"), "Tensor", None) else None


def _reduce(tensor: Any) -> Any:
    """Names only torch's public functions, so that each SDK loads the pickle."""
    torch = sys.modules["torch"]
    if not _is_plain(tensor, torch) or tensor.untyped_storage().nbytes() < MIN_PART:
        return tensor.__reduce_ex__(5)
    storage = tensor.untyped_storage()
    # tensor.numpy() would keep the tensor from ever being resized.
    data: Any = (ctypes.c_char * storage.nbytes()).from_address(storage.data_ptr())
    data.owner = storage
    copy = methodcaller("from_buffer", pickle.PickleBuffer(data), dtype=torch.uint8)
    place = tensor.storage_offset(), tuple(tensor.size()), tensor.stride()
    empty = Call(methodcaller("empty", 0, dtype=tensor.dtype, device="cpu"), torch)
    return methodcaller("set_", Call(copy, torch.UntypedStorage), *place), (empty,)


def _is_plain(tensor: Any, torch: Any) -> bool:
    """Tells a tensor that is no more than its bytes, their type and their strides."""
    if tensor.device.type != "cpu" or tensor.layout != torch.strided or tensor.is_nested:
        return False
    has_more = tensor.requires_grad or tensor.is_quantized or tensor.is_conj() or tensor.is_neg()
    has_names = any(getattr(tensor, "names", ()))
    return not (has_more or has_names or vars(tensor)) and bool(tensor.data_ptr())
