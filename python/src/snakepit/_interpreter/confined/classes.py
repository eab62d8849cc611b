"""Pickles the classes of cells without running their hooks again.

What ``__init_subclass__`` or a metaclass has done is in the checkpoint already. Checkpoints name
this module's functions.
"""

from __future__ import annotations

import contextlib
import inspect
from typing import TYPE_CHECKING, Any, Final

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable, Iterator

_HOOKS: Final = ("__init_subclass__",)
_HOOKS_OF_METACLASS: Final = (*_HOOKS, "__prepare__", "__new__", "__init__", "__setattr__")
_OWN_WAYS: Final = (
    "__reduce__",
    "__reduce_ex__",
    "__getnewargs__",
    "__getnewargs_ex__",
    "__getstate__",
    "__setstate__",
)


def without_hooks(kind: type, reduced: Any) -> Any:
    """Takes a memory's way to copy a class."""
    make, arguments, state, _, _, fill = reduced
    ancestors = (*kind.__mro__[1:], *inspect.getmro(type(kind)))
    of_cells = [found for found in ancestors if found.__module__ == "__main__"]
    return make_class, (of_cells, make, arguments), (fill, state), None, None, fill_class


def reduce_object(value: Any) -> Any:
    """Reduces an object without its class's ``__new__``, or gives None.

    That method may count the objects, or keep one in an attribute that isn't set yet.
    """
    kind: Any = type(value)
    if kind.__module__ != "__main__" or kind.__new__ is object.__new__:
        return None
    makers = [base for base in kind.__mro__[:-1] if "__new__" in vars(base)]
    has_own_way = any(getattr(kind, n, None) is not getattr(object, n, None) for n in _OWN_WAYS)
    if has_own_way or any(base.__module__ != "__main__" for base in makers):
        return None
    return object.__new__, (kind,), *value.__reduce_ex__(5)[2:]


def make_class(ancestors: list[type], make: Callable[..., type], arguments: Any) -> type:
    """Makes an empty class. The hooks of libraries run, since modules begin anew."""
    with _hooks_removed(ancestors):
        return make(*arguments)


def fill_class(kind: type, filling: tuple[Callable[[type, Any], object], Any]) -> None:
    """Sets a class's attributes."""
    fill, state = filling
    with _hooks_removed(m for m in inspect.getmro(type(kind)) if m.__module__ == "__main__"):
        fill(kind, state)


@contextlib.contextmanager
def _hooks_removed(kinds: Iterable[type]) -> Iterator[None]:
    with contextlib.ExitStack() as stack:
        for kind in kinds:
            for name in _HOOKS_OF_METACLASS if issubclass(kind, type) else _HOOKS:
                if name in vars(kind):
                    stack.callback(type.__setattr__, kind, name, vars(kind)[name])
                    type.__delattr__(kind, name)
        yield
