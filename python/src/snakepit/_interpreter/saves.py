"""The worker's side of a session's checkpoints. Nothing that a kernel answers is trusted."""

from __future__ import annotations

import contextlib
import time
from dataclasses import dataclass
from typing import TYPE_CHECKING

from snakepit import errors
from snakepit._interpreter import messages
from snakepit._interpreter.exchange import KernelGoneError
from snakepit._interpreter.lineage import PATIENCE
from snakepit._sessions.memory import costs
from snakepit._sessions.memory.save import Terms
from snakepit._sessions.memory.tracker import Taken

if TYPE_CHECKING:
    from collections.abc import Callable

    from snakepit._interpreter.exchange import Exchange
    from snakepit._interpreter.kernels import Kernels
    from snakepit._sessions.memory.stay import Stay
    from snakepit._sessions.memory.store import Connection


class PackerDiedError(Exception):
    """A packer without a writer has died. The next attempt has one, and finds the variable."""


@dataclass(slots=True)
class Begun:
    """A checkpoint that a child of the kernel is taking."""

    request: messages.Save
    exchange: Exchange


class Saves:
    """Has what lasts from one checkpoint to the next, since no confined process outlives a crash.

    The session's lock guards it, but finish needs none.
    """

    def __init__(self, kernels: Kernels, stay: Stay, baseline: bytes) -> None:
        """Takes what a kernel has said about the checkpoint that it has loaded, if any."""
        self._kernels = kernels
        self._stay = stay
        # The worker doesn't look into a baseline. It only knows the serial that belongs to it.
        self._last = (self._next_serial() if baseline else 0), baseline
        self._ahead: Begun | None = None
        self._is_suspect = False
        self._has_met_change = False
        self._is_too_slow = False

    def request(self, news: messages.News, session: str, terms: Terms) -> messages.Save:
        """Describes the next checkpoint."""
        stay = self._stay
        return messages.Save(
            news,
            session=session,
            calls_wait=stay.is_sync,
            freezes_files=stay.is_sync == self._has_met_change,
            is_suspect=self._is_suspect,
            base=terms.base if terms.base == self._last[0] else 0,
            max_patch=stay.max_patch if stay.is_sync else 0,
            reads_all=terms.reads_all,
            names_largest=self._is_too_slow,
        )

    def open_ahead(self, news: messages.News, session: str) -> bool:
        """Asks for the checkpoint that the host is expected to want; False if that has failed."""
        self.drop_ahead()
        with contextlib.suppress(KernelGoneError, OSError):
            self._ahead = self._open(self.request(news, session, Terms(self._last[0])))
        return self._ahead is not None

    def await_ahead(self, check: Callable[[], None]) -> None:
        """Waits for the fork. After a failure the host's request begins anew, and reports it."""
        begun, self._ahead = self._ahead, None
        if begun is not None:
            with contextlib.suppress(KernelGoneError, errors.Error):
                self._ahead = _await_fork(begun, check)

    def take_ahead(self) -> Taken | None:
        """Gives the checkpoint that was begun ahead, if it's soon there as a patch."""
        begun, stay, began = self._ahead, self._stay, time.monotonic()
        if begun is None or not stay.attaches or not stay.costs.is_quick:
            return None
        saved = begun.exchange.peek(costs.MAX_IN_SLOT)
        if not isinstance(saved, messages.Saved) or not _is_patch_for(begun.request, saved):
            return None
        self.drop_ahead()
        taken = self._conclude(begun.request, saved, 0)
        taken.microseconds = int((time.monotonic() - began) * 1e6)
        return taken

    def drop_ahead(self) -> None:
        """Ends the checkpoint that was begun ahead, as when the variables may change."""
        if self._ahead is not None:
            self._ahead.exchange.close()
            self._ahead = None

    def begin(self, request: messages.Save, check: Callable[[], None]) -> Begun:
        """Returns once a child of the kernel has a copy of the variables.

        Raises:
            KernelGoneError: the kernel has died, or has to be killed.
        """
        begun = self._ahead
        if begun is not None and begun.request == request:
            self._ahead = None
            return begun
        self.drop_ahead()
        return _await_fork(self._open(request), check)

    def finish(self, begun: Begun, store: Connection, connect: Callable[[], None]) -> Taken:
        """Waits for the checkpoint, and calls connect if the child needs the store.

        Raises:
            PackerDiedError: the store isn't opened yet.
            Error: it has failed in another way.
        """
        began, request = time.monotonic(), begun.request
        with begun.exchange as exchange:
            try:
                saved = self._follow(request, exchange, store, connect)
            except KernelGoneError:
                raise errors.InternalError("the writer of the checkpoint has died") from None
            except errors.ConflictError as e:  # a file has changed, so the next goes the other way
                self._has_met_change = not (request.calls_wait and request.freezes_files)
                raise errors.make("worker_busy", e.message) from None
        return self._conclude(request, saved, time.monotonic() - began)

    def _conclude(self, request: messages.Save, saved: messages.Saved, seconds: float) -> Taken:
        serial = self._next_serial()
        self._last = serial, saved.baseline
        self._is_suspect, self._has_met_change = saved.has_lost_packer, False
        if request.calls_wait:
            self._note_costs(saved, seconds)
        taken = Taken(serial, is_partial=saved.is_partial, is_unread=saved.is_unread)
        if saved.patch is not None:
            taken.is_patch, taken.patch = True, saved.patch
            taken.base = request.base if saved.needs_base else 0
        return taken

    def _open(self, request: messages.Save) -> Begun:
        serial, baseline = self._last
        if request.base != serial:  # a cancelled checkpoint has ended meanwhile
            request.base = 0
        return Begun(request, self._kernels.open(request, then=messages.Baseline(baseline)))

    def _follow(
        self,
        request: messages.Save,
        exchange: Exchange,
        store: Connection,
        connect: Callable[[], None],
    ) -> messages.Saved:
        try:
            first = exchange.expect(object, store.check, None)
        except KernelGoneError:
            if request.has_writer():
                raise
            self._is_suspect = True
            raise PackerDiedError from None
        if isinstance(first, messages.Saved):
            if not _is_patch_for(request, first):
                raise KernelGoneError
            return first
        if not isinstance(first, messages.NeedsStore):
            raise KernelGoneError
        connect()
        exchange.send_descriptor(store.fileno())
        saved = exchange.expect(messages.Saved, store.check, None)
        saved.patch = None
        return saved

    def _note_costs(self, saved: messages.Saved, seconds: float) -> None:
        """Logs the largest variable or file, which the packer looks for only when it's asked."""
        noted = self._stay.costs
        if self._is_too_slow and saved.largest is not None:
            kind, name, size = saved.largest
            text = costs.describe(f"the largest {kind}", name, size)
            slowest, microseconds = saved.slowest
            if slowest not in ("", name):
                text += "; " + costs.describe_slowest(slowest, microseconds / 1e6)
            noted.report(seconds, text)
        self._is_too_slow = noted.note_checkpoint(seconds, is_patch=saved.patch is not None)

    def _next_serial(self) -> int:
        return self._stay.tracker.note(b"", [])


def _is_patch_for(request: messages.Save, saved: messages.Saved) -> bool:
    has_base = request.base > 0 or not saved.needs_base
    return saved.patch is not None and len(saved.patch) <= request.max_patch > 0 and has_base


def _await_fork(begun: Begun, check: Callable[[], None]) -> Begun:
    try:
        begun.exchange.expect(messages.Ready, check, PATIENCE)
    except BaseException:
        begun.exchange.close()
        raise
    begun.exchange.detach()
    return begun
