"""Notices changes of a class after which pickle would fill its objects with the wrong values.

pickle hands an object's state to whatever class has the name now. A dataclass that has become a
pydantic model then comes back empty, and a renamed field with its default. So a checkpoint ends
with the shapes of the adapter's classes that it has objects of. Stored checkpoints name check.
"""

from __future__ import annotations

import dataclasses
import pickle
import sys
from types import SimpleNamespace
from typing import TYPE_CHECKING, Any, Final

from typing_extensions import override

from snakepit._sessions import ownmodules

if TYPE_CHECKING:
    from collections.abc import Iterable

_PLAIN: Final = "a class with attributes"
_BY_POSITION: Final = "a frozen dataclass with slots"
_PYDANTIC: Final = "a pydantic model"
_OWN: Final = "a class with its own __setstate__"
# From which style to which the state doesn't fit. records.fill_dataclass fills plain classes too.
_MISFITS: Final = frozenset(
    {(_PLAIN, _BY_POSITION), (_PLAIN, _PYDANTIC), (_PYDANTIC, _PLAIN), (_PYDANTIC, _BY_POSITION)}
)

# A class, how it takes its state, and the names of its fields.
_Shape = tuple[Any, str, list[str]]


class Checked:
    """Is unpickled as its value, unless the classes of the value's objects have changed."""

    def __init__(self, value: object, kinds: Iterable[type]) -> None:
        """Takes a collection that has these classes once the value is pickled."""
        self._arguments = value, _Shapes(kinds)

    @override
    def __reduce__(self) -> tuple[Any, ...]:
        return check, self._arguments


class _Shapes:
    def __init__(self, kinds: Iterable[type]) -> None:
        self._kinds = kinds

    @override
    def __reduce__(self) -> tuple[Any, ...]:
        own = [kind for kind in self._kinds if _is_of_adapter(kind)]
        return list, ([(kind, _style_of(kind), _fields_of(kind)) for kind in own],)


def check(value: object, shapes: list[_Shape]) -> object:
    """Gives the value if its objects have got what they had."""
    check_styles(value, shapes)
    for kind, _, old in shapes:
        new = _fields_of(kind)
        gone = [name for name in old if name not in new]
        added = [name for name in new if name not in old]
        if gone and added and _style_of(kind) != _OWN:
            msg = (
                f"{kind.__qualname__} has lost the field {gone[0]} and gained {added[0]}; "
                "checkpoint.load() accepts that, and keeps the old attribute"
            )
            raise pickle.UnpicklingError(msg)
    return value


def check_styles(value: object, shapes: list[_Shape]) -> object:
    """Stands in for check in a migration, which can mend fields."""
    for kind, old, _ in shapes:
        is_any_fit = isinstance(kind, type) and issubclass(kind, SimpleNamespace)
        if (old, _style_of(kind)) in _MISFITS and not is_any_fit:
            msg = (
                f"{kind.__qualname__} was {old}, and is {_style_of(kind)} now; "
                "load its objects as types.SimpleNamespace, and make new ones of these"
            )
            raise pickle.UnpicklingError(msg)
    return value


def _is_of_adapter(kind: type) -> bool:
    name = str(kind.__module__)
    is_filled = not issubclass(kind, BaseException | tuple)  # these are made by their fields' names
    return is_filled and ownmodules.is_own(name, sys.modules.get(name))


def _style_of(kind: Any) -> str:
    hook = getattr(kind, "__setstate__", None)
    package = str(getattr(hook, "__module__", "")).partition(".")[0]
    if hook is None or package == "attr":
        return _PLAIN
    return {"dataclasses": _BY_POSITION, "pydantic": _PYDANTIC}.get(package, _OWN)


def _fields_of(kind: Any) -> list[str]:
    if dataclasses.is_dataclass(kind):
        return [field.name for field in dataclasses.fields(kind)]
    if hasattr(kind, "__attrs_attrs__"):
        return [field.name for field in kind.__attrs_attrs__]
    return list(getattr(kind, "model_fields", ())) if _style_of(kind) == _PYDANTIC else []
