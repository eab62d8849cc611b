"""Notes the files of a session's folder that an adapter asks for before the session is there.

What the adapter has concluded from such a file, or from its absence, is wrong after a restore.

Functions are replaced for that time. An audit hook would miss ``stat``, can't be removed, and
nearly doubles the time of ``copy.deepcopy``.
"""

from __future__ import annotations

import builtins
import contextlib
import inspect
import io
import os
import pkgutil
import re
import sys
import traceback
from pathlib import Path
from typing import TYPE_CHECKING, Any, Final

from typing_extensions import override

from snakepit._sessions.ownmodules import is_installed, own_modules

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator
    from types import FrameType

    # A module, its name for a function, and what notes that function's calls.
    _Note = tuple[object, str, Callable[..., None]]

_LSTAT: Final = os.lstat  # the real one
_HIDING_FUNCTIONS: Final = ("Path.resolve", "realpath", "_joinrealpath")
_HIDING_MODULES: Final = ("logging.handlers", "shutil")
_PATH_MODULES: Final = ("genericpath", "posixpath", "pathlib", "pathlib._abc", "pathlib._local")
# These modules keep open under a name of their own from their import.
_KEPT_OPENS: Final = {"bz2": "_builtin_open", "tarfile": "bltn_open", "tokenize": "_builtin_open"}
# Only the names of its functions tell why a library looks for a file.
_READING: Final = re.compile(r"(?<![a-z])(read|load|scan)")
_WRITING: Final = re.compile(r"save|[Ww]rit|dump|\bto_")
_MAX_NAMED: Final = 5


class SetupReads:
    """What Python code has asked for. Reads by C code and by other processes aren't seen."""

    def __init__(self) -> None:
        """Knows no file yet."""
        self.paths: set[Path] = set()
        """What was opened to be read or made anew, looked for by a reader, or found missing."""
        self.missed_by_writers: set[Path] = set()
        """What a library's function for writing has found missing. Such a function looks first."""
        self.shelves: set[Path] = set()
        """What dbm has tried to open. From Python 3.13 on, a shelf is a database of SQLite."""
        self._folder = Path()
        self._package = ""
        self._prefixes: tuple[str, ...] = ()
        self._watched_pid: int | None = None

    @contextlib.contextmanager
    def watch(self, folder: Path, package: str = "") -> Iterator[None]:
        """Notes what any thread asks for in the folder.

        Args:
            folder: the session's.
            package: the adapter's, which is no library even if it's installed.
        """
        self._folder, self._package = folder, package
        self._prefixes = (f"{folder}/", f"{folder.resolve()}/")
        self._watched_pid = os.getpid()
        notes: list[_Note] = [
            (builtins, "open", self._note_open),
            (io, "open", self._note_open),
            (os, "open", self._note_os_open),
            (os, "stat", self._note_lookup),  # Path.exists and its like call one of these three
            (os, "lstat", self._note_lookup),
            (os, "access", self._note_lookup),
            (os, "readlink", self._note_lookup),
        ]
        notes += _imported_by_name(notes)
        for keeper, name in _KEPT_OPENS.items():
            if hasattr(sys.modules.get(keeper), name):
                notes.append((sys.modules[keeper], name, self._note_open))
        with contextlib.ExitStack() as replaced:
            for module, name, note in notes:
                replaced.enter_context(_replacing(module, name, note))
            try:
                yield
            finally:
                self._watched_pid = None

    def note(self) -> str | None:
        """Tells ``snakepit doctor`` of these files, if there are any."""
        asked = self.paths | self.missed_by_writers
        names = sorted(repr(os.path.relpath(path, self._folder)) for path in asked)
        if not names:
            return None
        named = ", ".join(names[:_MAX_NAMED]) + (" and more" if len(names) > _MAX_NAMED else "")
        return (
            f"setup has asked for {named} in the session's folder, so a session whose checkpoint "
            "has other content there may be refused; edition 2 runs setup after its files come"
        )

    def _note_open(self, file: Any, mode: str = "r", *_more: Any, **_options: Any) -> None:
        if "r" in mode or "x" in mode or {"a", "+"} <= set(mode):
            found = self._in_folder(file)
            self.paths.update(found)
            if found and (asker := _asking_frame()) and asker.f_globals.get("__name__") == "dbm":
                self.shelves.update(found)

    def _note_os_open(self, path: Any, flags: int, *_more: Any, **options: Any) -> None:
        reads = flags & os.O_ACCMODE != os.O_WRONLY and not flags & os.O_TRUNC
        if (reads or flags & os.O_EXCL) and options.get("dir_fd") is None:
            self.paths.update(self._in_folder(path))

    def _note_lookup(self, path: Any, *_more: Any, **options: Any) -> None:
        found = self._in_folder(path)
        if not found or options.get("dir_fd") is not None or (asker := _asking_frame()) is None:
            return
        calls = " ".join(self._library_calls(asker))
        if _READING.search(calls):  # C code may do the read, as for Parquet
            self.paths.update(found)
            return
        try:
            _LSTAT(path)
        except FileNotFoundError:
            (self.missed_by_writers if _WRITING.search(calls) else self.paths).update(found)

    def _library_calls(self, asker: FrameType) -> Iterator[str]:
        """Names the functions of libraries that stand between the adapter and a lookup."""
        for frame, _ in traceback.walk_stack(asker):
            package = str(frame.f_globals.get("__name__")).partition(".")[0]
            if package in (self._package, "snakepit") or not is_installed(frame.f_code.co_filename):
                return
            yield frame.f_code.co_qualname

    def _in_folder(self, path: Any) -> list[Path]:
        """Gives the path, or nothing if it's elsewhere or this process isn't watched."""
        if self._watched_pid != os.getpid():
            return []
        name = os.path.abspath(os.fsdecode(path))  # noqa: PTH100  it removes ".." too
        return [self._folder / name.removeprefix(p) for p in self._prefixes if name.startswith(p)]


def _imported_by_name(notes: list[_Note]) -> list[_Note]:
    """Finds the functions in the adapter's modules, which a forkserver has imported before."""
    by_function = {id(getattr(module, name)): note for module, name, note in notes}
    return [
        (module, name, by_function[id(value)])
        for module in own_modules().values()
        for name, value in object.__getattribute__(module, "__dict__").copy().items()
        if id(value) in by_function
    ]


def _asking_frame() -> FrameType | None:
    """Gives the frame that makes the lookup; None if the adapter can't learn the result."""
    for frame, _ in traceback.walk_stack(inspect.currentframe()):
        module = frame.f_globals.get("__name__")
        if module in _HIDING_MODULES or frame.f_code.co_qualname in _HIDING_FUNCTIONS:
            return None
        if module != __name__ and module not in _PATH_MODULES:
            return frame
    return None


@contextlib.contextmanager
def _replacing(module: object, name: str, note: Callable[..., None]) -> Iterator[None]:
    noting = _Noting(getattr(module, name), note)
    setattr(module, name, noting)
    try:
        yield
    finally:
        if getattr(module, name) is noting:  # else a library has put its own around it
            setattr(module, name, noting.__wrapped__)


class _Noting:
    """Stands for a built-in function, also for a module that keeps it beyond the setup.

    It doesn't become a method in a class, is found in ``os.supports_fd``, and can be pickled.
    """

    def __init__(self, function: Callable[..., Any], note: Callable[..., None]) -> None:
        self.__wrapped__ = function
        self.__doc__, self.__module__ = function.__doc__, function.__module__
        self._note = note

    def __call__(self, /, *arguments: Any, **options: Any) -> Any:
        # The path is a descriptor, or the function refuses the arguments too.
        with contextlib.suppress(TypeError, ValueError, OSError):
            self._note(*arguments, **options)
        try:
            return self.__wrapped__(*arguments, **options)
        except OSError as e:
            e.__traceback__ = e.__traceback__ and e.__traceback__.tb_next  # without this frame
            raise

    def __getattr__(self, name: str) -> Any:
        return getattr(self.__wrapped__, name)

    @override
    def __eq__(self, other: object) -> bool:
        return self.__wrapped__ == other

    @override
    def __hash__(self) -> int:
        return hash(self.__wrapped__)

    @override
    def __reduce__(self) -> tuple[Any, ...]:
        return pkgutil.resolve_name, (f"{self.__module__}:{self.__name__}",)
