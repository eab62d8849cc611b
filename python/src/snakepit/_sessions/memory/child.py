"""A forked child that writes a checkpoint while the session's calls go on."""

from __future__ import annotations

import contextlib
import os
import pickle
import random
import resource
import socket
import time
from pathlib import Path
from typing import TYPE_CHECKING, Any, Final, NoReturn, Self

import msgspec

from snakepit import errors
from snakepit._sessions.memory import clone, snapshot
from snakepit._sessions.memory.digests import Baseline
from snakepit._sessions.memory.mappings import SharedMappings
from snakepit._sessions.pickling import failures

if TYPE_CHECKING:
    from collections.abc import Callable

    from snakepit._sessions.memory.pickled import Snapshot
    from snakepit._sessions.memory.stay import Stay
    from snakepit._sessions.memory.store import Connection

# A child hangs if, during so many looks, it gives no sign of life and uses hardly any CPU time.
# Looks are counted, not seconds, so that a pause of the whole machine isn't taken for a hang.
_LOOKS: Final = 40
# The next three are in seconds.
_LOOK_INTERVAL: Final = 0.05
_MIN_CPU_TIME: Final = 0.005
_SIGN_INTERVAL: Final = 0.25
_SIGN: Final = b"."
_TAKEN: Final = b"T"
_BASELINE: Final = b"B"  # and a part of it
_MAX_MESSAGE: Final = 16 << 10
_MAX_LEFT_OUT: Final = 32  # so many names fit a message

# With any other failure, a value may only miss a file or a device of the worker.
_SURE_FAILURES: Final = (TypeError, AttributeError, RecursionError, pickle.PicklingError)


class Report(msgspec.Struct):
    """How a child has ended."""

    size: int = 0
    """The bytes of the checkpoint."""
    seconds: float = 0.0
    """The CPU time of its pickle."""
    error: tuple[str, str, str] | None = None
    """The reason, message and hint of a failure that the worker would have too."""
    trouble: str = ""
    """What has gone wrong because it's a forked child."""
    has_died: bool = False
    left_out: list[str] = []
    """The first keys that its checkpoint lacks."""


class Child:
    """Lives from its making to the end of its ``with`` block, which one thread runs."""

    def __init__(self, stay: Stay, taken: Snapshot | None, store: Connection) -> None:
        """Forks. The child waits until finish is called.

        Args:
            stay: has the memory.
            taken: its pickle; with None the child pickles it.
            store: the child writes to it.

        Raises:
            OSError: the kernel refuses.
        """
        self._store = store
        self._baseline = bytearray()
        self._line, theirs = socket.socketpair(socket.AF_UNIX, socket.SOCK_SEQPACKET)
        with theirs:
            theirs.settimeout(None)
            try:
                job = _Job(stay, taken, store, theirs)
                self._pid = clone.fork(job.run, keep=(store.fileno(), theirs.fileno()))
            except BaseException:
                self._line.close()
                raise

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_raised: object) -> None:
        clone.end(self._pid)
        self._line.close()

    def finish(self, check: Callable[[], None]) -> Report:
        """Lets the child begin, and waits for it. check raises to end the wait."""
        self._line.settimeout(_LOOK_INTERVAL)
        with contextlib.suppress(ConnectionError):  # the loop finds that it has died
            self._line.send(_SIGN, socket.MSG_NOSIGNAL)
        looks, used = 0, 0.0
        while looks < _LOOKS:
            check()
            message = self._receive()
            if message == b"":
                return Report(trouble="it has died", has_died=True)
            if message is not None and message.startswith(_BASELINE):
                self._baseline += message[len(_BASELINE) :]
                continue
            if message == _TAKEN:
                self._store.on_taken()
            elif message is not None and message != _SIGN:
                return msgspec.msgpack.decode(message, type=Report)
            looks += 1
            now = clone.cpu_time(self._pid)
            if message == _SIGN or now - used > _MIN_CPU_TIME:
                looks, used = 0, now
        return Report(trouble="it hangs, probably for a library's threads, which a fork lacks")

    def baseline(self) -> Baseline:
        """Gives that of the checkpoint which the child has written."""
        return msgspec.msgpack.decode(self._baseline, type=Baseline)

    def _receive(self) -> bytes | None:
        """Gives the next message; b"" if the child has ended without one, None if none has come."""
        has_ended = clone.has_ended(self._pid)  # a tool's own child may hold the line open
        try:
            return self._line.recv(_MAX_MESSAGE)
        except TimeoutError:
            return b"" if has_ended else None
        except ConnectionError:
            return b""


class _Job:
    """What the child does."""

    def __init__(
        self, stay: Stay, taken: Snapshot | None, store: Connection, line: socket.socket
    ) -> None:
        self._stay = stay
        self._taken = taken
        self._store = store
        self._line = line
        self._next_sign = 0.0
        self._random: Any = random.getstate()

    def run(self) -> NoReturn:
        try:
            resource.setrlimit(resource.RLIMIT_CORE, (0, 0))
            if self._line.recv(1):  # else the worker has died before the child was bound to it
                self._line.send(msgspec.msgpack.encode(self._report()))
        finally:
            os._exit(0)

    def _report(self) -> Report:
        self._store.check = self._give_sign
        self._store.on_taken = self._tell_taken
        try:
            return self._write()
        except errors.Error as e:
            return Report(error=(e.reason, e.message, e.hint))
        except BaseException as e:  # noqa: BLE001  the worker tries it in another way
            return Report(trouble=failures.reason_of(e))

    def _write(self) -> Report:
        shared = SharedMappings()
        # Without a pickle it's unknown whether the memory has values in the shared mappings.
        is_frozen = not shared.ranges
        if is_frozen:
            self._store.tell_taken()
        with contextlib.suppress(OSError):  # when memory runs out, the worker is to survive
            Path("/proc/self/oom_score_adj").write_text("1000")
        began = time.thread_time()
        taken = self._taken or self._pickle()
        seconds = time.thread_time() - began
        if not is_frozen and taken.freeze(shared.overlap):
            self._store.tell_taken()
        tracker = self._stay.tracker
        tracker.upload(tracker.cut(taken, self._give_sign, watches=False), self._store)
        baseline, step = msgspec.msgpack.encode(tracker.baseline), _MAX_MESSAGE - len(_BASELINE)
        for at in range(0, len(baseline), step):
            self._line.send(_BASELINE + baseline[at : at + step])
        left_out = [left.key for left in taken.left_out[:_MAX_LEFT_OUT]]
        return Report(size=taken.layout.size(), seconds=seconds, left_out=left_out)

    def _pickle(self) -> Snapshot:
        random.setstate(self._random)  # a fork seeds it anew, and the memory may refer to it
        taken = snapshot.take(self._stay, self._give_sign)
        for left in taken.left_out:
            if not issubclass(left.kind, _SURE_FAILURES):
                msg = f"the key {left.key!r} can't be pickled there: {left.reason}"
                raise pickle.PicklingError(msg)
        return taken

    def _tell_taken(self) -> None:
        self._line.send(_TAKEN)

    def _give_sign(self) -> None:
        now = time.monotonic()
        if now > self._next_sign:
            self._next_sign = now + _SIGN_INTERVAL
            self._line.send(_SIGN)
