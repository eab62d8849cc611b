"""Tells the defaults that a call could change for the next one, and copies them."""

from __future__ import annotations

import copy
import functools
import io
from types import ModuleType
from typing import TYPE_CHECKING, Any

if TYPE_CHECKING:
    from collections.abc import Callable


def copier_of(default: Any) -> Callable[[], Any] | None:
    """Gives a function that makes a copy of a default; None if all calls can share it.

    An object that can't be copied, such as a lock or a connection, is shared.
    """
    if type(default) in (list, dict, set) and not default:
        return type(default)
    if not _can_change(default):
        return None
    for make in (copy.deepcopy, copy.copy) if _lacks_hash(default) else (copy.deepcopy,):
        try:
            is_copied = make(default) is not default
        except Exception:  # noqa: BLE001, S112  the class's own code
            continue
        return functools.partial(make, default) if is_copied else None
    return None


def _can_change(value: Any) -> bool:
    if callable(value) or isinstance(value, ModuleType):
        return False
    if _lacks_hash(value) or isinstance(value, io.BytesIO | io.StringIO):
        return True
    if isinstance(value, tuple | frozenset):
        return any(map(_can_change, value))
    kind: Any = type(value)
    if kind.__hash__ is not object.__hash__:
        return False  # it's hashed by its value, which therefore stays
    # A sentinel must keep its identity. It has no attribute, or only its name.
    slots = (getattr(value, name, "") for name in getattr(kind, "__slots__", ()))
    return any(type(item) is not str for item in (*getattr(value, "__dict__", {}).values(), *slots))


def _lacks_hash(value: Any) -> bool:
    try:
        hash(value)
    except TypeError:
        return True
    return False
