"""A pickler that follows a list of rules."""

from __future__ import annotations

import pickle
from collections.abc import Callable
from typing import TYPE_CHECKING, Any, Final, NamedTuple, Protocol

from snakepit._sessions.pickling import cloud

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence
    from types import CellType

# cloudpickle's class attribute of this name hides the field that the pickler reads.
_set_table: Final = vars(pickle.Pickler)["dispatch_table"].__set__


class Sink(Protocol):
    """Takes the output of a pickler."""

    def write(self, data: Any, /) -> None:
        """Takes the next bytes of the pickle."""
        ...

    def take_buffer(self, buffer: pickle.PickleBuffer, /) -> bool:
        """Takes a buffer, or returns True to leave it in the pickle."""
        ...


class Rule(NamedTuple):
    """How the objects of a class and its subclasses are pickled."""

    base: Any
    reduce: Callable[[Pickler, Any], Any]
    """Gives what a ``__reduce__`` gives, or None to leave the object to the next rule."""


_LAST_RULE: Final = Rule(Callable, cloud.Pickler.reducer_override)


class Pickler(cloud.Pickler):  # type: ignore[misc]
    """Writes one pickle. It asks the rules in their order, then cloudpickle, then the table."""

    def __init__(
        self,
        sink: Sink,
        rules: Sequence[Rule],
        table: Mapping[type, Any],
        stand_in: Callable[[object], object] | None = None,
    ) -> None:
        """Takes a dispatch table, and as stand_in what pickle calls ``persistent_id``."""
        if stand_in is not None:
            self.persistent_id = stand_in
        super().__init__(sink, protocol=5, buffer_callback=sink.take_buffer)
        _set_table(self, table)
        self.unfinished: set[type] = set()
        """The copied classes that don't have the methods yet which build their objects."""
        self.cells: dict[int, tuple[CellType, CellType]] = {}
        """Each cell of a copied function and its copy, by the cell's id."""
        self._rules = (*rules, _LAST_RULE)
        self._chosen: dict[type, list[Callable[[Pickler, Any], Any]]] = {}

    def reducer_override(self, value: object) -> Any:
        """Is called for each object but None, numbers, texts and the built-in containers."""
        kind = type(value)
        if self.unfinished and not self.unfinished.isdisjoint(kind.__mro__):
            msg = (
                f"a special method of {kind.__qualname__} refers to an object of that class; "
                "define the class at the top level of a module"
            )
            raise pickle.PicklingError(msg)
        chosen = self._chosen.get(kind)
        if chosen is None:
            chosen = [rule.reduce for rule in self._rules if issubclass(kind, rule.base)]
            self._chosen[kind] = chosen
        for reduce in chosen:
            reduced = reduce(self, value)
            if reduced is not None:
                return reduced
        return NotImplemented
