"""Reports threads that a tool has started itself, and that work on after its call was stopped."""

from __future__ import annotations

import contextlib
import functools
import logging
import math
import sys
import threading
import time
import traceback
import weakref
from concurrent.futures import Future, ThreadPoolExecutor
from typing import TYPE_CHECKING, Any, Final

from snakepit._api.context import current, running

if TYPE_CHECKING:
    from types import FrameType

    from snakepit._api.context import ToolThreads

_SAMPLES: Final = 10
_PAUSE: Final = 0.1
"""The seconds between two samples. A thread that ends before the last sample isn't reported."""
_REPORT_EVERY: Final = 60.0
_MACHINERY: Final = frozenset(
    {"threading", "queue", "selectors", "concurrent", "multiprocessing", "asyncio", "tqdm"}
)
"""The packages in which idle threads wait."""
_ORIGIN: Final = "_snakepit_origin"
"""The attribute by which the threads of a tool's thread count for the same call."""

_lock: Final = threading.Lock()
_reported: Final[dict[str, float]] = {}  # when, by the tool's name; guarded by the lock


def track_starts() -> None:
    """Wraps Thread.start. Python has no other way to tell which call has started a thread."""
    plain_start = threading.Thread.start

    @functools.wraps(plain_start)
    def start(self: threading.Thread) -> None:
        if _package(sys._getframe().f_back) != "snakepit":  # noqa: SLF001  documented
            with contextlib.suppress(RuntimeError, TypeError):  # a forked child; no hash
                _note(self)
        if type(self).__name__ == "DummyProcess" and "multiprocessing.pool" in sys.modules:
            _track_results(sys.modules["multiprocessing.pool"].ApplyResult)
            _track_results(sys.modules["multiprocessing.pool"].IMapIterator)
        plain_start(self)

    threading.Thread.start = start  # type: ignore[method-assign]


def track_jobs() -> None:
    """Wraps ThreadPoolExecutor.submit: an earlier call may have started the pool's threads."""
    plain_submit: Any = ThreadPoolExecutor.submit

    @functools.wraps(plain_submit)
    def submit(self: ThreadPoolExecutor, /, *positional: Any, **named: Any) -> Future[Any]:
        future: Future[Any] = plain_submit(self, *positional, **named)
        with contextlib.suppress(RuntimeError):  # a forked child
            _note(future)
        return future

    ThreadPoolExecutor.submit = submit  # type: ignore[method-assign, assignment]


@functools.cache
def _track_results(kind: Any) -> None:
    """Does the same for a ThreadPool of multiprocessing, which makes a result for each job."""
    plain_init = kind.__init__

    @functools.wraps(plain_init)
    def init(self: object, *positional: Any, **named: Any) -> None:
        plain_init(self, *positional, **named)
        with contextlib.suppress(RuntimeError):  # a forked child
            _note(self)

    kind.__init__ = init


def _note(work: object) -> None:
    threads: ToolThreads | None
    if running.get() is not None:
        threads = current()._port.threads()  # noqa: SLF001  the SDK's own
    else:
        threads = getattr(threading.current_thread(), _ORIGIN, lambda: None)()
    if threads is not None:
        threads.note(work)
        setattr(work, _ORIGIN, weakref.ref(threads))


def watch(tool: str, begun: set[object]) -> None:
    """Logs those of a call's threads and jobs that are still at work a second from now."""
    if not begun or not _is_due(tool):
        return
    jobs = _jobs_of(begun)
    if jobs or any(isinstance(work, Future) and not work.done() for work in begun):
        sample = functools.partial(_sample, tool, begun, jobs)
        with contextlib.suppress(RuntimeError):  # the process can't have another thread
            threading.Thread(target=sample, name="strays", daemon=True).start()


def _jobs_of(begun: set[object]) -> dict[threading.Thread, FrameType]:
    """Finds the threads that work for a call, each with the function that it was given."""
    wanted = {getattr(work, "_job", work) if _is_pools(work) else work for work in begun}
    jobs = {}
    for thread in threading.enumerate():
        stack = _stack(thread)
        job = _job(stack)
        if job and _package(job) != "snakepit" and _work_of(thread, stack) in wanted:
            jobs[thread] = job
    return jobs


def _is_pools(work: object) -> bool:
    return type(work).__module__ == "multiprocessing.pool"


def _sample(tool: str, begun: set[object], jobs: dict[threading.Thread, FrameType]) -> None:
    worked: set[threading.Thread] = set()
    of_pools = {work for work in begun if not isinstance(work, threading.Thread)}
    for step in range(1, 2 * _SAMPLES):
        time.sleep(_PAUSE)
        # A thread's next job counts only if a pool shows that it's this call's.
        jobs = {t: job for t, job in jobs.items() if job in _stack(t)} | _jobs_of(of_pools)
        worked |= {t for t in jobs if any(_package(f) not in _MACHINERY for f in _stack(t)[:1])}
        if not jobs and not of_pools:
            return
        if step >= _SAMPLES and jobs:  # else a pool may be between two jobs
            break
    left = [_described(thread, job) for thread, job in jobs.items() if thread in worked]
    with _lock:
        if not left or not _is_due(tool):
            return
        _reported[tool] = time.monotonic()
    logging.getLogger("snakepit").error(
        "a call of %s was cancelled, but %d of the threads that it started run on beside the "
        "worker's next calls: %s; start them with ctx.thread(function, …), which ends them with "
        "the call",
        tool,
        len(left),
        ", ".join(left[:3]),
    )


def _is_due(tool: str) -> bool:
    return time.monotonic() - _reported.get(tool, -math.inf) > _REPORT_EVERY


def _described(thread: threading.Thread, job: FrameType) -> str:
    return f"{thread.name[:80]!r} at {job.f_code.co_filename}:{job.f_lineno}"


def _stack(thread: threading.Thread) -> list[FrameType]:
    """Lists a thread's frames from the innermost; none if it has ended."""
    top = sys._current_frames().get(thread.ident or 0)  # noqa: SLF001  documented
    # Another thread may have its ident by now. is_alive() is false after an interrupted join().
    if top is None or thread not in threading.enumerate():
        return []
    return [frame for frame, _ in traceback.walk_stack(top)]


def _job(stack: list[FrameType]) -> FrameType | None:
    """Finds the function that a thread or its pool was given."""
    return next((frame for frame in reversed(stack) if _package(frame) not in _MACHINERY), None)


def _work_of(thread: threading.Thread, stack: list[FrameType]) -> object:
    """Gives the future or the number of the job that a pool's thread runs; else the thread."""
    for frame in stack:
        if frame.f_code.co_qualname == "_WorkItem.run":
            return getattr(frame.f_locals.get("self"), "future", None)
        if frame.f_code.co_name == "worker" and _package(frame) == "multiprocessing":
            return frame.f_locals.get("job")
    return thread


def _package(frame: FrameType | None) -> str:
    return str(frame.f_globals.get("__name__") if frame else "").partition(".")[0]
