"""The worker: one process that serves one adapter as a go-plugin plugin.

It prints the handshake before it imports the adapter, so a slow import doesn't use up the host's
start timeout. Describe waits for the adapter's setup.

Hosts tell the SDK from another package named snakepit by this file, and ``snakepit doctor`` imports
it to find the SDK's folder. Released hosts do so too, so it stays beside ``__init__.py``.
"""

from __future__ import annotations

import asyncio
import contextlib
import faulthandler
import functools
import logging
import os
import sys
import threading
import time
from importlib import import_module
from pathlib import Path
from typing import TYPE_CHECKING, Any, Final, NoReturn

from snakepit import _adapter, _target, errors
from snakepit._api import context
from snakepit._api.tool import DefinitionError
from snakepit._calls import breakpointhint, pathhint, wire
from snakepit._calls.dispatch import Dispatcher
from snakepit._calls.runners import ThreadRunner
from snakepit._lane.attachment import Attachment
from snakepit._lane.listener import LaneListener, bind_beside
from snakepit._lane.mainthread import MainRunner
from snakepit._process import childsockets, exitfunctions, greenthreads, openfiles, stackdump
from snakepit._process.patches import eventloop, finalizers, logs, pyplot
from snakepit._process.reporter import Reporter
from snakepit._process.service import WorkerService
from snakepit._sessions import ownmodules
from snakepit._sessions.folder import own_folder
from snakepit._telemetry import log, printed
from snakepit._tools import adapterargs
from snakepit._tools.toolloop import ToolLoop
from snakepit.plugin import Handshake, Plugin, PluginError, _stdout
from snakepit.plugin._shutdown import ignore_interrupts

if TYPE_CHECKING:
    import socket
    from collections.abc import Callable, Mapping

    import grpc.aio

    from snakepit._calls.latesetup import LateSetup
    from snakepit._sandbox.policy import Policy
    from snakepit._tools.toolbox import Toolbox
    from snakepit.plugin import RunningPlugin
    from snakepit.v1 import worker_pb2

HANDSHAKE: Final = Handshake("SNAKEPIT_PLUGIN", "0d1c8c52-5a0f-4c39-9a83-6e5e0b7d1f54")
PROTOCOL_VERSION: Final = 1

BY_HAND: Final = """\
This is a Snakepit worker: a host starts it and calls its tools. By hand, try

  snakepit call --adapter {target} TOOL name=value   a call, on a host of its own
  snakepit serve --adapter {target}                  a host, for many calls
  python -m snakepit --describe {target}             what it offers

and in tests, snakepit.testing.Harness.
"""

# When the adapter can't start, the process waits this long for a Describe, and then this long for
# its answer to be sent; in seconds.
_DESCRIBE_TIMEOUT: Final = 5.0
_ANSWER_TIMEOUT: Final = 0.1
# How much longer snakepit.plugin waits for _shut_down than that waits for the running tools, the
# adapter's close and its atexit functions, in seconds. The process ends soon after.
_CLOSE_MARGIN: Final = 0.1
# The kernel adds this many thousandths of the memory to what the process uses when it picks a
# process to kill; -1000 to 1000.
_OOM_SCORE: Final = 500

_logger: Final = logging.getLogger("snakepit")


def serve(target: str, find: Callable[[], object] | None = None) -> NoReturn:
    """Serves an adapter until the process ends.

    Args:
        target: FILE.py, FILE.py:Class, MODULE or MODULE:Class.
        find: gives what the target names in a forked process; None imports the target.

    Raises:
        SystemExit: it can't be served; standard error has the reason.
    """
    if find is None:  # the forkserver has done it for a forked process
        raise_oom_score()
    childsockets.keep_short()
    if target == _target.INTERPRETER:
        import_module("snakepit._interpreter.launch").fork_supervisor()
    sandbox = own_sandbox()
    if sandbox is not None:
        from snakepit._sandbox import worker as confined  # noqa: PLC0415

        stackdump.open_file()  # it's out of reach afterwards
        where, _ = _target.split(target)
        confined.confine(sandbox, Path(where) if _target.is_file(where) else None)
    users = os.umask(0o077)  # the socket is for this user alone
    service = WorkerService(Attachment())
    plugin = Plugin(
        HANDSHAKE,
        {PROTOCOL_VERSION: lambda server: _register(service, server)},
        not_by_hand=BY_HAND.format(target=target),
    )
    try:
        running = plugin.start()
    except PluginError as e:
        sys.stderr.write(f"snakepit: {e}\n")
        raise SystemExit(1) from e
    lane = None if sandbox is None else confined.seal(sandbox, running.address)
    os.umask(users)  # the files of tools are the user's, as those of any program
    _Worker(plugin, running, service, lane).run(target, find or (lambda: _target.find(target)))


def pool_sandbox() -> Policy | None:
    """Gives the sandbox of this process's pool. Without one, nothing is imported."""
    if not os.environ.get("SNAKEPIT_WORKER_SANDBOX"):
        return None
    from snakepit._sandbox import policy  # noqa: PLC0415

    return policy.from_environment()


def own_sandbox() -> Policy | None:
    """Gives the sandbox that confines the worker itself, and not only a child of it."""
    sandbox = pool_sandbox()
    return None if sandbox is None or sandbox.supervised else sandbox


def import_ahead() -> None:
    """Imports what serve needs, in a forkserver, so that its workers share it."""
    for name in ("snakepit.v1.worker_pb2_grpc", "snakepit.plugin._plugin"):
        import_module(name)


def noting_lookups(folder: Path | None) -> contextlib.AbstractContextManager[None]:
    """Notes the session's files that code asks for too early. A forkserver has no folder."""
    from snakepit._sessions.lookups import Lookups  # noqa: PLC0415  other pools start without it

    return Lookups().watch(folder)


def raise_oom_score() -> None:
    """Makes the kernel kill this process and its children before any host when memory runs out."""
    score = Path("/proc/self/oom_score_adj")
    with contextlib.suppress(OSError, ValueError):  # no such file, or not allowed
        if int(score.read_text()) < _OOM_SCORE:
            score.write_text(str(_OOM_SCORE))


def _register(service: WorkerService, server: grpc.aio.Server) -> None:
    generated: Any = import_module("snakepit.v1.worker_pb2_grpc")
    generated.add_WorkerServicer_to_server(service, server)


def _collect(found: object, arguments: Mapping[str, object]) -> Toolbox:
    toolbox = _target.assemble(found, arguments)
    greenthreads.refuse()  # an async setup would hang
    return toolbox


class _Worker:
    def __init__(
        self,
        plugin: Plugin,
        running: RunningPlugin,
        service: WorkerService,
        lane_socket: socket.socket | None,
    ) -> None:
        self._lane_socket = lane_socket  # a confined worker has had to bind it before the import
        self._plugin = plugin
        self._running = running
        self._service = service
        self._runner = MainRunner()
        self._loop = ToolLoop()
        self._dispatcher: Dispatcher | None = None
        self._listener: LaneListener | None = None
        # For a session's folder.
        self._deferred: _adapter.Deferred | None = None
        self._late_setup: LateSetup | None = None
        self._closed = threading.Event()
        self._reporter = Reporter(service.host, running.loop)
        ignore_interrupts()
        with contextlib.suppress(RuntimeError, ValueError, AttributeError):
            faulthandler.enable()
        stackdump.print_during_start()

    def run(self, target: str, find: Callable[[], object]) -> NoReturn:
        log.install(_target.package(target), context.log_fields)
        logs.install()
        _stdout.rewrite_with(printed.JobLines(context.log_fields))
        debugger = os.environ.get("SNAKEPIT_WORKER_DEBUGGER")
        editor = import_module("snakepit._process.debugger").install(debugger) if debugger else None
        self._running.on_shutdown(self._shut_down)
        self._service.host.on_attach = self._set_stop_timeout
        try:
            toolbox = self._set_up(target, find)
            greenthreads.refuse()
            ownmodules.record_names()
        except BaseException as e:  # noqa: BLE001  sys.exit in an adapter too
            self._fail_start(target, e)
        if editor is not None:  # only now, since the adapter may have debugpy listen there itself
            editor.open()
        self._service.stacks = stackdump.write_in_service()
        self._open(toolbox)
        del toolbox  # a restore may replace it
        self._runner.run()
        self._close()
        self._running.wait()
        raise SystemExit(1)  # it never returns

    def _set_up(self, target: str, find: Callable[[], object]) -> Toolbox:
        arguments = adapterargs.take()  # the import may start programs, which mustn't get them
        folder = None if target == _target.INTERPRETER else own_folder()
        if folder is None:
            toolbox = _collect(find(), arguments)
            _adapter.setup(toolbox, self._loop)
            return toolbox
        with noting_lookups(folder):
            found = find()
        return self._defer_setup(folder, functools.partial(_collect, found, arguments))

    def _defer_setup(self, folder: Path, collect: Callable[[], Toolbox]) -> Toolbox:
        from snakepit._calls.latesetup import LateSetup  # noqa: PLC0415  others start without it
        from snakepit._calls.leftthreads import LeftThreads  # noqa: PLC0415  likewise
        from snakepit._process.patches import creations  # noqa: PLC0415  likewise

        threads = LeftThreads()
        with threads.noting():
            deferred = self._deferred = _adapter.Deferred(collect, self._loop)
        if _adapter.has_setup(deferred.toolbox):
            with noting_lookups(folder):
                deferred.toolbox.resources.preload()
            self._late_setup = LateSetup(
                folder,
                deferred,
                self._runner.run_on_main,
                skipping_creations=creations.skipped_below,
                of_constructor=threads,
            )
        else:
            deferred.set_up()
        return deferred.toolbox

    def _close(self) -> None:
        """Runs the adapter's close and its atexit functions; _shut_down limits their time."""
        try:
            if self._deferred is not None:
                self._deferred.close_for_good()
            elif self._dispatcher is not None:
                _adapter.close(self._dispatcher.toolbox, self._loop)
        except BaseException:
            _logger.exception("the adapter's close has failed")
        try:
            exitfunctions.run()
        except BaseException:
            _logger.exception("stopping the adapter's child processes has failed")
        openfiles.flush()
        self._reporter.flush()
        self._closed.set()

    def _open(self, toolbox: Toolbox) -> None:
        eventloop.install()
        finalizers.install()
        pyplot.install()
        pool = ThreadRunner(toolbox.slots, eventloop.on_demand) if toolbox.slots > 1 else None
        dispatcher = Dispatcher(toolbox, pool or self._runner, loop=self._loop)
        if pool is not None:
            pool.dispatcher = dispatcher
        self._runner.open_fast_path(dispatcher, self._loop, pool)
        dispatcher.late_setup = self._late_setup
        if self._deferred is not None:
            self._deferred.serve_by(dispatcher.serve)
        dispatcher.on_change = self._runner.wake_standby
        dispatcher.on_deadline = self._runner.watch_deadline
        self._runner.dispatcher = self._dispatcher = dispatcher
        self._runner.start_standby()
        self._reserve_threads(dispatcher, pool)
        loop = self._running.loop
        listener = LaneListener(self._service.host, dispatcher, self._runner)
        lane_socket = self._lane_socket or bind_beside(self._running.address)
        if lane_socket is not None:
            listener.listen_on(lane_socket)
            self._listener = listener
            self._plugin.sockets.addresses.add(listener.address)
            self._service.lane_address = listener.address
            asyncio.run_coroutine_threadsafe(listener.accept(), loop)
        if hasattr(os, "register_at_fork"):
            os.register_at_fork(after_in_child=self._release_in_child)
        self._service.set_ready(loop, dispatcher)

    def _reserve_threads(self, dispatcher: Dispatcher, pool: ThreadRunner | None) -> None:
        """Starts threads that a sandbox's tools could leave no room for.

        Each counts for limits that users have fitted. So other workers start them on demand, and
        those for checkpoints at the first use of a memory.
        """
        is_confined = self._lane_socket is not None
        if is_confined:
            if pool is not None:
                pool.reserve_thread()
            self._loop.reserve_thread()
        dispatcher.keep_memory_threads(at_once=is_confined)

    def _release_in_child(self) -> None:
        """Releases, in a forked child, the descriptors that the worker's threads use."""
        with contextlib.suppress(OSError):
            self._runner.release_in_child()
        if self._listener is not None:
            self._listener.release_in_child()

    def _set_stop_timeout(self, settings: worker_pb2.WorkerSettings) -> None:
        if settings.HasField("stop_timeout"):
            given = settings.stop_timeout.ToTimedelta().total_seconds()
            self._running.callbacks_timeout = given + _CLOSE_MARGIN

    def _shut_down(self) -> None:
        if self._dispatcher is not None:
            given = self._running.callbacks_timeout - _CLOSE_MARGIN
            end = time.monotonic() + given
            self._dispatcher.end_all()
            self._runner.stop()
            if not self._closed.wait(end - time.monotonic()):
                text = (
                    "the worker ends before its tool, close or atexit functions have finished: "
                    "they had %g s"
                )
                _logger.warning(text, given)
        children = sys.modules.get("snakepit._api.children")
        if children is not None:
            children.await_ends()
        if self._listener is not None:
            self._listener.remove()

    def _fail_start(self, target: str, e: BaseException) -> NoReturn:
        failure = start_failure(target, e)
        shown = failure.exception.traceback if failure.exception is not None else ""
        log.report_failed_start(f"{shown}snakepit: {failure.message}")
        self._service.set_failed(self._running.loop, failure)
        if self._service.failure_sent.wait(_DESCRIBE_TIMEOUT):
            threading.Event().wait(_ANSWER_TIMEOUT)
        for stream in (sys.stdout, sys.stderr):
            with contextlib.suppress(Exception):
                stream.flush()
        self._plugin.sockets.remove()
        os._exit(1)


def start_failure(target: str, e: BaseException) -> errors.StartFailedError:
    """Makes the error of an adapter that couldn't be set up."""
    described = wire.describe(e)
    if isinstance(e, DefinitionError):
        message = f"adapter {target}: {e}"
    elif isinstance(e, SystemExit):
        message = f"adapter {target} called sys.exit({e.code!r}) while it was set up"
    else:
        message = f"adapter {target} can't be set up: {described.type}: {described.message}"
    return errors.StartFailedError(
        wire.cut(message, 4096), hint=_hint(target, e), exception=described
    )


def _hint(target: str, e: BaseException) -> str:
    if hint := breakpointhint.for_breakpoint(e):
        return hint
    if isinstance(e, ModuleNotFoundError) and e.name:
        package = e.name.split(".")[0]
        if package == "snakepit_bridge":  # it's part of the SDK, and its message has the advice
            return ""
        return f"is {package} installed for {sys.executable}?"
    if isinstance(e, ImportError) and (e.name or "").startswith("pydantic_core"):
        return f"pydantic doesn't fit its pydantic-core: upgrade pydantic for {sys.executable}"
    where, _ = _target.split(target)
    file = where if _target.is_file(where) else ""
    return pathhint.for_relative_import(e, file) or pathhint.for_missing_file(e)
