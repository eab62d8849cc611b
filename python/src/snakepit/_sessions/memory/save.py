"""Takes a checkpoint that the host has asked for.

With sync, the session's calls wait for it anyway, so the worker reads the memory where it is, and
answers with a patch if it can. Otherwise it holds the calls up for the shortest time:

| the memory                | is pickled    | is frozen | is hashed and sent |
|---------------------------|---------------|-----------|--------------------|
| small                     | in the worker | by a copy | by the worker      |
| large arrays              | in the worker | by a fork | by the child       |
| many small objects        | in the child  | by a fork | by the child       |
| large, and a fork failed  | in the worker | not       | by the worker      |
"""

from __future__ import annotations

import contextlib
import logging
import threading
from typing import TYPE_CHECKING, Final, NamedTuple

from snakepit import errors
from snakepit._sessions.memory import clone, snapshot
from snakepit._sessions.memory.child import Child, Report
from snakepit._sessions.memory.files import Files
from snakepit._sessions.memory.layout import MAX_CHUNK, MIN_PART
from snakepit._sessions.memory.pickled import MAX_COPY
from snakepit._sessions.memory.tracker import Taken

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator

    from snakepit._sessions.memory.digests import Baseline
    from snakepit._sessions.memory.pickled import Cut, Snapshot
    from snakepit._sessions.memory.stay import Stay
    from snakepit._sessions.memory.store import Connection

# For so many seconds of CPU time the worker pickles, before it leaves that to a child.
_BUDGET: Final = 0.012
# Each child may come to need a copy of all that calls write while it runs.
_MAX_CHILDREN: Final = 4
# A worker's own copies count for max_memory, so few may exist of more than so many bytes.
_SMALL_COPY: Final = 1 << 20
_MAX_COPIES: Final = 4
# A thread that has changed a sync memory during one upload is likely to do so during the next ones.
_FREEZES: Final = 8

_children: Final = threading.BoundedSemaphore(_MAX_CHILDREN)
_copies: Final = threading.BoundedSemaphore(_MAX_COPIES)


class Terms(NamedTuple):
    """What the host says about one checkpoint."""

    base: int = 0
    """The serial of the checkpoint on which a patch may build."""
    reads_all: bool = False


def save(stay: Stay, store: Connection, connect: Callable[[], None], terms: Terms) -> Taken:
    """Gives a checkpoint as a patch, or writes it to the store after connect has opened that.

    Raises:
        ExhaustedError: worker_busy. A child has failed, or a file or buffer has changed, and the
            next save goes another way.
        Exception: the store's errors, and a failure to pickle that no key is at fault for.
    """
    files = stay.files = files_of(stay, store.check, reads_all=terms.reads_all)
    try:
        if stay.is_sync and not stay.freezes_due:
            return _save_in_place(stay, store, connect, terms)
        stay.freezes_due = max(stay.freezes_due - 1, 0)
        connect()
        if files is None:
            return _save_beside_calls(stay, _take(stay, store.check), store)
        return _save_with_files(stay, files, store)
    finally:
        if stay.files is files:  # a cancelled checkpoint may outlast the start of the next
            stay.files = None


def files_of(stay: Stay, check: Callable[[], None], *, reads_all: bool = False) -> Files | None:
    """Lists the session's folder, if it has one."""
    known = {} if reads_all else stay.tracker.baseline.files
    return None if stay.folder is None else Files(stay.folder, check, known)


def _save_in_place(
    stay: Stay, store: Connection, connect: Callable[[], None], terms: Terms
) -> Taken:
    tracker = stay.tracker
    classes = set[type]()
    pickled = snapshot.take(stay, store.check, meet=classes.add)
    stay.costs.classes = classes
    try:
        cut = tracker.cut(pickled, store.check, reads_all=terms.reads_all)
        taken = tracker.patch(cut, terms.base, stay.max_patch, store.check)
        if taken is None:
            connect()
            has_moved = stay.max_patch and _has_much_new_pickle(tracker.baseline, cut)
            if has_moved and stay.key_order.learn(stay.memory, store.check):
                pickled = snapshot.take(stay, store.check)  # else the next call would store it all
                cut = tracker.cut(pickled, store.check, reads_all=terms.reads_all)
            taken = tracker.upload(cut, store)
    except errors.Error as e:
        stay.freezes_due = _FREEZES if e.reason == "worker_busy" else 0
        raise
    stay.size = cut.snapshot.layout.size()
    return taken


def _has_much_new_pickle(last: Baseline, cut: Cut) -> bool:
    """Tells whether the pickle, whose chunks come first, may be why a checkpoint is no patch."""
    size = cut.snapshot.layout.pickle
    pairs = zip(last.chunks, cut.chunks[: -(-size // MAX_CHUNK)], strict=False)
    return size >= MIN_PART and any(old.digest != new.digest for old, new in pairs)


def _save_with_files(stay: Stay, files: Files, store: Connection) -> Taken:
    calls_wait, stay.calls_await_files = stay.calls_await_files, False
    try:
        if calls_wait or not files.freeze():
            return _write(stay, snapshot.take(stay, store.check), store)
        return _save_beside_calls(stay, _take(stay, store.check), store)
    except errors.Error as e:
        stay.calls_await_files = e.reason == "worker_busy"
        raise


def _save_beside_calls(stay: Stay, taken: Snapshot | None, store: Connection) -> Taken:
    if taken is not None and taken.changeable_size() <= MAX_COPY:
        return _write_copy(stay, taken, store)
    written = _write_in_child(stay, taken, store) if _can_fork(stay) else None
    return written or _write(stay, taken or snapshot.take(stay, store.check), store)


def _write_copy(stay: Stay, taken: Snapshot, store: Connection) -> Taken:
    is_small = taken.changeable_size() <= _SMALL_COPY
    with contextlib.nullcontext() if is_small else _place(_copies, store.check):
        if taken.freeze():
            store.tell_taken()
        return _write(stay, taken, store)


def _write(stay: Stay, taken: Snapshot, store: Connection) -> Taken:
    written = stay.tracker.upload(stay.tracker.cut(taken, store.check, watches=False), store)
    stay.size = taken.layout.size()
    return written


def _can_fork(stay: Stay) -> bool:
    return stay.can_fork and clone.is_supported()


def _take(stay: Stay, check: Callable[[], None]) -> Snapshot | None:
    """Pickles the memory; None if a child is to do that."""
    if not (_can_fork(stay) and stay.can_pickle_in_child):
        return snapshot.take(stay, check)
    if stay.is_slow:
        return None
    try:
        return snapshot.take(stay, check, _BUDGET)
    except snapshot.OverBudget:
        return None


def _write_in_child(stay: Stay, taken: Snapshot | None, store: Connection) -> Taken | None:
    """Returns None if the fork has failed, and nothing is written."""
    with _place(_children, store.check):
        keys = list(stay.memory)
        try:
            child = Child(stay, taken, store)
        except OSError:
            return None
        with child:
            if taken is not None:
                taken.parts.clear()  # calls couldn't resize a bytearray that has a view
            report = child.finish(store.check)
            _conclude(stay, report, has_pickled=taken is None)
            sent = child.baseline()
    if taken is None:
        stay.note_pickled(keys, report.left_out)
    is_unread = stay.files is not None and stay.files.has_skipped
    return Taken(stay.tracker.note(sent.layout, sent.chunks, sent.files), is_unread=is_unread)


@contextlib.contextmanager
def _place(places: threading.BoundedSemaphore, check: Callable[[], None]) -> Iterator[None]:
    while not places.acquire(timeout=0.05):
        check()
    try:
        yield
    finally:
        places.release()


def _conclude(stay: Stay, report: Report, *, has_pickled: bool) -> None:
    if report.error is not None:
        reason, message, hint = report.error
        raise errors.make(reason if reason in errors.REASONS else "internal", message, hint=hint)
    if not report.trouble:
        stay.size, stay.is_slow = report.size, report.seconds > _BUDGET
        return
    stay.can_pickle_in_child = False
    stay.can_fork = has_pickled and not report.has_died
    text = f"a forked child couldn't write the checkpoint of a session's memory: {report.trouble}"
    logging.getLogger("snakepit").warning("%s; its calls will wait longer for checkpoints", text)
    raise errors.make("worker_busy", text, hint="ask again; the worker then goes another way")
