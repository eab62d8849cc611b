"""Refuses a tool that would run without a resource which its adapter's module hasn't imported.

The parameter for such a resource would be an argument, so a caller could choose the current user.
"""

from __future__ import annotations

import inspect
import sys
from types import ModuleType
from typing import TYPE_CHECKING, Annotated, Any, get_origin

from snakepit._api.resource import defining_modules
from snakepit._tools import marked, resourcereader
from snakepit._tools.provider import named_by
from snakepit._tools.shape import UnsafeToolError, shape_of

if TYPE_CHECKING:
    from collections.abc import Mapping

    from snakepit._tools.provider import Provider


class StrayResources:
    """The resources of this process that an adapter lacks."""

    def __init__(self, found: list[Any], names: Mapping[str, Any]) -> None:
        """Takes the adapter's resource functions, and the names of its module."""
        strays = [
            f for name in sorted(defining_modules) for f in _defined_in(name) if f not in found
        ]
        self._strays = [
            resourcereader.without_needs(f, shape_of(f.__name__, f, None)) for f in strays
        ]
        # A module with tools of its own is that of another adapter, as in a process of pytest.
        self._shared = {f.__module__ for f in strays if not _may_be_adapter(f.__module__)}
        self._names = names

    def check(self, tool: str, module: str, arguments: Mapping[str, Any]) -> None:
        """Checks a tool of a module by the hints of its arguments.

        Raises:
            UnsafeToolError: the tool's author probably counts on one of these resources.
        """
        beside = getattr(sys.modules.get(module), "__dict__", {})
        for p in self._strays:
            home = p.function.__module__
            is_beside = any(value is p.function for value in beside.values())
            if not (is_beside or home in self._shared):
                continue
            if p.autouse and (is_beside or _imports(beside, home) or _imports(self._names, home)):
                raise _not_imported(tool, p, "the tool would run without it")
            for name, hint in arguments.items() if resourcereader.has_own_kind(p) else ():
                if named_by(hint, [p]) is not None:
                    raise _not_imported(tool, p, f"callers would send {name!r} in its place")


def _defined_in(name: str) -> list[Any]:
    names = getattr(sys.modules.get(name), "__dict__", {})
    return [f for f in resourcereader.functions_among(names) if f.__module__ == name]


def _imports(names: Mapping[str, Any], home: str) -> bool:
    """Tells whether a module's names include the module home, or something that it has defined."""
    own = vars(sys.modules[home])
    for name, value in names.items():
        if isinstance(value, ModuleType):
            if f"{home}.".startswith(f"{value.__name__}."):
                return True
        elif own.get(name) is value and _is_defined_in(value, home):
            return True
    return False


def _is_defined_in(value: Any, module: str) -> bool:
    return get_origin(value) is Annotated or getattr(value, "__module__", None) == module


def _may_be_adapter(name: str) -> bool:
    module = sys.modules[name]
    classes = [c for c in vars(module).values() if inspect.isclass(c) and c.__module__ == name]
    return bool(marked.in_module(module)) or any(map(marked.in_class, classes))


def _not_imported(tool: str, p: Provider, outcome: str) -> UnsafeToolError:
    name = p.function.__name__
    return UnsafeToolError(
        f"tool {tool!r}: the adapter's module lacks the resource {name}, so {outcome}; add "
        f"`from {p.function.__module__} import {name}` to that module"
    )
