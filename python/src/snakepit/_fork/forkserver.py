"""The forkserver: imports an adapter once, and forks the workers that serve it.

The host's shim is the parent of the forkserver and of its workers. Where clone3 can't be used, the
forkserver forks twice, and the shim, a subreaper, adopts the second child.

Requests come over the socket that VARIABLE names. Each has these descriptors: the gate (the new
worker's own socket to the shim), its standard input, output and error, and the folder of its
cgroup, if any. The worker reports through the gate that it runs, and reads its folder and
environment from it.

Workers share the import and the tools' signatures, which are read before the fork: for 41 tools
that saves each worker 31 of 32 ms. Each worker makes its own instance of the adapter and runs
``setup``.

The forkserver makes no gRPC object and no thread. gRPC's server starts in the child; that works
when gRPC was imported before the fork, measured on Python 3.11, 3.12 and 3.13. The forkserver ends
with the shim, by PDEATHSIG and by the end of the socket.
"""

from __future__ import annotations

import asyncio
import contextlib
import ctypes
import errno
import faulthandler
import gc
import os
import platform
import select
import signal
import socket
import stat
import sys
import traceback
import warnings
from importlib import import_module
from typing import TYPE_CHECKING, Final, NoReturn

from snakepit import _adapter, _target, _worker
from snakepit._fork import threads
from snakepit._fork.clone import Cloner
from snakepit._fork.imported import Import
from snakepit._process import childsockets, greenthreads, stackdump
from snakepit._process.patches import logs
from snakepit._telemetry import log
from snakepit._tools import adapterargs
from snakepit.plugin import _stdout
from snakepit.plugin._shutdown import ignore_interrupts

if TYPE_CHECKING:
    from contextlib import AbstractContextManager

    from snakepit._sandbox.policy import Policy

VARIABLE: Final = "SNAKEPIT_WORKER_FORKSERVER"
"""The environment variable with the socket's descriptor; it makes a worker process a forkserver."""


# What a host reads on standard output: the first line, then the second.
_GREETING: Final = "snakepit-forkserver|1|importing"
_READY: Final = "snakepit-forkserver|1|ready"
_FAILED: Final = "snakepit-forkserver|1|failed"
_UNFIT: Final = "snakepit-forkserver|1|unfit|"

# How many descriptors come with a request that has a cgroup.
_DESCRIPTORS: Final = 5
# A worker's first byte: it runs and must be moved to its cgroup, or it's there already.
_HERE, _IN_CGROUP = b"h", b"c"

_PR_SET_PDEATHSIG: Final = 1

# Stands for an adapter that each worker imports itself, once it's confined.
_UNTRUSTED: Final = object()

_libc = ctypes.CDLL(None, use_errno=True)


def serve(target: str) -> NoReturn:
    """Imports the adapter and forks workers until the shim has gone.

    Args:
        target: FILE.py, FILE.py:Class, MODULE or MODULE:Class.
    """
    requests = _requests()
    _stdout.write_line(_GREETING)
    if requests is None:
        _stdout.announce(_UNFIT + "no shim is there to take the workers")
        raise SystemExit(1)
    _worker.raise_oom_score()
    _worker.import_ahead()
    childsockets.keep_short()
    faulthandler.enable()
    stackdump.print_during_start()
    ignore_interrupts()
    log.install(_target.package(target))
    logs.install()
    arguments = adapterargs.take()  # programs that the import starts mustn't get them
    imported = Import()
    found = _find(target, arguments)
    _warm_up(found)
    try:
        has_failed = isinstance(found, _Failure)
        reason = greenthreads.refusal() or imported.finish(has_failed=has_failed)
    except Exception as e:  # noqa: BLE001  it reads the objects of any library
        reason = f"what the import of the adapter has left can't be examined: {e!r}"
    if reason:
        line = " ".join(reason.split())[:1000]
        _stdout.announce(_UNFIT + line.encode(errors="replace").decode())
        raise SystemExit(0)
    for stream in (sys.stdout, sys.stderr):
        with contextlib.suppress(Exception):
            stream.flush()
    collects = gc.isenabled()
    # Workers share the current objects' memory until they write to it; the collector would write.
    gc.disable()
    gc.freeze()
    if target == _target.INTERPRETER:
        import_module("snakepit._interpreter.heap").prepare()
    _stdout.announce(_FAILED if isinstance(found, _Failure) else _READY)
    Forkserver(requests, target, found, imported, collects=collects).run()


def _warm_up(found: object) -> None:
    """Does slow first steps of each worker once, before the fork."""
    with contextlib.suppress(Exception):  # the worker will report it
        if found is not _UNTRUSTED:
            _adapter.read_ahead(found)
        asyncio.new_event_loop().close()
        _libc.prctl.restype = ctypes.c_int  # the first use looks the function up
        platform.python_version()


class _Failure:
    """The exception of the import; each worker reports it to its host."""

    def __init__(self, exception: BaseException) -> None:
        self.exception = exception


def _find(target: str, arguments: dict[str, str]) -> object:
    try:
        sandbox = _worker.pool_sandbox()
        if sandbox is not None:
            _prepare_sandbox(sandbox)
        if _worker.own_sandbox() is not None:
            return _UNTRUSTED
        with _noting_lookups(target):
            found = _target.find(target)
            _adapter.preload(found, arguments)
        if target == _target.INTERPRETER:
            from snakepit._interpreter import launch  # noqa: PLC0415  other pools start without it

            with _plot_cache():
                launch.import_ahead(arguments)
    except BaseException as e:  # noqa: BLE001  an adapter may call sys.exit
        return _Failure(e)
    return found


def _noting_lookups(target: str) -> AbstractContextManager[None]:
    has_folders = os.environ.get("SNAKEPIT_WORKER_PER_SESSION") and target != _target.INTERPRETER
    if has_folders:
        return _worker.noting_lookups(None)
    return contextlib.nullcontext()


def _prepare_sandbox(sandbox: Policy) -> None:
    from snakepit._sandbox import confine  # noqa: PLC0415  other pools start without it

    confine.prepare(sandbox)
    import_module("snakepit._sandbox.worker")
    import_module("snakepit._calls.memoryrequests")
    with _plot_cache():
        for module in sandbox.preload:
            import_module(module)


def _plot_cache() -> AbstractContextManager[None]:
    from snakepit._fork import plotcache  # noqa: PLC0415  other pools start without it

    return plotcache.during_imports()


def _requests() -> socket.socket | None:
    try:
        fd = int(os.environ.pop(VARIABLE))
        if not stat.S_ISSOCK(os.fstat(fd).st_mode):
            return None
        os.set_inheritable(fd, False)
        requests = socket.socket(fileno=fd)
    except (OSError, ValueError):
        return None
    requests.setblocking(True)
    return requests


class Forkserver:
    """Forks a worker for each request."""

    def __init__(
        self,
        requests: socket.socket,
        target: str,
        found: object,
        imported: Import,
        *,
        collects: bool,
    ) -> None:
        """Prepares to serve; the current parent is the shim.

        Args:
            requests: where requests come from.
            target: the adapter's name, as for serve.
            found: the imported target, or a _Failure.
            imported: what the import has done to this process.
            collects: whether the garbage collector was on after the import; workers do the same.
        """
        self._collects = collects
        self._requests = requests
        self._target = target
        self._found = found
        self._imported = imported
        self._shim = os.getppid()
        self._cloner: Cloner | None = None
        with contextlib.suppress(OSError):
            if not threads.others():  # Arrow's threads need the handlers that only os.fork runs
                self._cloner = Cloner()

    def run(self) -> NoReturn:
        """Serves requests until the socket ends."""
        while True:
            try:
                data, fds, _, _ = socket.recv_fds(
                    self._requests, 16, _DESCRIPTORS, socket.MSG_CMSG_CLOEXEC
                )
            except OSError:
                data, fds = b"", []
            if not data:
                os._exit(0)
            if len(fds) >= _DESCRIPTORS - 1:
                self._fork(fds)
            for fd in fds:
                os.close(fd)

    def _fork(self, fds: list[int]) -> None:
        problem = self._clone(fds)
        if self._cloner is None:
            problem = self._fork_twice(fds)
        if problem:
            with contextlib.suppress(OSError):  # the shim has given the request up
                os.write(fds[0], f"it can't fork: {problem}".encode()[:500])

    def _clone(self, fds: list[int]) -> str:
        """Forks a child of the shim with clone3; gives the problem, if any."""
        cgroup = fds[4] if len(fds) == _DESCRIPTORS else None
        while self._cloner is not None:
            try:
                if self._cloner.fork(cgroup) == 0:
                    self._become_worker(fds, hello=_HERE if cgroup is None else _IN_CGROUP)
            except OSError as e:
                if e.errno in {errno.EAGAIN, errno.ENOMEM}:
                    return str(e)
                if cgroup is None:
                    self._cloner = None  # os.fork will do
                cgroup = None
            else:
                return ""
        return ""

    def _fork_twice(self, fds: list[int]) -> str:
        """Forks a child whose parent ends, so the shim adopts it; gives the problem, if any."""
        try:
            with warnings.catch_warnings(action="ignore"):  # of Arrow's idle threads
                between = os.fork()
            if between == 0:
                self._fork_again(fds)
            _, status = os.waitpid(between, 0)
        except OSError as e:
            return str(e)
        return os.strerror(os.waitstatus_to_exitcode(status)) if status else ""

    def _fork_again(self, fds: list[int]) -> NoReturn:
        between = os.getpid()
        try:
            if os.fork() != 0:
                os._exit(0)
        except OSError as e:
            os._exit(e.errno or 1)
        self._become_worker(fds, hello=_HERE, between=between)

    def _become_worker(self, fds: list[int], *, hello: bytes, between: int = 0) -> NoReturn:
        status = 1
        try:
            tie_to_shim(self._shim, between)
            os.setsid()
            self._requests.close()
            for number, fd in enumerate(fds[1:4]):
                os.dup2(fd, number)
            for fd in fds[1:]:
                os.close(fd)
            _stdout.reclaim()
            self._serve(fds[0], hello)
        except SystemExit as e:
            status = e.code if isinstance(e.code, int) else 1
        except BaseException:  # noqa: BLE001  the child mustn't go on as a forkserver
            traceback.print_exc()
        os._exit(status)

    def _serve(self, gate: int, hello: bytes) -> None:
        with socket.socket(fileno=gate) as shim:
            shim.setblocking(True)
            shim.sendall(hello)
            folder, environment = read_start_request(shim)
        self._imported.enter(folder, environment)
        if self._collects:
            gc.enable()
        _worker.serve(self._target, self._find_in_worker)

    def _find_in_worker(self) -> object:
        if isinstance(self._found, _Failure):
            raise self._found.exception
        if self._found is _UNTRUSTED:
            return _target.find(self._target)
        return self._found


def tie_to_shim(shim: int, between: int) -> None:
    """Waits until the shim is this process's parent, and makes the process end with it.

    Args:
        shim: the process that adopts this one.
        between: the current parent, which is about to end; 0 when the shim is the parent already.

    Raises:
        SystemExit: the shim is gone.
    """
    # It has ended already, or there is none. conda's Python lacks pidfd_open.
    with contextlib.suppress(OSError, ValueError, AttributeError):
        ending = os.pidfd_open(between)
        poll = select.poll()
        poll.register(ending, select.POLLIN)
        poll.poll()
        os.close(ending)
    parent = os.getppid()
    while between != 0 and parent == between:
        os.sched_yield()
        parent = os.getppid()
    # PDEATHSIG covers the parent's death from here on; an earlier one is seen below.
    _libc.prctl(_PR_SET_PDEATHSIG, int(signal.SIGKILL), 0, 0, 0)
    if parent != shim or os.getppid() != shim:
        raise SystemExit(1)


def read_start_request(gate: socket.socket) -> tuple[bytes, list[bytes]]:
    """Reads the worker's folder and its environment.

    Raises:
        EOFError: the workers' parent process has cancelled this worker's start.
    """
    data = b""
    while b"\n" not in data:
        data += _receive(gate)
    size, _, body = data.partition(b"\n")
    parts = [body]
    missing = int(size) - len(body)
    while missing > 0:
        parts.append(_receive(gate))
        missing -= len(parts[-1])
    folder, *environment = b"".join(parts).split(b"\0")
    return folder, environment


def _receive(gate: socket.socket) -> bytes:
    part = gate.recv(1 << 16)
    if not part:
        raise EOFError("the workers' parent process has cancelled this worker's start")
    return part
