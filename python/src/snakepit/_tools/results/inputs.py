"""A dict in a model's place, under edition 2: it's input, which the model validates once."""

from __future__ import annotations

import contextlib
import itertools
import sys
from typing import TYPE_CHECKING, Any, Union

from snakepit._tools.hints.models import config_of, misfit_of
from snakepit._tools.results import dropped, sources
from snakepit._tools.results.iterators import SCALARS
from snakepit._tools.results.traits import validates_whole_input
from snakepit._values.libraries import imported

if TYPE_CHECKING:
    from collections.abc import Collection, Mapping


def instance_of(value: Mapping[Any, Any], kinds: Collection[Any]) -> Any:
    """Gives an instance of one of pydantic's classes.

    Raises:
        Misfit: no class validates the dict.
    """
    hint = Union[tuple(kinds)]  # type: ignore[valid-type]  # noqa: UP007
    invalid = sys.modules["pydantic"].ValidationError
    try:
        return sources.by_hint(dict(value), hint)
    except invalid as e:
        if any(map(sources.is_gap, value.values())):
            with contextlib.suppress(invalid):
                return sources.by_hint(_with_none(value, e), hint)
        raise misfit_of(e, value) from None


def _with_none(value: Mapping[Any, Any], failure: Any) -> dict[Any, Any]:
    """Puts None in the place of each refused NaN, which pandas gives for a missing value."""
    refused = {part for error in failure.errors() for part in error["loc"]}
    return {k: None if k in refused and sources.is_gap(v) else v for k, v in value.items()}


def instances_of(rows: list[dict[Any, Any]], kind: Any) -> list[Any]:
    """Validates many dicts at once, and raises what pydantic or a validator raises."""
    values = itertools.chain.from_iterable(map(dict.values, rows))
    has_numpy = imported("numpy") is not None and not SCALARS.issuperset(map(type, values))
    validate = sources.validator if has_numpy else sources.validator_without_numpy
    given = list(map(dict, rows)) if validates_whole_input(kind) else rows  # it may change them
    made: list[Any] = validate(list[kind])(given)
    if config_of(kind).get("extra") != "allow":
        dropped.note_for_model(dict.fromkeys(set().union(*rows)), kind)
    return made
