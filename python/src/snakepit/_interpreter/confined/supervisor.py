"""The supervisor: forks kernels, keeps their standbys waiting, and reaps.

It runs none of the session's code, and signals only its own children and their groups.
"""

from __future__ import annotations

import contextlib
import os
import select
import signal
import socket
from collections import deque
from pathlib import Path
from typing import TYPE_CHECKING, Final, NoReturn

from snakepit._interpreter import messages, packets
from snakepit._interpreter.confined import processes

if TYPE_CHECKING:
    from collections.abc import Callable, Collection

STANDBY: Final = b"s"
"""A kernel sends this with the pid of its new standby, which waits on the same socket."""
WRITER: Final = b"w"
"""A kernel sends this with the pid of a child that writes a checkpoint, and may outlive it."""

MAX_WRITERS: Final = 4
# Processes that have left their kernel's group are killed one generation at a time.
_GENERATIONS: Final = 64
# What a kernel can have sent before its death, unless it floods the socket.
_MAX_UNREAD: Final = 64
_MAX_REAPED: Final = 256


class Supervisor:
    """Does what the worker orders, until the worker has gone."""

    def __init__(
        self, worker: socket.socket, run_kernel: Callable[[socket.socket, socket.socket], NoReturn]
    ) -> None:
        """Takes a function that gets a kernel's sockets to the worker and to the supervisor."""
        self._worker = worker
        self._run_kernel = run_kernel
        self._kernel = 0
        self._exit_code = 0
        self._line: socket.socket | None = None
        self._standby = 0
        self._writers: deque[int] = deque(maxlen=MAX_WRITERS)
        self._wakeup = os.pipe()

    def run(self) -> None:
        """Serves the worker, and then ends all that the session has started."""
        processes.adopt_orphans()
        os.set_blocking(self._wakeup[1], False)
        signal.set_wakeup_fd(self._wakeup[1], warn_on_full_buffer=False)
        signal.signal(signal.SIGCHLD, lambda *_: None)
        try:
            with contextlib.suppress(ConnectionError):
                while self._step():
                    pass
        finally:
            self._end_kernel()
            self._dismiss_standby()
            _end_children(spared=())

    def _step(self) -> bool:
        poll = select.poll()
        for source in (self._worker, self._wakeup[0], self._line):
            if source is not None:
                poll.register(source, select.POLLIN)
        ready = {fd for fd, _ in poll.poll()}
        if self._line is not None and self._line.fileno() in ready:
            self._read_line()
        if self._wakeup[0] in ready:
            os.read(self._wakeup[0], 4096)
            self._reap()
        return self._obey() if self._worker.fileno() in ready else True

    def _obey(self) -> bool:
        order, fds = packets.receive(self._worker)
        if len(fds) != 1:
            return False
        looks = order == messages.LOOK_AND_PROMOTE and self._kernel != 0
        was_computing = looks and processes.is_computing(self._kernel)
        # SIGKILL doesn't say who has sent it, so the kernel is stopped before it's killed. Only a
        # kernel that has lost its socket and lives on can be stopped.
        was_alive = order == messages.PROMOTE and processes.can_be_stopped(self._kernel)
        if order in (messages.STOP_AND_PROMOTE, messages.LOOK_AND_PROMOTE):
            processes.end_by(self._kernel, messages.STACK_SIGNAL)
        with socket.socket(fileno=fds[0]) as control:
            self._end_kernel()
            if order == messages.FRESH:
                self._fork_kernel(control)
            else:
                self._promote(control)
        answer = messages.ANSWER.pack(self._kernel != 0, self._exit_code, was_computing, was_alive)
        packets.send(self._worker, answer)
        return True

    def _read_line(self) -> bool:
        """Reads one packet of a kernel; False if there is none."""
        if self._line is None:
            return False
        try:
            packet = packets.receive_plain(self._line)
        except OSError:
            return False
        kind, pid = packet[:1], int.from_bytes(packet[1:4])
        if kind == STANDBY:
            self._standby = pid
        elif kind == WRITER:
            self._writers.append(pid)
        elif not packet:
            self._dismiss_standby()
        return True

    def _reap(self) -> None:
        for count, pid in enumerate(processes.ended_children()):
            if count == _MAX_REAPED:  # the worker's order may be what ends a flood of orphans
                signal.raise_signal(signal.SIGCHLD)
                return
            if pid != self._kernel:
                os.waitpid(pid, 0)
                continue
            self._end_kernel()
            packets.send(self._worker, messages.DIED)

    def _end_kernel(self) -> None:
        """Kills the kernel and what its cells have started, and notes how the kernel has ended."""
        if self._kernel:
            self._exit_code = processes.end_with_group(self._kernel)
            self._kernel = 0
        for _ in range(_MAX_UNREAD):
            if not self._read_line():
                break
        _end_children(spared=[*self._writers, self._standby])

    def _dismiss_standby(self) -> None:
        """Closes the socket on which standbys wait."""
        if self._line is not None:
            self._line.close()
        self._line, self._standby = None, 0

    def _promote(self, control: socket.socket) -> None:
        pid, self._standby = self._standby, 0
        if self._line is None or not processes.is_running_child(pid):
            return
        with contextlib.suppress(OSError):  # the worker learns that there is no kernel
            packets.send(self._line, pid.to_bytes(3), control.fileno())
            self._kernel = pid

    def _fork_kernel(self, control: socket.socket) -> None:
        self._dismiss_standby()
        _end_children(spared=self._writers)
        self._line, theirs = socket.socketpair()
        self._line.setblocking(False)
        with theirs:
            try:
                self._kernel = processes.fork_group()
            except OSError:
                return
            if self._kernel == 0:
                self._become_kernel(self._line, control, theirs)

    def _become_kernel(
        self, ours: socket.socket, control: socket.socket, line: socket.socket
    ) -> NoReturn:
        try:
            signal.set_wakeup_fd(-1)
            signal.signal(signal.SIGCHLD, signal.SIG_DFL)
            for fd in self._wakeup:
                os.close(fd)
            ours.close()
            self._worker.close()
            self._run_kernel(control, line)
        finally:
            os._exit(1)


def _end_children(spared: Collection[int]) -> None:
    for _ in range(_GENERATIONS):
        found = [pid for pid in _children() if pid not in spared and processes.is_child(pid)]
        if not found:
            return
        for pid in found:
            processes.end_with_group(pid)


def _children() -> list[int]:
    try:
        return [
            int(pid) for pid in Path(f"/proc/self/task/{os.getpid()}/children").read_text().split()
        ]
    except OSError:  # the groups are killed all the same, and the host ends the rest
        return []
