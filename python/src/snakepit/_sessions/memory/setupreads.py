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
import itertools
import operator
import os
import traceback
from pathlib import Path
from typing import TYPE_CHECKING, Any, Final

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator

_RESOLVERS: Final = ("Path.resolve", "realpath", "_joinrealpath")
_RESOLVING_DEPTH: Final = 5  # three frames of this module, and two of pathlib


class SetupReads:
    """What Python code has asked for. Reads by C code and by other processes aren't seen."""

    def __init__(self) -> None:
        """Knows no file yet."""
        self.read: set[Path] = set()
        """The files that were opened for reading, with or without success."""
        self.looked_for: set[Path] = set()
        self._folder = Path()
        self._prefixes: tuple[str, ...] = ()  # empty while nothing is watched

    @contextlib.contextmanager
    def watch(self, folder: Path) -> Iterator[None]:
        """Notes what any thread asks for in the folder."""
        self._folder = folder
        self._prefixes = (f"{folder}/", f"{folder.resolve()}/")
        notes: list[tuple[object, str, Callable[..., None]]] = [
            (builtins, "open", self._note_open),
            (io, "open", self._note_open),
            (os, "open", self._note_os_open),
            (os, "stat", self._note_lookup),  # Path.exists and its like call one of these three
            (os, "lstat", self._note_lookup),
            (os, "access", self._note_lookup),
        ]
        with contextlib.ExitStack() as replaced:
            for module, name, note in notes:
                replaced.enter_context(_replacing(module, name, note))
            try:
                yield
            finally:
                self._prefixes = ()

    def _note_open(self, file: Any, mode: str = "r", *_more: Any, **_options: Any) -> None:
        if "r" in mode or {"a", "+"} <= set(mode):
            self._add(file, self.read)

    def _note_os_open(self, path: Any, flags: int, *_more: Any, **options: Any) -> None:
        reads = flags & os.O_ACCMODE != os.O_WRONLY and not flags & (os.O_TRUNC | os.O_EXCL)
        if reads and options.get("dir_fd") is None:
            self._add(path, self.read)

    def _note_lookup(self, path: Any, *_more: Any, **options: Any) -> None:
        if self._prefixes and options.get("dir_fd") is None and not _is_resolving():
            self._add(path, self.looked_for)

    def _add(self, path: Any, paths: set[Path]) -> None:
        for prefix in self._prefixes:
            name = os.path.abspath(os.fsdecode(path))  # noqa: PTH100  it removes ".." too
            if name.startswith(prefix):
                paths.add(self._folder / name.removeprefix(prefix))


def _is_resolving() -> bool:
    """Path.resolve and os.path.realpath look for a file, but don't tell whether it's there."""
    frames = itertools.islice(traceback.walk_stack(inspect.currentframe()), _RESOLVING_DEPTH)
    return any(frame.f_code.co_qualname in _RESOLVERS for frame, _ in frames)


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
        return self.__wrapped__(*arguments, **options)

    def __getattr__(self, name: str) -> Any:
        return getattr(self.__wrapped__, name)

    def __eq__(self, other: object) -> bool:
        return self.__wrapped__ == other

    def __hash__(self) -> int:
        return hash(self.__wrapped__)

    def __reduce__(self) -> tuple[Any, ...]:
        return operator.getitem, ((self.__wrapped__,), 0)


of_worker: Final = SetupReads()
