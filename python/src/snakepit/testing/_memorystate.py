"""A session's state in memory, as a host keeps it; for the test harness."""

from __future__ import annotations

import threading
from dataclasses import dataclass, field
from typing import TYPE_CHECKING, Any

from snakepit import _values, errors
from snakepit._sessions.state import MAX_KEYS, MAX_STATE
from snakepit._sessions.statevalues import encode
from snakepit.testing._memoryhost import MemoryRecord

if TYPE_CHECKING:
    from collections.abc import Mapping

    from snakepit._sessions.state import Change


@dataclass(slots=True)
class SessionRecord:
    """One session's epoch, state and memory. All harnesses that have the session share it."""

    epoch: int = 1
    version: int = 0
    values: dict[str, tuple[bytes, int]] = field(default_factory=dict[str, tuple[bytes, int]])
    writers: dict[str, object] = field(default_factory=dict[str, object])
    """The call that has written each key last."""
    lock: threading.Lock = field(default_factory=threading.Lock)
    memory: MemoryRecord = field(default_factory=MemoryRecord)

    def read(self) -> dict[str, list[Any]]:
        """Gives the state as the host's tool snakepit.state.get does."""
        with self.lock:
            return {k: [data, version] for k, (data, version) in self.values.items()}

    def decoded(self) -> dict[str, Any]:
        """Gives the state's values."""
        return {k: _values.decode(data) for k, (data, _) in sorted(self.values.items())}

    def replace(self, values: Mapping[str, Any]) -> None:
        """Sets the whole state."""
        encoded = {k: encode(k, v) for k, v in values.items()}
        with self.lock:
            self.version += 1
            self.values = {k: (data, self.version) for k, data in encoded.items()}

    def change(self, epoch: int, changes: list[Change], call: object) -> int:
        """Changes the state as the host's tool snakepit.state.set does.

        Raises:
            FencedError: the session has another epoch.
            ConflictError: a key has another version.
            PayloadTooLargeError: the state would have too many keys or bytes.
        """
        with self.lock:
            self.check_epoch(epoch)
            values = dict(self.values)
            for change in changes:
                self._apply(values, change, call)
            size = sum(len(k.encode()) + len(data) for k, (data, _) in values.items())
            if len(values) > MAX_KEYS or size > MAX_STATE:
                text = (
                    f"a state of {len(values)} keys and {size} bytes, where at most {MAX_KEYS} "
                    f"and {MAX_STATE} are allowed"
                )
                raise errors.PayloadTooLargeError(text)
            self.version += 1
            self.values = values
            self.writers |= {change["key"]: call for change in changes}
            return self.version

    def check_epoch(self, epoch: int) -> None:
        """Raises FencedError if the session has another epoch."""
        if epoch != self.epoch:
            text = f"the session has epoch {self.epoch}, and the call {epoch}"
            raise errors.FencedError(text)

    def _apply(self, values: dict[str, tuple[bytes, int]], change: Change, call: object) -> None:
        key: str = change["key"]
        _, version = values.get(key, (b"", 0))
        read = version if self.writers.get(key) is call else change.get("read", version)
        if version != (expected := change.get("expected", read)):
            text = f"{key!r} has version {version}, not {expected}"
            raise errors.ConflictError(text)
        if "value" in change:
            values[key] = (change["value"], self.version + 1)
        else:
            values.pop(key, None)
