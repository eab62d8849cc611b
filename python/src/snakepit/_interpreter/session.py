"""The one session of a worker: its calls, its checkpoints, and the rollbacks between them."""

from __future__ import annotations

import contextlib
import hashlib
import logging
import threading
import time
from functools import partial
from typing import TYPE_CHECKING, Final, TypeVar

import msgspec

from snakepit import errors
from snakepit._calls import attached
from snakepit._interpreter import delivery, messages, notes
from snakepit._interpreter.cellrun import CellRun
from snakepit._interpreter.exchange import TICK, KernelGoneError
from snakepit._interpreter.lineage import PATIENCE, Lineage
from snakepit._interpreter.messages import News
from snakepit._interpreter.output import await_output
from snakepit._interpreter.saves import PackerDiedError, Saves
from snakepit._interpreter.sentresults import Sent, SentResults

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator

    from snakepit._calls.call import Call, Encoded
    from snakepit._interpreter.exchange import Exchange
    from snakepit._interpreter.kernels import Kernels
    from snakepit._interpreter.lineage import Occasion
    from snakepit._sessions.memory.save import Terms
    from snakepit._sessions.memory.stay import Stay
    from snakepit._sessions.memory.store import Connection
    from snakepit._sessions.memory.tracker import Taken

T = TypeVar("T")

# So many kernels may die before they have begun a request.
_ATTEMPTS: Final = 4
# For so many seconds a reset waits for the names of files. It must also end a kernel that hangs.
_RESET_PATIENCE: Final = 1.0


class _LateError(Exception):
    """The result can't wait for the rollback any longer."""


class Session:
    """Gives the kernel to one request at a time, and replaces it when it dies.

    A rollback runs on a thread of its own, since it may take longer than a cancel allows. Only
    where the limits allow no thread, the request waits for it.
    """

    def __init__(self, kernels: Kernels) -> None:
        """Takes kernels of which the first one has started."""
        self._kernels = kernels
        self._lock = threading.Lock()
        # Guarded by the lock, and used by the rollback's thread while that runs.
        self._lineage = Lineage(kernels)
        self._rollback: threading.Thread | None = None
        self._stay: Stay | None = None
        self._saves: Saves | None = None  # of that stay
        self._sent = SentResults()
        # The number of a cell that has ended without a result. Once no rollback runs, the next
        # turn finds out whether that cell is undone. Its call sets this without the lock.
        self._unanswered = 0
        # A result has left without the news, so the cell that those call the previous one isn't.
        self._has_answered_early = False
        self._is_used = False
        self._reader: threading.Thread | None = None
        self._is_closed = False

    def run(self, call: Call, code: str, timeout: float | None, *, console: bool) -> Encoded:
        """Runs a cell, and gives its result. Without one, the next says whether it's undone."""
        cell = CellRun(call, self._kernels.outputs, timeout)
        request = cell.request(code, console=console)
        try:
            result = self._serve(call, partial(self._run_cell, call, cell, request))
            return self._await_rollback(call, cell) if result is None else result
        except BaseException:
            if cell.number:  # it has begun
                self._unanswered = cell.number
            raise
        finally:
            if self._stay is not None:
                self._stay.costs.note_tool(call.tool.name, time.monotonic() - call.started)

    def ask(self, call: Call, request: messages.Request, kind: type[T]) -> T:
        """Sends a request that can be repeated, and gives its answer."""

        def ask_once() -> T:
            if not isinstance(request, messages.PutFile | messages.RemoveFiles):
                self._warn_of_loss()
            with self._kernels.open(request) as exchange:
                if isinstance(request, messages.GetFile):
                    exchange.max_frame += request.max_size
                return exchange.expect(kind, call.raise_if_stopped, PATIENCE)

        return self._serve(call, ask_once)

    def reset(self, call: Call, *, keeps_files: bool) -> None:
        """Goes on without variables. The caller removes the files, unless they are kept."""

        def renew() -> None:
            if keeps_files:
                left = call.time_left(time.monotonic())
                patience = _RESET_PATIENCE if left is None else min(_RESET_PATIENCE, left / 4)
                self._lineage.look_for_files(call.raise_if_stopped, patience)
            self._lineage.renew()
            self._sent.clear()
            news = self._lineage.news
            if keeps_files:  # the lost calls may have written some
                self._lineage.news = news.of_files()
                return
            if news.lost_calls:
                delivery.record_told_calls(call, news.told_calls + news.lost_calls)
            self._lineage.forget_news()

        self._serve(call, renew)

    def close(self) -> None:
        """Ends all confined processes, once no rollback is replacing them."""
        with self._turn(lambda: None):
            self._is_closed = True
            self._drop_ahead()
            self._kernels.close()

    def load(
        self, call: Call, stay: Stay, store: Connection | None, check: Callable[[], None]
    ) -> None:
        """Goes on with a checkpoint's variables, or with none."""
        with self._turn(check):
            self._lineage.session = hashlib.sha256(call.request.session.encode()).hexdigest()
            self._drop_ahead()
            try:
                baseline = self._load(store, check)
            except KernelGoneError as e:
                text = "the interpreter has died while it loaded the session's checkpoint"
                if cause := str(e) or self._kernels.excess():
                    text += f": {cause}"
                hint = (
                    "the checkpoint is kept, so call again; if this repeats, raise limit_memory "
                    "or sandbox_folder_size, or close the session"
                )
                raise errors.InternalError(text, hint=hint) from None
            news, loss = self._lineage.news, stay.take_loss()
            if loss is not None and (loss.calls or not loss.is_exact):
                news.add(News(is_lost=True, lost_calls=loss.calls))
                news.previous_rolled_back = False  # a lost call may have told it
                news.discount(delivery.read_told_calls(call))
            self._stay, self._lineage.is_lost = stay, False
            self._saves = Saves(self._kernels, stay, baseline)

    def save(self, store: Connection, connect: Callable[[], None], terms: Terms) -> Taken:
        """Lets a child of the kernel take a checkpoint. Calls go on once that child is forked."""
        try:
            return self._save(store, connect, terms)
        except PackerDiedError:
            return self._save(store, connect, terms)

    def _save(self, store: Connection, connect: Callable[[], None], terms: Terms) -> Taken:
        with self._turn(store.check):
            saves, lineage = self._saves, self._lineage
            if lineage.is_lost or saves is None:
                self._give_up_stay()
                raise errors.make("session_not_found", "the session's interpreter has died")
            news = self._news_to_save(lineage.news, lineage.untold_names())
            try:
                begun = saves.begin(saves.request(news, lineage.session, terms), store.check)
            except KernelGoneError as e:
                self._begin_rollback("idle", str(e))
                raise errors.make("worker_busy", "the interpreter is being replaced") from None
        return saves.finish(begun, store, connect)

    def _news_to_save(self, news: News, files: list[str]) -> News:
        """Adds what the next result would have without a restore."""
        for output in self._kernels.outputs:
            output.drain()
        texts = [output.untold() for output in self._kernels.outputs]
        return msgspec.structs.replace(news, output=texts, files=files)

    def _drop_ahead(self) -> None:
        if self._saves is not None:
            self._saves.drop_ahead()

    def _serve(
        self, call: Call, work: Callable[[], T], check: Callable[[], None] | None = None
    ) -> T:
        """Does some work with a live kernel that has the session's variables."""
        has_died = False
        for _ in range(_ATTEMPTS):
            if call.request.session:
                call.stay()  # it calls load if that's needed
            with self._turn(check or call.raise_if_stopped):
                self._is_used = True
                self._drop_ahead()
                self._sent.forget(call.request.id)
                if self._lineage.is_lost:
                    self._give_up_stay()
                    continue
                try:
                    return work()
                except KernelGoneError as e:
                    has_died = True
                    self._begin_rollback("idle", str(e))
        text = "the session's interpreter dies again and again before it answers"
        with self._turn(check or call.raise_if_stopped):  # the last rollback finds the cause
            if has_died:
                text += f"; the last time {self._lineage.cause}"
        raise errors.InternalError(text, hint="call reset, or close the session")

    @contextlib.contextmanager
    def _turn(self, check: Callable[[], None]) -> Iterator[None]:
        while not self._lock.acquire(timeout=TICK):
            check()
        try:
            while self._rollback is not None and self._rollback.is_alive():
                check()
                self._rollback.join(TICK)
            self._note_missing_results()
            yield
        finally:
            self._lock.release()

    def _note_missing_results(self) -> None:
        if self._has_answered_early:
            self._lineage.note_later_cell()
            self._has_answered_early = False
        if self._unanswered:
            self._lineage.note_unanswered(is_undone=self._lineage.cells != self._unanswered)
            self._sent.note_later_cell()
            self._unanswered = 0
        while self._stay is not None and self._stay.withheld_calls:
            self._sent.take_back(self._stay.withheld_calls.pop(0), self._lineage)

    def _note_told(self, call: Call, cell: CellRun) -> None:
        """Forgets the news of a result that leaves. The host may still withhold it."""
        news = self._lineage.news
        self._lineage.forget_news()
        news.add(cell.news_of_files())
        self._sent.add(Sent(call.request.id, news, cell.files, cell.is_rolled_back))

    def _warn_of_loss(self) -> None:
        """Fails once after a loss, since only the result of a cell has a place for news."""
        news = self._lineage.news
        if news.is_lost and not news.has_warned_reader:
            news.has_warned_reader = True
            text = f"the session has gone back to an earlier state. {notes.of_loss(news)}"
            raise errors.ConflictError(
                text.removesuffix("."), hint="ask again for what the session has now"
            )

    def _run_cell(self, call: Call, cell: CellRun, request: messages.Run) -> Encoded | None:
        """Gives None if the cell is being rolled back."""
        request.untold_files = self._lineage.untold_names()
        with self._kernels.open(request) as exchange:
            ready = exchange.expect(messages.Ready, call.raise_if_stopped, PATIENCE)
            cell.number, cell.lacks_standby = self._lineage.cells + 1, ready.lacks_standby
            try:
                cell.follow(exchange)
                for chunk in cell.end_output():
                    delivery.send_output(call, chunk)
                result = None if cell.is_rolled_back else self._result(call, cell)
            except BaseException:  # the caller gets no result
                self._begin_rollback("cell")
                raise
            if result is None:
                self._begin_rollback("timeout" if cell.has_timed_out else "cell")
                return None
            if not self._keep(call, cell, exchange):
                return None
            self._note_told(call, cell)
            self._lineage.cells += 1
            if call.request.session:
                self._start_reader()
            self._attach_checkpoint(call)
            return result

    def _attach_checkpoint(self, call: Call) -> None:
        taken = None if self._saves is None else self._saves.take_ahead()
        if taken is not None and self._stay is not None:
            attached.attach(call, self._stay, taken)

    def _keep(self, call: Call, cell: CellRun, exchange: Exchange) -> bool:
        """Lets the kernel keep a cell; False if its death has begun a rollback.

        With sync this begins the checkpoint for which the host will hold the result, and waits for
        the fork of the standby with the cell.

        Raises:
            Cancelled: it has come too late, so the cell is kept.
        """
        saves, lineage = self._saves, self._lineage
        if saves is None or self._stay is None or not self._stay.is_sync:
            with contextlib.suppress(KernelGoneError):  # the next request finds the kernel gone
                exchange.send(messages.Proceed())
            return True
        has_asked = saves.open_ahead(
            self._news_to_save(lineage.news_after_result(), []), lineage.session
        )
        try:
            exchange.send(messages.Proceed(is_sync=True, saves_first=has_asked))
            saves.await_ahead(call.raise_if_stopped)
            exchange.expect(messages.Done, call.raise_if_stopped, PATIENCE)
        except errors.Cancelled:
            saves.drop_ahead()
            self._lineage.cells, self._lineage.files = cell.number, cell.files
            self._lineage.news.add(cell.news_of_files())
            raise
        except (KernelGoneError, errors.Error) as e:
            cell.has_died_late = True
            self._begin_rollback("cell", str(e), cell.number)
            return False
        return True

    def _start_reader(self) -> None:
        if self._reader is None:
            reader = threading.Thread(target=self._read_on, name="interpreter-output", daemon=True)
            with contextlib.suppress(RuntimeError):  # the system allows no further thread
                reader.start()
                self._reader = reader

    def _read_on(self) -> None:
        """Takes output between the cells, since a program would wait at a full pipe."""
        while any(output.is_open for output in self._kernels.outputs):
            await_output(self._kernels.outputs)
            with self._turn(lambda: None):
                if self._is_closed:
                    return
                for output in self._kernels.outputs:
                    output.drain()
            time.sleep(TICK)  # an endless writer mustn't keep the worker busy

    def _await_rollback(self, call: Call, cell: CellRun) -> Encoded:
        def conclude() -> Encoded:
            lineage = self._lineage
            if not cell.has_died_late or lineage.cells != cell.number:
                cell.note_undone(lineage.cause, lineage.stack)
            result = self._result(call, cell)
            self._note_told(call, cell)
            return result

        try:
            return self._serve(call, conclude, partial(_check, call, cell))
        except _LateError:  # the next result has the news
            if cell.has_died_late:
                text = "the cell's process has died just after the cell's end"
                hint = "the next result has previous_rolled_back if the cell is undone"
                raise errors.InternalError(text, hint=hint) from None
            cell.note_undone("it has died", self._lineage.stack)
            self._has_answered_early = True
            self._sent.add(Sent(call.request.id, News(), [], is_rolled_back=True))
            return delivery.encode(call, cell.result(News(has_unnamed_files=True)))

    def _result(self, call: Call, cell: CellRun) -> Encoded:
        """Makes a result with the news. The caller forgets those when nothing can fail any more."""
        news = self._lineage.news
        if cell.is_rolled_back:
            cell.files = self._lineage.files
        else:
            self._lineage.folder_size = cell.folder_size
        result = delivery.encode(call, cell.result(self._lineage.news_for_result()))
        if news.lost_calls:
            delivery.record_told_calls(call, news.told_calls + news.lost_calls)
        delivery.check_caller(call)
        return result

    def _begin_rollback(self, occasion: Occasion, fault: str = "", ended_cell: int = 0) -> None:
        """ended_cell is the number of a cell without a result that the standby may have."""
        self._drop_ahead()
        self._lineage.stack = ""
        work = partial(self._roll_back, occasion, fault, ended_cell)
        self._rollback = threading.Thread(target=work, name="interpreter-rollback", daemon=True)
        try:
            self._rollback.start()
        except RuntimeError:  # the cell has taken all that the worker's cgroup allows
            work()

    def _roll_back(self, occasion: Occasion, fault: str, ended_cell: int) -> None:
        try:
            self._lineage.roll_back(occasion, fault)
        except Exception:  # as when the worker has no descriptor left
            logging.getLogger("snakepit").exception("the rollback of a cell has failed")
            self._lineage.is_lost = self._lineage.news.has_unnamed_files = True
        if ended_cell and ended_cell == self._lineage.cells and not self._lineage.is_lost:
            self._lineage.news.idle_death = self._lineage.cause
        self._drop_output()  # what the stopped cell has still written

    def _drop_output(self) -> None:
        for output in self._kernels.outputs:
            output.drain()
            output.clear()

    def _give_up_stay(self) -> None:
        """Makes the next use load the last checkpoint. A call without a session has none."""
        if self._stay is not None:
            self._stay.number, self._stay.epoch = 0, None
            return
        cells = self._lineage.cells
        self._lineage.renew()
        self._lineage.is_lost = False
        self._lineage.news.add(News(is_lost=cells > 0, lost_calls=cells))

    def _load(self, store: Connection | None, check: Callable[[], None]) -> bytes:
        """Gives the checkpoint's baseline."""
        # When only the variables are lost, the folder is newer than any checkpoint.
        keeps_files = self._lineage.is_lost and self._stay is not None
        was_used, self._is_used = self._is_used, True
        self._sent.clear()
        if was_used:
            self._lineage.renew()
        news = self._lineage.news if keeps_files else News()
        # The checkpoint and the host's count have the lost calls, also those that were told.
        self._lineage.news = msgspec.structs.replace(news, lost_calls=0, told_calls=0)
        texts, baseline = list[tuple[bytes, int]](), b""
        if store is not None:
            texts, baseline = self._lineage.restore(
                messages.Read(with_files=not keeps_files), store.fileno(), check
            )
        elif was_used and not keeps_files:
            with self._kernels.open(messages.RemoveFiles()) as exchange:
                exchange.expect(messages.Done, check, PATIENCE)
        self._drop_output()  # what the imports of the variables have written
        for output, (data, left_out) in zip(self._kernels.outputs, texts, strict=False):
            output.add(data, left_out)
        return baseline


def _check(call: Call, cell: CellRun) -> None:
    call.raise_if_stopped()
    if cell.is_late():
        raise _LateError
