"""A dump that lacks fields of the declared class.

model_dump may have been told to leave them out, so a dump mostly gets no defaults. But in
``{**body.model_dump(), "id": 1}`` they are missing because body is of a base class.
"""

from __future__ import annotations

import functools
import logging
from types import UnionType
from typing import TYPE_CHECKING, Annotated, Any, Union, get_args, get_origin

from snakepit._tools.hints import Misfit, unaliased
from snakepit._tools.results.traits import MAX_CLASSES, fields_of, traits_of
from snakepit._tools.results.way import refuses_doubt

if TYPE_CHECKING:
    from collections.abc import Mapping
    from collections.abc import Set as AbstractSet


def is_impossible(value: Mapping[str, Any], kind: Any) -> bool:
    """Reports whether a dict with all required fields has something that no dump has.

    That is a field under two keys, or None for a computed field whose hint doesn't allow it.
    """
    traits = traits_of(kind)
    named = {traits.sent[key]: item for key, item in value.items()}
    has_gap = any(named.get(name, "") is None for name in _always_computed(kind))
    is_whole = traits.computes_from_sent and traits.required <= value.keys()
    return is_whole and (has_gap or len(named) < len(value))


def to_add(given: AbstractSet[str], kind: Any) -> set[str]:
    """Names the missing fields, if a base's whole dump is given. The keys' order counts."""
    traits = traits_of(kind)
    missing = traits.aliases.keys() - given
    computed = traits.computed.keys() & given
    # The class's own dump has its computed fields, and the order of the class.
    in_order = [name for name in traits.aliases if name in given]
    is_own = _always_computed(kind) <= given and list(given) == in_order
    if is_own or not traits.required <= given:
        return set()
    if not any(computed <= names <= given for names in _dumps_of_bases(kind)):
        return set()
    # A computed field may read what the dump has lost, or what a serializer has changed.
    return missing if traits.computes_from_sent else missing - traits.computed.keys()


@functools.lru_cache(maxsize=MAX_CLASSES)
def _dumps_of_bases(kind: Any) -> list[set[str]]:
    """Gives the names in a dump, for each base of a model that has computed fields."""
    return [
        {*base.model_computed_fields, *(n for n, f in fields_of(base).items() if not f.exclude)}
        for base in kind.__mro__[1:]
        if isinstance(getattr(base, "model_computed_fields", None), dict)
        and base.model_computed_fields
    ]


@functools.lru_cache(maxsize=MAX_CLASSES)
def _always_computed(kind: Any) -> set[str]:
    """Names the computed fields that neither exclude_none nor exclude_if takes out of a dump."""
    return {
        name
        for name, hint in traits_of(kind).computed.items()
        if not _allows_none(hint)
        if not getattr(kind.__pydantic_decorators__.computed_fields[name].info, "exclude_if", None)
    }


def _allows_none(hint: Any) -> bool:
    hint = unaliased(hint)
    parts = get_args(hint) if get_origin(hint) in (Annotated, Union, UnionType) else ()
    return hint is Any or hint is type(None) or any(map(_allows_none, parts))


def report_missing(keys: AbstractSet[str], kind: Any) -> None:
    """Logs a computed field that the schema requires and a dump lacks.

    Raises:
        Misfit: there is such a field, and check_results is on.
    """
    traits = traits_of(kind)
    for name in _always_computed(kind) - {traits.sent[key] for key in keys}:
        text = f"a dict stands for {kind.__name__}, and lacks its computed field `{name}`"
        if refuses_doubt.get():
            msg = f"{text}; return an instance"
            raise Misfit(msg)
        _log(text)


@functools.lru_cache(maxsize=MAX_CLASSES)
def _log(text: str) -> None:
    logging.getLogger("snakepit").error("in a result, %s; return an instance", text)
