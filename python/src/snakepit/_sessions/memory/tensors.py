"""Pickles tensors of torch without a copy, and a storage that several share once.

Their own pickles have a copy for each, made by torch.save.
"""

from __future__ import annotations

import ctypes
import pickle
import sys
from functools import partial
from operator import methodcaller
from typing import TYPE_CHECKING, Any

from snakepit._sessions.pickling.deferred import Call

if TYPE_CHECKING:
    from collections.abc import Callable


def reducer_of(kind: Any) -> Callable[[Any], Any] | None:
    """Gives a reducer for one pickle, and only for Tensor itself. A Parameter's has a tensor."""
    is_tensor = kind is getattr(sys.modules.get("torch"), "Tensor", None)
    return partial(_reduce, {}) if is_tensor else None


def _reduce(storages: dict[tuple[int, int], Call], tensor: Any) -> Any:
    """Names only torch's public functions, so that each SDK loads the pickle."""
    torch = sys.modules["torch"]
    if not _is_plain(tensor, torch):
        return tensor.__reduce_ex__(5)
    storage = tensor.untyped_storage()
    address, size = key = storage.data_ptr(), storage.nbytes()
    if key not in storages:
        # tensor.numpy() would keep the tensor from ever being resized.
        data: Any = (ctypes.c_char * size).from_address(address)
        data.owner = storage
        copy = methodcaller("from_buffer", pickle.PickleBuffer(data), dtype=torch.uint8)
        storages[key] = Call(copy, torch.UntypedStorage)
    place = tensor.storage_offset(), tuple(tensor.size()), tensor.stride()
    empty = Call(methodcaller("empty", 0, dtype=tensor.dtype, device="cpu"), torch)
    return methodcaller("set_", storages[key], *place), (empty,)


def _is_plain(tensor: Any, torch: Any) -> bool:
    """Tells a tensor that is no more than its bytes, their type and their strides."""
    if tensor.device.type != "cpu" or tensor.layout != torch.strided or tensor.is_nested:
        return False
    has_more = tensor.requires_grad or tensor.is_quantized or tensor.is_conj() or tensor.is_neg()
    has_names = any(getattr(tensor, "names", ()))
    return not (has_more or has_names or vars(tensor)) and bool(tensor.data_ptr())
