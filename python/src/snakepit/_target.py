"""Finds and imports the adapter that a command line names.

When a start takes too long, a host reads the worker's stack and looks for ``find`` in a file of
this name. Released hosts do so too, so the file and the function keep their names.
"""

from __future__ import annotations

import contextlib
import importlib
import importlib.util
import logging
import os
import re
import sys
from dataclasses import replace
from pathlib import Path
from typing import TYPE_CHECKING, Final

import msgspec

from snakepit._adapter import collect
from snakepit._api import editions
from snakepit._api.tool import Definition, DefinitionError, definitions_in
from snakepit._sessions import ownmodules
from snakepit._tools import adapterargs, check, childmain, marked, shadowing
from snakepit._tools.collection import own_adapters
from snakepit._tools.toolbox import MAX_SLOTS, Toolbox

if TYPE_CHECKING:
    from collections.abc import Mapping
    from types import ModuleType

SLOTS: Final = "SNAKEPIT_WORKER_SLOTS"
"""The environment variable in which a host sets the number of slots."""

INTERPRETER: Final = "builtin:interpreter"
"""The adapter that runs callers' code."""
# It builds on the SDK as any adapter does, and is likewise imported by its name.
_INTERPRETER_MODULE: Final = "snakepit._interpreter.adapter"


class _Library(msgspec.Struct, frozen=True):
    """What module:NAME names."""

    module: ModuleType


def _is_module(name: str) -> bool:
    spec = importlib.util.find_spec(name)
    return Path(f"{name}.py").exists() or (spec is not None and spec.origin is not None)


def set_argv(target: str) -> None:
    """Leaves only the adapter's file or module in sys.argv, as for a script without arguments."""
    where, _ = split(target)
    sys.argv[:] = [where]


def load(target: str) -> Toolbox:
    """Imports FILE.py, FILE.py:Class, MODULE or MODULE:Class, and collects its tools.

    Raises:
        DefinitionError: the target doesn't exist or isn't an adapter.
        BaseException: an exception of the import.
    """
    arguments = adapterargs.take()  # the import may start programs, which mustn't get them
    return assemble(find(target), arguments)


def assemble(found: object, arguments: Mapping[str, object] | None = None) -> Toolbox:
    """Collects the tools of what find has found, with the host's number of slots.

    Args:
        found: the module, class or function.
        arguments: those of its class.

    Raises:
        DefinitionError: as for collect.
    """
    childmain.share()
    return _with_host_slots(toolbox_of(found, arguments))


def toolbox_of(found: object, arguments: Mapping[str, object] | None = None) -> Toolbox:
    """Does what collect does, also for what module:NAME names."""
    if not isinstance(found, _Library):
        return collect(found, arguments)
    from snakepit._tools import library  # noqa: PLC0415  other workers start without it

    return library.toolbox_of(found.module, arguments or {})


def find(target: str) -> object:
    """Imports FILE.py, FILE.py:Class, MODULE or MODULE:Class, and gives what it names.

    Raises:
        DefinitionError: the target doesn't exist, or this SDK lacks the pool's edition.
        BaseException: an exception of the import.
    """
    editions.check_host()
    if target == INTERPRETER:
        return importlib.import_module(_INTERPRETER_MODULE).Interpreter
    where, name = split(target)
    if where == "module" and name and not _is_module(where):
        return _Library(_import_module(name))
    module = _import_file(Path(where)) if is_file(where) else _import_module(where)
    _refuse_shadowed(module)
    ownmodules.note_import(module)
    if not name:
        return module
    found: object = getattr(module, name, None)
    if found is None:
        raise DefinitionError(_no_such_name(module, name))
    with contextlib.suppress(Exception):  # the module may hold a proxy that has no object yet
        _report_tools_beside(found, name, module)
    return found


def _report_tools_beside(found: object, name: str, module: ModuleType) -> None:
    if isinstance(found, type) and own_adapters(module) == [found]:
        for m in marked.in_module(module):
            text = "tool %r isn't served: it's outside the class; name the adapter without :%s"
            logging.getLogger("snakepit").error(text, m.definition.name, name)


def _with_host_slots(toolbox: Toolbox) -> Toolbox:
    """Sets the number of slots that the host has set in the environment, if any."""
    told = os.environ.get(SLOTS, "")
    if not told:
        return toolbox
    slots = int(told) if told.isdecimal() else 0
    if not 1 <= slots <= MAX_SLOTS:
        msg = f"{SLOTS} is a number from 1 to {MAX_SLOTS}, not {told[:32]!r}"
        raise DefinitionError(msg)
    return replace(toolbox, slots=slots)


def split(target: str) -> tuple[str, str]:
    """Splits a target into the file or module and the class, which may be empty."""
    where, colon, name = target.rpartition(":")
    return (where, name) if colon and where and not set(name) & {"/", "\\"} else (target, "")


def is_file(where: str) -> bool:
    """Tells whether this is a file's name, not a module's."""
    return where.endswith(".py") or "/" in where or "\\" in where


def package(target: str) -> str:
    """Gives the package of a target that is a module; empty for a file."""
    where, _ = split(target)
    return "" if is_file(where) else where.partition(".")[0]


def _no_such_name(module: ModuleType, name: str) -> str:
    names = [c.__name__ for c in own_adapters(module)]
    names += [m.attribute for m in marked.in_module(module)]
    hint = check.suggest(name, names)
    has = f"it has {', '.join(sorted(names)[:16])}" if names else "it has no tools at all"
    text = f"{module.__name__} has no {name!r}; {has}"
    return f"{text}; {hint}" if hint else text


def _import_module(name: str) -> ModuleType:
    if "" not in sys.path:  # a host's worker has it, behind all others
        _let_import_from(Path.cwd())
    try:
        return importlib.import_module(name)
    except ModuleNotFoundError as e:
        if e.name is None or not (name == e.name or name.startswith(f"{e.name}.")):
            raise  # the module exists, and an import in it failed
        msg = f"there is no module {name!r}; for a file, write {name}.py"
        raise DefinitionError(msg) from None


def _import_file(path: Path) -> ModuleType:
    path = path.absolute()
    if not path.is_file():
        msg = f"there is no file {path}"
        raise DefinitionError(msg)
    shadowing.report_for(path)
    _let_import_from(path.parent)
    if path.is_symlink():  # Python imports from beside the real file
        sys.path.append(str(path.resolve().parent))
    name = path.stem
    if "." in name or name in sys.modules:  # a package's module, or another one
        name = "snakepit_adapter_" + re.sub(r"\W", "_", name)
        childmain.rename(name, path)
    spec = importlib.util.spec_from_file_location(name, path)
    if spec is None or spec.loader is None:
        msg = f"{path} isn't a Python file: its name must end with .py"
        raise DefinitionError(msg)
    module = importlib.util.module_from_spec(spec)
    sys.modules[name] = module
    spec.loader.exec_module(module)
    return module


def _let_import_from(folder: Path) -> None:
    if str(folder) not in sys.path:
        sys.path.insert(0, str(folder))


def _refuse_shadowed(module: ModuleType) -> None:
    """Refuses two tools of one name in a module: the second would silently replace the first."""
    seen: dict[str, Definition] = {}
    for definition, qualname in definitions_in(vars(module)):
        first = seen.setdefault(qualname, definition)
        if first.place == definition.place or "<locals>" in qualname:
            continue
        lines = f"lines {first.place[1]} and {definition.place[1]}"
        msg = f"two tools are named {definition.name!r}: {qualname} is defined in {lines}"
        if first.name != definition.name:
            msg = f"the function {qualname} is defined in {lines}: rename one, to keep both tools"
        raise DefinitionError(msg)
