"""Tells a host that watches files which files the adapter's code comes from.

The host names a folder. Each file gets an entry there before Python reads the file, so the host
also hears of a file that can't be compiled, and of the imports of a worker that fails to start.
The hooks run only within imports, and a forked worker inherits them.
"""

from __future__ import annotations

import contextlib
import hashlib
import os
import sys
from importlib.machinery import SourceFileLoader
from pathlib import Path
from typing import TYPE_CHECKING, Any, Final

from snakepit._sessions.ownmodules import is_installed

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence

# A host reads no more entries than this.
_MAX_ENTRIES: Final = 10_000


def report_to(folder: str) -> None:
    """Lists in a folder each source file that this process imports or misses from now on."""
    listed = ImportList(Path(folder))
    path_stats = SourceFileLoader.path_stats

    # A loader asks for a source's stats first, also if it then takes the cached bytecode. Unlike a
    # wrapper around the import itself, this function is in no traceback of the module's errors.
    def list_and_stat(loader: SourceFileLoader, path: str) -> Mapping[str, Any]:
        listed.add(path)
        listed.add(_other_form(Path(path)))
        return path_stats(loader, path)

    loader_class: Any = SourceFileLoader
    loader_class.path_stats = list_and_stat
    sys.meta_path.append(_MissingModules(listed))


def _other_form(file: Path) -> str:
    """Gives where a module's code is once it has become a package, or a package's as a module."""
    if file.stem == "__init__":
        return f"{file.parent}.py"
    return str(file.with_suffix("") / "__init__.py")


class ImportList:
    """The host's folder of entries. All workers of a pool write the same entry for a file."""

    def __init__(self, folder: Path) -> None:
        self._folder = folder
        self._listed: set[str] = set()
        self._is_own: dict[str, bool] = {}  # by folder
        sdk = Path(__file__).resolve().parents[1]
        standard_library = Path(os.__file__).parent.resolve()
        self._foreign = (standard_library, sdk, sdk.with_name("snakepit_bridge"))

    def add(self, path: str) -> None:
        """Lists a file, unless it's installed. A failure to write doesn't disturb the import."""
        if path in self._listed or len(self._listed) >= _MAX_ENTRIES:
            return
        with contextlib.suppress(OSError, ValueError, RuntimeError):
            file = Path(path).absolute()
            if self._holds_own_code(file.parent):
                self._write(file)
                self._listed.add(path)

    def _holds_own_code(self, folder: Path) -> bool:
        known = self._is_own.get(str(folder))
        if known is not None:
            return known
        real = folder.resolve()  # some editable installs are links in site-packages
        is_foreign = any(real.is_relative_to(top) for top in self._foreign)
        is_own = not is_foreign and not is_installed(str(real)) and real.suffix != ".zip"
        if len(self._is_own) < _MAX_ENTRIES:
            self._is_own[str(folder)] = is_own
        return is_own

    def _write(self, file: Path) -> None:
        if ".." in file.parts:  # behind a link, only the file system knows where that leads
            climbed = next(folder for folder in (file, *file.parents) if folder.name == "..")
            file = climbed.resolve() / file.relative_to(climbed)
        content = os.fsencode(file)
        entry = self._folder / hashlib.sha256(content).hexdigest()[:32]
        fd = os.open(entry, os.O_WRONLY | os.O_CREAT, 0o600)
        try:
            if os.fstat(fd).st_size == 0:  # the entry keeps the time of the first import
                os.write(fd, content)
        finally:
            os.close(fd)


class _MissingModules:
    """The last finder: lists where a module that no finder has found could be saved."""

    def __init__(self, listed: ImportList) -> None:
        self._listed = listed

    def find_spec(
        self,
        fullname: str,
        path: Sequence[str] | None = None,
        target: object = None,  # noqa: ARG002  other finders may pass it by name
    ) -> None:
        """Finds nothing."""
        module = fullname.rpartition(".")[2]
        folders: list[object] = list(sys.path if path is None else path)
        for folder in folders:
            if isinstance(folder, str) and module.isidentifier():
                self._listed.add(str(Path(folder, module + ".py")))
                self._listed.add(str(Path(folder, module)))
