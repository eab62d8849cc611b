"""What the cells of a session have made: the module __main__, and what its variables depend on."""

from __future__ import annotations

import asyncio
import builtins
import contextlib
import contextvars
import itertools
import linecache
import os
import re
import reprlib
import selectors
import sys
import types
from pathlib import Path
from typing import TYPE_CHECKING, Any, Final

import msgspec

from snakepit import errors
from snakepit._interpreter.confined import homes, paths, seeds, settings
from snakepit._interpreter.confined.homes import Home
from snakepit._interpreter.messages import MAX_LISTED
from snakepit._interpreter.plain import cut
from snakepit._interpreter.results import Variable

if TYPE_CHECKING:
    from collections.abc import Callable, Coroutine

# The sources of the newest cells that define functions are kept for tracebacks; in characters.
_MAX_SOURCES: Final = 1 << 20
_REMOVED_FOLDER: Final = "/dev/null/removed"
"""Stands for a working folder that has no path any more. Nothing can have this one."""
_OF_MODULE: Final = ("__name__", "__doc__", "__package__", "__loader__", "__spec__", "__builtins__")
_NOT_VARIABLES: Final = frozenset({*_OF_MODULE, "__warningregistry__"})
# IPython also hides what %pylab imports.
_OF_SHELL: Final = re.compile(r"In|Out|get_ipython|_.*")
_SHORT: Final = (type(None), bool, int, float, complex, str, bytes, range)
_SIZED: Final = (list, tuple, dict, set, frozenset, bytearray)
_WITH_SHAPES: Final = ("numpy", "pandas", "polars", "pyarrow", "scipy", "torch")


class Surroundings(msgspec.Struct):
    """What a checkpoint has beside the variables."""

    cells: int
    sources: dict[str, str]
    imports: list[str]
    """The modules that cells have named and the session's own, in the order of their imports."""
    paths: list[str]
    """What cells have added to sys.path. These and cwd are relative if they are in the folder."""
    cwd: str
    folder: str = ""
    futures: int = 0
    places: list[int] = []
    """The index of each of the paths."""
    homes: dict[str, Home] = {}
    shadowed: list[str] = []
    """Those of imports that their packages don't have under their names."""


class Workspace:
    """Replaces __main__, so that pickle and multiprocessing find what cells define."""

    def __init__(self, folder: Path) -> None:
        """Makes an empty namespace, whose cells can import from the folder."""
        self.folder = folder.resolve()
        paths.folder = str(self.folder)
        self.futures = 0
        """The compiler's flags for what cells have imported from __future__."""
        self.cells = 0
        """How many cells have run."""
        self.imports: dict[str, None] = {}
        """What the cells' import statements name. Not all of it is a module."""
        self.hidden: dict[str, Any] = {}
        """What IPython has bound itself, such as Out. These aren't variables."""
        self.context = contextvars.copy_context()
        """The cells' context variables, in which decimal and numpy keep their settings."""
        self.settings: dict[settings.Key, Any] = {}
        """As note_settings has found them."""
        self.unseeded: list[str] = []
        """The random generators among the settings that nobody has seeded."""
        self.session = ""
        """Stands for the session's id while a checkpoint is written or unpacked."""
        self._loop: asyncio.AbstractEventLoop | None = None
        self._sources: dict[str, str] = {}
        self._worker_main = sys.modules["__main__"]  # its functions are still running
        module = sys.modules["__main__"] = types.ModuleType("__main__")
        self.namespace: dict[str, Any] = vars(module)
        self.namespace["__builtins__"] = builtins
        sys.argv[:] = [""]
        sys.dont_write_bytecode = True
        # Last, so that a file like random.py or csv.py breaks no library.
        others = dict.fromkeys(path for path in sys.path if path != str(self.folder))
        sys.path[:] = [*others, str(self.folder)]
        self._first_paths = set(sys.path)
        self._installed = [str(Path(path)) for path in others if path]

    def variables(self) -> dict[str, Any]:
        """Gives what the cells have bound."""
        items: Any = self.namespace.copy().items()  # a cell can put any key there
        named = {k: v for k, v in items if isinstance(k, str) and k not in _NOT_VARIABLES}
        history = {k for k, v in named.items() if k in self.hidden and self.hidden[k] is v}
        return {k: v for k, v in named.items() if k not in history or not _OF_SHELL.fullmatch(k)}

    def run_on_loop(self, coroutine: Coroutine[Any, Any, Any]) -> Any:
        """Awaits a cell on the session's event loop."""
        if self._loop is None or self._loop.is_closed():
            # A standby would share an epoll object with its kernel.
            self._loop = asyncio.SelectorEventLoop(selectors.PollSelector())
        asyncio.set_event_loop(self._loop)
        try:
            context = self.context.run(lambda: self.context)
        except RuntimeError:  # a magic runs this cell inside another, which has entered it
            context = contextvars.copy_context()
        return self._loop.run_until_complete(self._loop.create_task(coroutine, context=context))

    def has_tasks(self) -> bool:
        """Tells whether a later cell that awaits would go on with tasks of earlier ones."""
        return self._loop is not None and bool(asyncio.all_tasks(self._loop))

    def note_settings(self) -> None:
        """Comes before the fork of a checkpoint's writer, in which Python seeds random anew."""
        self.settings = self.context.run(settings.changed)
        self.unseeded = seeds.unseeded()

    def listing(self) -> list[Variable]:
        """Describes the variables, and runs none of the cells' code for that."""
        found = {k: v for k, v in self.variables().items() if not k.startswith("__")}
        if len(found) > MAX_LISTED:
            text = f"the session has more than {MAX_LISTED} variables"
            raise errors.PayloadTooLargeError(text, hint="list a part of them in a cell")
        return [
            Variable(cut(name, 256), cut(type(value).__name__, 256), cut(_summary(value), 256))
            for name, value in found.items()
        ]

    def add_source(self, name: str, source: str) -> None:
        """Lets tracebacks and inspect show a cell's lines."""
        self._sources[name] = source
        linecache.cache[name] = len(source), None, [f"{s}\n" for s in source.split("\n")], name
        size = sum(map(len, self._sources.values()))
        while size > _MAX_SOURCES and len(self._sources) > 1:
            oldest = next(iter(self._sources))
            size -= len(self._sources[oldest])
            self.drop_source(oldest)

    def drop_source(self, name: str) -> None:
        """Forgets a cell's lines."""
        self._sources.pop(name, None)
        linecache.cache.pop(name, None)

    def surroundings(self) -> Surroundings:
        """Gives what a checkpoint has beside the variables."""
        places_of_modules = {
            name: Home(self._relative(home.folder), self._relative(home.cwd))
            for name, home in homes.find(self._installed).items()
        }
        own = [name for name, home in places_of_modules.items() if not home.folder.startswith("/")]
        shadowed = list(filter(homes.is_shadowed, self.imports | places_of_modules))
        imports = homes.in_order(self.imports | dict.fromkeys(own + shadowed))
        added = {
            place: self._relative(str(path))
            for place, path in enumerate(sys.path)
            if path not in self._first_paths or path in sys.path[place + 1 :]
        }
        try:
            cwd = self._relative(str(Path.cwd()))
        except OSError:  # it's removed
            cwd = _REMOVED_FOLDER
        texts, places = list(added.values()), list(added)
        found = Surroundings(
            self.cells, self._sources, imports, texts, cwd, str(self.folder), self.futures, places
        )
        return msgspec.structs.replace(found, homes=places_of_modules, shadowed=shadowed)

    def finder(self, found: Surroundings, before_own: Callable[[str], None]) -> homes.Finder:
        """Gives the finder of a checkpoint's modules."""
        absolute = {
            name: Home(str(self.folder / home.folder), str(self.folder / home.cwd))
            for name, home in found.homes.items()
        }
        return homes.Finder(absolute, self._installed, before_own)

    def adopt(self, found: Surroundings) -> bool:
        """Takes a checkpoint's surroundings. The caller imports its modules.

        Returns:
            Whether it has entered the checkpoint's working folder.
        """
        self.cells, self.futures = found.cells, found.futures
        self.imports = dict.fromkeys(found.imports)
        for name, source in found.sources.items():
            self.add_source(name, source)
        for place, path in zip(found.places or itertools.count(), found.paths, strict=False):
            sys.path.insert(place, str(self.folder / path))
        try:
            os.chdir(self.folder / found.cwd)
        except OSError:
            return False
        return True

    def _relative(self, path: str) -> str:
        is_inside = Path(path).is_relative_to(self.folder)
        return cut(str(Path(path).relative_to(self.folder)) if is_inside else path, 4096)


def _summary(value: Any) -> str:
    kind = type(value)
    with contextlib.suppress(Exception):  # as for an integer with too many digits
        if kind in _SHORT:
            return reprlib.repr(value[:256] if kind in (str, bytes) else value)
        if kind in _SIZED:
            return f"length {len(value)}"
        if kind is types.ModuleType:
            return str(value.__name__)
        if kind is types.FunctionType:
            code = value.__code__
            return f"({', '.join(code.co_varnames[: code.co_argcount + code.co_kwonlyargcount])})"
        if kind.__module__.partition(".")[0] in _WITH_SHAPES:
            return f"shape {tuple(value.shape)}" if value.shape else str(value)
    return ""
