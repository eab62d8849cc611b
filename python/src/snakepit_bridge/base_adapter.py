"""BaseAdapter and its decorator."""

from __future__ import annotations

import inspect
from dataclasses import dataclass, field, replace
from types import MethodType, SimpleNamespace
from typing import TYPE_CHECKING, Any, Final, TypeVar

from snakepit import _parameters

if TYPE_CHECKING:
    from collections.abc import Callable

    from snakepit_bridge.session_context import SessionContext

F = TypeVar("F", bound="Callable[..., Any]")
_MARK: Final = "_tool_metadata"


@dataclass
class ToolMetadata:
    """What is known of a tool."""

    description: str = ""
    supports_streaming: bool = False
    parameters: list[Any] = field(default_factory=list)
    required_variables: list[str] = field(default_factory=list)
    name: str = ""


def tool(
    description: str = "",
    supports_streaming: bool = False,
    required_variables: list[str] | None = None,
) -> Callable[[F], F]:
    """Makes a method a tool."""

    def mark(method: F) -> F:
        about = description or inspect.getdoc(method) or ""
        setattr(
            method, _MARK, ToolMetadata(about, supports_streaming, [], required_variables or [])
        )
        return method

    if callable(description):  # @tool without parentheses
        return tool()(description)
    return mark


def tools_of(kind: type) -> dict[str, tuple[ToolMetadata, inspect.Signature]]:
    """Finds the tools of a class, without making an instance."""
    found = {}
    for name, member in inspect.getmembers_static(kind):
        if isinstance(
            about := getattr(getattr(member, "__func__", member), _MARK, None), ToolMetadata
        ):
            bound = MethodType(member, kind) if inspect.isfunction(member) else getattr(kind, name)
            found[name] = about, inspect.signature(bound)
    return found


class BaseAdapter:
    """A set of tools. Each call gets a new instance."""

    _session_context: SessionContext | None = None

    @property
    def session_context(self) -> SessionContext | None:
        """The call's context."""
        return self._session_context

    @session_context.setter
    def session_context(self, context: SessionContext | None) -> None:
        self._session_context = context

    @property
    def session_id(self) -> str | None:
        """The call's session."""
        return None if self._session_context is None else self._session_context.session_id

    def set_session_context(self, session_context: SessionContext) -> None:
        """Is called first."""
        self._session_context = session_context

    def get_tools(self) -> list[ToolMetadata]:
        """Lists the tools, with the name, type and necessity of each parameter."""
        listed = []
        for name, (about, signature) in tools_of(type(self)).items():
            schema = _parameters.schema_of(signature)
            parameters = [
                SimpleNamespace(name=n, type=p.get("type", "any"), required=n in schema["required"])
                for n, p in schema["properties"].items()
            ]
            listed.append(replace(about, name=name, parameters=parameters))
        return listed

    def call_tool(self, tool_name: str, **kwargs: Any) -> Any:
        """Calls a tool, or raises AttributeError."""
        method = getattr(self, tool_name, None)
        if method is None or not hasattr(method, _MARK):
            msg = f"{type(self).__name__} has no tool {tool_name!r}"
            raise AttributeError(msg)
        return method(**kwargs)

    def register_with_session(self, session_id: str, stub: object) -> list[str]:  # noqa: ARG002
        """Gives the names of the tools. The host has had them since the worker's start."""
        return list(tools_of(type(self)))

    async def register_with_session_async(self, session_id: str, stub: object) -> list[str]:
        """Does what register_with_session does."""
        return self.register_with_session(session_id, stub)
