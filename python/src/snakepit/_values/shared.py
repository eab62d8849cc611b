"""Maps a buffer that a Go program has put into shared memory. proto/VALUES.md has the protocol."""

from __future__ import annotations

import array
import contextlib
import hashlib
import mmap
import os
import re
import socket
import time
from pathlib import Path
from typing import Final

# Linux's F_GET_SEALS, and F_SEAL_WRITE with F_SEAL_SHRINK. conda's Python lacks these names.
_GET_SEALS: Final = 1034
_SEALS: Final = 0x8 | 0x2
_NAME: Final = re.compile(r"snakepit-buffer-[A-Z2-7]{26,64}")
_GONE: Final = "the buffer was released, or it was put where this worker can't reach it"
_SILENT: Final = "the program that has put the buffer doesn't answer"
_ASK_WAIT: Final = 3.0
_RETRY_PAUSE: Final = 0.005
_BLOCK: Final = 512


def scope() -> str:
    """Names the machine's boot and the network namespace; empty where /proc has neither."""
    try:
        boot = Path("/proc/sys/kernel/random/boot_id").read_text().strip()
        return f"{boot} {Path('/proc/self/ns/net').readlink()}"
    except OSError:
        return ""


def map_buffer(pid: int, fd: int, name: str) -> memoryview:
    """Gives the buffer's bytes, read-only. They are unmapped with the last view of them.

    Raises:
        ValueError: there is no such buffer.
    """
    if not _NAME.fullmatch(name) or not hasattr(os, "O_PATH"):
        raise ValueError(_GONE)
    opened = _open_in_proc(pid, fd, name)
    if opened is None:
        opened = _fetch(name)
    try:
        return memoryview(mmap.mmap(opened, 0, mmap.MAP_PRIVATE, mmap.PROT_READ))
    except OSError as e:
        msg = f"the buffer can't be mapped: {e.strerror}"
        raise ValueError(msg) from None
    finally:
        os.close(opened)


def _open_in_proc(pid: int, fd: int, name: str) -> int | None:
    """Opens the buffer where this worker sees its process, and may look into it.

    A caller can name any descriptor of any process. So the file isn't opened for reading before it
    has shown the buffer's random name.
    """
    with contextlib.suppress(OSError):
        held = os.open(f"/proc/{pid}/fd/{fd}", os.O_PATH)
        try:
            if _has_name(held, name):
                return os.open(f"/proc/self/fd/{held}", os.O_RDONLY)
        finally:
            os.close(held)
    return None


def _has_name(fd: int, name: str) -> bool:
    return str(Path(f"/proc/self/fd/{fd}").readlink()) == f"/memfd:{name} (deleted)"


def _fetch(name: str) -> int:
    """Gets the buffer's descriptor from the socket of the program that has put it."""
    deadline = time.monotonic() + _ASK_WAIT
    while (left := deadline - time.monotonic()) > 0:
        try:
            received = _ask(name, left)
        except (BlockingIOError, BrokenPipeError, ConnectionResetError, TimeoutError):
            time.sleep(_RETRY_PAUSE)  # the socket has too many connections, or is being closed
            continue
        except ConnectionRefusedError:
            raise ValueError(_GONE) from None
        except OSError as e:
            msg = f"the buffer can't be fetched: {e.strerror}"
            raise ValueError(msg) from None
        if len(received) == 1 and _is_sealed_buffer(received[0], name):
            return received[0]
        for other in received:
            os.close(other)
        raise ValueError(_GONE)
    raise ValueError(_SILENT)


def _ask(name: str, timeout: float) -> list[int]:
    """Gives the descriptors of one answer.

    The address is a hash of the name, so a caller can't lead the worker to other sockets.
    """
    address = "\0snakepit-buffer-" + hashlib.sha256(f"address {name}".encode()).hexdigest()[:32]
    received = array.array("i")
    with socket.socket(socket.AF_UNIX) as sock:
        sock.settimeout(timeout)
        sock.connect(address)
        sock.sendall(hashlib.sha256(f"proof {name}".encode()).digest(), socket.MSG_NOSIGNAL)
        room = socket.CMSG_LEN(received.itemsize)
        answer, messages, _, _ = sock.recvmsg(1, room, socket.MSG_CMSG_CLOEXEC)
    for level, kind, data in messages:
        if (level, kind) == (socket.SOL_SOCKET, socket.SCM_RIGHTS):
            received.frombytes(data)
    if not answer:
        raise ConnectionResetError
    return list(received)


def _is_sealed_buffer(fd: int, name: str) -> bool:
    """Refuses a file that could change under the tool, or whose holes would take memory."""
    import fcntl  # noqa: PLC0415  clients import this module on Windows too

    try:
        if not _has_name(fd, name) or fcntl.fcntl(fd, _GET_SEALS) & _SEALS != _SEALS:
            return False
        status = os.fstat(fd)
    except OSError:
        return False
    return status.st_blocks * _BLOCK >= status.st_size
