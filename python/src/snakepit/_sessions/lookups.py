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
import sys
import traceback
from pathlib import Path
from typing import TYPE_CHECKING, Any, Final

from typing_extensions import override

from snakepit._sessions.ownmodules import own_modules

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator
    from types import FrameType

    # A module, its name for a function, and what notes that function's calls.
    _Note = tuple[object, str, Callable[..., None]]

_LSTAT: Final = os.lstat  # the real one
_HIDING_FUNCTIONS: Final = ("Path.resolve", "realpath", "_joinrealpath")
_HIDING_MODULES: Final = ("logging.handlers", "shutil")
_PATH_MODULES: Final = ("genericpath", "posixpath", "pathlib", "pathlib._abc", "pathlib._local")
PASSING_MODULES: Final = (*_PATH_MODULES, __name__)
"""These only pass on what their caller asks for."""
# These modules keep open under a name of their own from their import.
_KEPT_OPENS: Final = {"bz2": "_builtin_open", "tarfile": "bltn_open", "tokenize": "_builtin_open"}

asked: Final[set[Path]] = set()
"""What this process or its forkserver has asked for, relative to the session's folder."""
maybe_templates: Final[set[Path]] = set()
"""Those that the forkserver's own folder had: the project's, or an earlier import's."""


class Lookups:
    """Fills asked. Reads by C code and by other processes aren't seen, and neither are listings."""

    def __init__(self) -> None:
        """Watches nothing yet."""
        self._folder = Path()
        self._prefixes: tuple[str, ...] = ()
        self._watched_pid: int | None = None

    @contextlib.contextmanager
    def watch(self, folder: Path | None) -> Iterator[None]:
        """Notes what any thread asks for in the folder.

        Args:
            folder: the session's; None in a forkserver.
        """
        self._folder = folder or Path()
        self._prefixes = () if folder is None else (f"{folder}/", f"{folder.resolve()}/")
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

    def _note_open(self, file: Any, mode: str = "r", *_more: Any, **_options: Any) -> None:
        if "r" in mode or "x" in mode or {"a", "+"} <= set(mode):
            self._note_asked(file)

    def _note_os_open(self, path: Any, flags: int, *_more: Any, **options: Any) -> None:
        reads = flags & os.O_ACCMODE != os.O_WRONLY and not flags & os.O_TRUNC
        if (reads or flags & os.O_EXCL) and options.get("dir_fd") is None:
            self._note_asked(path)

    def _note_lookup(self, path: Any, *_more: Any, **options: Any) -> None:
        if options.get("dir_fd") is None and self._names_of(path) and _asking_frame() is not None:
            self._note_asked(path)

    def _note_asked(self, path: Any) -> None:
        for name in self._names_of(path):
            if self._prefixes:
                maybe_templates.discard(name)
            elif name not in asked and not _is_missing(name):
                maybe_templates.add(name)
            asked.add(name)

    def _names_of(self, path: Any) -> list[Path]:
        """A forkserver runs in another folder, so there a relative name counts."""
        if self._prefixes or self._watched_pid != os.getpid():
            return [found.relative_to(self._folder) for found in self._in_folder(path)]
        name = os.path.normpath(os.fsdecode(path))
        return [] if name.startswith(("/", "../")) else [Path(name)]

    def _in_folder(self, path: Any) -> list[Path]:
        """Gives the path, or nothing if it's elsewhere or this process isn't watched."""
        if self._watched_pid != os.getpid():
            return []
        name = os.path.abspath(os.fsdecode(path))  # noqa: PTH100  it removes ".." too
        return [self._folder / name.removeprefix(p) for p in self._prefixes if name.startswith(p)]


def _is_missing(path: Any) -> bool:
    """Tells whether nothing has that path, and notes no lookup."""
    try:
        _LSTAT(path)
    except FileNotFoundError:
        return True
    return False


def _imported_by_name(notes: list[_Note]) -> list[_Note]:
    """Finds the functions in the adapter's modules, which a forkserver has imported before."""
    by_function = {id(getattr(module, name)): note for module, name, note in notes}
    found: list[_Note] = []
    for module in own_modules().values():
        for name, value in object.__getattribute__(module, "__dict__").copy().items():
            function = value.__wrapped__ if type(value) is _Noting else value  # of an earlier watch
            if id(function) in by_function:
                found.append((module, name, by_function[id(function)]))
    return found


def _asking_frame() -> FrameType | None:
    """Gives the frame that makes the lookup; None if the adapter can't learn the result."""
    for frame, _ in traceback.walk_stack(inspect.currentframe()):
        module = frame.f_globals.get("__name__")
        if module in _HIDING_MODULES or frame.f_code.co_qualname in _HIDING_FUNCTIONS:
            return None
        if module not in PASSING_MODULES:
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
