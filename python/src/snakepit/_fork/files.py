"""The descriptors and temporary files that an import leaves, and what forking does to each."""

from __future__ import annotations

import contextlib
import fcntl
import functools
import os
import re
import socket
import stat
import sys
import tempfile
import traceback
from dataclasses import dataclass, field
from pathlib import Path
from typing import TYPE_CHECKING, Any, Final

from snakepit._fork.threads import mappings

if TYPE_CHECKING:
    from collections.abc import Callable

    from snakepit._process.patches.temporary import Patches

_WITH_CACHES: Final = re.compile(r"-packages/(torch|matplotlib|numba|joblib)/")


@dataclass
class Verdict:
    """Each text continues the words "the import of the adapter"."""

    steps: list[Callable[[], object]] = field(default_factory=list)
    """Each worker runs them, and so has its own files."""
    obstacles: list[str] = field(default_factory=list)
    """Workers would read each other's data."""
    shared: list[str] = field(default_factory=list)
    """Workers share it, which the author may want."""


class Files:
    """Is made before the import."""

    def __init__(self, patches: Patches) -> None:
        self._before = _descriptors()
        self._temporary: list[Path] = []
        patches.observe(tempfile, "mkdtemp", self._note)
        patches.observe(tempfile, "_mkstemp_inner", lambda made, *_: self._note(made[1]))

    def judge(self) -> Verdict:
        """Looks at what the import has left."""
        verdict = Verdict()
        for fd, name in sorted(_descriptors().items() - self._before.items()):
            if name == self._before.get(2):  # a copy of standard error
                verdict.steps.append(functools.partial(os.dup2, 2, fd, os.get_inheritable(fd)))
            elif fd > 2:
                try:
                    _judge_descriptor(fd, name, verdict)
                except OSError:
                    if _descriptors().get(fd) == name:  # else a thread has closed it
                        raise
        for path in filter(Path.exists, self._temporary):
            has_content = any(path.iterdir()) if path.is_dir() else path.stat().st_size
            texts = verdict.shared if has_content else verdict.obstacles
            texts.append(f"made the temporary {path}")
        for m in mappings():
            if m.mode == "rw-s" and m.file.endswith("(deleted)"):
                verdict.shared.append("made shared memory, or a lock or value of multiprocessing")
        return verdict

    def remove_empty(self) -> None:
        """Removes the empty temporary files and folders, if no worker is going to use them."""
        for path in self._temporary:
            with contextlib.suppress(OSError):
                if path.is_dir():
                    path.rmdir()
                elif not path.stat().st_size:
                    path.unlink()

    def _note(self, path: Any, *_: object) -> None:
        """Leaves out the folders in which well-known libraries keep caches."""
        own = (tempfile.__file__, str(Path(__file__).parent))
        callers = (frame.f_code.co_filename for frame, _ in traceback.walk_stack(sys._getframe()))  # noqa: SLF001
        if not _WITH_CACHES.search(next(file for file in callers if not file.startswith(own))):
            self._temporary.append(Path(os.fsdecode(path)))


def _descriptors() -> dict[int, str]:
    found = {}
    for link in list(Path("/proc/self/fd").iterdir()):
        with contextlib.suppress(OSError):  # the descriptor of this iteration
            found[int(link.name)] = str(link.readlink())
    return found


def _judge_descriptor(fd: int, name: str, verdict: Verdict) -> None:
    mode = os.fstat(fd).st_mode
    if name.startswith(("/dev/nvidia", "/dev/kfd", "/dev/dri/render")):
        verdict.obstacles.insert(0, f"opened the GPU ({name})")
    elif name.startswith("anon_inode:"):
        verdict.obstacles.append(f"opened a connection or an event loop ({name})")
    elif stat.S_ISSOCK(mode):
        _judge_socket(fd, verdict)
    elif stat.S_ISFIFO(mode):
        verdict.shared.append("opened a pipe, as of a queue of multiprocessing")
    elif stat.S_ISREG(mode) or stat.S_ISDIR(mode):
        _judge_file(fd, name, verdict)
    elif name not in ("/dev/null", "/dev/zero", "/dev/random", "/dev/urandom"):
        verdict.shared.append(f"opened the device {name}")


def _judge_socket(fd: int, verdict: Verdict) -> None:
    blocks = os.get_blocking(fd)
    with socket.socket(fileno=os.dup(fd)) as copy:
        os.set_blocking(fd, blocks)  # a default timeout changes it
        if copy.getsockopt(socket.SOL_SOCKET, socket.SO_ACCEPTCONN):
            verdict.shared.append(f"listens at {copy.getsockname()}")
        elif copy.type in (socket.SOCK_STREAM, socket.SOCK_SEQPACKET):
            peer = f"descriptor {fd}"
            with contextlib.suppress(OSError):  # a tool is going to connect it
                peer += f", to {copy.getpeername() or 'its own pair'}"
            verdict.obstacles.append(f"opened a connection or an event loop ({peer})")
        elif copy.family != socket.AF_UNIX:  # syslog's gets no answers
            verdict.shared.append("opened a datagram socket, whose answers any worker may read")


def _judge_file(fd: int, name: str, verdict: Verdict) -> None:
    flags = fcntl.fcntl(fd, fcntl.F_GETFL)
    access = flags & os.O_ACCMODE
    is_private = name.endswith("(deleted)") or re.search(
        rf"(?<!\d){os.getpid()}(?!\d)", Path(name).name
    )
    if flags & os.O_PATH:
        return
    if access != os.O_RDONLY and is_private:
        verdict.obstacles.append(f"opened {name}, which is meant for one process")
    elif access == os.O_RDWR and not flags & os.O_APPEND:  # SQLite's state mustn't be forked
        verdict.obstacles.append(f"opened {name} for reading and writing")
    elif "lock:" in Path(f"/proc/self/fdinfo/{fd}").read_text():
        verdict.shared.append(f"locked {name}")  # executed workers would wait for each other
    elif access == os.O_WRONLY and not flags & os.O_APPEND:
        # With positions of their own, workers would overwrite each other's lines.
        verdict.shared.append(f'opened {name} with the mode "w" instead of "a"')
    else:
        try:
            position = os.lseek(fd, 0, os.SEEK_CUR)
            _reopen(fd, flags, position)
        except OSError as e:
            verdict.obstacles.append(f"opened {name}, which can't be opened again ({e.strerror})")
        else:
            verdict.steps.append(functools.partial(_reopen, fd, flags, position))


def _reopen(fd: int, flags: int, position: int) -> None:
    """Gives a descriptor a position and locks of its own, also if its file has been renamed."""
    own = os.open(f"/proc/self/fd/{fd}", flags & ~os.O_NOFOLLOW)
    try:
        os.lseek(own, position, os.SEEK_SET)
        os.dup2(own, fd, os.get_inheritable(fd))
    finally:
        os.close(own)
