"""What breakpoint() does in a worker of a host that has a debugger."""

from __future__ import annotations

import inspect
import os
import pdb
import socket
import sys
import threading
from importlib import import_module
from pathlib import Path
from typing import TYPE_CHECKING, Any, Final, TextIO

from typing_extensions import override

from snakepit._process.editorport import EditorPort

if TYPE_CHECKING:
    from collections.abc import Callable
    from types import FrameType

_threads: Final = threading.local()


def install(debugger: str) -> EditorPort | None:
    """Sets the hook. debugger is the socket of the host's terminal, or the editor's port."""
    if not debugger.isdigit():
        sys.breakpointhook = _for_pdb(debugger)
        return None
    claim = os.environ.get("SNAKEPIT_WORKER_DEBUGGER_CLAIM")
    editor = EditorPort(int(debugger), Path(claim) if claim else None)
    sys.breakpointhook = _for_editor(editor)
    return editor


def _for_editor(editor: EditorPort) -> Callable[..., None]:
    def stop(*_args: object, **_named: object) -> None:
        frame = inspect.currentframe()
        if editor.await_editor().is_client_connected() and frame is not None:
            # debugpy.breakpoint() would stop in this frame, which editors hide as a library's.
            import_module("pydevd").settrace(
                stop_at_frame=frame.f_back, trace_only_current_thread=True, notify_stdin=False
            )

    return stop


def _for_pdb(terminal: str) -> Callable[..., None]:
    def stop(*_args: object, **_named: object) -> None:
        frame = inspect.currentframe()
        if frame is not None:
            if not hasattr(_threads, "pdb"):
                _threads.pdb = _Pdb(terminal)
            _threads.pdb.set_trace(frame.f_back)

    return stop


class _Pdb(pdb.Pdb):
    """Connects to the terminal only while it prompts, so that other workers get their turns."""

    def __init__(self, address: str) -> None:
        skip = ["snakepit.*"]
        super().__init__(stdout=sys.stderr, skip=skip, nosigint=True, readrc=False)
        self.prompt = f"(Pdb {os.getpid()}) "
        self.use_rawinput = False  # From Python 3.15 on, a stdout alone doesn't imply that.
        self._address = address

    @override
    def interaction(self, frame: FrameType | None, *rest: Any) -> None:
        with socket.socket(socket.AF_UNIX) as terminal:
            terminal.connect(self._address)
            with terminal.makefile("rw", errors="replace") as text:
                self.stdin, self.stdout = _Lines(text), text  # type: ignore[assignment]
                try:
                    super().interaction(frame, *rest)
                finally:
                    self.stdout = sys.stderr


class _Lines:
    """Asks the terminal for each line with a NUL, so that what is typed ahead stays there."""

    def __init__(self, terminal: TextIO) -> None:
        self._terminal = terminal

    def readline(self) -> str:
        self._terminal.write("\0")
        self._terminal.flush()
        return self._terminal.readline()
