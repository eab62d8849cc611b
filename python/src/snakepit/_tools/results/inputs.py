"""A dict in a model's place: it's input, which the model validates once."""

from __future__ import annotations

import itertools
import sys
from typing import TYPE_CHECKING, Any, Final, Union

from snakepit._tools.hints import Misfit
from snakepit._tools.hints.models import config_of, misfit_of
from snakepit._tools.results import aliasreads, dropped, sources
from snakepit._tools.results.iterators import SCALARS
from snakepit._tools.results.traits import fields_of, validates_whole_input
from snakepit._values.libraries import imported

if TYPE_CHECKING:
    from collections.abc import Callable, Collection, Mapping

_NEVER_GAPS: Final = SCALARS - {float}


def instance_of(value: Mapping[Any, Any], kinds: Collection[Any]) -> Any:
    """Gives an instance of one of pydantic's classes.

    Raises:
        Misfit: no class validates the dict.
    """
    keys = set.intersection(*map(sources.keys_for_none, kinds))
    hint = Union[tuple(kinds)]  # type: ignore[valid-type]  # noqa: UP007
    made = _validated(sources.validator(hint), sources.without_gaps(value, keys))
    _refuse_emptied(value, made)
    aliasreads.correct(made, value)
    return made


def _refuse_emptied(row: Mapping[Any, Any], made: Any) -> None:
    """Refuses a dict of which a model has taken no key, so that it has only its defaults."""
    kind = type(made)
    if not row or getattr(made, "model_fields_set", True) or not fields_of(kind):
        return
    if not validates_whole_input(kind):
        msg = f"Expected `{kind.__name__}`, got a `dict` with other fields and none of its own"
        raise Misfit(msg)


def instances_of(rows: list[dict[Any, Any]], kind: Any) -> Any:
    """Does for many dicts at once what instance_of does."""
    values = itertools.chain.from_iterable(map(dict.values, rows))
    has_numpy = imported("numpy") is not None and not SCALARS.issuperset(map(type, values))
    validator = sources.validator if has_numpy else sources.validator_without_numpy
    keys = {key for key in sources.keys_for_none(kind) if _may_have_gaps(rows, key)}
    if keys or validates_whole_input(kind):  # such a validator may change the dict that it gets
        rows = [sources.without_gaps(row, keys) for row in rows]
    if config_of(kind).get("extra") != "allow":
        dropped.note_for_model(dict.fromkeys(set().union(*rows)), kind)
    made = _validated(validator(list[kind]), rows)
    if aliasreads.has_such_fields(kind):
        aliasreads.correct(made, rows)
    if not any(field.is_required() for field in fields_of(kind).values()):
        for place, (row, instance) in enumerate(zip(rows, made, strict=True)):
            try:
                _refuse_emptied(row, instance)
            except Misfit as e:
                raise e.in_item(place) from None
    return made


def _validated(validate: Callable[[Any], Any], value: Any) -> Any:
    try:
        return validate(value)
    except sys.modules["pydantic"].ValidationError as e:
        raise misfit_of(e, value) from None


def _may_have_gaps(rows: list[dict[Any, Any]], key: Any) -> bool:
    return not _NEVER_GAPS.issuperset(map(type, map(dict.get, rows, itertools.repeat(key))))
