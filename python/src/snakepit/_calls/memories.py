"""How a call gets its session's dict: the steps open, load and hold of proto/MEMORY.md."""

from __future__ import annotations

import contextlib
import contextvars
import threading
import time
from dataclasses import dataclass
from datetime import UTC, datetime
from typing import TYPE_CHECKING, Any, Final

import msgspec

from snakepit import errors
from snakepit._api.adapter import Adapter
from snakepit._api.context import Context, running
from snakepit._calls import attached
from snakepit._calls.batchport import BatchPort
from snakepit._calls.call import IN_CHILD, Call
from snakepit._calls.migration import Migration
from snakepit._sessions import memorytools
from snakepit._sessions.folder import own_folder
from snakepit._sessions.memory.askers import Askers
from snakepit._sessions.memory.keeper import Keeper
from snakepit._sessions.memory.layout import Saved
from snakepit._sessions.memory.loss import MemoryLoss, combined
from snakepit._sessions.memory.reclaimer import Reclaimer
from snakepit._sessions.memory.setupfiles import SetupFiles
from snakepit._sessions.memory.stay import Stay
from snakepit._sessions.memory.store import Connection
from snakepit._sessions.memory.unreadfiles import UnreadFiles
from snakepit._tools import hooks
from snakepit._tools.toolbox import hook_tool

if TYPE_CHECKING:
    from collections.abc import Callable
    from pathlib import Path

    from snakepit._calls.keptcalls import KeptCalls
    from snakepit._calls.latesetup import LateSetup
    from snakepit._sessions.memory.image import Image
    from snakepit._sessions.memory.restorefiles import Restore
    from snakepit._tools.toolloop import ToolLoop

# How often a call begins again after another worker was quicker.
_ATTEMPTS: Final = 8
# How often a call looks whether another call has loaded the dict, in seconds.
_TURN_INTERVAL: Final = 0.002

_loading: Final = contextvars.ContextVar("snakepit.loading", default="")
"""The session whose checkpoint is being unpickled or migrated."""


class _Loss(msgspec.Struct):
    calls: int = 0
    is_exact: bool = True
    state_is_newer: bool = False
    checkpoint_at: float | None = None

    def public(self) -> MemoryLoss:
        at = None if self.checkpoint_at is None else datetime.fromtimestamp(self.checkpoint_at, UTC)
        return MemoryLoss(self.calls, self.is_exact, self.state_is_newer, checkpoint_at=at)


class _Opened(msgspec.Struct):
    stay: int
    manifest: bytes | None = None
    socket: str | None = None
    ticket: bytes | None = None
    loss: _Loss | None = None
    is_sync: bool = False


class _Held(msgspec.Struct):
    max_patch: int = 0
    attaches: bool = False


@dataclass(slots=True, eq=False)
class _Turn:
    """One thread's right to go through the steps for a session."""

    call: Call


class _Rereader:
    """Reads one checkpoint several times. A ticket serves once."""

    def __init__(self, call: Call, opened: _Opened, files: UnreadFiles) -> None:
        self._call, self._manifest = call, opened.manifest
        self._files = files
        self._unread: _Opened | None = opened

    def read(self, restore: Restore) -> Image:
        opened = self._unread or _ask_open(self._call, 0)
        self._unread = None
        if opened.manifest != self._manifest or not opened.ticket:
            raise errors.ConflictError("the session has got another checkpoint meanwhile")
        with self._files.arriving(), Connection(self._call.check_running) as store:
            store.open(opened.socket or "", opened.ticket)
            return store.read(own_folder(), restore)


class Memories:
    """The dicts of a worker's sessions."""

    end_asker: Final = staticmethod(attached.end)

    def __init__(
        self,
        stays: dict[str, Stay],
        kept: KeptCalls,
        adapter: object | None,
        loop: ToolLoop,
        *,
        late: LateSetup | None = None,
    ) -> None:
        """Takes the table that the fast path reads, and what on_memory_migrate needs.

        A worker gives late if its session has a folder, and its adapter a setup.
        """
        self.stays = stays
        self.load_tool = hook_tool(hooks.LOAD, self._run_load_hook, is_async=False)
        self.read: Callable[[str, bytes, Callable[[], None]], Image] = _read_from_store
        """Reads a checkpoint by a socket and a ticket. The harness replaces it."""
        self.folder_of: Callable[[str], Path | None] = lambda _session: own_folder()
        """Gives a session's folder. The harness replaces it."""
        self.keeper = adapter if isinstance(adapter, Keeper) else None
        self._kept = kept
        self._loop = loop
        self._reclaimer = Reclaimer()
        self._setup_files = SetupFiles()
        self._unread_files = UnreadFiles()
        self._late_setup = late
        self._lock = threading.Lock()  # for changes of stays
        self._turns: dict[str, _Turn] = {}
        self.serve(adapter)

    def serve(self, adapter: object | None) -> None:
        """Takes the instance whose hooks a load runs, and to which a memory may refer."""
        self._migration = Migration(adapter, self._loop)
        self._has_restore_hook = hooks.own_method(adapter, hooks.RESTORE, Adapter) is not None

    def find(self, own: Call) -> tuple[Stay, Call]:
        """Gives the current dict of a call's session, and the call that asks for it.

        That is another call if the adapter has kept the Session.
        """
        session = own.request.session
        now = running_call() or own
        if now.tool.cache is not None:
            _keep_from_cache(now)
        call = now if now.request.session == session and not now.ended else own
        stay = self.stays.get(session)
        # Under another epoch, the id may be that of a later session.
        if stay is not None and stay.epoch == call.request.epoch:
            return stay, call
        if call.in_child():
            raise RuntimeError(IN_CHILD)
        if call.ended:
            text = f"the call has ended, and the memory of the session {session!r} isn't here"
            raise errors.CallCancelledError(text, hint="use it during its calls")
        return call.last_stay or self._open_in_turn(call), call

    def drop(self, session: str, number: int) -> None:
        """Forgets a dict, and leaves its items to a call that is being stopped."""
        with self._lock:
            stay = self.stays.get(session)
            if stay is None or stay.number != number:
                return
            self._kept.note_dropped(session, stay)
            del self.stays[session]
        size = stay.size if stay.memory else 0
        del stay
        self._reclaimer.note(size)

    def _run_load_hook(self, ctx: Context, *, restores: bool = False, **_more: Any) -> bool | None:
        call = running_call()
        if call is None or ctx.session is None:
            text = f"{ctx.tool} needs a session, and this call has none"
            raise errors.InvalidArgumentsError(text)
        try:
            stay = self._open_in_turn(call)
        finally:  # a host that dies may have recorded the dict
            if restores and self._has_restore_hook:
                self._expect_restore(call)
        return True if stay.awaits_restore else None

    def _expect_restore(self, load: Call) -> None:
        """Each call that waits for a concurrent session's wake loads it, some after the restore."""
        stay = self.stays.get(load.request.session)
        if stay is not None and stay.restored_epoch != load.request.epoch:
            stay.awaits_restore = True
            if stay.restored_epoch == load.request.epoch:  # the hook has ended meanwhile
                stay.awaits_restore = False

    def _open_in_turn(self, call: Call) -> Stay:
        """Takes no lock and masks no interrupt, so a cancel also ends a slow unpickling."""
        session, turn = call.request.session, _Turn(call)
        try:
            try:
                self._await_turn(session, turn)
                return self._open(call)
            finally:
                self._end_turn(session, turn)
        finally:
            self._end_turn(session, turn)  # the interrupt, which comes once, may have hit the first

    def _await_turn(self, session: str, turn: _Turn) -> None:
        while (other := self._turns.setdefault(session, turn)) is not turn:
            is_in_hook = other.call is turn.call and turn.call.tool is self.load_tool
            if is_in_hook or _loading.get() == session:
                msg = "session.memory doesn't exist while its checkpoint is loaded; "
                msg += "in on_memory_migrate, use checkpoint.load(…) and return the dict"
                raise RuntimeError(msg)
            turn.call.check_running()
            time.sleep(_TURN_INTERVAL)

    def _end_turn(self, session: str, turn: _Turn) -> None:
        if self._turns.get(session) is turn:
            del self._turns[session]

    def _open(self, call: Call) -> Stay:
        stay = self.stays.get(call.request.session)
        if stay is not None and stay.epoch == call.request.epoch:
            if call.tool is not self.load_tool:
                return stay  # another call has loaded it meanwhile
            stay.epoch = None  # the host doubts that it's current
        del stay
        for _ in range(_ATTEMPTS - 1):
            with contextlib.suppress(errors.ConflictError):
                return self._go_through_steps(call)
        return self._go_through_steps(call)

    def _go_through_steps(self, call: Call) -> Stay:
        session = call.request.session
        stay = self.stays.get(session)
        number = 0 if stay is None else stay.number
        opened = _ask_open(call, number)
        if not opened.stay:
            call.last_stay = Stay(folder=own_folder())
            return call.last_stay
        if stay is None or opened.stay != number:
            del stay  # it's to be freed before the next one is read
            self.drop(session, number)
            stay = self._load(call, opened)
            if opened.is_sync and self.keeper is None:
                stay.askers = Askers()
            with self._lock:
                self.stays[session] = stay
        stay.is_sync = opened.is_sync
        held: dict[str, object] = {"stay": opened.stay, "manifest": opened.manifest or b""}
        held |= {"tracks_askers": stay.askers is not None, "serial": stay.tracker.baseline.serial}
        terms = msgspec.convert(call.ask(memorytools.HOLD, held) or {}, _Held)
        if call.link.max_payload >= 2 * terms.max_patch:
            stay.max_patch, stay.attaches = terms.max_patch, terms.attaches
        stay.epoch = stay.held_epoch = call.request.epoch
        return stay

    def _load(self, call: Call, opened: _Opened) -> Stay:
        loss = None if opened.loss is None else opened.loss.public()
        if self.keeper is not None:
            return _load_by(self.keeper, Stay(opened.stay, loss=loss), opened, call)
        if not opened.ticket:
            self._setup_files.forget()
            return Stay(opened.stay, loss=loss, folder=self.folder_of(call.request.session))
        image = self._restore(call, opened, opened.ticket)
        variables = contextvars.copy_context()
        variables.run(_loading.set, call.request.session)
        memory = variables.run(self._migration.unpickle, image, call)
        stay = Stay(
            opened.stay, memory, combined(image.layout.loss, loss), size=image.layout.size()
        )
        stay.tracker.note(*image.as_read)
        stay.key_order.resume(list(memory), image.layout.places or [])
        stay.folder = self.folder_of(call.request.session)
        stay.has_hook_data = bool(image.layout.has_hook_data)
        if self._has_restore_hook and image.saved:  # a copy's checkpoint names the original
            stay.saved = Saved(call.request.session, image.saved.data)
        return stay

    def _restore(self, call: Call, opened: _Opened, ticket: bytes) -> Image:
        unread = self._unread_files
        unread.before_restore(own_folder())
        # A tool that asks for the memory runs on the adapter, which therefore can't be closed.
        if self._late_setup is not None and call.tool is self.load_tool:
            image = self._late_setup.read(call, _Rereader(call, opened, unread).read)
        else:
            self._setup_files.note(own_folder())
            with unread.arriving():
                image = self.read(opened.socket or "", ticket, call.check_running)
                self._setup_files.check()
        unread.protect()
        return image


def running_call() -> Call | None:
    """Gives the call that this thread or task works for.

    Raises:
        RuntimeError: it's a batch.
    """
    found: Any = running.get()
    if found is None:
        return None
    port: Any = found._port if isinstance(found, Context) else found  # noqa: SLF001  the SDK's own
    if isinstance(port, Call):
        return port
    if isinstance(port, BatchPort):
        msg = "a batch serves several callers: use session.memory in a tool without batch"
        raise RuntimeError(msg)  # noqa: TRY004  no argument has a wrong type
    promoted: Call = port.promoted()
    return promoted


def _keep_from_cache(call: Call) -> None:
    if (
        call.in_child() and memorytools.OPEN not in call.host_tools
    ):  # the cache wouldn't learn of it
        raise RuntimeError("a tool with a cache must use session.memory before it forks")
    call.host_tools.add(memorytools.OPEN)


def _ask_open(call: Call, number: int) -> _Opened:
    try:
        answer = call.ask(memorytools.OPEN, {"stay": number})
    except errors.Error as e:
        # A plain go-plugin host has neither tools nor epochs.
        is_plain_host = e.reason == "host_unreachable" and not call.request.epoch
        if not is_plain_host and e.reason not in ("tool_not_found", "invalid_tool_name"):
            raise
        text = "this worker's host doesn't keep the memory of sessions"
        hint = "run the adapter under a later version of snakepit, or use session.state"
        raise errors.UnimplementedError(text, hint=hint) from None
    return msgspec.convert(answer, _Opened)


def _load_by(keeper: Keeper, stay: Stay, opened: _Opened, call: Call) -> Stay:
    if not opened.ticket:
        keeper.load_memory(stay, None, call.check_running)
        return stay
    with Connection(call.check_running) as store:
        store.open(opened.socket or "", opened.ticket)
        keeper.load_memory(stay, store, call.check_running)
    return stay


def _read_from_store(socket: str, ticket: bytes, check: Callable[[], None]) -> Image:
    with Connection(check) as store:
        store.open(socket, ticket)
        return store.read(own_folder())
