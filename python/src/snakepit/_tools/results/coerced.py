"""A dict in a model's place, with the types that the model's validation has given its values.

Whoever gets a whole result gets that dict, with all its keys. But ``"1"`` for an int must be 1.
"""

from __future__ import annotations

import datetime as dt
import functools
import itertools
import operator
from collections.abc import Iterator, Mapping
from decimal import Decimal
from typing import Any, Final
from uuid import UUID

from snakepit._tools.hints.models import paths_of
from snakepit._tools.results.traits import MAX_CLASSES, fields_of, traits_of

_TIMES: Final = (dt.datetime, dt.date, dt.time, dt.timedelta)
_LEAVES: Final = frozenset({type(None), bool, int, float, str, bytes, Decimal, UUID, *_TIMES})


def of_rows(rows: list[Any], made: list[Any], kind: Any) -> Iterator[tuple[Any, Any]]:
    """Gives each dict that needs another form, with that form. made has an instance for each."""
    is_uniform = set(map(type, made)) == {kind}
    keys = _keys_of(kind).items() if is_uniform else ()
    if not is_uniform or not all(_is_settled(rows, key, made, name) for key, name in keys):
        pairs = zip(rows, map(of_value, rows, made), strict=True)
        yield from ((row, form) for row, form in pairs if form is not row)


def _is_settled(rows: list[Any], key: str, made: list[Any], name: str) -> bool:
    """Tells without a step in Python per row that validation has kept the types of a column."""
    having = list(map(operator.contains, rows, itertools.repeat(key)))
    given = list(map(type, map(operator.itemgetter(key), itertools.compress(rows, having))))
    items = map(getattr, itertools.compress(made, having), *map(itertools.repeat, (name, None)))
    return _LEAVES.issuperset(given) and given == list(map(type, items))


def of_value(given: Any, made: Any) -> Any:
    """Gives given, or a copy with the parts of made to which validation has given another type."""
    if given is made:
        return given
    if type(made) in _LEAVES:
        return given if _travels_as(given, type(made)) else made
    if getattr(made, "__pydantic_root_model__", False):
        return _of_field(given, made.root, type(made))
    if isinstance(given, Mapping) and fields_of(type(made)):
        kind: Any = type(made)
        keys = _keys_of(kind)
        parts = [getattr(made, keys[k], v) if k in keys else v for k, v in given.items()]
        return _map(given, list(given), parts, functools.partial(_of_field, owner=kind))
    if isinstance(given, Mapping) and type(made) is dict:
        if given.keys() >= made.keys():  # as for a TypedDict, which drops keys
            return _map(given, list(given), [made.get(k, v) for k, v in given.items()])
        if len(given) == len(made):
            return _map(given, list(map(of_value, given, made)), list(made.values()))
    if type(made) in (list, tuple) and type(given) in (list, tuple) and len(made) == len(given):
        items = list(map(of_value, given, made))
        return given if all(map(operator.is_, items, given)) else type(given)(items)
    is_container = type(made) in (list, tuple, dict, set, frozenset)
    is_other = type(given) in (str, bytes) or type(given).__name__ == "Series"
    return made if is_container and is_other else given


def _of_field(given: Any, made: Any, owner: Any) -> Any:
    """Does as of_value, but pairs no items that a validator may have put into another order."""
    has_items = isinstance(given, list | tuple | Mapping) and not fields_of(type(made))
    return given if has_items and traits_of(owner).has_code else of_value(given, made)


def _travels_as(given: Any, kind: type) -> bool:
    if isinstance(given, bool | dt.datetime):
        return kind is (bool if isinstance(given, bool) else dt.datetime)
    return isinstance(given, kind) or (kind is float and isinstance(given, int))


def _map(given: Mapping[Any, Any], keys: list[Any], parts: list[Any], of: Any = of_value) -> Any:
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
