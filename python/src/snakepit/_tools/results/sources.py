"""What a tool returns in the place of a declared class: a dict, a row, or another object."""

from __future__ import annotations

import contextlib
import dataclasses
import enum
import functools
import math
import sys
from collections.abc import Mapping
from pathlib import PurePath
from typing import TYPE_CHECKING, Any, Final, get_args

from snakepit._tools.hints import Misfit
from snakepit._tools.hints import fields as hint_fields
from snakepit._tools.hints.containers import listed
from snakepit._tools.hints.coreschema import is_pydantics, is_root_model
from snakepit._tools.hints.models import misfit_of, paths_of
from snakepit._tools.hints.node import got
from snakepit._tools.hints.scalars import without_numpy
from snakepit._tools.results import (
    aliasreads,
    attributes,
    bigints,
    iterators,
    masks,
    nat,
)
from snakepit._tools.results.traits import MAX_CLASSES, fields_of, traits_of
from snakepit._values.annotations import read_signature
from snakepit._values.contents import Unfaithful, entries_of
from snakepit._values.exact import EXACT
from snakepit._values.libraries import imported

if TYPE_CHECKING:
    from collections.abc import Collection, Iterable

_WITHOUT_FIELDS: Final = (*EXACT, enum.Enum, PurePath)
_GAPS: Final = ("NAType", "NaTType")


def has_no_fields(value: object) -> bool:
    """Reports whether a value is None, a number, a text or the like, which hides no field."""
    return isinstance(without_numpy(value), _WITHOUT_FIELDS)


@dataclasses.dataclass(frozen=True, slots=True)
class Source:
    """The fields of a value, as far as a class declares them."""

    given: dict[str, Any]
    undeclared: int
    """How many other fields the value has. An object counts as having one."""
    kind: type = dict
    """The value's class."""

    def refuse_without(self, fields: Mapping[str, bool], kind: type) -> None:
        """Refuses a value with other fields that lacks a required one, or has none of the names.

        Args:
            fields: whether each of the declared fields is required, by its name.
            kind: the declared class.

        Raises:
            Misfit: it is such a value.
        """
        missing = [name for name, required in fields.items() if required and name not in self.given]
        missing += [] if self.given else fields
        if missing and self.undeclared:
            lack = f"no `{missing[0]}`" if fields[missing[0]] else "none of its own"
            what = f"a `{self.kind.__name__}` with other fields"
            msg = f"Expected `{kind.__name__}`, got {what} and {lack}"
            raise Misfit(msg)


def source_of(value: Any, names: Collection[str]) -> Source:
    """Reads fields from a mapping, from what to_dict or _asdict gives, or else from attributes.

    Raises:
        Misfit: the value has items or nothing, not fields.
    """
    entries = _entries(value)
    if entries is not None:
        given = {name: entries[name] for name in names if name in entries}
        return Source(
            _beside_to_dict(value, set(names) - given.keys()) | given, len(entries) - len(given)
        )
    is_named = hasattr(type(value), "_fields") or hasattr(type(value), "n_fields")  # torch.topk
    if has_no_fields(value) or (not is_named and listed(value) is not None):
        raise got("object", value)
    return Source(masks.masked_fields(value, masks.read(value, names)), 1, type(value))


def _beside_to_dict(value: Any, names: Iterable[str]) -> dict[str, Any]:
    """Reads the attributes of an object whose to_dict may give only some of its fields.

    The attributes of a container, such as the name of a pandas Series, aren't fields.
    """
    return {} if hasattr(type(value), "__getitem__") else masks.read(value, names)


def _entries(value: Any) -> Mapping[Any, Any] | None:
    kind = type(value)
    if kind is dict:
        return value  # type: ignore[no-any-return]
    if isinstance(value, Mapping):
        try:
            return entries_of(value)
        except Unfaithful as e:
            msg = f"Expected `object`, got a {kind.__name__}: {e}"
            raise Misfit(msg) from None
    if dataclasses.is_dataclass(kind) or is_pydantics(kind):
        return None
    for name in ("to_dict", "_asdict"):
        if callable(getattr(kind, name, None)):
            made = getattr(value, name)()
            return made if isinstance(made, Mapping) else None
    if callable(getattr(kind, "keys", None)) and hasattr(kind, "__getitem__"):  # as sqlite3.Row
        return dict(value)
    return None


def as_model(value: Any, kinds: Collection[Any]) -> Any:
    """Gives an instance of the first of pydantic's classes that validates a value's fields.

    Raises:
        Misfit: none does.
    """
    refusal = sys.modules["pydantic"].ValidationError
    if len(kinds) == 1:
        (kind,) = kinds
        try:
            return validated(with_none_for_gaps(value, kind), kind)[0]
        except refusal as e:
            raise misfit_in(value, kind, e) from None
    for kind in kinds:
        with contextlib.suppress(refusal, Misfit):
            return validated(value, kind)[0]
    raise got(" | ".join(kind.__name__ for kind in kinds), value)


def misfit_in(value: Any, kind: Any, error: Exception) -> Misfit:
    """Gives pydantic's error the path of its field, also in an object."""
    is_own = type(value) is dict or is_root_model(kind)
    return misfit_of(error, value if is_own else source_of(value, _fields(kind)).given)


def with_none_for_gaps(value: Any, kind: Any) -> Any:
    """Gives a row of pandas as a dict, with None for a NaN that stands for a gap."""
    is_of_pandas = type(value).__name__ in ("Series", "Pandas")  # of iterrows and itertuples
    entries = _entries(value) if is_of_pandas else None
    return value if entries is None else without_gaps(entries, keys_for_none(kind))


@functools.lru_cache(maxsize=MAX_CLASSES)
def keys_for_none(kind: Any) -> set[Any]:
    """Gives the keys whose hints allow None and no float. pandas has a NaN for None there."""
    keys: set[Any] = set()
    for name, field in fields_of(kind).items():
        allows_none = type(None) in get_args(field.annotation)
        options = iterators.options_of(field.annotation)
        if allows_none and not any(option in (float, Any) for option in options):
            keys |= {name, *(path[0] for path in paths_of(field))}
    return keys


def without_gaps(row: Mapping[Any, Any], keys: set[Any]) -> dict[Any, Any]:
    """Copies a row, with None for each NaN under one of the keys."""
    return {**row, **{key: None for key in keys if is_gap(row.get(key))}}


def validated(value: Any, kind: Any) -> tuple[Any, int]:
    """Validates a value's fields. It gives the instance, and how many fields that has dropped.

    Raises:
        Misfit: the value has no fields.
        pydantic.ValidationError: they don't fit.
    """
    validate = validator(kind)
    iterators.drain(value, kind)
    if is_root_model(kind):
        root = value.root if is_root_model(type(value)) else value
        return validate(root), 0
    source = source_of(value, _fields(kind))
    entries = _entries(value)
    data = source.given | dict(entries) if entries is not None else value
    # A dataclass reads no attributes, and a model's attributes have what the model hides.
    if entries is None and (not hasattr(kind, "model_fields") or is_pydantics(type(value))):
        made, data = attributes.validated(value, source.given, kind, validate)
    else:
        made = validate(attributes.prepared(data, kind))
    is_model = hasattr(kind, "model_fields")
    aliasreads.correct(made, data)
    if data is value and imported("numpy") is not None:
        bigints.restore(made, value)
    _drain_iterables(made, source, kind)
    if not (made.model_fields_set if is_model else source.given or traits_of(kind).has_code):
        source.refuse_without(_fields(kind), kind)  # it would be all defaults
    return made, source.undeclared


def _drain_iterables(made: Any, source: Source, kind: Any) -> None:
    """Validates the items of each Iterable now, while a union can still choose another option."""
    for name, item in getattr(made, "__dict__", {}).items():
        given = source.given.get(name)
        if type(item).__name__ != "ValidatorIterator" or not isinstance(given, list | tuple):
            continue
        if name in traits_of(kind).nested - traits_of(kind).validated:
            try:
                vars(made)[name] = list(item)
            except sys.modules["pydantic"].ValidationError:
                vars(made)[name] = given


@functools.lru_cache(maxsize=MAX_CLASSES)
def validator(hint: Any) -> Any:
    """Gives the function that validates a value by a hint."""
    validate = functools.partial(nat.validated, validator_without_numpy(hint))
    return functools.partial(bigints.validated, validate, hint)


@functools.lru_cache(maxsize=MAX_CLASSES)
def validator_without_numpy(hint: Any) -> Any:
    """Is validator for rows that have no value of numpy or pandas."""
    validate = _adapter_of(hint).validate_python
    options = {"from_attributes", "by_name"} & read_signature(validate).parameters.keys()
    return functools.partial(validate, **dict.fromkeys(options, True))


@functools.lru_cache(maxsize=MAX_CLASSES)
def _adapter_of(kind: Any) -> Any:
    return sys.modules["pydantic"].TypeAdapter(kind)


@functools.lru_cache(maxsize=MAX_CLASSES)
def _fields(kind: Any) -> dict[str, bool]:
    """Lists the fields of a model, a dataclass or a TypedDict, and whether each is required."""
    if hasattr(kind, "model_fields"):
        return {name: field.is_required() for name, field in kind.model_fields.items()}
    if not dataclasses.is_dataclass(kind):
        hints = hint_fields.field_hints(kind, {}, lambda _: None, lenient=True)
        return {name: required for name, _, _, required in hint_fields.listed(kind, hints)}
    missing = dataclasses.MISSING
    return {f.name: f.default is f.default_factory is missing for f in dataclasses.fields(kind)}


def is_gap(value: object) -> bool:
    """Reports whether a value is what pandas puts into a row in place of None."""
    return math.isnan(value) if isinstance(value, float) else type(value).__name__ in _GAPS
