"""Pickles tensors of torch without a copy, with their gradients, and a shared storage once.

Their own pickles have a copy for each, made by torch.save, and no gradient. These name only torch,
so that each SDK loads them.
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


class Storages:
    """The storages of one pickle, each as the call that makes it."""

    def __init__(self, note: Callable[[object], None] | None) -> None:
        """Takes a function that gets the bytes of each storage in the main memory."""
        self._note = note
        self._calls: dict[tuple[object, int, int], Call] = {}

    def call_for(self, storage: Any) -> Call:
        """Takes an UntypedStorage."""
        key = storage.device, storage.data_ptr(), storage.nbytes()
        if key not in self._calls:
            self._calls[key] = self._in_place(storage) if _is_in_ram(storage) else _saved(storage)
        return self._calls[key]

    def _in_place(self, storage: Any) -> Call:
        torch = sys.modules["torch"]
        # tensor.numpy() would keep the tensor from ever being resized.
        data: Any = (ctypes.c_char * storage.nbytes()).from_address(storage.data_ptr())
        data.owner = storage
        if self._note is not None:
            self._note(data)
        copy = methodcaller("from_buffer", pickle.PickleBuffer(data), dtype=torch.uint8)
        return Call(copy, torch.UntypedStorage)


def _is_in_ram(storage: Any) -> bool:
    return bool(storage.device.type == "cpu")


def _saved(storage: Any) -> Call:
    """Leaves a device to torch.save, which copies the bytes and notes the device."""
    torch = sys.modules["torch"]
    load, arguments = _typed(storage, torch.uint8)(torch).__reduce__()
    return Call(getattr, Call(load, *arguments), "_untyped_storage")


def _typed(storage: object, dtype: object) -> Callable[[Any], Any]:
    return methodcaller("TypedStorage", wrap_storage=storage, dtype=dtype, _internal=True)


def reducer_of(kind: Any, storages: Storages) -> Callable[[Any], Any] | None:
    """Gives a reducer for one pickle; None for any class but Tensor, Parameter and the storages."""
    torch = sys.modules.get("torch")
    if kind is getattr(torch, "Tensor", None):
        return partial(_with_gradient, partial(_reduce, storages))
    if kind is getattr(sys.modules.get("torch.nn"), "Parameter", None):
        return partial(_with_gradient, methodcaller("__reduce_ex__", 5))  # that has a plain tensor
    if kind in (getattr(torch, "TypedStorage", None), getattr(torch, "UntypedStorage", None)):
        return partial(_reduce_storage, storages)
    return None


def _reduce_storage(storages: Storages, storage: Any) -> Any:
    """Reduces what torch's own pickle of a tensor has. That is typed after a load, too."""
    torch = sys.modules["torch"]
    untyped = getattr(storage, "_untyped_storage", storage)  # untyped() would warn
    if not untyped.data_ptr():
        return storage.__reduce_ex__(5)
    return _typed(storages.call_for(untyped), getattr(storage, "dtype", torch.uint8)), (torch,)


def _with_gradient(reduce: Callable[[Any], Any], tensor: Any) -> Any:
    reduced = reduce(tensor)
    if not tensor.is_leaf or tensor.grad is None:
        return reduced
    make, arguments, *rest = reduced
    made = Call(make, *arguments)
    return itemgetter(0), ((made, Call(setattr, made, "grad", tensor.grad)),), *rest


def _reduce(storages: Storages, tensor: Any) -> Any:
    torch = sys.modules["torch"]
    if not _is_plain(tensor, torch):
        return tensor.__reduce_ex__(5)
    if tensor.requires_grad:
        return methodcaller("requires_grad_"), (tensor.detach(),)
    storage = storages.call_for(tensor.untyped_storage())
    place = tensor.storage_offset(), tuple(tensor.size()), tensor.stride()
    empty = Call(methodcaller("empty", 0, dtype=tensor.dtype, device="cpu"), torch)
    return methodcaller("set_", storage, *place), (empty,)


def _is_plain(tensor: Any, torch: Any) -> bool:
    """Tells a tensor that is no more than its bytes, their type, its strides and its gradient."""
    if tensor.device.type != "cpu" or tensor.layout != torch.strided or tensor.is_nested:
        return False
    has_more = tensor.is_quantized or tensor.is_conj() or tensor.is_neg()
    has_names = any(getattr(tensor, "names", ()))
    return not (has_more or has_names or vars(tensor)) and bool(tensor.data_ptr())
