"""The kernel: the process that has the variables, runs the cells and answers the worker."""

from __future__ import annotations

import contextlib
import errno
import faulthandler
import os
import select
import signal
import time
from typing import TYPE_CHECKING, Final, NoReturn

from snakepit._interpreter import messages, packets
from snakepit._interpreter.confined import (
    background,
    checkpoints,
    libraries,
    openfiles,
    processes,
    reserve,
)
from snakepit._interpreter.confined.cell import Cells
from snakepit._interpreter.confined.channel import Channel
from snakepit._interpreter.confined.folder import Folder
from snakepit._interpreter.confined.reimports import Reimports
from snakepit._interpreter.confined.saving import Saving
from snakepit._interpreter.confined.standby import Standby
from snakepit._interpreter.confined.workspace import Workspace
from snakepit._interpreter.plain import cut
from snakepit._sessions.memory import filestamps

if TYPE_CHECKING:
    import socket
    from collections.abc import Callable
    from pathlib import Path

# How often an idle kernel looks whether the writer of a checkpoint has ended, in milliseconds.
_REAP_INTERVAL: Final = 100
_ENDED_TASKS: Final = "The tasks of asyncio that were pending have been ended."
_WERE_OPEN: Final = (
    "These files were open for writing: {}. A transaction without a commit is undone, and a "
    "format that is finished by closing, such as gzip, zip or Parquet, is incomplete."
)


def run(
    narrow: Callable[[], None] | None,
    folder: Path,
    cpu_seconds: float,
    control: socket.socket,
    line: socket.socket,
) -> NoReturn:
    """Serves requests in a new child of the supervisor, until the worker has gone.

    Without a sandbox, narrow is None.
    """
    if narrow is not None:
        narrow()
    reserve.set_aside()
    processes.end_with_parent()
    signal.signal(signal.SIGINT, signal.default_int_handler)
    faulthandler.register(messages.STACK_SIGNAL, 2, all_threads=False, chain=True)
    libraries.prepare_kernel()
    is_confined = narrow is not None
    files = Folder(folder, is_confined=is_confined)
    standby = Standby(control, line, files)
    try:
        _Kernel(standby, files, cpu_seconds, is_confined=is_confined).serve()
    except OSError as e:
        os._exit(messages.CUT_OFF if e.errno in (errno.EBADF, errno.ENOTSOCK) else 1)


class _Kernel:
    def __init__(
        self, standby: Standby, folder: Folder, cpu_seconds: float, *, is_confined: bool
    ) -> None:
        self._standby = standby
        self._cpu_seconds = cpu_seconds
        self._folder = folder
        self._workspace = Workspace(folder.path)
        self._cells = Cells(self._workspace, folder, standby.buffers, is_confined=is_confined)
        self._writers: list[int] = []
        self._arrival: checkpoints.Arrival | None = None

    def serve(self) -> NoReturn:
        self._standby.renew()
        while True:
            if self._serve_next():
                self._standby.renew()

    def _serve_next(self, *, follows_cell: bool = False) -> bool:
        """Answers one request, and tells whether the standby is out of date."""
        fd, *more = self._next_request()
        with Channel(fd) as channel:
            has_changed = self._handle(channel, more, follows_cell=follows_cell)
        for fd in more:
            os.close(fd)
        return has_changed

    def _next_request(self) -> list[int]:
        self._limit_cpu(self._cpu_seconds)  # for the threads that cells have left
        poll = select.poll()
        poll.register(self._standby.control, select.POLLIN)
        has_request = False
        while not has_request:
            has_request = bool(poll.poll(_REAP_INTERVAL if self._writers else None))
            self._writers = list(filter(processes.is_running_child, self._writers))
        with reserve.in_use():
            _, fds = packets.receive(self._standby.control)
        if not fds:
            os._exit(0)
        self._limit_cpu(0)
        return fds

    def _limit_cpu(self, seconds: float) -> None:
        """Lets SIGPROF kill this process after so much further CPU time; 0 for never."""
        if self._cpu_seconds:
            signal.signal(signal.SIGPROF, signal.SIG_DFL)
            # A cell can stop this timer. The host then kills the kernel at twice the time.
            signal.setitimer(signal.ITIMER_PROF, seconds)

    def _handle(self, channel: Channel, fds: list[int], *, follows_cell: bool) -> bool:
        try:
            request = channel.receive()
        except MemoryError:
            channel.send(messages.Refusal("payload_too_large", "the sandbox has no memory for it"))
            return False
        if isinstance(request, messages.Run):
            return self._run(request, channel)
        try:
            with reserve.in_use():
                if isinstance(request, messages.Save):
                    self._save(request, channel, fds, follows_cell=follows_cell)
                elif isinstance(request, messages.Report):
                    status = self._status(request)
                    channel.send(status)
                    return bool(status.files or status.file_notes)  # the standby has these too
                elif request is not None:
                    channel.send(self._answer(request, fds))
        except Exception as e:  # noqa: BLE001  a cell may have changed any module
            channel.refuse(e)
        return isinstance(request, messages.PutFile | messages.RemoveFiles)

    def _run(self, request: messages.Run, channel: Channel) -> bool:
        pid = os.getpid()
        has_standby = self._standby.ensure()
        if os.getpid() != pid:  # this is the standby, and the request was its dead kernel's
            return False
        channel.send(messages.Ready(lacks_standby=not has_standby))
        if channel.receive() is None:
            return False
        self._limit_cpu(0 if request.is_unmetered else self._cpu_seconds)
        self._standby.duck_threads.restart()
        self._folder.forget(request.untold_files)
        ended = self._cells.run(request, channel)
        ended.file_notes = self._folder.end_uploads()
        channel.send(ended)
        proceed = channel.receive()
        if not isinstance(proceed, messages.Proceed):
            os._exit(0)
        if not proceed.is_sync:
            return True
        if proceed.saves_first:  # the packer then works while the standby is forked
            self._standby.duck_threads.stop()
            self._serve_next(follows_cell=True)
        self._renew_and_tell(channel)
        return False

    def _renew_and_tell(self, channel: Channel) -> None:
        waiting = {os.getpid()}  # a standby that takes over has no part in this request

        def tell() -> None:
            if os.getpid() in waiting:
                waiting.clear()
                channel.send(messages.Done())

        self._standby.renew(tell)
        tell()  # no fork may have succeeded

    def _answer(self, request: messages.Order, fds: list[int]) -> messages.Reply:
        match request:
            case messages.PutFile(name, content):
                self._folder.put(os.fsdecode(name), content)
            case messages.GetFile(name, max_size):
                return messages.Content(self._folder.get(os.fsdecode(name), max_size))
            case messages.ListFiles():
                return messages.Listing(self._folder.listing())
            case messages.RemoveFiles():
                self._folder.clear()
            case messages.ListVariables():
                return messages.Variables(self._workspace.listing())
            case messages.Read():
                self._arrival, baseline = checkpoints.read(request, fds[0], self._folder.path)
                self._folder.changes()
                self._standby.renew()  # it takes over if the unpickling kills this process
                return messages.Arrived(baseline)
            case messages.Unpack(gives_up, session):
                self._workspace.session = session
                return self._unpack(gives_up=gives_up)
        return messages.Done()

    def _status(self, request: messages.Report) -> messages.Status:
        self._folder.forget(request.untold_files)
        changed = self._folder.changes()
        origin, takeover = self._standby.origin, self._standby.takeover
        return messages.Status(
            self._workspace.cells,
            changed[: messages.MAX_NAMES],
            misses_threads=origin.threads == background.NEEDED_THREADS,
            had_threads=origin.threads != background.NO_THREADS,
            was_active=origin.is_active(),
            had_background=origin.has_python_threads or origin.has_programs,
            file_notes=[*takeover.notes, *self._folder.end_uploads()][: messages.MAX_EXPLANATIONS],
            has_stale_connections=takeover.needs_new_kernel,
            folder_size=self._folder.size(is_exact=True),
            has_unnamed_files=self._folder.lacks_names(changed),
        )

    def _save(
        self, request: messages.Save, channel: Channel, fds: list[int], *, follows_cell: bool
    ) -> None:
        self._standby.buffers.flush()
        now, is_alone = time.time_ns(), self._standby.is_alone()
        has_background = self._standby.has_programs() or background.has_python_threads()
        request.news.has_ended_background |= has_background  # for the kernel that loads this
        if self._workspace.has_tasks():
            request.news.add(messages.News(explanations=[_ENDED_TASKS]))
        self._workspace.session = request.session
        self._workspace.note_settings()
        pid = processes.fork_group()
        if pid == 0:
            with contextlib.suppress(Exception):  # this child mustn't go on as the kernel
                self._add_news_of_files(request.news, are_named=follows_cell and not has_background)
            find = filestamps.own_writers if is_alone else (lambda: None)
            saving = Saving(request, channel, self._workspace)
            saving.run(self._standby, fds, filestamps.Writers(now, find))
        self._writers.append(pid)
        self._standby.note_writer(pid)

    def _add_news_of_files(self, news: messages.News, *, are_named: bool) -> None:
        """are_named says that a cell's result has just named all files that have changed."""
        self._folder.forget(news.files)
        changed = [] if are_named else self._folder.changes()
        news.files = [cut(file.name, 1024) for file in changed[: messages.MAX_NAMES]]
        news.has_unnamed_files |= self._folder.lacks_names(changed)
        news.add(self._news_of_open_files())
        news.add(messages.News(explanations=self._folder.end_uploads()))

    def _news_of_open_files(self) -> messages.News:
        names = filter(None, map(self._folder.name_of, openfiles.inodes(only_writable=True)))
        listed = cut(", ".join(map(repr, sorted(names))), 1024)
        return messages.News(explanations=[_WERE_OPEN.format(listed)] if listed else [])

    def _unpack(self, *, gives_up: bool) -> messages.Unpacked:
        assert self._arrival is not None  # noqa: S101  the worker sends Read first
        with Reimports(self._folder, self._standby.buffers) as reimports:
            news = self._arrival.unpack(self._workspace, reimports, gives_up=gives_up)
        # They come first, since not_kept has the names of which the others tell.
        news.explanations = [*reimports.notes, *news.explanations][: messages.MAX_EXPLANATIONS]
        news.explanations = list(dict.fromkeys(news.explanations))
        self._folder.forget(news.files)
        self._arrival = None
        self._standby.renew()
        return messages.Unpacked(self._workspace.cells, news)
