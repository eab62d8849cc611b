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


@contextlib.contextmanager
def _hooks_removed(kinds: Iterable[type]) -> Iterator[None]:
    with contextlib.ExitStack() as stack:
        for kind in kinds:
            for name in _HOOKS_OF_METACLASS if issubclass(kind, type) else _HOOKS:
                if name in vars(kind):
                    stack.callback(type.__setattr__, kind, name, vars(kind)[name])
                    type.__delattr__(kind, name)
        yield
