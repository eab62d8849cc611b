"""The heartbeat, which the host runs here: it probes its workers, and they end without it."""

from __future__ import annotations

import re
import time
from dataclasses import dataclass, fields, replace
from types import SimpleNamespace
from typing import TYPE_CHECKING, Any, Self

if TYPE_CHECKING:
    from collections.abc import Mapping

    from snakepit._sessions.state import HostTools


@dataclass
class HeartbeatConfig:
    """Values that adapters may read. They have no effect: the host's knobs heartbeat_* decide."""

    enabled: bool = True
    interval_ms: int = 2000
    timeout_ms: int = 10_000
    max_missed_heartbeats: int = 3
    initial_delay_ms: int = 0
    jitter_ms: int = 0
    dependent: bool = True

    @classmethod
    def from_mapping(
        cls, options: Mapping[str, Any] | None, *, defaults: Self | None = None
    ) -> Self:
        """Takes the options that it knows, also in camel case, and also as text."""
        base = defaults or cls()
        names = {f.name for f in fields(cls)}
        changes = {}
        for key, value in (options or {}).items():
            name = re.sub("([A-Z])", r"_\1", str(key)).lower()
            if name in names:
                changes[name] = _read_like(getattr(base, name), value)
        return replace(base, **changes)


def _read_like(default: object, value: object) -> Any:
    """Reads text as a value of the default's type. Text that isn't one gives the default."""
    if not isinstance(value, str) or not isinstance(default, int):
        return value
    text = value.strip().lower()
    if isinstance(default, bool):
        return text in ("1", "true", "t", "yes", "y", "on")
    return int(text) if text.isdecimal() else default


class HeartbeatClient:
    """Asks the host on demand, and never in the background."""

    def __init__(
        self, stub: HostTools, session_id: str, config: HeartbeatConfig | None = None, **_more: Any
    ) -> None:
        self.config = config or HeartbeatConfig()
        self.session_id = session_id
        self._stub = stub
        self._asked: float | None = None
        self._answered: float | None = None

    def start(self) -> bool:
        """Gives False, as for a heartbeat that is turned off."""
        return False

    async def stop(self) -> None:
        """Has nothing to stop."""

    async def ping_once(self) -> SimpleNamespace:
        """Waits for an answer of the host, during a call."""
        self._asked = time.monotonic()
        await self._stub.ask_async("snakepit.tools", {})
        self._answered = time.monotonic()
        return SimpleNamespace(session_valid=True)

    def status(self) -> dict[str, Any]:
        """Says when the host was last asked, and has last answered."""
        times = {"last_ping_monotonic": self._asked, "last_success_monotonic": self._answered}
        fixed = {"enabled": False, "running": False, "missed_heartbeats": 0, "dependent": True}
        return {**times, **fixed}
