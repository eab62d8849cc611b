"""Write tools in Python; a snakepit host runs them.

::

    from collections.abc import Iterator

    from snakepit import Adapter, Context, tool


    class Digits(Adapter):
        def setup(self) -> None:  # once in each worker
            self.model = load()

        @tool
        def predict(self, ctx: Context, pixels: list[float], top: int = 3) -> list[Guess]: ...

        @tool
        def train(self, ctx: Context, epochs: int) -> Iterator[Progress]: ...

``snakepit.testing.Harness`` calls tools without a host, ``python -m snakepit FILE.py`` serves them
to one. ``snakepit.errors`` is what a call can fail with; ``snakepit.plugin`` serves any gRPC
service to any go-plugin host. ``snakepit.Client`` and ``AsyncClient`` call a running host.
"""

import typing

from snakepit import errors
from snakepit._api.adapter import Adapter
from snakepit._api.caller import Caller
from snakepit._api.context import Context, Host, HostTool, Input, current
from snakepit._api.file import File
from snakepit._api.resource import preload, resource
from snakepit._api.tool import DefinitionError, tool
from snakepit._sessions.session import Session
from snakepit._sessions.state import State
from snakepit._values import Marker
from snakepit._version import __version__
from snakepit.errors import Cancelled

if typing.TYPE_CHECKING:
    from snakepit import mcp as mcp
    from snakepit import subprocess as subprocess
    from snakepit import telemetry as telemetry
    from snakepit._api.editions import edition as edition
    from snakepit._sessions.memory.checkpoint import Checkpoint as Checkpoint
    from snakepit._sessions.memory.loss import MemoryLoss as MemoryLoss
    from snakepit.client import AsyncClient as AsyncClient
    from snakepit.client import Client as Client

# The clients aren't listed: `import *` would load them, and replace another library's Client.
# The same holds for Checkpoint, MemoryLoss and edition.
__all__ = [
    "Adapter",
    "Caller",
    "Cancelled",
    "Context",
    "DefinitionError",
    "File",
    "Host",
    "HostTool",
    "Input",
    "Marker",
    "Session",
    "State",
    "__version__",
    "current",
    "errors",
    "preload",
    "resource",
    "tool",
]


def __getattr__(name: str) -> typing.Any:
    """Imports the modules ``mcp``, ``subprocess`` and ``telemetry`` at their first use."""
    if name in {"mcp", "subprocess", "telemetry"}:
        from importlib import import_module  # noqa: PLC0415  as above

        return import_module(f"snakepit.{name}")
    if name in {"AsyncClient", "Client"}:
        import snakepit.client  # noqa: PLC0415  most workers never need it

        return getattr(snakepit.client, name)
    if name == "edition":
        from snakepit._api.editions import edition  # noqa: PLC0415  it isn't in __all__

        return edition
    if name == "Checkpoint":
        from snakepit._sessions.memory.checkpoint import Checkpoint  # noqa: PLC0415  as above

        return Checkpoint
    if name == "MemoryLoss":
        from snakepit._sessions.memory.loss import MemoryLoss  # noqa: PLC0415  as above

        return MemoryLoss
    msg = f"module {__name__!r} has no attribute {name!r}"
    raise AttributeError(msg)
