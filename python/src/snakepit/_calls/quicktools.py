"""Which tools return so soon that their calls gain by running one after the other."""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

if TYPE_CHECKING:
    from collections.abc import Container

# All in seconds. A run without a thread of its own saves about so much, and as much again if it
# calls a host tool.
_HAND_OVER: Final = 0.0001
# Other calls wait for such a run until it ends, or until the standby reader gives them threads.
_MAX_WAIT: Final = 0.01
# A tool is quick once it would have saved so much. It can't save up for a long series of slow runs.
_ENOUGH: Final = 0.02
_MOST: Final = 0.04


class QuickTools:
    """Scores the runs of each tool. Any thread may use it; a race loses a run's score."""

    def __init__(self, tools: Container[str]) -> None:
        """Counts none of these tools as quick yet."""
        self._tools = tools
        self._scores: dict[str, float] = {}

    def note(self, tool: str, seconds: float, host_time: float = 0) -> None:
        """Scores a run. The time of its calls of host tools holds up no other call."""
        if tool not in self._tools:  # an adapter may take any name
            return
        saved = 2 * _HAND_OVER if host_time else _HAND_OVER
        own_time = max(seconds - host_time, 0)  # several threads may have waited at once
        score = self._scores.get(tool, 0) + saved - min(own_time, _MAX_WAIT)
        self._scores[tool] = min(max(score, 0), _MOST)

    def is_quick(self, tool: str) -> bool:
        """Tells whether the tool's recent runs were quicker than handing them to other threads."""
        return self._scores.get(tool, 0) >= _ENOUGH
