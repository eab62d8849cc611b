"""Copies the data in a default, which a call could change for the next one.

Data is containers, records with fields, arrays, frames, and the author's objects that hold only
data and are no globals. Any other object is shared, also inside data: a copy of a store, a client,
a sentinel or a generator of random numbers wouldn't do its job.
"""

from __future__ import annotations

import array
import collections
import copy
import dataclasses
import enum
import functools
import gc
import io
import logging
import math
import operator
from collections.abc import Hashable
from types import SimpleNamespace
from typing import TYPE_CHECKING, Any, Final

import msgspec

from snakepit._tools.hints import ownobjects
from snakepit._values.libraries import imported

if TYPE_CHECKING:
    from collections.abc import Callable

_ATOMS: Final = frozenset({str, bytes, int, float, bool, type(None)})
_OF_ITEMS: Final = (list, dict, collections.deque)
# A set's items have a hash, which a copy might not keep.
_FLAT: Final = (set, bytearray, array.array, io.BytesIO, io.StringIO)
_OF_ATTRIBUTES: Final = (
    collections.UserList,
    collections.UserDict,
    collections.ChainMap,
    SimpleNamespace,
)
_OF_PYDANTIC: Final = ("__pydantic_extra__", "__pydantic_private__")
_MAX_VALUES: Final = 10_000  # an object with more is a model, whose copy would slow each call


def copier_of(default: Any) -> Callable[[], Any] | None:
    """Gives a function that copies what a default has by then; None if all calls can share it."""
    kind = type(default)
    if kind in (list, dict, set):
        return lambda: _copy(default, {}) if default else kind()
    return functools.partial(_whole, default) if _is_data(default) else None


def is_hashed_by_identity(value: object) -> bool:
    """Reports whether a value has a hash although it may change."""
    hashes: object = type(value).__hash__
    return hashes is object.__hash__


def _whole(default: Any) -> Any:
    return _copy(default, {})


def _is_data(value: Any) -> bool:
    if type(value) in _ATOMS or callable(value) or isinstance(value, enum.Enum):
        return False
    if isinstance(value, (*_OF_ITEMS, *_FLAT, *_OF_ATTRIBUTES)):
        return True
    if isinstance(value, tuple):
        return any(map(_is_data, value))
    names = _field_names(value)
    if names and _is_frozen(type(value)):
        return any(_is_data(getattr(value, name, None)) for name in names)
    return bool(names) or _array_copier(value) is not None or _is_own_data(value)


def _is_own_data(value: Any) -> bool:
    """Reports whether a value is of a plain class, holds only data, and is no global or model."""
    if not _is_plain_object(value) or ownobjects.is_global(value):
        return False
    held = list(ownobjects.attributes_of(value).values())
    return bool(held) and _are_few_values(held)


def _is_plain_object(value: Any) -> bool:
    kind: Any = type(value)
    return ownobjects.is_plain_class(kind)


def _are_few_values(held: list[Any]) -> bool:
    """Reports false for too many values, and for a lock, a connection or the like at any depth."""
    left, seen, count = list(held), set(), 0
    while left:
        part = left.pop()
        if id(part) in seen or _is_leaf(part):
            continue
        seen.add(id(part))
        if isinstance(part, (*_OF_ITEMS, set, tuple)) and len(part) > _MAX_VALUES:
            return False
        if _has_parts(part):
            parts = gc.get_referents(part)
            left += parts
            count += len(parts)
        elif isinstance(part, _FLAT) or _array_copier(part) is not None:
            count += math.prod(getattr(part, "shape", ()))
        else:
            return False
        if count > _MAX_VALUES:
            return False
    return True


def _has_parts(value: Any) -> bool:
    is_container = isinstance(value, (*_OF_ITEMS, *_OF_ATTRIBUTES, set, tuple))
    return is_container or bool(_field_names(value)) or _is_plain_object(value)


def _is_leaf(value: Any) -> bool:
    """Reports whether a value is a number, a date, a function, a logger or the like."""
    if type(value) in _ATOMS or callable(value) or isinstance(value, enum.Enum | logging.Logger):
        return True
    is_by_value = isinstance(value, Hashable) and not is_hashed_by_identity(value)
    return (is_by_value or type(value) is object) and not _has_parts(value)


def _copy(value: Any, made: dict[int, Any]) -> Any:
    """Made has the copies so far, by the original's id, since data may contain itself."""
    if id(value) in made:
        return made[id(value)]
    if not _is_data(value):
        return value
    if isinstance(value, tuple):
        items = [_copy(item, made) for item in value]
        return made.setdefault(id(value), tuple.__new__(type(value), items))
    if _is_plain_object(value) and not _field_names(value):
        twin = made[id(value)] = object.__new__(type(value))
        for name, item in ownobjects.attributes_of(value).items():
            object.__setattr__(twin, name, _copy(item, made))
        return twin
    twin = made[id(value)] = _shallow(value)
    if twin is not value:
        _copy_items(twin, made)
        if isinstance(twin, _OF_ATTRIBUTES) or _field_names(twin):
            _copy_attributes(twin, value, made)
    return twin


def _shallow(value: Any) -> Any:
    if type(value) in _OF_ITEMS or _is_of_pydantic_1(type(value)):
        return value.copy()  # there, copy.copy would share the __dict__
    return (_array_copier(value) or copy.copy)(value)


def _copy_items(twin: Any, made: dict[int, Any]) -> None:
    """Goes around a subclass's own methods, which may count, convert or refuse."""
    base: Any = next((kind for kind in _OF_ITEMS if isinstance(twin, kind)), None)
    if base is not None:
        items = list(dict.values(twin) if base is dict else base.__iter__(twin))
        if not _ATOMS.issuperset(map(type, items)):
            keys = list(dict.keys(twin)) if base is dict else range(len(items))
            for key, item in zip(keys, items, strict=True):
                base.__setitem__(twin, key, _copy(item, made))
    elif _is_a(twin, "numpy", "ndarray") and twin.dtype.kind == "O":
        for place in imported("numpy").ndindex(twin.shape):
            twin[place] = _copy(twin[place], made)


def _copy_attributes(twin: Any, value: Any, made: dict[int, Any]) -> None:
    is_struct = isinstance(twin, msgspec.Struct)
    assign = msgspec.structs.force_setattr if is_struct else object.__setattr__
    held = getattr(twin, "__dict__", {})
    for name, item in list(getattr(value, "__dict__", {}).items()):
        held[name] = _copy(item, made)
    of_model = _OF_PYDANTIC if hasattr(type(value), "__pydantic_validator__") else ()
    for name in (*_field_names(value), *of_model):
        item = None if name in held else getattr(value, name, None)
        if _is_data(item):
            assign(twin, name, _copy(item, made))


def _field_names(value: Any) -> tuple[str, ...]:
    kind: Any = type(value)
    if dataclasses.is_dataclass(kind):
        return tuple(field.name for field in dataclasses.fields(kind))
    if hasattr(kind, "__attrs_attrs__"):
        return tuple(field.name for field in kind.__attrs_attrs__)
    if hasattr(kind, "__pydantic_validator__") or _is_of_pydantic_1(kind):
        return (*vars(value), *(getattr(value, "__pydantic_extra__", None) or ()))
    return kind.__struct_fields__ if issubclass(kind, msgspec.Struct) else ()


def _is_of_pydantic_1(kind: Any) -> bool:
    return hasattr(kind, "__fields_set__") and not hasattr(kind, "__pydantic_validator__")


def _is_frozen(kind: Any) -> bool:
    holders = ("__dataclass_params__", "__struct_config__", "__config__")
    return (
        any(getattr(getattr(kind, name, None), "frozen", False) for name in holders)
        or bool(getattr(kind, "model_config", {}).get("frozen"))
        or kind.__setattr__.__name__ == "_frozen_setattrs"  # of attrs
    )


def _array_copier(value: Any) -> Callable[[Any], Any] | None:
    """Gives the cheapest way to copy an array, a frame or an image; None for anything else."""
    if _is_a(value, "numpy", "ndarray"):
        is_shared = not value.flags.writeable or _is_a(value, "numpy", "memmap")
        return None if is_shared else copy.copy
    if _is_a(value, "pandas", "DataFrame", "Series"):
        pd = imported("pandas")
        is_lazy = int(pd.__version__.partition(".")[0]) >= 3 or (
            getattr(pd.options.mode, "copy_on_write", False) is True
        )
        return operator.methodcaller("copy", deep=not is_lazy)
    is_tensor = _is_a(value, "torch", "Tensor") and not value.requires_grad  # else it's a model's
    if is_tensor or _is_a(value, "polars", "DataFrame", "Series"):
        return operator.methodcaller("clone")
    has_copy = (
        _is_a(value, "scipy.sparse", "sparray", "spmatrix")
        or _is_a(value, "xarray", "DataArray", "Dataset")
        or _is_a(value, "PIL.Image", "Image")
    )
    return operator.methodcaller("copy") if has_copy else None


def _is_a(value: Any, module: str, *names: str) -> bool:
    library = imported(module)
    return library is not None and any(isinstance(value, getattr(library, n, ())) for n in names)
