"""What ``snakepit_bridge.tool`` notes on a method, and the search for such methods."""

from __future__ import annotations

import inspect
from dataclasses import dataclass, field
from types import MethodType
from typing import Any, Final

from snakepit._api import layers
from snakepit._values.annotations import read_signature

MARK: Final = "_tool_metadata"
"""The attribute of a method that holds its ToolMetadata."""


@dataclass
class ToolMetadata:
    """What is known of a tool."""

    description: str = ""
    supports_streaming: bool = False
    parameters: list[Any] = field(default_factory=list)
    required_variables: list[str] = field(default_factory=list)
    name: str = ""


def hidden_in(kind: type) -> list[str]:
    """Names the methods whose mark is hidden by a decorator, or by an override without one."""
    served = tools_of(kind)
    members = ((name, member) for base in kind.__mro__ for name, member in vars(base).items())
    return sorted(
        {name for name, member in members if name not in served and _has_mark(member, name)}
    )


def _has_mark(member: object, name: str) -> bool:
    if not layers.is_layer(member):
        return False
    inside = (member, *(way[-1] for way in layers.held_by(member)))
    return any(inspect.isfunction(f) and f.__name__ == name and hasattr(f, MARK) for f in inside)


def tools_of(kind: type) -> dict[str, tuple[ToolMetadata, inspect.Signature]]:
    """Finds the tools of a class, without making an instance."""
    found = {}
    for name, member in inspect.getmembers_static(kind):
        function = getattr(member, "__func__", member)
        about = getattr(function, MARK, None)
        if isinstance(about, ToolMetadata):
            is_method = inspect.isfunction(member) or hasattr(member, "cache_info")  # of lru_cache
            is_method = is_method and not isinstance(member, staticmethod | classmethod)
            bound = MethodType(member, kind) if is_method else getattr(kind, name)
            found[name] = about, read_signature(bound)
    return found
