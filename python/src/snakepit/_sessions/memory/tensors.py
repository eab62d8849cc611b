"""Pickles tensors of torch without a copy, with their gradients, and a shared storage once.

Their own pickles have a copy for each, made by torch.save, and no gradient. These name only torch's
public functions, so that each SDK loads them.
"""

from __future__ import annotations

import ctypes
import pickle
import sys
from functools import partial
from operator import itemgetter, methodcaller
from typing import TYPE_CHECKING, Any

from snakepit._sessions.pickling.deferred import Call

if TYPE_CHECKING:
    from collections.abc import Callable


def reducer_of(kind: Any) -> Callable[[Any], Any] | None:
    """Gives a reducer for one pickle; None for any class but Tensor and Parameter themselves."""
    if kind is getattr(sys.modules.get("torch"), "Tensor", None):
        return partial(_with_gradient, partial(_reduce, {}))
    if kind is getattr(sys.modules.get("torch.nn"), "Parameter", None):
        return partial(_with_gradient, methodcaller("__reduce_ex__", 5))  # that has a plain tensor
    return None


def keeps_storage(tensor: Any) -> bool:
    """Tells whether a tensor goes on sharing its storage with other such tensors."""
    torch = sys.modules["torch"]
    plain = tensor.data if type(tensor) is torch.nn.Parameter else tensor
    return type(plain) is torch.Tensor and _is_plain(plain, torch)


def _with_gradient(reduce: Callable[[Any], Any], tensor: Any) -> Any:
    reduced = reduce(tensor)
    if not tensor.is_leaf or tensor.grad is None:
        return reduced
    make, arguments, *rest = reduced
    made = Call(make, *arguments)
    return itemgetter(0), ((made, Call(setattr, made, "grad", tensor.grad)),), *rest


def _reduce(storages: dict[tuple[int, int], Call], tensor: Any) -> Any:
    torch = sys.modules["torch"]
    if not _is_plain(tensor, torch):
        return tensor.__reduce_ex__(5)
    if tensor.requires_grad:
        return methodcaller("requires_grad_"), (tensor.detach(),)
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
    """Tells a tensor that is no more than its bytes, their type, its strides and its gradient."""
    if tensor.device.type != "cpu" or tensor.layout != torch.strided or tensor.is_nested:
        return False
    has_more = tensor.is_quantized or tensor.is_conj() or tensor.is_neg()
    has_names = any(getattr(tensor, "names", ()))
    return not (has_more or has_names or vars(tensor)) and bool(tensor.data_ptr())
