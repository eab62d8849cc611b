"""Takes a checkpoint in a child of the kernel, for the store or for another kernel."""

from __future__ import annotations

import contextlib
import gc
import os
import select
import socket
from typing import TYPE_CHECKING, NoReturn

from snakepit import errors
from snakepit._interpreter import messages
from snakepit._interpreter.confined import checkpoints, packing, processes, readonly
from snakepit._interpreter.confined.blame import MAX_ATTEMPTS, Blame
from snakepit._interpreter.confined.tostore import ToStore

if TYPE_CHECKING:
    from collections.abc import Callable

    from snakepit._interpreter.confined.channel import Channel
    from snakepit._interpreter.confined.packing import Packed
    from snakepit._interpreter.confined.standby import Standby
    from snakepit._interpreter.confined.workspace import Workspace
    from snakepit._sessions.memory.filestamps import Writers

    Send = Callable[[Packed], messages.Reply]


class Saving:
    """Answers a request to save."""

    def __init__(self, request: messages.Save, channel: Channel, workspace: Workspace) -> None:
        """Is made in the child."""
        self._request = request
        self._channel = channel
        self._workspace = workspace

    def run(self, kernel: Standby, fds: list[int], writers: Writers) -> NoReturn:
        """Takes the request's descriptors, and what the kernel knows of the files' writers."""
        request, channel = self._request, self._channel
        try:
            gc.disable()  # a collection would copy pages, and run finalizers that touch files
            kernel.become_writer()
            send: Send
            if request.to_kernel:
                send = self._to_kernel(socket.socket(fileno=fds[0]))
            else:
                send = ToStore(request, channel, self._workspace.folder, writers).send
            blame = Blame(channel.exit_if_given_up, is_suspect=request.is_suspect)
            if request.has_writer():
                self._pack_in_children(blame, send)
            else:
                channel.send(send(self._pack(blame)))
        except Exception as e:  # noqa: BLE001  the worker tells the host
            channel.refuse(_for_worker(e))
        finally:
            os._exit(0)

    def _to_kernel(self, link: socket.socket) -> Send:
        def send(packed: Packed) -> messages.Reply:
            self._channel.send(messages.Ready())
            checkpoints.send_to_kernel(packed, link)
            return messages.Done()

        link.settimeout(None)
        return send

    def _pack(self, blame: Blame) -> Packed:
        readonly.enter()
        request = self._request
        return packing.pack(self._workspace, request.news, blame, weighs=request.names_largest)

    def _pack_in_children(self, blame: Blame, send: Send) -> None:
        """Pickles in a further child, which a variable may kill, and repeats that without it."""
        for _ in range(MAX_ATTEMPTS):
            has_packed, tell = os.pipe()
            child = processes.fork()
            if child == 0:
                self._be_packer(blame, send, tell)
            os.close(tell)
            if self._await_packer(child, has_packed):
                return
        raise errors.InternalError("too many variables crash or hang when they are pickled")

    def _be_packer(self, blame: Blame, send: Send, tell: int) -> NoReturn:
        try:
            processes.end_with_parent()
            packed = self._pack(blame)
            os.write(tell, b".")
            self._channel.send(send(packed))
        except Exception as e:  # noqa: BLE001  as above
            os.write(tell, b".")
            self._channel.refuse(_for_worker(e))
        finally:
            os._exit(0)

    def _await_packer(self, child: int, has_packed: int) -> bool:
        """Tells whether the child has ended its pickle. Exits if the worker gives up."""
        poll = select.poll()
        poll.register(has_packed, select.POLLIN)
        poll.register(self._channel, select.POLLIN)
        if has_packed not in dict(poll.poll()):
            os._exit(0)
        is_packed = bool(os.read(has_packed, 1))
        os.close(has_packed)
        with contextlib.suppress(ChildProcessError):  # a cell may ignore SIGCHLD
            os.waitpid(child, 0)
        return is_packed


def _for_worker(failure: Exception) -> Exception:
    """Marks a file that has changed. The worker lets no kernel say worker_busy itself."""
    if isinstance(failure, errors.Error) and failure.reason == "worker_busy":
        return errors.ConflictError(failure.message)
    return failure
