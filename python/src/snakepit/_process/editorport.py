"""The port at which an editor attaches to a worker with debugpy's protocol.

debugpy slows Python down, patches `subprocess`, and never gives a port back. So the worker listens
itself, starts debugpy on another port when an editor speaks, and passes the bytes on.

All workers of a host try to listen, and one succeeds. A worker that reaches breakpoint() claims
the port by a file, and the listening worker yields unless it has started debugpy.
"""

from __future__ import annotations

import contextlib
import logging
import os
import socket
import sys
import threading
import time
from importlib import import_module
from importlib.util import find_spec
from typing import TYPE_CHECKING, Any, Final

from snakepit import errors

if TYPE_CHECKING:
    from collections.abc import Callable
    from pathlib import Path

_LOOPBACK: Final = "127.0.0.1"
_POLL: Final = 0.2  # seconds between two tries to listen, and two looks at the claim
_CLAIM: Final = 5.0  # seconds for which a claim holds
_CHUNK: Final = 1 << 16

_logger: Final = logging.getLogger("snakepit.debugger")


class EditorPort:
    """Listens whenever the port is free, and leads editors to this worker's debugpy."""

    def __init__(self, port: int, claim: Path | None) -> None:
        """Takes the port, and the file by which workers claim it, if the host names one."""
        self._port, self._claim = port, claim
        self._starting = threading.Lock()  # guards _address, and is held while debugpy starts
        self._address: tuple[str, int] | None = None
        self._forget_listener()
        if hasattr(os, "register_at_fork"):
            os.register_at_fork(after_in_child=self._close_in_child)

    def _forget_listener(self) -> None:
        self._listener: socket.socket | None = None
        self._listens = threading.Event()
        self._is_watched = False
        self._is_kept = False  # this worker doesn't yield the port

    def _close_in_child(self) -> None:
        if self._listener is not None:
            self._listener.close()
        self._forget_listener()

    def open(self) -> None:
        """Begins to listen, in the background. Without debugpy it only logs a warning."""
        if find_spec("debugpy") is None:
            _logger.warning("no editor can attach, since debugpy is missing: %s", _how_to_install())
        else:
            self._watch_in_background()

    def await_editor(self) -> Any:
        """Returns the module debugpy once an editor has attached to this worker."""
        debugpy = _import_debugpy()
        if self._address is None:
            self._take_port()
            self._start_debugpy()
        debugpy.wait_for_client()
        return debugpy

    def _take_port(self) -> None:
        self._is_kept = True
        self._watch_in_background()
        if self._claim is not None:
            with contextlib.suppress(OSError):  # a free port needs no claim
                self._claim.touch()
        # A listener that is about to yield has done so after one poll.
        time.sleep(_POLL)
        if self._listens.wait(_CLAIM):
            return
        self._is_kept = False
        msg = (
            f"no editor can attach to this worker: port {self._port} is taken by another program "
            "or worker. Choose a free port, and run one worker while you debug"
        )
        raise RuntimeError(msg)

    def _watch_in_background(self) -> None:
        if not self._is_watched:
            self._is_watched = True
            _start_hidden(self._watch)

    def _watch(self) -> None:
        while True:
            if not self._is_kept and self._is_claimed():
                self._stop_listening()
            elif self._listener is None:
                self._listen()
            if self._listener is None:
                time.sleep(_POLL)
                continue
            try:
                editor, _ = self._listener.accept()
            except TimeoutError:
                continue
            except OSError:  # such as too many open files
                time.sleep(_POLL)
                continue
            _start_hidden(self._serve, editor)

    def _is_claimed(self) -> bool:
        with contextlib.suppress(OSError):  # nobody has claimed it yet
            return self._claim is not None and time.time() - self._claim.stat().st_mtime < _CLAIM
        return False

    def _listen(self) -> None:
        with contextlib.suppress(OSError):  # it's taken, for now
            self._listener = socket.create_server((_LOOPBACK, self._port))
            self._listener.settimeout(_POLL)
            self._listens.set()

    def _stop_listening(self) -> None:
        self._listens.clear()
        if self._listener is not None:
            self._listener.close()
            self._listener = None

    def _serve(self, editor: socket.socket) -> None:
        with editor, contextlib.suppress(OSError):  # the editor is gone
            if not editor.recv(1, socket.MSG_PEEK):  # somebody has only tried the port
                return
            self._is_kept = True
            # debugpy traces the thread that starts it, and this thread must never be stopped.
            starter = threading.Thread(target=self._start_debugpy, daemon=True)
            starter.start()
            starter.join()
            if self._address is None:  # the starter has printed its exception
                return
            with socket.create_connection(self._address) as adapter:
                answers = _start_hidden(_pass_on, adapter, editor)
                _pass_on(editor, adapter)
                answers.join()

    def _start_debugpy(self) -> None:
        with self._starting:
            if self._address is None:
                self._address = _import_debugpy().listen((_LOOPBACK, 0))


def _pass_on(source: socket.socket, target: socket.socket) -> None:
    with contextlib.suppress(OSError):  # either side has gone
        target.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        while data := source.recv(_CHUNK):
            target.sendall(data)
    with contextlib.suppress(OSError):
        target.shutdown(socket.SHUT_RDWR)


def _start_hidden(work: Callable[..., None], *arguments: object) -> threading.Thread:
    """Starts a thread that goes on while debugpy has stopped all others at a breakpoint."""
    thread = threading.Thread(target=work, args=arguments, name="snakepit-editor", daemon=True)
    vars(thread).update(pydev_do_not_trace=True, is_pydev_daemon_thread=True)
    thread.start()
    return thread


def _import_debugpy() -> Any:
    try:
        return import_module("debugpy")
    except ModuleNotFoundError:
        text = "--debug=PORT needs debugpy"
        raise errors.UnimplementedError(text, hint=_how_to_install()) from None


def _how_to_install() -> str:
    return f"{sys.executable} -m pip install debugpy, or in a uv project: uv add --dev debugpy"
