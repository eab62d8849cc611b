"""A dict in a model's place: it's input, which the model validates once."""

from __future__ import annotations

import functools
import itertools
import sys
from typing import TYPE_CHECKING, Any, Final, Union, get_args

from snakepit._tools.hints.models import config_of, misfit_of, paths_of
from snakepit._tools.results import dropped, sources
from snakepit._tools.results.iterators import SCALARS, options_of
from snakepit._tools.results.traits import MAX_CLASSES, fields_of, validates_whole_input
from snakepit._values.libraries import imported

if TYPE_CHECKING:
    from collections.abc import Callable, Collection, Mapping

_NEVER_GAPS: Final = SCALARS - {float}


def instance_of(value: Mapping[Any, Any], kinds: Collection[Any]) -> Any:
    """Gives an instance of one of pydantic's classes.

    Raises:
        Misfit: no class validates the dict.
    """
    keys = set.intersection(*map(_keys_for_none, kinds))
    hint = Union[tuple(kinds)]  # type: ignore[valid-type]  # noqa: UP007
    return _validated(sources.validator(hint), _without_gaps(value, keys))


def instances_of(rows: list[dict[Any, Any]], kind: Any) -> Any:
    """Does for many dicts at once what instance_of does."""
    values = itertools.chain.from_iterable(map(dict.values, rows))
    has_numpy = imported("numpy") is not None and not SCALARS.issuperset(map(type, values))
    validator = sources.validator if has_numpy else sources.validator_without_numpy
    keys = {key for key in _keys_for_none(kind) if _may_have_gaps(rows, key)}
    if keys or validates_whole_input(kind):  # such a validator may change the dict that it gets
        rows = [_without_gaps(row, keys) for row in rows]
    if config_of(kind).get("extra") != "allow":
        dropped.note_for_model(dict.fromkeys(set().union(*rows)), kind)
    return _validated(validator(list[kind]), rows)


def _validated(validate: Callable[[Any], Any], value: Any) -> Any:
    try:
        return validate(value)
    except sys.modules["pydantic"].ValidationError as e:
        raise misfit_of(e, value) from None


@functools.lru_cache(maxsize=MAX_CLASSES)
def _keys_for_none(kind: Any) -> set[Any]:
    """Gives the keys whose hints allow None and no float. pandas has a NaN for None there."""
    keys: set[Any] = set()
    for name, field in fields_of(kind).items():
        allows_none = type(None) in get_args(field.annotation)
        if allows_none and not any(o in (float, Any) for o in options_of(field.annotation)):
            keys |= {name, *(path[0] for path in paths_of(field))}
    return keys


def _may_have_gaps(rows: list[dict[Any, Any]], key: Any) -> bool:
    return not _NEVER_GAPS.issuperset(map(type, map(dict.get, rows, itertools.repeat(key))))


def _without_gaps(row: Mapping[Any, Any], keys: set[Any]) -> dict[Any, Any]:
    """Copies a row, with None for each NaN under one of the keys."""
    return {**row, **{key: None for key in keys if sources.is_gap(row.get(key))}}
