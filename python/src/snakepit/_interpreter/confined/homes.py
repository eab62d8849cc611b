"""Lets a restore import each module from where the cells had it.

The working folder and sys.path may have changed since, and two folders may have a util.py.
"""

from __future__ import annotations

import contextlib
import sys
from importlib.machinery import ModuleSpec, PathFinder
from pathlib import Path
from types import ModuleType
from typing import TYPE_CHECKING, Any, Final, Self

import msgspec

from snakepit._interpreter.confined import paths

if TYPE_CHECKING:
    from collections.abc import Callable, Collection, Iterator

# By the name of a module, at the start of its import. They are in the order of these starts.
_working_folders: Final[dict[str, str]] = {}


class Home(msgspec.Struct, array_like=True):
    """Where a module was imported that isn't installed."""

    folder: str
    """It has the module's file, or its top-level package."""
    cwd: str


class _Watcher:
    """Notes the start of each import and its working folder, as a finder that finds nothing."""

    def find_spec(self, name: str, _path: Any = None, _target: object = None, /) -> None:
        if name not in sys.modules:  # a cell may only have looked for it; a reload keeps its place
            _working_folders.pop(name, None)
        with contextlib.suppress(OSError):  # the folder is removed
            _working_folders[name] = str(Path.cwd())


def watch_imports() -> None:
    """Is called once in a kernel, before its cells."""
    sys.meta_path.insert(0, _Watcher())


def find(installed: Collection[str]) -> dict[str, Home]:
    """Gives the homes of the imported modules that are in none of these folders."""
    found = {}
    folders = {name: _folder_of(name) for name in _working_folders if "." not in name}
    for name, cwd in _working_folders.items():
        folder = folders.get(name.partition(".")[0])
        if folder is not None and folder not in installed and name in sys.modules:
            found[name] = Home(folder, cwd)
    return found


def in_order(names: Collection[str]) -> list[str]:
    """Sorts the imported ones by their imports, since one may set up what the next one reads."""
    preloaded = [name for name in names if name not in _working_folders]
    later = [name for name in _working_folders if name in names]
    return [name for name in (*preloaded, *later) if name in sys.modules]


def is_shadowed(name: str) -> bool:
    """Tells whether a submodule's package has something else under its name, or nothing."""
    package, _, last = name.rpartition(".")
    module = sys.modules.get(name)
    return bool(package) and module is not None and _names_of(package).get(last) is not module


def unbind(name: str) -> None:
    """Takes a submodule out of a package with a ``__getattr__``, which then exports that name."""
    package, _, last = name.rpartition(".")
    names = _names_of(package)
    is_lazy = "__getattr__" in names or hasattr(type(sys.modules.get(package)), "__getattr__")
    if is_lazy and not is_shadowed(name):
        names.pop(last, None)


def _names_of(name: str) -> dict[str, Any]:
    """Leaves a lazy module unloaded."""
    module = sys.modules.get(name)
    is_module = issubclass(type(module), ModuleType)
    return object.__getattribute__(module, "__dict__") if is_module else {}


def _folder_of(module: str) -> str | None:
    spec = _names_of(module).get("__spec__")
    if type(spec) is not ModuleSpec:
        return None
    places = list(spec.submodule_search_locations or [])
    if spec.has_location:
        file = Path(str(spec.origin))
        places = [str(file.parent if places else file)]
    return str(Path(places[0]).parent) if len(places) == 1 else None  # a namespace may have several


class Finder:
    """Takes part in the imports of a ``with`` block."""

    def __init__(
        self, homes: dict[str, Home], installed: list[str], before_own: Callable[[str], None]
    ) -> None:
        """Takes absolute paths.

        Args:
            homes: by the names of the modules.
            installed: the folders of the installed modules.
            before_own: gets the name of each module in the session's folder before it runs.
        """
        self._before_own = before_own
        self._homes = homes
        self._installed = installed

    def __enter__(self) -> Self:
        # Built-in modules go first.
        sys.meta_path.insert(sys.meta_path.index(PathFinder), self)
        return self

    def __exit__(self, *_: object) -> None:
        with contextlib.suppress(ValueError):  # a module has replaced the list
            sys.meta_path.remove(self)

    def find_spec(self, name: str, path: Any = None, _target: object = None, /) -> Any:
        """Gives None where the other finders will find the right file."""
        former = self._former_spec(name) if path is None else None
        spec = former or PathFinder.find_spec(name, path)
        if spec is not None and paths.below_folder(spec.origin or "") is not None:
            self._before_own(name)
        return former

    @contextlib.contextmanager
    def working_folder_of(self, module: str) -> Iterator[None]:
        """Goes to the folder in which the cells have imported a module."""
        home = self._homes.get(module) or self._homes.get(module.partition(".")[0])
        if home is None or not Path(home.cwd).is_dir():
            yield
            return
        with contextlib.chdir(home.cwd):
            yield

    def _former_spec(self, name: str) -> ModuleSpec | None:
        if name in self._homes:
            return PathFinder.find_spec(name, [self._homes[name].folder])
        # The cells had the installed module, or none. A folder on sys.path may hide it by now.
        installed = PathFinder.find_spec(name, self._installed)
        now = None if installed is None else PathFinder.find_spec(name)
        return installed if installed and now and now.origin != installed.origin else None
