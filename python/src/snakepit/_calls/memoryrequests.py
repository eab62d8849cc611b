"""The host's requests to save, to confirm and to drop a session's memory. They need no slot."""

from __future__ import annotations

import threading
import time
from collections import deque
from functools import partial
from typing import TYPE_CHECKING, Final

import msgspec

from snakepit import errors
from snakepit._calls import threadlimit, wire
from snakepit._calls.call import Call, stopped
from snakepit._sessions import memorytools
from snakepit._sessions.memory.askers import Read
from snakepit._sessions.memory.costs import describe, largest_key
from snakepit._sessions.memory.layout import Saved
from snakepit._sessions.memory.save import Terms, files_of, save
from snakepit._sessions.memory.store import Connection
from snakepit._sessions.memory.tracker import Taken

if TYPE_CHECKING:
    from collections.abc import Callable

    from snakepit._calls.call import Link
    from snakepit._calls.memories import Memories
    from snakepit._calls.request import Request
    from snakepit._sessions.memory.stay import Stay

_SAVE_THREADS: Final = 16
_LINGER: Final = 0.1  # seconds for which a thread waits for the next job, which spares a start
_MAX_WAITING: Final = 1024  # as many as a lane may have open
_IN_USE: Final = msgspec.msgpack.encode(Taken(is_in_use=True))


class _Arguments(msgspec.Struct):
    session: str
    stay: int
    socket: str = ""
    ticket: bytes = b""
    saved: bytes | None = None
    number: int = 0
    is_last: bool = False
    is_unused: bool = False
    has_loss: bool = False
    is_sync: bool = False
    call: str = ""
    max_patch: int = 0
    base: int = 0
    attaches: bool = False
    reads_all: bool = False
    serial: int = 0


_decode_arguments: Final = msgspec.msgpack.Decoder(_Arguments).decode


class MemoryRequests:
    """Answers the requests on threads of its own."""

    def __init__(self, memories: Memories, awaits_end: Callable[[str], bool]) -> None:
        """Starts nothing yet. awaits_end tells a session whose resources may still write."""
        self._awaits_end = awaits_end
        self._memories = memories
        self._saves = _Queue("memory-save", _SAVE_THREADS)
        self._drops = _Queue("memory-drop", 1)  # they don't wait for slow saves

    def reserve_threads(self) -> None:
        """Keeps a thread for each kind of request, since tools may take all that limits allow."""
        self._saves.reserve_thread()
        self._drops.reserve_thread()

    def open(self, request: Request, link: Link) -> Call | None:
        """Takes a request as Dispatcher.open does. The Call only carries a cancel."""
        try:
            arguments = _decode_arguments(request.payload)
        except (msgspec.DecodeError, UnicodeError) as e:
            link.end(b"", errors.InvalidArgumentsError(f"{request.tool}: {e}"))
            return None
        if request.tool == memorytools.CONFIRM:  # at once, so that no drop overtakes it
            self._confirm(arguments)
            link.end(b"", None)
            return None
        if request.tool == memorytools.WITHHELD:  # at once, so that no later call overtakes it
            self._note_withheld(arguments)
            link.end(b"", None)
            return None
        is_save = request.tool == memorytools.SAVE
        call = link.call = Call(request, self._memories.load_tool, link, strict=True)
        queue, work = (self._saves, self._save) if is_save else (self._drops, self._drop)
        trouble = queue.add(partial(_answer, call, partial(work, call, arguments)))
        if trouble is not None:
            text = f"the worker has no room for {request.tool}: {trouble}"
            link.end(b"", errors.make("queue_full", text))
            return None
        return call

    def _stay_of(self, arguments: _Arguments) -> Stay | None:
        stay = self._memories.stays.get(arguments.session)
        return stay if stay is not None and stay.number == arguments.stay else None

    def _save(self, call: Call, arguments: _Arguments) -> bytes | None:
        stay = self._stay_of(arguments)
        if stay is None:
            text = f"this worker doesn't have that memory of the session {arguments.session!r}"
            raise errors.make("session_not_found", text)
        read = Read(stay.askers)
        with read as is_free:
            return self._write(call, stay, arguments, read.end) if is_free else _IN_USE

    def _write(
        self, call: Call, stay: Stay, arguments: _Arguments, on_taken: Callable[[], None]
    ) -> bytes:
        began = time.monotonic()
        self._begin_save(stay, arguments)
        if call.link.max_payload < 2 * stay.max_patch:  # the answer needs some more room
            stay.max_patch, stay.attaches = 0, False
        keeper, terms = self._memories.keeper, Terms(arguments.base, arguments.reads_all)
        with Connection(partial(_check, call)) as store:
            store.on_taken = on_taken
            connect = partial(store.open, arguments.socket, arguments.ticket)
            if keeper is not None:
                return msgspec.msgpack.encode(keeper.save_memory(store, connect, terms))
            taken = save(stay, store, connect, terms)
        seconds = time.monotonic() - began
        if stay.is_sync and stay.costs.note_checkpoint(seconds, is_patch=taken.is_patch):
            stay.costs.report(seconds, _largest_part(stay, store.check))
        return msgspec.msgpack.encode(taken)

    def _begin_save(self, stay: Stay, arguments: _Arguments) -> None:
        """Notes what the host says about a checkpoint."""
        stay.last_save = arguments.number, time.monotonic()
        stay.is_sync = arguments.is_sync
        stay.max_patch, stay.attaches = arguments.max_patch, arguments.attaches
        if arguments.has_loss or (arguments.is_last and self._awaits_end(arguments.session)):
            stay.note_unknown_loss()
        saved = None if arguments.saved is None else Saved(arguments.session, arguments.saved)
        stay.begin_checkpoint(saved, is_unused=arguments.is_unused)

    def _confirm(self, arguments: _Arguments) -> None:
        stay = self._stay_of(arguments)
        if stay is None:
            return
        known, at = stay.last_attached if arguments.serial else stay.last_save
        if known == (arguments.serial or arguments.number):
            stay.stored_until = max(stay.stored_until, at)

    def _note_withheld(self, arguments: _Arguments) -> None:
        stay = self._stay_of(arguments)
        if stay is not None:
            stay.note_withheld(arguments.call)

    def _drop(self, _call: Call, arguments: _Arguments) -> None:
        self._memories.drop(arguments.session, arguments.stay)


def _largest_part(stay: Stay, check: Callable[[], None]) -> str:
    files = files_of(stay, check)
    parts = [largest_key(stay.memory, check)] if stay.memory or files is None else []
    if files is not None:
        parts.append(describe("the largest file", *files.largest()))
    return "; ".join(parts)


def _check(call: Call) -> None:
    if call.link.closed:
        raise errors.Cancelled
    if call.deadline is not None and time.monotonic() > call.deadline:
        raise errors.Cancelled("deadline")
    call.raise_if_stopped()


def _answer(call: Call, work: Callable[[], bytes | None]) -> None:
    result = error = None
    try:
        result = work()
    except errors.Cancelled as e:
        error = stopped(e.reason, call.request.tool, call.request.id, ran=True)
    except errors.Error as e:
        error = e.with_traceback(None)  # its frames have views of the adapter's buffers
    except BaseException as e:  # noqa: BLE001  a value's own code may raise anything
        described = wire.describe(e)
        text = f"the session's memory can't be saved: {described.type}: {described.message}"
        error = errors.ToolFailedError(wire.cut(text), exception=described)
    call.ended = True
    call.link.end(result or b"", error)


class _Queue:
    """Runs jobs in order on a few threads, which end soon after the last unless one is reserved."""

    def __init__(self, name: str, threads: int) -> None:
        self._name = name
        self._most = threads
        self._changed = threading.Condition()
        # Guarded by its lock.
        self._jobs: deque[Callable[[], None]] = deque()
        self._starter = threadlimit.Starter()
        self._threads = 0
        self._keeps_one = False
        self._idle = 0

    def reserve_thread(self) -> None:
        """Lets the last thread wait for the next job."""
        with self._changed:
            self._keeps_one = True
            if not self._threads:
                self._add_thread()

    def add(self, job: Callable[[], None]) -> str | None:
        """Returns why the job won't run, or None."""
        with self._changed:
            if len(self._jobs) >= _MAX_WAITING:
                return f"{_MAX_WAITING} such requests wait already"
            if self._idle > len(self._jobs):
                self._changed.notify()
            elif self._threads < self._most:
                self._add_thread()
            if not self._threads:
                return f"it can't start a thread; {threadlimit.HINT}"
            self._jobs.append(job)
            return None

    def _add_thread(self) -> None:
        if self._threads and self._starter.is_pausing():  # with no thread, the job would be refused
            return
        if self._starter.start(self._run, self._name) is not None:
            self._threads += 1

    def _run(self) -> None:
        while (job := self._take()) is not None:
            job()
            del job  # it holds a call

    def _take(self) -> Callable[[], None] | None:
        """Gives None to a thread that is to end."""
        with self._changed:
            while not self._jobs:
                self._idle += 1
                is_notified = self._changed.wait(None if self._is_reserved() else _LINGER)
                self._idle -= 1
                if not (is_notified or self._jobs or self._is_reserved()):
                    self._threads -= 1
                    return None
            return self._jobs.popleft()

    def _is_reserved(self) -> bool:
        return self._keeps_one and self._threads == 1
