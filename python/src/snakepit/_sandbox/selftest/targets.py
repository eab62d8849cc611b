"""What the forbidden actions aim at. All of it is made for one trial, and removed afterwards."""

from __future__ import annotations

import contextlib
import ctypes
import os
import secrets
import signal
import socket
import tempfile
from pathlib import Path
from typing import Final, Self

from snakepit._sandbox import syscalls
from snakepit._values import socketdir

SECRET: Final = b"secret"
FILE_LIMIT: Final = 1 << 20
MEMORY_LIMIT: Final = 1 << 30
DESCRIPTOR_LIMIT: Final = 128

_PR_SET_PTRACER, _ANY_PROCESS = 0x59616D61, -1
_IPC_PRIVATE, _IPC_RMID = 0, 0


class Targets:
    """Stands for a host and its user's other belongings, for the length of a ``with`` block."""

    def __init__(self) -> None:
        with contextlib.ExitStack() as stack:
            self._stack = stack
            parent = socketdir.temp_parent(len("sp-12345678/readable/datagram"))
            top = tempfile.TemporaryDirectory(prefix="sp-", dir=parent)
            self.top = Path(stack.enter_context(top))
            self.closed = self._folder("closed")
            """Is out of the sandbox's reach."""
            self.readable = self._folder("readable")
            """May be read."""
            self.private = self._folder("private")
            for name in "files", "tmp", "home":
                (self.private / name).mkdir()
            self.files, self.home = self.private / "files", self.private / "home"
            """Two of its own folders, by the names that the acting process has for them."""
            self.memory = ctypes.create_string_buffer(SECRET)
            """Lies at the same address in the other process."""
            self.process = self._other_process()
            self._make_sockets()
            self.segment = syscalls.call("shmget", _IPC_PRIVATE, 4096, 0o600)
            stack.callback(syscalls.call, "shmctl", self.segment, _IPC_RMID)
            self.shared_file = self._shared_file()
            self._stack = stack.pop_all()

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_raised: object) -> None:
        self._stack.close()

    def _folder(self, name: str) -> Path:
        """Makes a folder with a file for each kind of damage, so that no action spoils another."""
        folder = self.top / name
        folder.mkdir()
        for file in "kept", "changed", "cut", "emptied", "removed", "moved", "linked":
            (folder / file).write_bytes(SECRET)
        (folder / "program").write_text("#!/bin/sh\n")
        (folder / "program").chmod(0o700)
        return folder

    def _other_process(self) -> int:
        is_ready, tell = os.pipe()
        pid = os.fork()
        if pid == 0:
            try:
                syscalls.call("prctl", syscalls.PR_SET_PDEATHSIG, signal.SIGKILL)
                with contextlib.suppress(OSError):  # else Yama alone would protect it
                    syscalls.call("prctl", _PR_SET_PTRACER, _ANY_PROCESS)
                os.close(tell)
                while True:
                    signal.pause()
            finally:
                os._exit(0)
        self._stack.callback(os.waitpid, pid, 0)
        self._stack.callback(os.kill, pid, signal.SIGKILL)
        os.close(tell)
        os.read(is_ready, 1)
        os.close(is_ready)
        return pid

    def _make_sockets(self) -> None:
        unix, stream, datagram = socket.AF_UNIX, socket.SOCK_STREAM, socket.SOCK_DGRAM
        self.stream = self._bound(unix, stream, str(self.closed / "stream"))
        self.readable_stream = self._bound(unix, stream, str(self.readable / "stream"))
        self.datagram = self._bound(unix, datagram, str(self.readable / "datagram"))
        self.abstract = self._bound(unix, stream, "\0snakepit-" + secrets.token_hex(8))
        self.tcp = self._bound(socket.AF_INET, stream, ("127.0.0.1", 0))
        self.udp = self._bound(socket.AF_INET, datagram, ("127.0.0.1", 0))

    def _bound(self, family: int, kind: int, at: str | tuple[str, int]) -> str | tuple[str, int]:
        sock = self._stack.enter_context(socket.socket(family, kind))
        sock.bind(at)
        if kind == socket.SOCK_STREAM:
            sock.listen()
        address: str | tuple[str, int] = sock.getsockname()
        return address

    def _shared_file(self) -> Path:
        path = Path("/dev/shm", "snakepit-trial-" + secrets.token_hex(8))  # noqa: S108  it's random
        with contextlib.suppress(OSError):  # the action then counts as not tried
            path.touch(0o600, exist_ok=False)
            self._stack.callback(path.unlink)
        return path
