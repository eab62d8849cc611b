"""The objects of a resource with a key, of which a worker keeps those that were used last."""

from __future__ import annotations

import contextlib
import contextvars
import logging
import math
import threading
import time
from collections import OrderedDict
from concurrent.futures import Future, ThreadPoolExecutor, wait
from typing import TYPE_CHECKING, Any, Final

from snakepit import telemetry

if TYPE_CHECKING:
    from collections.abc import Callable

    from snakepit._api.resource import Declared

# An interrupt reaches a waiting thread other than the main one only between two waits, in seconds.
_WAIT: Final = 0.05
_logger: Final = logging.getLogger("snakepit")


class Entry:
    """The object for one key. The lock of its KeyedObjects guards users and is_dropped."""

    __slots__ = (
        "ends",
        "exits",
        "failure",
        "is_dropped",
        "is_ready",
        "key",
        "settled",
        "users",
        "value",
    )

    def __init__(self, key: tuple[Any, ...]) -> None:
        self.key = key
        self.value: Any = None
        self.is_ready = False
        self.failure: Exception | None = None
        self.settled: Future[None] = Future()
        """Is done when the load has ended. With neither value nor failure, it was given up."""
        self.settled.set_running_or_notify_cancel()  # so that no waiting task can cancel it
        self.exits = contextlib.ExitStack()
        self.ends = math.inf
        """When its ttl is over, on the monotonic clock."""
        self.users = 1
        self.is_dropped = False
        """No further call gets it, and its last user ends it."""

    def wait(self) -> None:
        """Waits in this thread for another call's load."""
        while not wait([self.settled], _WAIT).done:
            pass


class KeyedObjects:
    """Lends objects to calls. Whoever has claimed an entry releases it."""

    def __init__(
        self,
        name: str,
        declared: Declared,
        make: Callable[[dict[str, Any], contextlib.ExitStack], Any],
        *,
        is_async: bool,
    ) -> None:
        """Makes nothing yet. make takes the key's arguments, and the stack for the object's end."""
        self.name = name
        self.arguments = declared.key
        self.keep = declared.keep
        self.is_async = is_async
        self._ttl = declared.ttl
        self._make = make
        self._lock = threading.Lock()
        self._entries: OrderedDict[tuple[Any, ...], Entry] = OrderedDict()  # the last used is last
        # Its threads start when ``async def`` code needs them. Those of the loop's own executor
        # could all wait for an ``async def`` load that needs one of them.
        self._threads = ThreadPoolExecutor(declared.keep, thread_name_prefix=f"resource-{name}")
        about = "Calls that found the object for their key in their worker."
        self._hits = telemetry.counter("resource_hits", description=about, labels=["resource"])
        about = "Loads of the object for a key, and how long they took."
        self._loads = telemetry.histogram(
            "resource_load", unit="s", description=about, labels=["resource", "outcome"]
        )

    def claim(self, values: tuple[Any, ...]) -> tuple[Entry, bool]:
        """Gives the entry for a key, and whether the caller has to load it."""
        key = (*values, *map(type, values))  # 1, 1.0 and True are equal
        with self._lock:
            entry = self._find(key)
            if entry is None:
                entry = self._entries[key] = Entry(key)
                return entry, True
            entry.users += 1
            self._entries.move_to_end(key)
        self._hits.add(resource=self.name)
        return entry, False

    def _find(self, key: tuple[Any, ...]) -> Entry | None:
        try:
            entry = self._entries.get(key)
        except TypeError as e:
            msg = f"resource {self.name}: a key must be hashable, such as a text or a number: {e}"
            raise TypeError(msg) from None
        if entry is None or entry.ends > time.monotonic():
            return entry
        # Under a key that no call has, it waits to be evicted before all others.
        del self._entries[key]
        entry.key = (entry,)
        self._entries[entry.key] = entry
        self._entries.move_to_end(entry.key, last=False)
        return None

    def load(self, entry: Entry) -> None:
        """Makes room, and then an entry's object. An Exception goes into the entry."""
        began = time.perf_counter()
        self.end(self._evict())
        try:
            entry.value = self._make(
                dict(zip(self.arguments, entry.key, strict=False)), entry.exits
            )
        except Exception as e:  # noqa: BLE001  each call that waits for the load raises it
            entry.failure = e
        else:
            entry.ends, entry.is_ready = time.monotonic() + self._ttl, True
        self.settle(entry)
        outcome = "done" if entry.is_ready else "failed"
        self._loads.observe(time.perf_counter() - began, resource=self.name, outcome=outcome)

    def load_in_thread(self, entry: Entry) -> None:
        """Begins a load that outlives its call, unless no call is left when a thread is free."""

        def load() -> None:
            try:
                if entry.users > 1:
                    self.load(entry)
            finally:
                self.settle(entry)
                self.end(self.release(entry))

        with self._lock:
            entry.users += 1
        try:
            self._threads.submit(contextvars.copy_context().run, load)
        except RuntimeError as e:  # the limits allow no thread, so the load stays in the queue
            entry.failure = e
            self.settle(entry)

    def settle(self, entry: Entry) -> None:
        """Wakes the calls that wait for a load, which has ended or was interrupted."""
        with self._lock:
            if entry.settled.done():
                return
            if not entry.is_ready:
                self._drop(entry)
            entry.settled.set_result(None)

    def release(self, entry: Entry) -> list[Entry]:
        """Takes an entry back, and gives the entries that the caller has to end."""
        with self._lock:
            entry.users -= 1
            is_last = entry.is_dropped and not entry.users
            has_room = len(self._entries) <= self.keep
        evicted = [] if has_room else self._evict()
        return [entry, *evicted] if is_last else evicted

    def _evict(self) -> list[Entry]:
        """Drops unused entries that are expired or beyond keep, the least recently used first."""
        with self._lock:
            now, evicted = time.monotonic(), []
            for entry in list(self._entries.values()):
                if not entry.users and (entry.ends <= now or len(self._entries) > self.keep):
                    self._drop(entry)
                    evicted.append(entry)
            return evicted

    def _drop(self, entry: Entry) -> None:
        entry.is_dropped = True
        self._entries.pop(entry.key, None)

    def end(self, entries: list[Entry]) -> None:
        """Ends objects. A failure is only logged, since the running call has another key."""
        for entry in entries:
            entry.value = None
            try:
                entry.exits.close()
            except Exception:
                _logger.exception("the end of an object of the resource %s has failed", self.name)

    def end_in_thread(self, entries: list[Entry]) -> None:
        """Is end for an event loop."""
        with contextlib.suppress(RuntimeError):  # without a thread now, a later one ends them
            self._threads.submit(self.end, entries)

    def close(self) -> None:
        """Ends all objects, after the loads that are under way."""
        self._threads.shutdown()
        with self._lock:
            entries = list(self._entries.values())
            self._entries.clear()
        self.end(entries[::-1])
