"""Refuses a hook that is written as a module's function, since only an adapter's methods run."""

from __future__ import annotations

import ast
import inspect
from typing import TYPE_CHECKING, Final

from snakepit._api.adapter import Adapter
from snakepit._api.resource import MARK
from snakepit._api.tool import DefinitionError
from snakepit._tools import marked
from snakepit._values.annotations import read_signature

if TYPE_CHECKING:
    from types import ModuleType

_HOOKS: Final = tuple(name for name in vars(Adapter) if name.startswith("on_"))
_OF_LIFE: Final = ("setup", "close")


def refuse(module: ModuleType, adapter: object | None, *, is_adapter: bool) -> None:
    """Looks for a function with a hook's name that nothing would call.

    Args:
        module: the adapter, or the module of its class.
        adapter: the instance, if there is one.
        is_adapter: the module itself is served. In another, setup and close are ordinary names.

    Raises:
        DefinitionError: it has such a function.
    """
    for name in (*_HOOKS, *(_OF_LIFE if is_adapter else ())):
        function = vars(module).get(name)
        is_overridden = getattr(type(adapter), name, None) not in (None, getattr(Adapter, name))
        if not callable(function) or is_overridden or _has_other_role(function):
            continue
        if name in _OF_LIFE and not _is_own_without_arguments(function, module):
            continue
        if not _is_used(name, module):
            parameters = ", ".join(read_signature(getattr(Adapter, name)).parameters)
            msg = (
                f"{module.__name__}.{name} would never run, since a hook is a method: write "
                f"`def {name}({parameters})` in a subclass of snakepit.Adapter, which may stand "
                "beside the module's tools; or rename the function if it's no hook"
            )
            raise DefinitionError(msg)


def _has_other_role(function: object) -> bool:
    return hasattr(function, MARK) or marked.function(function) is not None


def _is_own_without_arguments(function: object, module: ModuleType) -> bool:
    if not inspect.isfunction(function) or function.__module__ != module.__name__:
        return False
    parameters = read_signature(function).parameters.values()
    return all(p.default is not p.empty or p.name == "self" for p in parameters)


def _is_used(name: str, module: ModuleType) -> bool:
    """Reports whether a module's code reads a name. Without source, setup and close may be read."""
    try:
        tree = ast.parse(inspect.getsource(module))
    except (OSError, TypeError):
        return name in _OF_LIFE
    for node in ast.walk(tree):
        if isinstance(node, ast.Name) and node.id == name and isinstance(node.ctx, ast.Load):
            return True
        is_own = isinstance(node, ast.FunctionDef | ast.AsyncFunctionDef) and node.name == name
        if is_own and name in _OF_LIFE and node.decorator_list:  # type: ignore[attr-defined]
            return True  # as by atexit.register
    return False
