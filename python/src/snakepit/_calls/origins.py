"""What has failed, where an error's reason doesn't tell: the field origin of error.proto."""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

if TYPE_CHECKING:
    from snakepit import errors

PORT: Final = "port"
HOST_TOOL: Final = "host_tool"

# The attributes of an error that hold the fields origin and inner_origin.
ATTRIBUTE: Final = "_origin"
INNER_ATTRIBUTE: Final = "_inner_origin"


def is_from(error: errors.Error, origin: str) -> bool:
    """Tells whether an error has this origin, or had it before a hook passed it on."""
    return origin in (vars(error).get(ATTRIBUTE), vars(error).get(INNER_ATTRIBUTE))
