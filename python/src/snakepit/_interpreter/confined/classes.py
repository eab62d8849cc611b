"""Pickles the classes of cells without running their hooks again, and the helpers of functools.

What ``__init_subclass__`` or a metaclass has done is in the checkpoint already. Checkpoints name
this module's functions.
"""

from __future__ import annotations

import contextlib
import functools
import inspect
from types import FunctionType
from typing import TYPE_CHECKING, Any, Final

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable, Iterator

_HOOKS: Final = ("__init_subclass__",)
_HOOKS_OF_METACLASS: Final = (*_HOOKS, "__prepare__", "__new__", "__init__", "__setattr__")
_DISPATCHER: Final[Any] = functools.singledispatch(len)
_DESCRIPTORS: Final = (functools.cached_property, functools.singledispatchmethod)
# A new descriptor or dispatcher has its own.
_MADE_ANEW: Final = ("lock", "_method_cache", "register", "dispatch", "registry", "_clear_cache")


def without_hooks(kind: type, reduced: Any) -> Any:
    """Takes a memory's way to copy a class."""
    make, arguments, state, _, _, fill = reduced
    ancestors = (*kind.__mro__[1:], *inspect.getmro(type(kind)))
    of_cells = [found for found in ancestors if found.__module__ == "__main__"]
    return make_class, (of_cells, make, arguments), (fill, state), None, None, fill_class


def make_class(ancestors: list[type], make: Callable[..., type], arguments: Any) -> type:
    """Makes an empty class. The hooks of libraries run, since modules begin anew."""
    with _hooks_removed(ancestors):
        return make(*arguments)


def fill_class(kind: type, filling: tuple[Callable[[type, Any], object], Any]) -> None:
    """Sets a class's attributes."""
    fill, state = filling
    with _hooks_removed(m for m in inspect.getmro(type(kind)) if m.__module__ == "__main__"):
        fill(kind, state)


def reduce_helper(value: Any) -> tuple[Any, ...] | None:
    """Reduces the objects of functools that hold a lock or a weak cache. Gives None for others."""
    kind = type(value)
    if kind is FunctionType and value.__code__ is _DISPATCHER.__code__:
        names = ("__name__", "__qualname__", "__module__", "__doc__", "__annotations__")
        attributes = {name: getattr(value, name) for name in names} | _attributes(value)
        return make_dispatcher, (), (attributes, dict(value.registry)), None, None, fill_dispatcher
    if issubclass(kind, _DESCRIPTORS):
        base = next(base for base in _DESCRIPTORS if issubclass(kind, base))
        return make_descriptor, (kind, base), _attributes(value)
    return None


def make_dispatcher() -> Any:
    """Makes a singledispatch function before its implementations, which may refer to it."""
    return functools.singledispatch(functools.partial(len))


def fill_dispatcher(function: Any, state: tuple[dict[str, Any], dict[type, Any]]) -> None:
    """Sets the attributes and the implementations of a singledispatch function."""
    attributes, registry = state
    for name, value in attributes.items():
        setattr(function, name, value)
    for kind, implementation in registry.items():
        function.register(kind, implementation)


def make_descriptor(kind: Any, base: Any) -> Any:
    """Makes a descriptor of functools, whose function the pickle then replaces."""
    made = base.__new__(kind)
    base.__init__(made, len)
    return made


def _attributes(value: object) -> dict[str, Any]:
    return {name: found for name, found in vars(value).items() if name not in _MADE_ANEW}


@contextlib.contextmanager
def _hooks_removed(kinds: Iterable[type]) -> Iterator[None]:
    with contextlib.ExitStack() as stack:
        for kind in kinds:
            for name in _HOOKS_OF_METACLASS if issubclass(kind, type) else _HOOKS:
                if name in vars(kind):
                    stack.callback(type.__setattr__, kind, name, vars(kind)[name])
                    type.__delattr__(kind, name)
        yield
