"""The standby: a fork of the kernel that waits with the variables from before the next cell.

A kernel sends no descriptor. Linux counts those in flight for each user, and refuses a sender whose
RLIMIT_NOFILE is below that count, so the cells of any session could make such a send fail.
"""

from __future__ import annotations

import contextlib
import os
import random
import select
import socket
from dataclasses import dataclass
from typing import TYPE_CHECKING, Final

from snakepit._interpreter import packets
from snakepit._interpreter.confined import (
    background,
    duckthreads,
    openfiles,
    processes,
    reserve,
    seeds,
    supervisor,
    takeover,
)

if TYPE_CHECKING:
    from collections.abc import Callable

    from snakepit._interpreter.confined.folder import Folder

_DISMISS: Final = b"x"


@dataclass(slots=True)
class Moment:
    """What ran beside a kernel when it forked a standby."""

    has_python_threads: bool = False
    has_signal_handlers: bool = False
    has_programs: bool = False
    threads: bytes = background.NO_THREADS
    """The judgement of all threads, also those of libraries."""

    def is_active(self) -> bool:
        """Tells whether Python code could change variables after the fork, without a cell."""
        return self.has_python_threads or self.has_signal_handlers


class Standby:
    """A kernel's handle of its standby. In a standby that takes over, renew and ensure return."""

    def __init__(self, control: socket.socket, line: socket.socket, folder: Folder) -> None:
        """Takes the kernel's sockets to the worker and to the supervisor."""
        self.control = control
        """Has the worker's requests. A standby gets a new one when it takes over."""
        self.origin = Moment()
        """When this process was forked from the kernel before it."""
        self.buffers = openfiles.WriteBuffers()
        self.duck_threads = duckthreads.DuckThreads()
        self.takeover = takeover.Outcome()
        """What has become of the open files when this process took over."""
        self._folder = folder
        self._inherited = openfiles.files_and_folders()  # other processes share their positions
        self._line = line
        self._pid = 0
        self._link: socket.socket | None = None
        self._writers: list[int] = []
        self._is_current = False
        self._moment = Moment()
        self._time_of_threads = 0

    def renew(self, on_forked: Callable[[], None] = lambda: None) -> None:
        """Replaces the standby by a fork of this moment. If no fork succeeds, the old one stays.

        Args:
            on_forked: is called once the new one can take over, and before the old one has ended.
        """
        self._is_current = False
        self.duck_threads.stop()
        opened = self.buffers.flush()
        fds = [fd for fd, identity in opened.items() if self._inherited.get(fd) != identity]
        with contextlib.suppress(OSError), reserve.in_use():
            while processes.IS_LINUX and not self._is_current:
                self._fork(takeover.record(fds), on_forked)

    def ensure(self) -> bool:
        """Renews a standby that has died or may be out of date; False if that has failed."""
        if not processes.IS_LINUX:
            return True
        have_threads_run = background.time_of_other_threads()[0] > self._time_of_threads
        is_stale = not self._is_current or self._moment.is_active() or have_threads_run
        if is_stale or not processes.is_running_child(self._pid):
            self.renew()
        return self._is_current

    def has_programs(self) -> bool:
        """Tells whether the session has a process other than the kernel, standby and writers."""
        return processes.IS_LINUX and background.has_programs([self._pid, *self._writers])

    def is_alone(self) -> bool:
        """Tells whether no other process of the session can have one of its files open."""
        return background.is_alone([self._pid, *self._writers])

    def note_writer(self, pid: int) -> None:
        """Remembers a child that isn't a program of the cells. It may outlive this kernel."""
        self._writers = [*self._writers, pid][-supervisor.MAX_WRITERS :]

    def become_writer(self) -> None:
        """Leaves the kernel's sockets and pipes in a child that is to outlive a rollback."""
        packets.send(self._line, supervisor.WRITER + os.getpid().to_bytes(3))
        self._line.close()
        self._leave_kernel()
        openfiles.unshare_positions()
        null = os.open(os.devnull, os.O_WRONLY)
        for number in (1, 2):
            os.dup2(null, number)

    def _fork(self, files: list[takeover.OpenFile], on_forked: Callable[[], None]) -> None:
        moment = Moment(
            background.has_python_threads(), background.has_signal_handlers(), self.has_programs()
        )
        unread = openfiles.unread()
        ours, theirs = socket.socketpair()
        with ours, theirs:
            state, unseeded = random.getstate(), seeds.unseeded()
            pid = processes.fork_group()
            if pid == 0:
                ours.close()
                self._wait(theirs, moment)
                self.takeover = takeover.mend(
                    files, self._folder.name_of, had_threads=moment.has_python_threads
                )
                self.takeover.notes += takeover.notes_on_pipes(unread)
                random.setstate(state)  # Python seeds it anew in each fork
                seeds.forget(unseeded)
                return
            self._time_of_threads = background.time_of_other_threads()[1]
            needed = moment.has_python_threads or self.duck_threads.has_failed
            packets.send(ours, background.NEEDED_THREADS if needed else background.native_threads())
            packets.send(self._line, supervisor.STANDBY + pid.to_bytes(3))
            link = socket.socket(fileno=ours.detach())
        on_forked()
        self._dismiss()
        self._pid, self._link, self._moment, self._is_current = pid, link, moment, True

    def _dismiss(self) -> None:
        """Ends the old standby without a signal, which some sandboxes forbid."""
        if self._link is None:
            return
        with contextlib.suppress(OSError), self._link:
            with contextlib.suppress(ConnectionError):  # it has died
                packets.send(self._link, _DISMISS)
            os.waitpid(self._pid, 0)  # a cell's os.wait mustn't see it

    def _leave_kernel(self) -> None:
        self.control.close()
        if self._link is not None:
            self._link.close()
        self._pid, self._link = 0, None
        openfiles.drop_pipes_to_children()

    def _wait(self, link: socket.socket, moment: Moment) -> None:
        """Returns when the supervisor makes this process the kernel, and exits otherwise."""
        try:
            link.settimeout(None)  # a cell may have set a default
            self._leave_kernel()
            moment.threads = packets.receive_plain(link)
            if not moment.threads or not self._await_promotion(link):
                os._exit(0)
            _, (control,) = packets.receive(self._line)
        except BaseException:  # noqa: BLE001  a socket has ended
            os._exit(0)
        processes.end_with_parent()
        self.control = socket.socket(fileno=control)
        self.control.settimeout(None)
        self.origin = moment
        if moment.has_programs:
            background.mark_programs_killed()

    def _await_promotion(self, link: socket.socket) -> bool:
        """Waits until the kernel dismisses this process, or the supervisor names its successor."""
        poll = select.poll()
        poll.register(link, select.POLLIN)
        poll.register(self._line, select.POLLIN)
        if link.fileno() in dict(poll.poll()) and packets.receive_plain(link) == _DISMISS:
            return False
        # All standbys of a kernel share this socket, so only the named one takes the packet.
        return packets.peek(self._line) == os.getpid().to_bytes(3)
