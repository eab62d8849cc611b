"""The child processes of a call, which end with it.

Each child leads a process group of its own, so that what it starts can be ended as well. A group is
signalled only while its leader hasn't been reaped: until then the kernel gives its number to no
other process. Elsewhere than on Linux nobody would find such a group after the death of the worker,
so a child stays in the worker's group there and is ended alone.
"""

from __future__ import annotations

import os
import select
import signal
import subprocess
import sys
import threading
import time
from contextlib import contextmanager, suppress
from pathlib import Path
from typing import TYPE_CHECKING, Any, Final, Protocol

from typing_extensions import override

if TYPE_CHECKING:
    from collections.abc import Iterator
    from contextlib import AbstractContextManager

# How long a child has between SIGTERM and SIGKILL, in seconds. It's less than the host's
# cancel_grace, after which the whole worker is killed.
GRACE: Final = 0.2
_POLL: Final = 0.01
# A long wait is made of steps of this many seconds.
STEP: Final = 0.25

_HAS_GROUPS: Final = sys.platform == "linux"


class Owner(Protocol):
    """What the processes need of their call."""

    def check_running(self) -> None:
        """Raises Cancelled if the call is being stopped, and an Error after its end."""
        ...

    def mask_interrupt(self) -> AbstractContextManager[object]:
        """Keeps the call's interrupt away while the SDK works."""
        ...


class Children:
    """The processes that one call has started and not waited for."""

    def __init__(self, owner: Owner) -> None:
        """Starts nothing."""
        self.owner = owner
        self._lock = threading.Lock()
        # Guarded by the lock.
        self._processes: set[Process] = set()
        self._parts: set[Children] = set()
        self.ending = False

    def add(self, process: Process) -> None:
        """Takes a new process, and ends it if the call is over."""
        with self._lock:
            self._processes.add(process)
            late = self.ending
        if late:
            _end([process])

    def discard(self, process: Process) -> None:
        """Forgets a process that has ended."""
        with self._lock:
            self._processes.discard(process)

    @contextmanager
    def part(self) -> Iterator[Children]:
        """Gives a Children whose processes end with the block, or earlier with the call."""
        made = Children(self.owner)
        with self._lock:
            self._parts.add(made)
            made.ending = self.ending
        try:
            yield made
        finally:
            made.end()
            with self._lock:
                self._parts.discard(made)

    def end(self) -> None:
        """Ends the processes; returns at once. Later calls do nothing."""
        with self._lock:
            if self.ending:
                return
            self.ending = True
            processes, parts = list(self._processes), list(self._parts)
        _end(processes)
        for part in parts:
            part.end()


class Process(subprocess.Popen[Any]):
    """A child with all that it has started."""

    def __init__(self, children: Children, *args: Any, **options: Any) -> None:
        """Starts it.

        Args:
            children: the call's processes.
            args: as for subprocess.Popen.
            options: as for subprocess.Popen, without process_group.
        """
        if options.get("process_group") is not None:
            raise ValueError("a child of a call has a process group of its own: no process_group")
        self._children = children
        # Held while the group is signalled and while its leader is reaped.
        self._group_lock = threading.RLock()
        self._leads = _HAS_GROUPS
        if self._leads and not options.get("start_new_session"):  # which makes a group as well
            options["process_group"] = 0
        with children.owner.mask_interrupt():
            children.owner.check_running()
            super().__init__(*args, **options)
            children.add(self)

    @override
    def poll(self) -> int | None:
        # While the call's processes are being ended, _finish reaps them.
        if self.returncode is None and not self._children.ending and self.has_exited():
            self.reap()
        return self.returncode

    @override
    def wait(self, timeout: float | None = None) -> int:
        end = None if timeout is None else time.monotonic() + timeout
        while self.poll() is None:
            left = STEP if end is None else min(STEP, end - time.monotonic())
            if left <= 0:
                raise subprocess.TimeoutExpired(self.args, timeout or 0.0)
            if self._children.ending:
                time.sleep(min(left, _POLL))
            else:
                self._await_exit(left)
        return self.returncode

    @override
    def send_signal(self, sig: int) -> None:
        with self._group_lock:
            super().send_signal(sig)

    def has_exited(self) -> bool:
        """Tells whether the process has exited; it isn't reaped by that."""
        if not self._leads:
            return super().poll() is not None
        try:
            how = os.WEXITED | os.WNOWAIT | os.WNOHANG
            return os.waitid(os.P_PID, self.pid, how) is not None
        except ChildProcessError:  # the tool has reaped it by os.wait
            return True

    def signal_all(self, number: int) -> None:
        """Sends a signal to the process and to all that it has started, unless it was reaped."""
        with self._group_lock, suppress(ProcessLookupError, PermissionError, ChildProcessError):
            if self.returncode is not None:
                return
            if not self._leads:
                super().send_signal(number)
                return
            os.waitid(os.P_PID, self.pid, os.WEXITED | os.WNOWAIT | os.WNOHANG)  # it's still ours
            os.killpg(self.pid, number)

    def reap(self) -> None:
        """Kills what is left of the group, and waits for the process."""
        with self._group_lock:
            if self.returncode is None:
                self.signal_all(signal.SIGKILL)
                super().wait()
        self._children.discard(self)

    def is_over(self) -> bool:
        """Tells whether the process and all others of its group have exited."""
        return self.has_exited() and not (self._leads and _has_members(self.pid))

    def _await_exit(self, seconds: float) -> None:
        try:
            fd = os.pidfd_open(self.pid)
        except (AttributeError, OSError):  # not Linux, an old kernel, or it's gone
            time.sleep(min(seconds, _POLL))
            return
        try:
            poller = select.poll()
            poller.register(fd, select.POLLIN)
            poller.poll(seconds * 1000)
        finally:
            os.close(fd)


def _has_members(group: int) -> bool:
    """Tells whether a process of the group still runs. Zombies don't count."""
    for stat in Path("/proc").glob("[0-9]*/stat"):
        with suppress(OSError):  # it has ended
            state, _parent, its_group = stat.read_bytes().rpartition(b")")[2].split()[:3]
            if int(its_group) == group and state != b"Z":
                return True
    return False


# The threads that end processes, for await_ends.
_ends: Final[set[threading.Thread]] = set()


def _end(processes: list[Process]) -> None:
    """Ends processes in the background: SIGTERM, and SIGKILL after the grace."""
    if not processes:
        return
    for process in processes:
        process.signal_all(signal.SIGTERM)
    thread = threading.Thread(target=_finish, args=(processes,), name="end-children", daemon=True)
    _ends.add(thread)
    try:
        thread.start()
    except RuntimeError:  # these processes may be why there is no room for a thread
        _ends.discard(thread)
        for process in processes:  # a wait for the grace would hold up the worker's other calls
            process.reap()


def _finish(processes: list[Process]) -> None:
    end = time.monotonic() + GRACE
    for process in processes:
        while not process.is_over() and time.monotonic() < end:
            time.sleep(_POLL)
        process.reap()
    _ends.discard(threading.current_thread())


def await_ends() -> None:
    """Waits until the processes of all calls that are over have ended."""
    for thread in list(_ends):
        thread.join(2 * GRACE)
