"""The hint for a tool that has entered pdb in a worker without a terminal."""

from __future__ import annotations

import os
import traceback
from typing import Final

_HINT: Final = (
    "the tool has reached a breakpoint, and the host has no debugger: add --debug to the command, "
    "or set Config.Debugger in Go (`snakepit manual troubleshooting`)"
)


def for_breakpoint(raised: BaseException) -> str:
    """Gives the hint if pdb has quit for lack of input, and else nothing."""
    if os.environ.get("SNAKEPIT_WORKER_DEBUGGER"):
        return ""
    # pdb quits by BdbQuit, and from Python 3.14 on by SystemExit.
    if not isinstance(raised, SystemExit) and type(raised).__module__ != "bdb":
        return ""
    frames = traceback.walk_tb(raised.__traceback__)
    is_of_pdb = any(frame.f_globals.get("__name__") in ("bdb", "pdb") for frame, _ in frames)
    return _HINT if is_of_pdb else ""
