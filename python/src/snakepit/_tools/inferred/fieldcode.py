"""Runs the validators and serializers of single fields, for a dict that isn't valid as a whole."""

from __future__ import annotations

import contextlib
import copy
import re
from typing import TYPE_CHECKING, Any, Final

from snakepit._tools.inferred import doubts
from snakepit._tools.results import bigints, sources
from snakepit._tools.results.owndump import without
from snakepit._tools.results.traits import (
    fields_of,
    is_changed_by_dumping,
    is_changed_by_serializing,
    traits_of,
    validator_of,
)

if TYPE_CHECKING:
    from collections.abc import Collection, Mapping

_MASK: Final = re.compile(r"^\W*+(redacted|hidden|masked|deleted|)\W*+$|[*•x#]{3}", re.IGNORECASE)


def instance_of(values: Mapping[str, Any], kind: Any) -> tuple[Any, set[str]]:
    """Makes an instance of values by name. It also names the fields that weren't validated."""
    with contextlib.suppress(Exception):  # the author's validators raise anything
        return sources.validated(values, kind)[0], set()
    given = {name: item for name, item in values.items() if name in traits_of(kind).fields}
    invalid = set()
    for name, item in given.items():
        try:
            exact = bigints.exact(item, traits_of(kind).fields[name].annotation)
            given[name] = validator_of(kind, name).validate_python(exact)
        except Exception:  # noqa: BLE001  the author's validator may need the other fields
            invalid.add(name)
    made = sources.constructed(given, kind)
    if invalid:
        _validate_whole(made, invalid)
    return made, invalid


def touched(values: Mapping[str, Any], made: Any) -> set[str]:
    """Names the given fields on which the class's own code runs.

    An inner record doesn't count if validation has made just what the record's class makes of it.
    """
    kind: Any = type(made)
    traits = traits_of(kind)
    names = (traits.validated | traits.serialized) & values.keys()
    for name in (names & traits.nested) - traits.serialized - traits.secret:
        hint = traits.fields[name].annotation
        with contextlib.suppress(Exception):  # it may need the validator to become a record
            if is_changed_by_dumping(hint) and _is_same(
                getattr(made, name), sources.by_hint(values[name], hint)
            ):
                names.remove(name)
    return names


def settled(values: Mapping[str, Any], made: Any) -> set[str]:
    """Names the fields whose inner records are sent alike, whether they are rows or dumps.

    Judging them by their own classes would validate a tree once for each of its levels.
    """
    kind: Any = type(made)
    traits = traits_of(kind)
    names = set()
    for name in (traits.nested & values.keys()) - traits.serialized:
        with contextlib.suppress(Exception):  # arrays can't be compared, nor all hints hashed
            is_plain = not is_changed_by_serializing(traits.fields[name].annotation)
            if is_plain and _has_kept(getattr(made, name), values[name]):
                names.add(name)
    return names


def _has_kept(made: Any, given: Any) -> bool:
    """Reports whether validation has left each given field as it was, at any depth."""
    if type(made) is type(given) is list:
        return len(made) == len(given) and all(map(_has_kept, made, given))
    if type(made) is type(given) is dict:
        return made.keys() == given.keys() and all(_has_kept(v, given[k]) for k, v in made.items())
    if type(given) is dict:
        names = fields_of(type(made)).keys() & given.keys()
        return bool(names) and all(_has_kept(getattr(made, name), given[name]) for name in names)
    return sources.has_no_fields(given) and bool(made == given)


def _is_same(one: Any, other: Any) -> bool:
    """Compares records by all of their fields, since their own __eq__ may read only an id."""
    if type(one) is not type(other):
        return False
    if isinstance(one, list | tuple):
        return len(one) == len(other) and all(map(_is_same, one, other))
    if isinstance(one, dict):
        return one.keys() == other.keys() and all(_is_same(v, other[k]) for k, v in one.items())
    names = fields_of(type(one))
    return bool(one == other) and all(_is_same(getattr(one, n), getattr(other, n)) for n in names)


def _validate_whole(made: Any, invalid: set[str]) -> None:
    """Runs a class's validators of the mode "after", as far as they can: they may mask fields."""
    decorators = getattr(type(made), "__pydantic_decorators__", None)
    for validator in getattr(decorators, "model_validators", {}).values():
        if validator.info.mode == "after":
            unsure = []
            with contextlib.suppress(Exception):  # a value can't be copied
                unsure = _run_on_copy(validator.func, made, invalid)
            for name in unsure:
                doubts.report(type(made), name)


def _run_on_copy(validator: Any, made: Any, invalid: set[str]) -> list[str]:
    """Takes only masks from a run that reads invalid fields, since what it derives may be wrong.

    It names the other fields that such a run changes.
    """
    unsure = []
    part = copy.deepcopy(without(made, invalid))
    try:
        validator(part)
    except Exception:  # noqa: BLE001  the author's validators raise anything
        whole = copy.deepcopy(made)
        with contextlib.suppress(Exception):
            validator(whole)
        vars(part).update({n: v for n, v in vars(whole).items() if _looks_masked(v)})
        kept = vars(made) | vars(part)
        unsure = [n for n, v in vars(whole).items() if repr(v) != repr(kept.get(n))]
    vars(made).update(vars(part))
    if getattr(part, "__pydantic_private__", None):
        made.__pydantic_private__.update(part.__pydantic_private__)
    return unsure


def _looks_masked(item: Any) -> bool:
    return item is None or (type(item) is str and _MASK.search(item) is not None)


def outputs_of(made: Any, names: Collection[str]) -> dict[str, Any]:
    """Serializes fields. It leaves out a field whose serializer raises.

    The mode is Python's, except for a field with a serializer for JSON.
    """
    kind: Any = type(made)
    for_json = traits_of(kind).for_json.intersection(names)
    return in_mode("python", made, set(names) - for_json) | in_mode("json", made, for_json)


def in_mode(mode: str, made: Any, names: set[str]) -> dict[str, Any]:
    """Is outputs_of for one of pydantic's modes."""
    if not names:
        return {}
    dump = type(made).__pydantic_serializer__.to_python
    with contextlib.suppress(Exception):
        dumped = dump(made, mode=mode, include=names, by_alias=False, warnings=False)
        return {name: dumped[name] for name in names if name in dumped}
    if len(names) == 1:
        return {}
    return {n: item for name in names for n, item in in_mode(mode, made, {name}).items()}
