"""Writes the variables and files to the store or to another kernel, and reads them from there."""

from __future__ import annotations

import contextlib
import gc
import os
import pickle
import select
import socket
from dataclasses import dataclass
from typing import TYPE_CHECKING, Any, Final, NoReturn

from snakepit import errors
from snakepit._interpreter import messages
from snakepit._interpreter.confined import openfiles, packing, processes, readonly
from snakepit._interpreter.confined.blame import MAX_ATTEMPTS, Blame
from snakepit._interpreter.confined.packing import Packed
from snakepit._sessions.memory import snapshot
from snakepit._sessions.memory.files import Files
from snakepit._sessions.memory.image import allocate
from snakepit._sessions.memory.memory import Memory
from snakepit._sessions.memory.stay import Stay
from snakepit._sessions.memory.store import Connection

if TYPE_CHECKING:
    import io
    from collections.abc import Callable
    from pathlib import Path

    from snakepit._interpreter.confined.channel import Channel
    from snakepit._interpreter.confined.reimports import Reimports
    from snakepit._interpreter.confined.standby import Standby
    from snakepit._interpreter.confined.workspace import Workspace

# The one key of the checkpoint's memory. A later format gets another key.
_KEY: Final = "builtin:interpreter 1"
_LOST_FILES: Final = (
    "The files in not_kept, and maybe more, couldn't be read "
    "or didn't fit into sandbox_folder_size."
)
_NEW_TIMES: Final = (
    "Files have new times of modification, which are in the order of their old ones."
)


class _Store(Connection):
    """A connection that the worker has opened."""

    def __init__(self, link: socket.socket) -> None:
        super().__init__(_go_on)
        self._use(link)


def write(
    request: messages.Save, channel: Channel, fd: int, workspace: Workspace, kernel: Standby
) -> NoReturn:
    """Answers a request to save, in a child of the kernel."""
    try:
        gc.disable()  # a collection would copy pages, and run finalizers that touch files
        kernel.become_writer()
        link = socket.socket(fileno=fd)
        link.settimeout(None)
        if request.to_kernel:
            _pack_and_send(request, workspace, channel, _to_kernel(link, channel))
        else:
            channel.send(messages.Ready())
            _pack_and_send(request, workspace, channel, _to_store(link, request, workspace.folder))
    except Exception as e:  # noqa: BLE001  the worker tells the host
        channel.refuse(_for_worker(e))
    finally:
        os._exit(0)


def _to_store(
    link: socket.socket, request: messages.Save, folder: Path
) -> Callable[[Packed], None]:
    """Lets the calls go on, and gives the function that writes the checkpoint."""
    store = _Store(link)
    files = Files(folder, _go_on, {})
    if not request.holds_calls and files.freeze(openfiles.mapped_inodes):
        store.tell_taken()

    def send(packed: Packed) -> None:
        parts = [list(map(pickle.PickleBuffer, p)) for p in (packed.pieces, packed.buffers)]
        memory = Memory({_KEY: (packed.header, *parts)})
        stay = Stay(memory=memory, files=files)
        cut = stay.tracker.cut(snapshot.take(stay, _go_on), _go_on, watches=False)
        stay.tracker.upload(cut, store)

    return send


def _to_kernel(link: socket.socket, channel: Channel) -> Callable[[Packed], None]:
    def send(packed: Packed) -> None:
        channel.send(messages.Ready())
        for parts in ([packed.header], packed.pieces, packed.buffers):
            link.sendall(len(parts).to_bytes(8))
            for part in parts:
                link.sendall(len(part).to_bytes(8))
                link.sendall(part)

    return send


def _pack_and_send(
    request: messages.Save, workspace: Workspace, channel: Channel, send: Callable[[Packed], None]
) -> None:
    """Pickles in a further child, which a variable may kill, and repeats that without it."""
    blame = Blame()
    for _ in range(MAX_ATTEMPTS):
        has_packed, tell = os.pipe()
        child = processes.fork()
        if child == 0:
            try:
                processes.end_with_parent()
                readonly.enter()
                packed = packing.pack(workspace, request.news, blame)
                os.write(tell, b".")
                send(packed)
                channel.send(messages.Done(packed.is_partial))
            except Exception as e:  # noqa: BLE001  as above
                os.write(tell, b".")
                channel.refuse(_for_worker(e))
            finally:
                os._exit(0)
        os.close(tell)
        if _await_packer(child, has_packed, channel):
            return
    raise errors.InternalError("too many variables crash or hang when they are pickled")


def _await_packer(child: int, has_packed: int, channel: Channel) -> bool:
    """Tells whether the child has come to the end of its pickle. Exits if the worker gives up."""
    poll = select.poll()
    poll.register(has_packed, select.POLLIN)
    poll.register(channel, select.POLLIN)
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


@dataclass(slots=True)
class Arrival:
    """Variables that have been read, and not unpickled yet."""

    packed: Packed
    lost_files: list[str]
    blame: Blame
    has_file_times: bool = True

    def unpack(
        self, workspace: Workspace, reimports: Reimports, *, gives_up: bool
    ) -> messages.News:
        """Fills an empty workspace."""
        news = packing.unpack(self.packed, workspace, self.blame, reimports, gives_up=gives_up)
        if self.lost_files:
            news.add(messages.News(not_kept=self.lost_files, explanations=[_LOST_FILES]))
        if not self.has_file_times:
            news.add(messages.News(explanations=[_NEW_TIMES]))
        return news


def read(request: messages.Read, fd: int, folder: Path) -> Arrival:
    """Reads the variables, and writes the files if the request asks for that."""
    with socket.socket(fileno=os.dup(fd)) as link:
        if request.from_kernel:
            with link.makefile("rb") as file:
                (header,), pieces, buffers = (_read_parts(file) for _ in range(3))
            return Arrival(Packed(header, pieces, buffers), [], Blame())
        image = _Store(link).read(folder if request.with_files else None)
    try:
        packed = Packed(*image.unpickle()[_KEY])
    except Exception:  # noqa: BLE001  another adapter's classes are missing here
        text = "another adapter, or a later interpreter, has written the session's checkpoint"
        raise errors.make("version_mismatch", text, hint="close the session") from None
    loss = image.layout.loss
    lost_files = list(loss.keys) if loss and request.with_files else []
    return Arrival(packed, lost_files, Blame(), image.has_file_times)


def _read_parts(file: io.BufferedReader) -> list[Any]:
    parts = []
    for _ in range(int.from_bytes(_fill(file, bytearray(8)))):
        size = int.from_bytes(_fill(file, bytearray(8)))
        parts.append(_fill(file, allocate(size)))
    return parts


def _fill(file: io.BufferedReader, place: Any) -> Any:
    if file.readinto(place) != len(place):
        raise EOFError("the last kernel's variables are cut short")
    return place


def _go_on() -> None:
    """The worker stops a checkpoint by ending its connection."""
