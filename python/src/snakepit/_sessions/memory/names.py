"""Knows which names give the same class or function in each worker.

pickle refers to a class by its own name, if its module has it under that name at that moment. But
calls may bind a name anew, and a module may have a class under another name only. So a checkpoint
uses the names that the adapter's modules had before the first call. For a module that a call has
imported, and in the harness, there is no such record, and the module's source says what it can.

Stored checkpoints name the function find, so it keeps its name and its parameters.
"""

from __future__ import annotations

import ast
import functools
import inspect
import io
import pickle
import sys
from dataclasses import dataclass
from types import FunctionType, MethodType, ModuleType
from typing import TYPE_CHECKING, Any, Final

from typing_extensions import override

from snakepit._sessions import ownmodules

if TYPE_CHECKING:
    from collections.abc import Callable

_IS_HEAP_TYPE: Final = 1 << 9
_FREED: Final = object()
_METHODS: Final = (FunctionType, classmethod, staticmethod)

_kept: Final[list[object]] = []  # no other function may get the id of one that has a place


@dataclass(frozen=True)
class _Source:
    """What the source of a module does with its names."""

    assigned: frozenset[str] = frozenset()
    """At the top level."""
    rebound: frozenset[str] = frozenset()
    """By a function, with ``global``."""


class Unpickler(pickle.Unpickler):
    """Gives the classes and functions of the worker's start, whatever calls have bound since."""

    @override
    def find_class(self, module: str, name: str, /) -> Any:
        if (module, name) == (__name__, "find"):
            return self.find
        first, *rest = name.split(".")
        found = _recorded().get(module, {}).get(first)
        if found is None:
            return super().find_class(module, name)
        if found is _FREED:
            msg = f"a call has replaced {module}.{first} in this worker; reload the pool"
            raise pickle.UnpicklingError(msg)
        return functools.reduce(getattr, rest, found)

    def find(self, module: str, name: str, own_name: str) -> Any:
        """Stands in for the function find."""
        found = self.find_class(module, name)
        if getattr(found, "__name__", None) not in (own_name, name):
            msg = f"{module}.{name} was {own_name} when the checkpoint was taken, and is {found!r}"
            raise pickle.UnpicklingError(msg)
        return found


def find(module: str, name: str, own_name: str) -> Any:
    """Gives what a module had under a name, if that is still called own_name."""
    return Unpickler(io.BytesIO()).find(module, name, own_name)


def is_bound_now(value: Any) -> bool:
    """Tells whether pickle would find a class or function under its own name."""
    module = sys.modules.get(value.__module__)
    return _follow(module, value.__qualname__.split(".")) is value


def is_bound_at_start(value: Any) -> bool:
    """Tells whether a new worker has a class or function under its own name."""
    module = sys.modules.get(value.__module__)
    first, *rest = value.__qualname__.split(".")
    recorded = _recorded().get(value.__module__)
    if recorded is not None and (first in recorded or "__getattr__" not in recorded):
        return _follow(recorded.get(first), rest) is value
    if not is_bound_now(value):
        return False
    return (
        not ownmodules.is_own(value.__module__, module) or first not in _source_of(module).rebound
    )


def other_name_of(kind: type) -> tuple[str, str] | None:
    """Finds a module and a name under which a new worker has a class.

    ``Role = Enum("UserRole", …)`` makes a class that needs this. cloudpickle would store a copy of
    the class, whose objects differ from those of the module's class.
    """
    if not kind.__flags__ & _IS_HEAP_TYPE:
        return None
    for module_name in (kind.__module__, *_own_modules(len(sys.modules))):
        name = _name_in(module_name, kind)
        if name is not None:
            return module_name, name
    return None


def other_name_of_function(function: FunctionType) -> tuple[str, str] | None:
    """Finds a module and a path under which a new worker has a function that lacks its own name.

    That of a classmethod is such a function, and so is what a decorator without ``wraps`` returns.
    """
    place = _recorded_functions().get(id(function))
    if place is not None:
        return place
    method: Any = _follow(sys.modules.get(function.__module__), function.__qualname__.split("."))
    owner = method.__self__ if type(method) is MethodType and method.__func__ is function else None
    if isinstance(owner, type) and is_bound_at_start(owner):
        return function.__module__, f"{function.__qualname__}.__func__"
    return None


@functools.cache
def _recorded() -> dict[str, dict[str, object]]:
    """Gives the record of the worker's start, and keeps what it names alive from now on."""
    return {
        module: {name: _value_of(reference) for name, reference in names.items()}
        for module, names in ownmodules.bound_at_start.items()
    }


def _value_of(reference: Callable[[], object] | None) -> object:
    if reference is None:
        return None
    value = reference()
    return _FREED if value is None else value


@functools.cache
def _recorded_functions() -> dict[int, tuple[str, str]]:
    """Gives the places of the recorded functions and methods, by their ids."""
    found: dict[int, tuple[str, str]] = {}
    for module, names in _recorded().items():
        for name, value in names.items():
            is_own_class = isinstance(value, type) and value.__module__ == module
            members = vars(value).copy() if is_own_class else {}
            paths = [f"{name}.{m}" for m, member in members.items() if type(member) in _METHODS]
            for path in name, *paths:
                function, end = _follow(value, path.split(".")[1:]), ""
                if type(function) is MethodType:
                    function, end = function.__func__, ".__func__"
                if type(function) is FunctionType:
                    _kept.append(function)
                    found.setdefault(id(function), (module, path + end))
    return found


def _name_in(module_name: str, kind: type) -> str | None:
    recorded = _recorded().get(module_name)
    if recorded is not None:
        return next((name for name, value in recorded.items() if value is kind), None)
    module = sys.modules.get(module_name)
    if type(module) is not ModuleType or module_name == "__main__":
        return None
    for name, value in vars(module).copy().items():
        if value is kind and name in _source_of(module).assigned - _source_of(module).rebound:
            return name
    return None


def _follow(start: object, path: list[str]) -> object:
    try:
        return functools.reduce(getattr, path, start)
    except AttributeError:
        return None


@functools.lru_cache(maxsize=1)
def _own_modules(_count: int) -> list[str]:
    """Lists the adapter's modules. The count of all modules makes an import renew the list."""
    return list(ownmodules.own_modules())


@functools.cache
def _source_of(module: ModuleType) -> _Source:
    try:
        tree = ast.parse(inspect.getsource(module))
    except (OSError, TypeError, SyntaxError):
        return _Source()
    targets = [t for node in tree.body if isinstance(node, ast.Assign) for t in node.targets]
    targets += [node.target for node in tree.body if isinstance(node, ast.AnnAssign)]
    declarations = [node for node in ast.walk(tree) if isinstance(node, ast.Global)]
    return _Source(
        assigned=frozenset(target.id for target in targets if isinstance(target, ast.Name)),
        rebound=frozenset(name for node in declarations for name in node.names),
    )
