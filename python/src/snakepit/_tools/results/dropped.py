"""Names in the log each field that a return hint drops from results, once for each tool."""

from __future__ import annotations

import contextvars
import dataclasses
import functools
from collections.abc import Mapping
from typing import TYPE_CHECKING, Any, Final

from snakepit._telemetry import log
from snakepit._tools.hints.coreschema import is_pydantics, is_root_model
from snakepit._tools.hints.models import paths_of
from snakepit._tools.results.traits import MAX_CLASSES, traits_of, validates_whole_input

if TYPE_CHECKING:
    from collections.abc import Collection, Iterable

_MAX_NAMES: Final = 32  # of one tool; a dict's keys may come from its callers
_MAX_NAME: Final = 64


class DroppedFields:
    """The fields that one tool's results have lost so far."""

    def __init__(self, tool: str) -> None:
        self._tool = tool
        self._named: set[str] = set()

    def note(self, value: Any, kind: type, kept: Collection[str]) -> None:
        """Logs the fields of a value that are neither kept nor named yet."""
        if len(self._named) >= _MAX_NAMES:
            return
        names = value if type(value) is dict else _names_in(value)
        new = set(names).difference(kept, self._named)
        for name in sorted(str(name)[:_MAX_NAME] for name in new) if new else ():
            if name not in self._named and len(self._named) < _MAX_NAMES:
                self._named.add(name)
                log.report_dropped(
                    f"a result of {self._tool} is sent without its field {name!r}, which "
                    f"{kind.__name__} doesn't declare; if callers need it, declare it, or set the "
                    "knob filter_results to false"
                )


current: Final = contextvars.ContextVar[DroppedFields | None]("dropped_fields", default=None)
"""Of the result that is being sent. pydantic's serializers pass no argument on."""


def note(value: Any, kind: type, kept: Collection[str]) -> None:
    """Notes the fields of a value, other than kept, that is sent as a kind."""
    fields = current.get()
    if fields is not None:
        try:
            fields.note(value, kind, kept)
        except Exception:  # noqa: BLE001  the author's objects raise anything, and the result is fine
            return


def note_for_model(value: Any, kind: Any, extra: Collection[str] = ()) -> None:
    """Is note for a class that pydantic serializes. extra are further keys that are sent."""
    kept = _keys_of(kind)
    if kept is not None:
        note(value, kind, kept.union(extra) if extra else kept)


@functools.lru_cache(maxsize=MAX_CLASSES)
def _keys_of(kind: Any) -> frozenset[str] | None:
    """Gives the keys that a class reads or writes; None if the author's code decides that."""
    if not is_pydantics(kind):
        return frozenset(_fields_of(kind) or ())
    traits = traits_of(kind)
    if is_root_model(kind) or traits.has_own_form or validates_whole_input(kind):
        return None
    read = (path[0] for field in traits.fields.values() for path in paths_of(field))
    return frozenset((*traits.fields, *traits.sent, *read))


def _names_in(value: Any) -> Iterable[object]:
    if isinstance(value, Mapping):
        return value.keys()
    kind: Any = type(value)
    declared = _fields_of(kind)
    if declared is not None:
        return (*declared, *(getattr(value, "__pydantic_extra__", None) or ()))
    if isinstance(getattr(value, "_fields", None), tuple):  # a named tuple, or SQLAlchemy's row
        return value._fields  # type: ignore[no-any-return]
    if callable(getattr(kind, "keys", None)) and hasattr(kind, "__getitem__"):  # as sqlite3.Row
        return value.keys()  # type: ignore[no-any-return]
    return (name for name in getattr(value, "__dict__", ()) if not name.startswith("_"))


@functools.lru_cache(maxsize=MAX_CLASSES)
def _fields_of(kind: Any) -> tuple[str, ...] | None:
    """Lists the fields that a class's own results have; None for a class that declares none."""
    if is_pydantics(kind):
        return tuple(traits_of(kind).aliases)
    if dataclasses.is_dataclass(kind):
        return tuple(field.name for field in dataclasses.fields(kind))
    if hasattr(kind, "__attrs_attrs__"):
        return tuple(attribute.name for attribute in kind.__attrs_attrs__)
    return getattr(kind, "__struct_fields__", None)
