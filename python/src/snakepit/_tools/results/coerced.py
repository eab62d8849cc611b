"""What stands in a model's place, with the fields and the types that its validation has given it.

Whoever gets a whole result gets that dict, with all its keys. But ``"1"`` for an int must be 1, and
a declared field that the dict lacks, such as one with a default, must be there.
"""

from __future__ import annotations

import datetime as dt
import enum
import functools
import itertools
import numbers
import operator
from collections.abc import Iterable, Iterator, Mapping
from decimal import Decimal
from typing import Any, Final
from uuid import UUID

from snakepit._tools.hints.coreschema import is_root_model
from snakepit._tools.hints.models import paths_of
from snakepit._tools.results.traits import MAX_CLASSES, fields_of, traits_of
from snakepit._values.convert import simpler
from snakepit._values.exact import Unencodable
from snakepit._values.frames import frame_of

_TIMES: Final = (dt.datetime, dt.date, dt.time, dt.timedelta)
_LEAVES: Final = frozenset({type(None), bool, int, float, str, bytes, Decimal, UUID, *_TIMES})


def of_rows(
    rows: list[Any], made: list[Any], kind: Any, *, aliases: bool
) -> Iterator[tuple[Any, Any]]:
    """Gives each dict that needs another form, with that form. made has an instance for each."""
    is_uniform = set(map(type, made)) == {kind}
    if is_uniform and all(_is_settled(rows, k, made, n) for k, n in _keys_of(kind).items()):
        forms = (completed(row, one, aliases=aliases) for row, one in zip(rows, made, strict=True))
    else:
        forms = (of_value(row, one, aliases=aliases) for row, one in zip(rows, made, strict=True))
    yield from ((row, form) for row, form in zip(rows, forms, strict=True) if form is not row)


def completed(row: Any, made: Any, *, aliases: bool) -> Any:
    """Gives a map, or a copy with the fields that only the instance would send."""
    kind: Any = type(made)
    names = _sent_names(kind, aliases=aliases)
    if row.keys() >= names.keys():
        return row
    lacking = {name for key, name in names.items() if key not in row}
    return {
        **row,
        **kind.__pydantic_serializer__.to_python(made, include=lacking, by_alias=aliases),
    }


def as_sent(value: Any) -> Any:
    """Gives the map as which an object travels, or else the object; None if it can't travel."""
    if isinstance(value, Mapping):
        return value
    try:
        frame = frame_of(value)
        found = simpler(value) if frame is None else frame.plain()
    except Unencodable:
        return None
    return found if isinstance(found, Mapping) else value


def _is_settled(rows: list[Any], key: str, made: list[Any], name: str) -> bool:
    """Tells without a step in Python per row that validation has kept the types of a column."""
    having = list(map(operator.contains, rows, itertools.repeat(key)))
    given = list(map(type, map(operator.itemgetter(key), itertools.compress(rows, having))))
    items = map(getattr, itertools.compress(made, having), *map(itertools.repeat, (name, None)))
    return _LEAVES.issuperset(given) and given == list(map(type, items))


def of_value(given: Any, made: Any, *, aliases: bool) -> Any:
    """Gives given, or a copy with the parts that validation has converted or added in made."""
    if given is made:
        return given
    if type(made) in _LEAVES:
        return given if _travels_as(given, type(made)) else made
    if isinstance(made, enum.Enum):
        return given if type(given) is type(made.value) and given == made.value else made
    if isinstance(made, numbers.Number):  # a complex or a Fraction
        return made
    if getattr(made, "__pydantic_root_model__", False):
        return _of_field(given, made.root, type(made), aliases=aliases)
    if fields_of(type(made)):
        return _of_record(given, made, aliases=aliases)
    of_part = functools.partial(of_value, aliases=aliases)
    if isinstance(given, Mapping) and type(made) is dict:
        if given.keys() >= made.keys():  # as for a TypedDict, which drops keys
            return _map(given, list(given), [made.get(k, v) for k, v in given.items()], of_part)
        if len(given) == len(made):
            return _map(given, list(map(of_part, given, made)), list(made.values()), of_part)
    if type(made) in (list, tuple) and type(given) in (list, tuple) and len(made) == len(given):
        items = list(map(of_part, given, made))
        return given if all(map(operator.is_, items, given)) else type(given)(items)
    is_container = type(made) in (list, tuple, dict, set, frozenset)
    is_other = type(given) in (str, bytes) or type(given).__name__ == "Series"
    return made if is_container and is_other else given


def _of_record(given: Any, made: Any, *, aliases: bool) -> Any:
    """An object that can't travel, such as an ORM's row, is sent as the instance."""
    row = as_sent(given)
    if not isinstance(row, Mapping):
        return made if row is None else given
    kind: Any = type(made)
    keys = _keys_of(kind)
    parts = [getattr(made, keys[k], v) if k in keys else v for k, v in row.items()]
    of_part = functools.partial(_of_field, owner=kind, aliases=aliases)
    form = completed(_map(row, list(row), parts, of_part), made, aliases=aliases)
    return given if form is row else form


def _of_field(given: Any, made: Any, owner: Any, *, aliases: bool) -> Any:
    """Does as of_value, but pairs no items that a validator may have put into another order."""
    has_items = isinstance(given, list | tuple | Mapping) and not fields_of(type(made))
    if not (has_items and traits_of(owner).has_code):
        return of_value(given, made, aliases=aliases)
    kinds: set[Any] = set(map(type, _items_in(made)))
    keys = {key for k in kinds if fields_of(k) for key in _sent_names(k, aliases=aliases)}
    rows = [item for item in _items_in(given) if type(item) not in kinds] if keys else []
    known = {key for k in kinds if fields_of(k) for key in _keys_of(k)}
    if any(type(row) is dict and not known.issuperset(row) for row in rows):
        return given  # the instances have dropped those keys
    return given if all(type(row) is dict and row.keys() >= keys for row in rows) else made


def _items_in(value: Any) -> Iterable[Any]:
    if isinstance(value, Mapping):
        return value.values()
    return value if isinstance(value, list | tuple) else ()


def _travels_as(given: Any, kind: type) -> bool:
    if isinstance(given, bool | dt.datetime):
        return kind is (bool if isinstance(given, bool) else dt.datetime)
    return isinstance(given, kind) or (kind is float and isinstance(given, int))


def _map(given: Mapping[Any, Any], keys: list[Any], parts: list[Any], of: Any) -> Any:
    items = list(map(of, given.values(), parts))
    is_same = all(map(operator.is_, items, given.values())) and all(map(operator.is_, keys, given))
    return given if is_same else dict(zip(keys, items, strict=True))


@functools.lru_cache(maxsize=MAX_CLASSES)
def _keys_of(kind: Any) -> dict[Any, str]:
    """Gives the fields' names by the keys that fill them."""
    keys = {name: name for name in fields_of(kind)}
    for name, field in fields_of(kind).items():
        keys |= {path[0]: name for path in paths_of(field) if len(path) == 1}
    return keys


@functools.lru_cache(maxsize=MAX_CLASSES)
def _sent_names(kind: Any, *, aliases: bool) -> dict[str, str]:
    """Gives the fields' names by the keys that an instance sends; none if its code decides that."""
    if not fields_of(kind) or traits_of(kind).has_own_form or is_root_model(kind):
        return {}
    return {(aliases and alias) or name: name for name, alias in traits_of(kind).aliases.items()}
