"""Unpickles a checkpoint for a migration, with other classes in the place of old names."""

from __future__ import annotations

import functools
from contextvars import ContextVar
from types import SimpleNamespace
from typing import TYPE_CHECKING, Any, Final

from typing_extensions import override

from snakepit._sessions.memory.unpickler import Unpickler

if TYPE_CHECKING:
    from collections.abc import Collection, Iterable, Mapping

# The last one is that of pydantic's version 1.
_PARTS_OF_MODEL: Final = (
    "__dict__",
    "__pydantic_extra__",
    "__pydantic_private__",
    "__private_attribute_values__",
)

_made: Final = ContextVar[list[SimpleNamespace]]("snakepit.namespaces")


class _Namespace(SimpleNamespace):
    """Makes plain namespaces, and lists them for the load that runs."""

    def __new__(cls, *_arguments: object, **fields: object) -> Any:
        made = SimpleNamespace(**fields)
        _made.get([]).append(made)
        return made

    def __class_getitem__(cls, _arguments: object) -> type:
        """Stands in for a generic model too."""
        return cls


class Renaming(Unpickler):
    """Takes what Checkpoint.load takes."""

    def __init__(
        self, file: Any, renamed: Mapping[str, object], buffers: Iterable[Any] = ()
    ) -> None:
        super().__init__(file, buffers=buffers)
        self.renamed = renamed
        self._chosen: list[object] = []  # a hook may stay for older checkpoints than this one

    @override
    def load(self) -> Any:
        made: list[SimpleNamespace] = []
        before = _made.set(made)
        try:
            loaded = super().load()
        finally:
            _made.reset(before)
        for namespace in made:
            _unwrap_model(vars(namespace))
        return loaded

    @override
    def find_class(self, module: str, name: str, /) -> Any:
        outer, *inner = name.split(".")
        if f"{module}.{name}" in self.renamed:
            return self._stand_in(f"{module}.{name}")
        if f"{module}.{outer}" in self.renamed:
            return functools.reduce(getattr, inner, self.renamed[f"{module}.{outer}"])
        moved = self.renamed.get(module, module)
        return super().find_class(getattr(moved, "__name__", str(moved)), name)

    @override
    def find(self, module: str, name: str, own_name: str) -> Any:
        if f"{module}.{name}" in self.renamed:
            return self._stand_in(f"{module}.{name}")
        return super().find(module, name, own_name)

    @override
    def chosen(self) -> Collection[object]:
        return self._chosen

    def _stand_in(self, old_name: str) -> object:
        new = self.renamed[old_name]
        self._chosen.append(new)
        return _Namespace if new is SimpleNamespace else new


def _unwrap_model(attributes: dict[str, Any]) -> None:
    """Turns the state of a pydantic model into its attributes."""
    if "__pydantic_fields_set__" in attributes or "__fields_set__" in attributes:
        found = [attributes.get(part) or {} for part in _PARTS_OF_MODEL]
        attributes.clear()
        for part in found:
            attributes.update(part)
