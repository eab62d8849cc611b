"""Wraps functions of other modules for a time, as while the forkserver imports its adapter."""

from __future__ import annotations

import contextlib
import functools
import sys
from importlib.machinery import SourceFileLoader
from typing import TYPE_CHECKING, Any

if TYPE_CHECKING:
    from collections.abc import Callable, Sequence
    from importlib.machinery import ModuleSpec
    from types import ModuleType


class Patches:
    """Holds all such changes, and takes them back."""

    def __init__(self) -> None:
        self._hooks: dict[str, Callable[[Any], None]] = {}
        self._replaced: list[tuple[Any, str, Any, Any]] = []
        self._is_active = True
        sys.meta_path.insert(0, self)

    def replace(self, owner: Any, name: str, value: Any) -> None:
        """Sets an attribute until undo."""
        self._replaced.append((owner, name, getattr(owner, name), value))
        setattr(owner, name, value)

    def observe(self, owner: Any, name: str, observer: Callable[..., None]) -> None:
        """Calls observer with the result and the arguments' values after each call."""
        self.replace(owner, name, self._observed(getattr(owner, name), observer))

    def observe_lastingly(self, owner: Any, name: str, observer: Callable[..., None]) -> None:
        """Leaves an idle wrapper after undo: numba and torch.compile know a function by its id."""
        setattr(owner, name, self._observed(getattr(owner, name), observer))

    def _observed(self, function: Any, observer: Callable[..., None]) -> Any:
        @functools.wraps(function)
        def observed(*positional: Any, **named: Any) -> Any:
            result = function(*positional, **named)
            if self._is_active:  # `from module import name` keeps this wrapper
                observer(result, *positional, *named.values())
            return result

        return observed

    def after_import(self, name: str, hook: Callable[[Any], None]) -> None:
        """Calls hook with a module before its importer gets it."""
        if name in sys.modules:
            _run(hook, name)
        else:
            self._hooks[name] = hook

    def undo(self) -> None:
        """Restores each attribute that the adapter hasn't replaced itself."""
        self._is_active = False
        if self in sys.meta_path:
            sys.meta_path.remove(self)
        for owner, name, original, value in reversed(self._replaced):
            if getattr(owner, name, None) is value or vars(owner).get(name) is value:
                setattr(owner, name, original)

    def find_spec(
        self, fullname: str, path: Sequence[str] | None = None, target: ModuleType | None = None
    ) -> ModuleSpec | None:
        """Gives the other finders' result for a module with a hook."""
        hook = self._hooks.pop(fullname, None)  # another finder may ask this one again
        if hook is None:
            return None
        try:
            finders = (finder for finder in sys.meta_path if hasattr(finder, "find_spec"))
            spec = next(filter(None, (f.find_spec(fullname, path, target) for f in finders)), None)
        finally:
            self._hooks[fullname] = hook
        if spec is not None and isinstance(spec.loader, SourceFileLoader):
            self.observe(spec.loader, "exec_module", lambda *_: _run(hook, fullname))
        return spec


def _run(hook: Callable[[Any], None], name: str) -> None:
    with contextlib.suppress(AttributeError):  # the adapter has a module of its own by that name
        hook(sys.modules[name])
