"""Explains what the sandbox has refused or ignored, since the system's own errors don't."""

from __future__ import annotations

import contextlib
import errno
import functools
import os
import re
import resource
import stat
import sys
import traceback
from pathlib import Path
from typing import TYPE_CHECKING, Any, Final

from typing_extensions import override

from snakepit._calls import threadlimit
from snakepit._interpreter.confined import paths

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator

_NO_NETWORK: Final = (
    "The sandbox has no network and no sockets. Ask for the data as a file, or use a host tool."
)
_NO_SEMAPHORES: Final = (
    "This sandbox has no locks between processes, which the pools and queues of multiprocessing "
    "need. Use threads or subprocess."
)
_OUTSIDE: Final = (
    "Cells can write only in the session's folder and in that of the module tempfile, and can "
    "read few other paths. Use a relative path: uploaded files are in the working folder."
)
_SHARED_DATABASE: Final = (
    "A database outside the session's folder can only be read: use duckdb.connect(path, "
    "read_only=True), or sqlite3.connect(f'file:{path}?immutable=1', uri=True). Or copy it here."
)
_CANT_WRITE: Final = re.compile(
    "open database file|readonly database|Permission denied|Read-only file system"
)
_IN_HOME: Final = (
    "~ isn't the session's folder. Files there aren't listed or kept, and get_file can't reach "
    "them. Use a relative path instead."
)
_TEMP: Final = "/tmp"  # noqa: S108  with namespaces it's the sandbox's own
_IN_TEMP: Final = (
    "Files in /tmp aren't listed, get_file can't reach them, and they are gone once the session "
    "has slept. Use a relative path for a file that should last."
)
_IGNORED: Final = "This sandbox ignores changes to a file's mode and times; one wasn't made."

# By the end of the path of the module in which the system has refused something.
_OF_MODULES: Final = {
    "/socket.py": _NO_NETWORK,
    "/socketserver.py": _NO_NETWORK,
    "/multiprocessing/synchronize.py": _NO_SEMAPHORES,
    "/loky/backend/synchronize.py": _NO_SEMAPHORES,
}
_OF_NUMBERS: Final[dict[int | None, str]] = {
    errno.EFBIG: "A file may have no more bytes than the knob sandbox_file_size allows.",
    errno.EMFILE: "Cells may have no more open files than the knob limit_open_files allows.",
    errno.EXDEV: "In this sandbox the temporary folder is a mount of its own. Use shutil.move.",
}
_NO_THREAD: Final = "The knobs limit_processes and limit_memory bound threads and programs."
_OF_PATHS: Final = (errno.EACCES, errno.EROFS, errno.ENOENT)
_MAX_CAUSES: Final = 16


class Refusals:
    """Gives the notes of a cell in a sandbox."""

    def __init__(self) -> None:
        """Watches the functions whose system calls may report success and do nothing."""
        self._has_ignored = False
        self._home = os.environ.get("HOME", "")
        self._in_home = self._list_home()
        self._has_own_temp = os.environ.get("TMPDIR") == _TEMP
        self._in_temp = self._list_temp()
        self._watch("chmod", _has_mode)
        self._watch("fchmod", _has_mode)
        self._watch("utime", _has_times)

    def begin_cell(self) -> None:
        """Forgets the earlier cells, and the restore of the session's files."""
        self._has_ignored = False

    def notes(self, failure: BaseException | None) -> list[str]:
        """Takes the exception of the cell that has just ended."""
        notes = [_IGNORED] if self._has_ignored else []
        before, self._in_home = self._in_home, self._list_home()
        if self._in_home - before:
            notes.append(_IN_HOME)
        before, self._in_temp = self._in_temp, self._list_temp()
        if self._in_temp - before:
            notes.append(_IN_TEMP)
        with contextlib.suppress(Exception):  # the exception may be of a cell's own class
            notes += list(filter(None, map(_explain, _with_causes(failure))))[:1]
        return notes

    def _list_home(self) -> set[str]:
        """Leaves out the hidden names, under which libraries have their caches."""
        with contextlib.suppress(OSError):
            return {name for name in os.listdir(self._home) if name[0] != "."}  # noqa: PTH208  it's quicker
        return set()

    def _list_temp(self) -> set[str]:
        """Leaves out folders and the names that tempfile makes, which are mostly of libraries."""
        if self._has_own_temp:
            with contextlib.suppress(OSError), os.scandir(_TEMP) as entries:
                named = (entry for entry in entries if not entry.name.startswith((".", "tmp")))
                return {entry.name for entry in named if entry.is_file(follow_symlinks=False)}
        return set()

    def _watch(self, name: str, is_done: Callable[..., bool]) -> None:
        function = getattr(os, name)

        def check(*arguments: Any, **options: Any) -> None:
            with contextlib.suppress(OSError, TypeError):
                self._has_ignored |= not is_done(*arguments, **options)

        watched = _Watched(function, check)
        for abilities in (os.supports_fd, os.supports_dir_fd, os.supports_follow_symlinks):
            if function in abilities:
                abilities.add(watched)
        for module in (os, sys.modules["posix"]):  # pickle looks for it in the second
            setattr(module, name, watched)


def lacks_memory(failure: BaseException | None) -> bool:
    """Tells whether an exception says that the system has refused memory."""
    is_refusal = isinstance(failure, OSError) and failure.errno == errno.ENOMEM
    return is_refusal or isinstance(failure, MemoryError)


def with_memory_limit(message: str) -> str:
    """Adds limit_memory to the message of such an exception, unless there is no limit."""
    _, limit = resource.getrlimit(resource.RLIMIT_DATA)
    if limit == resource.RLIM_INFINITY:
        return message
    told = f"limit_memory allows this process {limit >> 20} MiB, with the session's variables"
    return f"{message}; {told}" if message else told


class _Watched:
    """Stands for a builtin function, which unlike one of Python becomes no method in a class."""

    def __init__(self, function: Callable[..., None], check: Callable[..., None]) -> None:
        functools.update_wrapper(self, function)
        self._function = function
        self._check = check

    def __call__(self, /, *arguments: Any, **options: Any) -> None:
        self._function(*arguments, **options)
        self._check(*arguments, **options)

    @override
    def __reduce__(self) -> str:
        return self._function.__name__


def _has_mode(path: Any, mode: int, **options: Any) -> bool:
    found = os.stat(path, **options).st_mode  # noqa: PTH116  it may be a descriptor
    return (found ^ stat.S_IMODE(mode)) & 0o777 == 0


def _has_times(path: Any, times: Any = None, *, ns: Any = None, **options: Any) -> bool:
    if times is None and ns is None:
        return True
    wanted = times[1] if ns is None else ns[1] / 1e9
    return bool(abs(os.stat(path, **options).st_mtime - wanted) < 2)  # noqa: PTH116  as above


def _with_causes(failure: BaseException | None) -> Iterator[BaseException]:
    for _ in range(_MAX_CAUSES):
        if failure is None:
            return
        yield failure
        failure = failure.__cause__ or failure.__context__


def _explain(failure: BaseException) -> str | None:
    if threadlimit.is_cause_of(failure):
        return _NO_THREAD
    if type(failure).__module__ in ("sqlite3", "duckdb", "_duckdb"):
        return _SHARED_DATABASE if _CANT_WRITE.search(str(failure)) else None
    if not isinstance(failure, OSError) or isinstance(failure, TimeoutError | ConnectionError):
        return None
    if failure.errno in _OF_NUMBERS:
        return _OF_NUMBERS[failure.errno]
    files = [frame.f_code.co_filename for frame, _ in traceback.walk_tb(failure.__traceback__)]
    for end, note in _OF_MODULES.items():
        if files and files[-1].endswith(end):
            return note
    if failure.errno not in _OF_PATHS or not _is_outside(failure.filename):
        return None
    is_only_missing = failure.errno == errno.ENOENT and _can_list(Path(failure.filename).parent)
    return None if is_only_missing else _OUTSIDE


def _can_list(folder: Path) -> bool:
    try:
        os.scandir(folder).close()
    except OSError:
        return False
    return True


def _is_outside(name: object) -> bool:
    if not isinstance(name, str | os.PathLike) or not Path(name).is_absolute():
        return False
    own = paths.folder, os.environ.get("TMPDIR"), os.environ.get("HOME")
    real = Path(os.path.realpath(name))  # links in /tmp lead to readable paths
    if real.is_relative_to(_TEMP) and own[1] == _TEMP and not real.parent.is_dir():
        return True  # it may be a folder in the machine's /tmp
    return not any(real.is_relative_to(os.path.realpath(folder)) for folder in own if folder)
