"""Words the errors of a compiled hint, and finds their paths. Nothing here decides a call."""

from __future__ import annotations

import itertools
from collections.abc import Mapping
from typing import TYPE_CHECKING, Any, Final

from snakepit._tools.hints import initializers
from snakepit._tools.hints.containers import FixedTuple, Map
from snakepit._tools.hints.engine import LABEL, SILENT
from snakepit._tools.hints.jsontags import tag_advice
from snakepit._tools.hints.models import Validated
from snakepit._tools.hints.node import Misfit, Node, got, options_of
from snakepit._tools.hints.records import Record

if TYPE_CHECKING:
    from collections.abc import Iterator

    from snakepit._tools.hints.unions import OneOf

_OPTION: Final = LABEL + "option"
_UNKNOWN_KEY: Final = ("extra_forbidden", "unexpected_keyword_argument", "invalid_key")
_MAX_ERRORS: Final = 200
"""Each unknown key is an error, so their number is the caller's choice."""
_KEY: Final = "[key]"
"""Ends the location of an error in a map's key."""


def option_label(union: OneOf, option: Node) -> str:
    """Gives the label of a union's choice."""
    return "\0".join((_OPTION, union.name, option.name, str(union.options.index(option))))


def misfits_of(failure: Any, root: Node, value: Any) -> Iterator[Misfit]:
    """Reads a ValidationError. Of a union's errors it keeps those of the nearest option."""
    errors = (
        error | {"loc": [part for part in error["loc"] if part != LABEL]}
        for error in failure.errors(include_url=False)
        if SILENT not in error["loc"] and error["type"] != "default_factory_not_called"
    )
    first = [*itertools.islice(errors, _MAX_ERRORS)]
    return (_misfit(error, root, value) for error in _nearest(first))


def _is_option(part: object) -> bool:
    return isinstance(part, str) and part.startswith(_OPTION + "\0")


def _before_option(error: Any) -> list[Any]:
    return [*itertools.takewhile(lambda part: not _is_option(part), error["loc"])]


def _nearest(errors: list[Any]) -> Iterator[Any]:
    for place, group in itertools.groupby(errors, _before_option):
        options: dict[str, list[Any]] = {}
        for error in group:
            label, *rest = error["loc"][len(place) :] or [None]
            if label is None:
                yield error
            else:
                options.setdefault(label, []).append(error | {"loc": rest})
        for error in _of_union(options) if options else ():
            yield error | {"loc": place + error["loc"]}


def _of_union(options: dict[str, list[Any]]) -> list[Any]:
    """Gives the errors of the option that has read furthest, or one error that names them all."""
    read = {label: list(_nearest(errors)) for label, errors in options.items()}
    label = max(read, key=lambda one: (_depth(read[one][0]), -len(read[one])))
    first = read[label][0]
    union, option, _ = label.split("\0")[-3:]
    is_other_type = first["msg"].startswith(f"Expected `{option}`, got `")
    if _depth(first) or (len(read) == 1 and not is_other_type):
        return read[label]
    return [first | {"type": "misfit", "ctx": {"misfit": got(union, first["input"])}}]


def _depth(error: Any) -> int:
    own = error.get("ctx", {}).get("misfit")
    return len(error["loc"]) + (own.depth if isinstance(own, Misfit) else 0)


def _misfit(error: Any, root: Node, value: Any) -> Misfit:
    last = error["loc"][-1] if error["loc"] else None
    steps = list(_steps(error, root, value))
    misfit = _worded(error, steps[-1][0] if steps else None, last)
    if last == _KEY and steps:
        key = steps.pop()[2]
        misfit.what += f" in the key {key[:64]!r}" if type(key) is str else " in a key"
    return misfit.inside(steps)


def _steps(error: Any, root: Node, value: Any) -> Iterator[tuple[Node | None, Any, Any]]:
    """Gives the hint, the container and the key of each step to an error.

    The hint is None where pydantic checks the value. Its locations have the names of a union's
    types among the keys, which no container has.
    """
    nodes = [root]
    for i, key in enumerate(error["loc"]):
        options = [option for node in nodes for option in options_of(node)]
        fitting = [o for o in options if _may_hold(o, value, key)]
        holder = next((o for o in fitting if o.part_at(key)), next(iter(fitting), None))
        is_absent = error["type"] in ("missing", *_UNKNOWN_KEY) and i == len(error["loc"]) - 1
        part = _part(value, key)
        is_known = isinstance(holder, Record) and holder.part_at(key) is not None
        if key == _KEY or (part is _ABSENT and not is_absent and not is_known):
            continue
        yield holder, value, key
        inner = None if holder is None else holder.part_at(key)
        nodes, value = [inner] if inner is not None else [], part


def _may_hold(node: Node, value: Any, key: object) -> bool:
    if isinstance(node, Validated):
        return False
    if isinstance(node, Map):
        return isinstance(value, Mapping)
    if isinstance(node, Record):
        return type(key) is str
    return type(key) is int and (isinstance(node, FixedTuple) or node.part_at(key) is not None)


_ABSENT: Final = object()


def _part(value: Any, key: Any) -> Any:
    if isinstance(value, Mapping):
        return value.get(key, _ABSENT)
    if type(key) is int:
        is_listed = isinstance(value, list | tuple) and key < len(value)
        return value[key] if is_listed else None
    try:
        return getattr(value, key)
    except Exception:  # noqa: BLE001  the author's properties raise anything
        return _ABSENT


def _worded(error: Any, holder: Node | None, key: Any) -> Misfit:
    kind, own = error["type"], error.get("ctx", {}).get("misfit")
    if isinstance(own, Misfit):
        return own.copy()
    if error["msg"].startswith("Recursion error"):
        return Misfit("it contains itself, or is nested too deep")
    if kind == "missing" and isinstance(holder, Record):
        return Misfit(f"Object missing required field `{key}`")
    if kind == "missing" and isinstance(holder, FixedTuple):
        return Misfit(f"Expected `array` of length {len(holder.items)}, got fewer items")
    if kind in _UNKNOWN_KEY:
        return _unknown_key(holder, str(key)[:64])
    misfit = Misfit(error["msg"][:500])
    if kind in ("dict_type", "model_type"):
        misfit.advice = tag_advice(error["input"])
    return misfit


def _unknown_key(holder: Node | None, name: str) -> Misfit:
    if isinstance(holder, Record) and name in initializers.without_init(holder.kind):
        what = f"Object contains the field `{name}`, which callers can't set: it has init=False"
        return Misfit(what)
    if isinstance(holder, Record) and holder.part_at(name) is not None:
        return Misfit("Object contains a field under two of its names")
    misfit = Misfit(f"Object contains unknown field `{name}`")
    misfit.advice = "; leave it out, or give the tool's class that field"
    return misfit
