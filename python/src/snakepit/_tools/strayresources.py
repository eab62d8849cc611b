"""Refuses a tool that would run without a resource which its adapter's module hasn't imported.

The parameter for such a resource would be an argument, so a caller could choose the current user.
"""

from __future__ import annotations

import sys
from types import ModuleType
from typing import TYPE_CHECKING, Any

from snakepit._api.resource import MARK, is_generator, marked_functions
from snakepit._tools.provider import Provider, named_by, yielded_kind
from snakepit._tools.shape import UnsafeToolError, shape_of

if TYPE_CHECKING:
    from collections.abc import Container, Mapping


class StrayResources:
    """The resources of this process that an adapter lacks. Other adapters may be in it too."""

    def __init__(self, found: Container[Any], names: Mapping[str, Any]) -> None:
        """Takes the adapter's resource functions, and the names of its module."""
        self._functions = [f for f in marked_functions if f not in found]
        self._modules = [f"{m.__name__}." for m in names.values() if isinstance(m, ModuleType)]

    def check(self, tool: str, module: str, arguments: Mapping[str, Any]) -> None:
        """Takes a tool's name, the name of its module, and the hints of its arguments.

        Raises:
            UnsafeToolError: the tool's author probably counts on one of these resources.
        """
        beside = getattr(sys.modules.get(module), "__dict__", {}).values()
        for function in self._functions:
            declared = getattr(function, MARK)
            is_beside = any(value is function for value in beside)
            is_in_sight = f"{function.__module__}.".startswith(tuple(self._modules))
            if declared.autouse and (is_beside or is_in_sight):
                raise _not_imported(tool, function, "the tool would run without it")
            if is_beside or declared.scope in ("key", "call"):
                _check_arguments(tool, function, arguments)


def _check_arguments(tool: str, function: Any, arguments: Mapping[str, Any]) -> None:
    shape = shape_of(function.__name__, function, None)
    kind = shape.hints.get("return")
    if shape.yields or is_generator(function):
        kind = yielded_kind(kind)
    if kind in (None, Any) or kind.__module__ == "builtins":
        return
    stray = [Provider(function, getattr(function, MARK).scope, kind, {}, yields=False)]
    for name, hint in arguments.items():
        if named_by(hint, stray) is not None:
            raise _not_imported(tool, function, f"callers would send {name!r} in its place")


def _not_imported(tool: str, function: Any, outcome: str) -> UnsafeToolError:
    return UnsafeToolError(
        f"tool {tool!r}: the adapter's module lacks the resource {function.__name__}, so "
        f"{outcome}; add `from {function.__module__} import {function.__name__}` to that module"
    )
