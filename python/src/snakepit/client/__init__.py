"""Calls the tools of a running host. ``snakepit`` has both clients under the same names."""

from snakepit.client._awaiting import AsyncClient, AsyncStream
from snakepit.client._blocking import Client, Stream
from snakepit.client._options import Options, Progress
from snakepit.client._queries import OfferedTool

__all__ = ["AsyncClient", "AsyncStream", "Client", "OfferedTool", "Options", "Progress", "Stream"]
