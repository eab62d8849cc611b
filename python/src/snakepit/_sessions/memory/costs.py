"""What the checkpoints of a dict cost, beside the calls that wait for them."""

from __future__ import annotations

import logging
from typing import TYPE_CHECKING, Any, Final

from snakepit._sessions.memory.keyorder import survey
from snakepit._sessions.pickling import failures

if TYPE_CHECKING:
    from collections.abc import Callable

MAX_IN_SLOT: Final = 0.020
"""For so many seconds a checkpoint may keep its call's slot from other sessions."""
_QUICK: Final = MAX_IN_SLOT / 2
# After so many slow checkpoints in a row that took longer than their tools, the log says so.
_PATIENCE: Final = 10
_MAX_REPORTED: Final = 64

_reported: Final = set[str]()  # tools


class Costs:
    """Decides whether a checkpoint goes with the result, and reports a memory that is too slow."""

    def __init__(self) -> None:
        self.is_quick = True
        """The last checkpoint was a patch, and took little time."""
        self.classes = set[type]()
        """Those of its objects. The code of any other may take long, and nothing can stop it."""
        self._tool = ""
        self._tool_seconds = 0.0
        self._dominated = 0

    def note_tool(self, tool: str, seconds: float) -> None:
        """Takes the call that the next checkpoint is for."""
        self._tool, self._tool_seconds = tool, seconds

    def note_checkpoint(self, seconds: float, *, is_patch: bool) -> bool:
        """Takes a checkpoint that the host has asked for, and tells whether to call report."""
        self.is_quick = is_patch and seconds < _QUICK
        self._dominated = self._dominated + 1 if seconds > max(self._tool_seconds, _QUICK) else 0
        is_new = self._tool not in _reported and len(_reported) < _MAX_REPORTED
        return self._dominated >= _PATIENCE and bool(self._tool) and is_new

    def report(self, seconds: float, largest: str) -> None:
        """Logs that checkpoints take most of a tool's time, once for each tool of this worker."""
        _reported.add(self._tool)
        logging.getLogger("snakepit").error(  # the default log_level shows only errors
            "checkpoints take most of the time of %s: %.0f ms beside %.0f ms in the tool; %s; "
            "keep less there, or set session_durability: async",
            self._tool,
            seconds * 1e3,
            self._tool_seconds * 1e3,
            largest,
        )


def largest_key(memory: dict[Any, Any], check: Callable[[], None]) -> str:
    """Names the key whose value is largest, and the one that takes longest to pickle."""
    found = survey(memory, check)
    sizes = {key: measure.size + measure.buffers for key, measure in found.items()}
    largest = max(sizes, key=sizes.__getitem__, default=None)
    what = "the largest key of the session's memory"
    text = describe(what, failures.name_of(largest), sizes.get(largest, 0))
    slowest = max(found, key=lambda key: found[key].seconds, default=None)
    if slowest is largest:
        return text
    return f"{text}; {describe_slowest(failures.name_of(slowest), found[slowest].seconds)}"


def describe_slowest(name: str, seconds: float) -> str:
    """Says what takes longest to pickle, which a large array doesn't."""
    return f"{name[:256]!r} takes longest to pickle, {seconds * 1e3:.0f} ms"


def describe(what: str, name: str, size: int) -> str:
    """Says what is largest. The name may be any text that a caller has chosen."""
    return f"{what} is {name[:256]!r}, with {size / (1 << 20):.1f} MiB"
