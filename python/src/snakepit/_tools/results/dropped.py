"""The fields of a result that its hint doesn't declare."""

from __future__ import annotations

import dataclasses
import itertools
from collections.abc import Mapping
from typing import TYPE_CHECKING, Any, Final

from snakepit._telemetry import log
from snakepit._tools.hints.containers import FixedTuple, Map, Sequence
from snakepit._tools.hints.coreschema import is_pydantics
from snakepit._tools.hints.models import config_of
from snakepit._tools.hints.node import has_fields, options_of
from snakepit._tools.results import masks, standins
from snakepit._values.convert import simpler
from snakepit._values.exact import Unencodable

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable

    from snakepit._tools.hints import Node

_MAX_NAMES: Final = 32  # of one tool; a dict's keys may come from its callers
_MAX_NAME: Final = 64
_MAX_VALUES: Final = 200
"""How many of a result's values are looked at."""
_MAX_ITEMS: Final = 8
_FIRST_RESULTS: Final = 10
_EVERY: Final = 1000


class DroppedFields:
    """Names in the log each field that one tool's results lose, once. It looks at a sample."""

    def __init__(self, tool: str, root: Node) -> None:
        self._tool = tool
        self._root = root
        self._named: set[str] = set()
        self._results = itertools.count()

    def sample(self, value: Any) -> None:
        """Looks at the first results, and then at one in a thousand."""
        count = next(self._results)
        if count < _FIRST_RESULTS or not count % _EVERY:
            try:
                self._look_at(value)
            except Exception:  # noqa: BLE001  the author's objects raise anything, and the result is fine
                return

    def _look_at(self, value: Any) -> None:
        left = [(self._root, value)]
        for node, held in itertools.islice(left, _MAX_VALUES):
            options = [option for option in options_of(node) if has_fields(option)]
            if not options or standins.has_no_fields(held):
                continue
            if type(held) in (list, tuple):
                parts = list(enumerate(held[:_MAX_ITEMS]))
                options = [o for o in options if isinstance(o, Sequence | FixedTuple)]
            elif any(isinstance(option, Map) for option in options_of(node)):
                parts = (
                    list(itertools.islice(held.items(), _MAX_ITEMS)) if type(held) is dict else []
                )
            else:
                parts = self._fields(options, held)
            left += ((n, part) for key, part in parts for o in options if (n := o.part_at(key)))

    def _fields(self, classes: list[Node], value: Any) -> list[tuple[Any, Any]]:
        if not all(map(_drops_other_keys, classes)):
            return []
        known = {key for node in classes for key in _known_keys(node)}
        kind = getattr(classes[0], "kind", object).__name__
        for name in sorted(str(name)[:_MAX_NAME] for name in set(_names_in(value)) - known):
            if name not in self._named and len(self._named) < _MAX_NAMES:
                self._named.add(name)
                log.report_dropped(
                    f"a result of {self._tool} is sent without its field {name!r}, which "
                    f"{kind} doesn't declare; if callers need it, declare it, or set the "
                    "knob filter_results to false"
                )
        held = value if type(value) is dict else getattr(value, "__dict__", {})
        return [(key, item) for key, item in held.items() if key in known]


def _drops_other_keys(node: Node) -> bool:
    kind = getattr(node, "kind", None)
    is_open = getattr(node, "is_open", False) or config_of(kind).get("extra") == "allow"
    decorators = getattr(kind, "__pydantic_decorators__", None)
    return node.drops_keys and not is_open and not getattr(decorators, "model_serializers", None)


def _known_keys(node: Node) -> Iterable[object]:
    decorators = getattr(getattr(node, "kind", None), "__pydantic_decorators__", None)
    return (*node.field_keys(), *getattr(decorators, "computed_fields", ()))


def _names_in(value: Any) -> Iterable[object]:
    kind: Any = type(value)
    if is_pydantics(kind):
        sent = (name for name, field in masks.fields_of(kind).items() if not field.exclude)
        extra = getattr(value, "__pydantic_extra__", None) or ()
        return (*sent, *kind.__pydantic_decorators__.computed_fields, *extra)
    if dataclasses.is_dataclass(kind):
        return (field.name for field in dataclasses.fields(kind))
    if hasattr(kind, "__attrs_attrs__"):
        return (attribute.name for attribute in kind.__attrs_attrs__)
    if callable(getattr(kind, "keys", None)) and hasattr(kind, "__getitem__"):
        return value.keys()  # type: ignore[no-any-return]
    named = getattr(value, "__struct_fields__", None) or getattr(value, "_fields", None)
    return named or (name for name in getattr(value, "__dict__", ()) if not name.startswith("_"))


def with_undeclared(given: Any, dumped: Any, dump_model: Callable[[Any], Any]) -> Any:
    """Adds to a result's dump the fields that its hint has dropped, for filter_results: false."""
    if type(dumped) is dict and not standins.has_no_fields(given):
        whole = _own_fields(given, dump_model)
        declared = {key: with_undeclared(whole.get(key), dumped[key], dump_model) for key in dumped}
        return {**whole, **declared}
    is_list = type(dumped) in (list, tuple) and type(given) in (list, tuple)
    if is_list and len(given) == len(dumped):
        pairs = zip(given, dumped, strict=True)
        return type(dumped)(with_undeclared(one, other, dump_model) for one, other in pairs)
    return dumped


def _own_fields(value: Any, dump_model: Callable[[Any], Any]) -> Mapping[Any, Any]:
    """Gives the map as which a value travels without a hint; an empty one if there is none."""
    try:
        if type(value) is not dict:
            value = dump_model(value) if is_pydantics(type(value)) else simpler(value)
    except Unencodable:
        return {}
    return value if isinstance(value, Mapping) else {}
