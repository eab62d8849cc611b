"""The unpickler of a memory."""

from __future__ import annotations

import functools
from typing import TYPE_CHECKING, Any

from typing_extensions import override

from snakepit._sessions.memory import names, ofworker, shapes

if TYPE_CHECKING:
    from collections.abc import Collection


class Unpickler(names.Unpickler):
    """Gives the memory its worker's adapter, and the check of shapes the objects."""

    adapter: object | None = None

    @override
    def find_class(self, module: str, name: str, /) -> Any:
        if (module, name) == (ofworker.__name__, "find_adapter") and self.adapter is not None:
            return functools.partial(_same, self.adapter)
        if (module, name) == (shapes.__name__, "check"):
            return functools.partial(shapes.check, objects=self._objects, chosen=self.chosen())
        return super().find_class(module, name)

    @override
    def load(self) -> Any:
        try:
            return super().load()
        finally:
            self.memo.clear()  # it refers to this unpickler, and would keep all objects alive

    def chosen(self) -> Collection[object]:
        """Gives the classes that a migration has named. More may be added during the load."""
        return ()

    def _objects(self) -> Collection[object]:
        return self.memo.copy().values()


def _same(value: object) -> object:
    return value
