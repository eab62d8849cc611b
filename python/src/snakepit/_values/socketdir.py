"""Short folders for Unix sockets whose usual folder has too long a path.

The host's side is internal/sockets.
"""

from __future__ import annotations

import os
import sys
import tempfile
from typing import Final

LONGEST_PATH: Final = 107 if sys.platform == "linux" else 103
"""The bytes that the path of a socket may have."""

SHORT_PARENTS: Final = ("/tmp", "/var/tmp")  # noqa: S108  of private folders


def fits(folder: str, room: int) -> bool:
    """Tells whether a socket's path can have so many bytes below a folder."""
    return len(os.fsencode(folder)) + len("/") + room <= LONGEST_PATH


def temp_parent(room: int) -> str:
    """Gives the temporary folder, or a short folder if room bytes don't fit below that."""
    usual = tempfile.gettempdir()
    if fits(usual, room):
        return usual
    writable = (parent for parent in SHORT_PARENTS if os.access(parent, os.W_OK))
    return next(writable, usual)
