"""Adapters whose calls run beside each other, on threads."""

from __future__ import annotations

import contextlib
import functools
import threading
from collections import Counter
from typing import TYPE_CHECKING, Any, cast

from typing_extensions import override

from snakepit_bridge._missing import getattr_of
from snakepit_bridge.base_adapter import BaseAdapter, F, ToolMetadata, tool

if TYPE_CHECKING:
    from collections.abc import Iterator

__all__ = [
    "BaseAdapter",
    "RequestTracker",
    "ThreadLocalStorage",
    "ThreadSafeAdapter",
    "ToolMetadata",
    "require_thread_safe",
    "thread_safe_method",
    "tool",
    "validate_thread_safety",
]


class ThreadLocalStorage:
    """Values by name, of which each thread has its own."""

    def __init__(self) -> None:
        self._of_thread = threading.local()

    def get(self, key: str, default: Any = None) -> Any:
        """Gives a value of this thread."""
        return vars(self._of_thread).get(key, default)

    def set(self, key: str, value: Any) -> None:
        """Sets a value of this thread."""
        vars(self._of_thread)[key] = value

    def delete(self, key: str) -> None:
        """Removes a value of this thread, if it's there."""
        vars(self._of_thread).pop(key, None)

    def clear(self) -> None:
        """Removes all values of this thread."""
        vars(self._of_thread).clear()


class RequestTracker:
    """Counts requests by their threads."""

    def __init__(self) -> None:
        self.lock = threading.Lock()
        """Guards the three counts."""
        self.total_requests = 0
        self.requests_by_thread: Counter[int] = Counter()
        self.active_requests: Counter[int] = Counter()

    def start_request(self, thread_id: int | None = None) -> int:
        """Counts a request as begun, and gives its number."""
        thread = thread_id or threading.get_ident()
        with self.lock:
            self.requests_by_thread[thread] += 1
            self.active_requests[thread] += 1
            self.total_requests += 1
            return self.total_requests

    def end_request(self, thread_id: int | None = None) -> None:
        """Counts a request as ended, if the thread has one."""
        thread = thread_id or threading.get_ident()
        with self.lock:
            if self.active_requests[thread] > 0:
                self.active_requests[thread] -= 1

    def get_stats(self) -> dict[str, int]:
        """Gives the counts."""
        with self.lock:
            return {
                "total_requests": self.total_requests,
                "active_threads": len(+self.active_requests),
                "total_active_requests": self.active_requests.total(),
                "threads_seen": len(self.requests_by_thread),
            }


class ThreadSafeAdapter(BaseAdapter):
    """Runs ten calls at once, unless the knob slots says otherwise.

    The lock, counts and thread-local values belong to the class: an instance serves only one call.
    """

    __thread_safe__ = True
    _lock = threading.RLock()
    _tracker = RequestTracker()
    _thread_local = ThreadLocalStorage()

    @override
    def __init_subclass__(cls, **options: Any) -> None:
        super().__init_subclass__(**options)
        cls._tracker = RequestTracker()
        cls._thread_local = ThreadLocalStorage()

    def acquire_lock(self) -> contextlib.AbstractContextManager[object]:
        """Gives the lock, for ``with``. A thread may take it again."""
        return self._lock

    def get_thread_local(self, key: str, default: Any = None) -> Any:
        """Gives a value of this thread."""
        return self._thread_local.get(key, default)

    def set_thread_local(self, key: str, value: Any) -> None:
        """Sets a value of this thread."""
        self._thread_local.set(key, value)

    def clear_thread_local(self, key: str | None = None) -> None:
        """Removes a value of this thread, or without a key all of them."""
        if key is None:
            self._thread_local.clear()
        else:
            self._thread_local.delete(key)

    def get_stats(self) -> dict[str, Any]:
        """Gives the counts of requests."""
        counts = self._tracker.get_stats()
        return {"adapter_class": type(self).__name__, "thread_safe": True, "tracker": counts}

    @contextlib.contextmanager
    def track_request(self, request_id: str | None = None) -> Iterator[object]:
        """Counts a block as a request."""
        number = self._tracker.start_request()
        try:
            yield request_id or number
        finally:
            self._tracker.end_request()


def thread_safe_method(func: F) -> F:
    """Counts a method's calls as requests. It takes no lock."""

    @functools.wraps(func)
    def counted(self: object, /, *positional: Any, **named: Any) -> Any:
        with getattr(self, "track_request", contextlib.nullcontext)():
            return func(self, *positional, **named)

    vars(counted)["__thread_safe__"] = True
    return cast("F", counted)


def require_thread_safe(func: F) -> F:
    """Makes a function raise ValueError unless its first argument has a true __thread_safe__."""

    @functools.wraps(func)
    def checked(adapter: object, *positional: Any, **named: Any) -> Any:
        if not getattr(adapter, "__thread_safe__", False):
            msg = f"{type(adapter).__name__} is not thread-safe: it lacks __thread_safe__ = True"
            raise ValueError(msg)
        return func(adapter, *positional, **named)

    return cast("F", checked)


def validate_thread_safety(adapter_class: type) -> bool:
    """Tells whether a class declares ``__thread_safe__ = True``."""
    return getattr(adapter_class, "__thread_safe__", False) is True


__getattr__ = getattr_of(__name__)
