"""What has failed, where an error's reason doesn't tell: the field origin of error.proto."""

from __future__ import annotations

import re
from typing import TYPE_CHECKING, Final

if TYPE_CHECKING:
    from snakepit import errors

HOOK: Final = "hook"
PORT: Final = "port"
HOST_TOOL: Final = "host_tool"

# The attribute of an error that holds the field.
ATTRIBUTE: Final = "_origin"

# Hosts up to release f07f940c don't send the field, and drop it when they forward an error.
# An error has one origin, so only its words show a host tool's error that a hook has passed on.
_WORDS_OF_OLD_HOSTS: Final = {
    HOOK: ("hint", r"the tool hasn't run"),
    PORT: ("message", r"while the host started\Z"),
    HOST_TOOL: ("message", r"host tool \S+ failed: internal error [0-9a-f]{12}"),
}


def is_from(error: errors.Error, origin: str) -> bool:
    """Tells whether an error has this origin."""
    if vars(error).get(ATTRIBUTE) == origin:
        return True
    part, words = _WORDS_OF_OLD_HOSTS[origin]
    return re.search(words, getattr(error, part)) is not None
