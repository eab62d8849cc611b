"""The succession of a session's kernels: who has the variables after a death, and what is lost."""

from __future__ import annotations

import contextlib
import socket
from typing import TYPE_CHECKING, Final, Literal, TypeVar

import msgspec

from snakepit import errors
from snakepit._interpreter import messages, notes
from snakepit._interpreter.exchange import KernelGoneError
from snakepit._interpreter.messages import News

if TYPE_CHECKING:
    from collections.abc import Callable

    from snakepit._interpreter.kernels import Change, Kernels
    from snakepit._interpreter.results import FileEntry

T = TypeVar("T")
Occasion = Literal["cell", "timeout", "idle"]

PATIENCE: Final = 20.0
"""How many seconds a kernel may take for a request that runs none of the session's code."""
# The same for a request that pickles, copies or unpickles all variables.
_LONG_PATIENCE: Final = 600.0
# So many standbys in a row may die before they answer.
_PROMOTIONS: Final = 3
# Each attempt to unpickle that kills its kernel rules one more object out.
_UNPACK_ATTEMPTS: Final = 8


class Lineage:
    """Replaces kernels, and keeps the account of it. One thread uses it at a time."""

    def __init__(self, kernels: Kernels) -> None:
        """Takes kernels of which the first one has started."""
        self.kernels = kernels
        self.session = ""
        """A digest of the session's id."""
        self.news = News()
        self.cells = 0
        """How many cells the variables have seen."""
        self.is_lost = False
        """No process has the variables, and there is no kernel."""
        self.cause = ""
        """How the kernel before the last rollback has ended."""
        self.stack = ""
        """What the last kernel has written when it was stopped for its time."""
        self.files: list[FileEntry] = []
        """The files that had changed at rollbacks, and that no result has named."""
        self.folder_size = 0
        """As the last cell or rollback has found it."""
        self._has_lost_threads = False

    def forget_news(self) -> None:
        """Notes that a result has told the news."""
        self.news, self.files = self.news_after_result(), []

    def news_after_result(self) -> News:
        """Gives what forget_news will leave."""
        return News(told_calls=self.news.told_calls + self.news.lost_calls)

    def note_unanswered(self, *, is_undone: bool) -> None:
        """Takes a cell that has given no result. It's the previous cell from now on."""
        self.note_later_cell()
        self.news.previous_rolled_back = is_undone

    def note_later_cell(self) -> None:
        """Takes a cell that hasn't told the news, and that now is the previous one."""
        if self.news.previous_rolled_back:
            self.news.add(News(explanations=[notes.EARLIER_ROLLED_BACK]))
        self.news.previous_rolled_back = False

    def take_back(self, news: News, files: list[FileEntry]) -> None:
        """Undoes forget_news for a result that hasn't reached its caller."""
        told_calls = max(self.news.told_calls - news.lost_calls, 0)
        self.news.add(news)
        self.news.told_calls = told_calls
        by_name = {file.name: file for file in [*files, *self.files]}
        self.news.has_unnamed_files |= len(by_name) > messages.MAX_NAMES
        self.files = list(by_name.values())[: messages.MAX_NAMES]

    def untold_names(self) -> list[str]:
        """Names the files that no result has named."""
        return [file.name for file in self.files]

    def news_for_result(self) -> News:
        """Gives the news, with what holds for each result while the folder is too large."""
        news = msgspec.structs.replace(self.news)
        if 0 < self.kernels.folder_limit < self.folder_size:
            news.add(News(explanations=[notes.FOLDER_FULL.format(self.kernels.folder_limit)]))
        return news

    def look_for_files(self, check: Callable[[], None], patience: float) -> None:
        """Notes the files that have changed since the last cell, before a kernel is given up."""
        before, self.news.has_unnamed_files = self.news.has_unnamed_files, True
        with (
            contextlib.suppress(KernelGoneError, errors.Error),
            self.kernels.open(messages.Report(self.untold_names())) as exchange,
        ):
            status = exchange.expect(messages.Status, check, patience)
            self.news.has_unnamed_files = before
            self._note_files(status)

    def _note_files(self, status: messages.Status) -> None:
        self.files, self.folder_size = status.files, status.folder_size
        self.news.has_unnamed_files |= status.has_unnamed_files

    def renew(self) -> None:
        """Goes on in a kernel without variables.

        Raises:
            ExhaustedError: the system allows no further process.
        """
        self.cells, self._has_lost_threads = 0, False
        if not self.kernels.renew().has_kernel:
            self.is_lost = True
            raise errors.make("worker_busy", "no process can be forked for the session's cells")

    def roll_back(self, occasion: Occasion, fault: str) -> None:
        """Goes on with the standby's variables, or sets is_lost.

        Args:
            occasion: when the kernel has died or was given up.
            fault: why the worker has given it up, if it has.
        """
        # The cell may have waited for a thread that an earlier rollback has taken for needless.
        is_suspect = occasion == "timeout" and self._has_lost_threads
        if occasion == "timeout":
            change = self._stop(
                messages.LOOK_AND_PROMOTE if is_suspect else messages.STOP_AND_PROMOTE
            )
        else:
            change = self.kernels.promote()
        is_suspect &= not change.was_computing
        self.cause = fault or change.cause()
        status = self._status_after(change)
        if occasion == "idle":
            self.news.idle_death = self.cause
        if status is None:
            self.is_lost = self.news.has_unnamed_files = True
            return
        self.news.has_lost_background |= occasion == "idle" and status.was_active
        self.news.add(News(explanations=status.file_notes))
        self._note_files(status)
        self.news.has_ended_background |= status.had_background
        if status.cells < self.cells:  # the kernel had no standby yet for its last cell
            self.news.add(News(is_lost=True, lost_calls=self.cells - status.cells))
        self.cells = status.cells
        self._has_lost_threads |= status.had_threads
        if is_suspect:
            self.news.add(News(explanations=[notes.MAY_HAVE_WAITED]))
        if status.misses_threads or status.has_stale_connections or is_suspect:
            self._move()

    def _stop(self, order: bytes) -> Change:
        change, stderr = self.kernels.promote(order), self.kernels.outputs[1]
        stderr.drain()
        self.stack = stderr.text()
        return change

    def restore(
        self, read: messages.Read, fd: int, check: Callable[[], None]
    ) -> tuple[list[tuple[bytes, int]], bytes]:
        """Lets a new kernel read variables from a socket, and unpickle them.

        Returns:
            What News.output has, and the baseline.

        Raises:
            Error: the kernel can't read them.
            KernelGoneError: it has died, and no attempt is left. The text may say how.
        """
        with self.kernels.open(read, fd) as exchange:
            arrived = exchange.expect(messages.Arrived, check, _LONG_PATIENCE)
        unpacked = self._unpack(check)
        self.cells = unpacked.cells
        self.news.add(unpacked.news)
        self.news.is_restored = True
        return unpacked.news.output, arrived.baseline

    def _unpack(self, check: Callable[[], None]) -> messages.Unpacked:
        cause = ""
        for attempt in range(_UNPACK_ATTEMPTS + 1):
            try:
                request = messages.Unpack(attempt == _UNPACK_ATTEMPTS, self.session)
                with self.kernels.open(request) as exchange:
                    return exchange.expect(messages.Unpacked, check, _LONG_PATIENCE)
            except KernelGoneError as e:
                change = self.kernels.promote()
                cause = str(e) or change.cause()
                # A further attempt would give up a variable that fits once there is room.
                if not change.has_kernel or change.was_for_room():
                    break
        raise KernelGoneError(cause)

    def _status_after(self, change: Change) -> messages.Status | None:
        """Asks the new kernel, or the standbys after it if it dies."""
        for attempt in range(_PROMOTIONS):
            if attempt > 0:
                change = self.kernels.promote()
            if not change.has_kernel:
                break
            try:
                with self.kernels.open(messages.Report(self.untold_names())) as exchange:
                    return exchange.expect(messages.Status, _go_on, PATIENCE)
            except (KernelGoneError, errors.Error):
                continue
        return None

    def _move(self) -> None:
        """Pickles the variables into a new kernel, whose libraries start their threads anew."""
        reader, writer = socket.socketpair()
        with reader:
            try:
                save = messages.Save(News(), to_kernel=True, session=self.session)
                with writer, self.kernels.open(save, writer.fileno()) as exchange:
                    exchange.expect(messages.Ready, _go_on, _LONG_PATIENCE)
            except (KernelGoneError, errors.Error):
                self.news.add(News(explanations=[notes.NOT_MOVED]))
                return  # variables without threads are better than none
            try:
                self.renew()
                self.restore(messages.Read(from_kernel=True), reader.fileno(), _go_on)
            except (KernelGoneError, errors.Error):
                self.is_lost = True


def _go_on() -> None:
    """A rollback goes on whatever becomes of the call."""
