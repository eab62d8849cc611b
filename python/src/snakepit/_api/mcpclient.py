"""The MCP client of a call, which a worker reaches through a host tool of the MCP server."""

from __future__ import annotations

import json
import logging
from typing import TYPE_CHECKING, Any, Final, Protocol

from snakepit import errors

if TYPE_CHECKING:
    from collections.abc import Mapping

KEY: Final = "snakepit-mcp"
"""The entry of a call's metadata in which the host's MCP server says how to reach the client.

It's empty for an HTTP caller, such as the web page, that only wants images as files.
"""

_MAX_LINE: Final = 8000
_LEVELS: Final = {
    "debug": logging.DEBUG,
    "info": logging.INFO,
    "notice": logging.INFO + 5,
    "warning": logging.WARNING,
    "error": logging.ERROR,
    "critical": logging.CRITICAL,
}


class Telling(Protocol):
    """A call that can send a message to a host tool."""

    def tell(self, tool: str, arguments: Mapping[str, object]) -> bool:
        """Calls a host tool, and reports whether that has succeeded."""
        ...


class McpClient:
    """The client of one call."""

    def __init__(self, call: Telling, address: str) -> None:
        """Reads the value of KEY. Later hosts may add fields to it."""
        relay, self._secret, level, self.abilities, *_ = (address + ",,,").split(",")
        self.relay = f"{KEY}.{relay}" if relay else None
        """The host tool; None if the MCP server couldn't offer it."""
        self._call = call
        self._level = _LEVELS.get(level)

    def takes(self, level: int) -> bool:
        """Reports whether the client wants log lines of a level."""
        return self._level is not None and level >= self._level

    def log(self, level: int, text: str) -> None:
        """Sends a line. After a failure the call sends no more, so that it waits only once."""
        name = next(name for name in reversed(_LEVELS) if level >= _LEVELS[name])
        arguments = self.message(note={"level": name, "text": text[:_MAX_LINE]})
        if self.relay is None or not self._call.tell(self.relay, arguments):
            self._level = None

    def message(self, **parts: object) -> dict[str, bytes]:
        """Gives the relay's arguments for a message."""
        return {"json": json.dumps({"secret": self._secret, **parts}).encode()}


def answer_in(reply: Mapping[str, bytes]) -> dict[str, Any]:
    """Gives the client's result from the relay's reply to a question.

    Raises:
        InvalidArgumentsError: the client has given no usable answer.
    """
    answer = json.loads(reply["json"])["answer"]
    result: object = answer.get("result")
    if answer["failure"] or not isinstance(result, dict):
        text = f"asking the MCP client failed: {answer['failure'] or 'its result is no object'}"
        raise errors.InvalidArgumentsError(text)
    return result


def pictures_for(metadata: Mapping[str, str]) -> str | None:
    """Gives the media type in which a caller takes images; empty for any, and None for pixels.

    An HTTP caller that wants pictures has the entry of an MCP client, without a way to a client.
    """
    address = metadata.get(KEY)
    if address is None:
        return None
    return "" if address else "image/png"
