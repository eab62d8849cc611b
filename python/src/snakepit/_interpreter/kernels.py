"""The worker's link to the supervisor, and through it to the session's current kernel."""

from __future__ import annotations

import contextlib
import logging
import os
import signal
import socket
from dataclasses import dataclass
from typing import TYPE_CHECKING, Final, NoReturn

from snakepit._interpreter import messages, packets
from snakepit._interpreter.exchange import Exchange, KernelGoneError
from snakepit._sessions import readtargets

if TYPE_CHECKING:
    from pathlib import Path

    from snakepit._interpreter.output import Output

# How long the supervisor may take to end a kernel with all of its memory, in seconds.
_PATIENCE: Final = 60.0
# A supervisor sends one notice before its answer, or none.
_MAX_NOTICES: Final = 4
# The host begins the reason for such a kill with these words.
_CONTAINER_IS_FULL: Final = "the container's memory was nearly full"
_CUT_OFF: Final = (
    "it has lost its connection to the worker, as happens when a cell calls os.exec or closes "
    "descriptors that it hasn't opened"
)


class SupervisorError(Exception):
    """The supervisor has ended, or doesn't keep to its protocol."""


@dataclass(frozen=True, slots=True)
class Change:
    """The replacement of a kernel."""

    has_kernel: bool
    exit_code: int
    """That of the old kernel; negative for a signal."""
    was_computing: bool
    """The supervisor has looked at the old kernel, which was using the CPU."""
    was_alive: bool
    """The old kernel has lived until the supervisor killed it."""
    excess: str = ""
    """The limit for which the host has killed the old kernel, in the host's words."""

    def was_for_room(self) -> bool:
        """Tells whether the host has killed the old kernel because its container was full."""
        return self.excess.startswith(_CONTAINER_IS_FULL)

    def cause(self) -> str:
        """Says how the old kernel has ended."""
        if self.exit_code == messages.CUT_OFF:
            return f"{_CUT_OFF} (exit status {self.exit_code})"
        if self.exit_code >= 0:
            return f"it has exited with status {self.exit_code}"
        if self.exit_code == -signal.SIGKILL:
            return self._cause_of_kill()
        if self.exit_code == -signal.SIGPROF:
            return "it was killed by SIGPROF, which ends a cell that has used up sandbox_cpu_time"
        names = {-number: number.name for number in signal.Signals}
        return f"it was killed by {names.get(self.exit_code, f'signal {-self.exit_code}')}"

    def _cause_of_kill(self) -> str:
        if self.was_alive:
            return _CUT_OFF
        if self.excess:
            return f"the host has killed it, since {self.excess}"
        return "it was killed by SIGKILL, as can happen when the system is out of memory or disk"


class Kernels:
    """Opens requests, and replaces the kernel. One thread uses it at a time."""

    def __init__(self, supervisor: socket.socket, outputs: tuple[Output, Output]) -> None:
        """Takes the socket to the supervisor, and its standard output and error."""
        supervisor.settimeout(_PATIENCE)
        self.outputs = outputs
        self.folder_limit = 0
        """The bytes beyond which the host kills a cell for its files; 0 for no limit."""
        self.read_paths: tuple[str, ...] = ()
        """The supervisor begins with a packet for the target of each."""
        self.kill_note: Path | None = None
        """The file in which the host says why it kills a cell. Cells can't write there."""
        self._supervisor = supervisor
        self._kernel: socket.socket | None = None

    def start(self) -> None:
        """Waits until the sandbox is entered and the first kernel is forked.

        Raises:
            SupervisorError: with the reason why not.
        """
        for path in self.read_paths:
            readtargets.bound[path] = self._receive().decode()
        if not self._replace(messages.FRESH).has_kernel:
            raise SupervisorError("no process can be forked for the cells; is a limit too low?")
        os.waitpid(-1, os.WNOHANG)  # the process that has made a pid namespace has exited

    def close(self) -> None:
        """Ends all confined processes, and waits for that."""
        self._supervisor.close()
        if self._kernel is not None:
            self._kernel.close()
        for output in self.outputs:
            os.close(output.fd)
        with contextlib.suppress(ChildProcessError):
            while True:
                os.wait()

    def open(
        self, request: messages.Request, *fds: int, then: messages.Order | None = None
    ) -> Exchange:
        """Sends a request with some descriptors, and maybe a further message.

        Raises:
            KernelGoneError: the kernel takes none.
        """
        if self._kernel is None:
            raise KernelGoneError
        ours, theirs = socket.socketpair()
        with theirs:
            try:
                packets.send(self._kernel, b"r", theirs.fileno(), *fds)
            except OSError:
                ours.close()
                raise KernelGoneError from None
        exchange = Exchange(ours, self._supervisor.fileno(), self.outputs)
        try:
            exchange.send(request, then)
        except BaseException:
            ours.close()  # the kernel would wait for the request
            raise
        return exchange

    def excess(self) -> str:
        """Gives the limit for which the host has killed the present kernel, if it has."""
        try:
            return "" if self.kill_note is None else self.kill_note.read_text(errors="replace")
        except OSError:
            return ""

    def _take_excess(self) -> str:
        excess = self.excess()
        if self.kill_note is not None:
            with contextlib.suppress(OSError):
                self.kill_note.unlink()
        return excess

    def renew(self) -> Change:
        """Ends the kernel, its standby and their children, and starts an empty kernel."""
        return self._replace_or_exit(messages.FRESH)

    def promote(self, order: bytes = messages.PROMOTE) -> Change:
        """Ends the kernel and its children, and makes its standby the kernel."""
        return self._replace_or_exit(order)

    def _replace_or_exit(self, order: bytes) -> Change:
        try:
            return self._replace(order)
        except SupervisorError as e:
            _exit_worker(e)

    def _replace(self, order: bytes) -> Change:
        ours, theirs = socket.socketpair()
        ours.setblocking(False)
        old, self._kernel = self._kernel, ours
        with theirs, contextlib.suppress(OSError):  # it may have said why before it ended
            packets.send(self._supervisor, order, theirs.fileno())
        try:
            return self._answer()
        finally:
            if old is not None:
                old.close()

    def _answer(self) -> Change:
        for _ in range(_MAX_NOTICES):
            packet = self._receive()
            if len(packet) == messages.ANSWER.size:
                has_kernel, code, was_computing, was_alive = messages.ANSWER.unpack(packet)
                return Change(has_kernel, code, was_computing, was_alive, self._take_excess())
            if packet != messages.DIED:
                break
        raise SupervisorError("the supervisor has ended")

    def _receive(self) -> bytes:
        try:
            packet = packets.receive_plain(self._supervisor)
        except OSError as e:
            msg = f"the supervisor doesn't answer: {e}"
            raise SupervisorError(msg) from None
        if packet == messages.FAILED:
            self.outputs[1].drain()
            raise SupervisorError(self.outputs[1].text().strip())
        return packet


def _exit_worker(cause: SupervisorError) -> NoReturn:
    """A worker with gRPC's threads can't fork another supervisor. Its host restores the session."""
    logging.getLogger("snakepit").error("the interpreter's worker ends: %r", str(cause))
    os._exit(1)
