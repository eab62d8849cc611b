"""A call's session, and the tools of the host."""

from __future__ import annotations

import functools
from typing import TYPE_CHECKING, Any, Self

from typing_extensions import override

from snakepit import errors
from snakepit._tools.elixir.plaindata import to_plain
from snakepit._tools.elixir.stub import list_tools

if TYPE_CHECKING:
    from collections.abc import Callable, Mapping

    from snakepit._sessions.state import HostTools


class ElixirTool(dict[str, Any]):
    """The name, description and parameters of a host tool. Calling this dict calls the tool."""

    def __init__(self, about: Mapping[str, Any], call: Callable[..., Any]) -> None:
        super().__init__(about)
        self._call = functools.partial(call, about["name"])

    def __call__(self, /, **arguments: Any) -> Any:
        """Does what call_elixir_tool does."""
        return self._call(**arguments)


class SessionContext:
    """A call's session. Elixir's tools are the host tools of the Go program."""

    def __init__(
        self, stub: HostTools, session_id: str, request_metadata: Mapping[str, Any] | None = None
    ) -> None:
        self.stub = stub
        self.session_id = session_id
        self.request_metadata = dict(request_metadata or {})

    @functools.cached_property
    def elixir_tools(self) -> dict[str, ElixirTool]:
        """The host's tools by their names."""
        return {t["name"]: ElixirTool(t, self.call_elixir_tool) for t in list_tools(self.stub)}

    def call_elixir_tool(self, tool_name: str, **kwargs: Any) -> Any:
        """Calls a host tool.

        Raises:
            ValueError: there is none of this name.
            RuntimeError: it has failed.
        """
        try:
            return self.stub.ask(tool_name, to_plain(kwargs))
        except errors.ToolNotFoundError as e:
            raise ValueError(str(e)) from e
        except errors.Error as e:
            raise RuntimeError(str(e)) from e

    def cleanup(self) -> None:
        """Forgets the list of tools. The session ends when its caller closes it, or it expires."""
        vars(self).pop("elixir_tools", None)

    @override
    def __repr__(self) -> str:
        return f"SessionContext(session_id={self.session_id!r})"

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_raised: object) -> None:
        self.cleanup()
