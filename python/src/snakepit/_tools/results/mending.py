"""Serializes an instance of which a field holds another type than its hint's.

Nothing validates the fields of a dataclass, nor a model's default or what is assigned to it.
pydantic would send such a value whole. Here it's converted by the field's types, without the
author's validators, which may have made it.
"""

from __future__ import annotations

import contextlib
import functools
from collections.abc import Mapping
from typing import TYPE_CHECKING, Any, Final

from typing_extensions import override

from snakepit._tools.hints import Misfit, engine
from snakepit._tools.hints.coreschema import Core, inside, is_pydantics, with_children
from snakepit._tools.hints.misfits import misfits_of
from snakepit._tools.hints.scalars import Anything
from snakepit._tools.results import standins
from snakepit._tools.results.forjson import is_authors
from snakepit._tools.results.serializer import Rewriter, mask_of
from snakepit._tools.results.validator import validation_of
from snakepit._values.libraries import is_secret

if TYPE_CHECKING:
    from collections.abc import Callable

_VALIDATORS: Final = ("function-before", "function-after", "function-wrap", "function-plain")


class MendingRewriter(Rewriter):
    """Puts a function around the serializer of each field."""

    _is_in_model = True

    @override
    def _inside_class(self, schema: Core) -> Core:
        before, self._is_in_model = self._is_in_model, is_pydantics(schema["cls"])
        made = super()._inside_class(schema)
        self._is_in_model = before
        return made

    @override
    def field(self, name: str, schema: Core) -> Core:
        whole = self._whole | {"schema": _without_validators(schema)}
        validation = functools.cache(lambda: validation_of(whole))
        # As in FastAPI, a model may have any scalar in a field, but for a secret or a tag.
        is_tag = any(part["type"] == "literal" for part in inside(schema))
        takes_scalars = self._is_in_model and not is_tag and not self._has_secret(schema, set())
        mend = functools.partial(_mended, name, validation, takes_scalars)
        # Up to pydantic 2.12.0, a handler that has met a mismatch fails again. This gets a new one.
        anew = _around(lambda value, serialize: serialize(value), self.part(schema))
        return _around(mend, anew)

    @override
    def through(self, function: Callable[[Any], Any], then: Core) -> Core:
        """Keeps what an author's model_dump includes or excludes, which a plain function loses."""
        return _around(lambda value, serialize: serialize(function(value)), then)

    def _has_secret(self, schema: Core, seen: set[str]) -> bool:
        parts = list(inside(schema))
        refs = {part["schema_ref"] for part in parts if "schema_ref" in part} - seen
        seen |= refs
        names = (getattr(part.get("function"), "__name__", "") for part in parts)
        below = (self._has_secret(self._definitions[ref], seen) for ref in refs)
        return any(name.startswith("_serialize_secret") for name in names) or any(below)


def _around(function: Callable[[Any, Any], Any], schema: Core) -> Core:
    def keeping_the_cause(value: Any, serialize: Any) -> Any:
        """A failure would lose its cause if it passed two such functions."""
        try:
            return function(value, serialize)
        except engine.library().PydanticSerializationError as e:
            raise (e.__cause__ or e) from None

    own = {"type": "function-wrap", "function": keeping_the_cause, "schema": schema}
    return engine.ANY | {"serialization": own}


def _without_validators(schema: Core) -> Core:
    if schema["type"] in ("model", "dataclass"):  # a dict in such a place is input
        return schema
    bare = {key: part for key, part in schema.items() if key != "serialization"}
    if schema["type"] in _VALIDATORS and is_authors(schema["function"]):
        return _without_validators(schema.get("schema", engine.ANY))
    return with_children(bare, _without_validators)


def _mended(
    name: str,
    validation: Callable[[], Callable[[Any], Any]],
    takes_scalars: bool,
    value: Any,
    serialize: Callable[[Any], Any],
) -> Any:
    core = engine.library()
    failures = core.PydanticSerializationError, core.PydanticSerializationUnexpectedValue
    try:
        return serialize(value)
    except failures as e:
        if not is_mismatch(e):
            raise
    if value is None:  # a union would take it for a sign of another option
        return None
    if is_secret(value):
        return mask_of(value)
    try:
        converted = validation()(value)
        if converted is not value:
            with contextlib.suppress(*failures):
                return serialize(converted)
        misfit = Misfit(f"a field holds a `{type(value).__name__}`, which its hint doesn't allow")
    except core.ValidationError as e:
        misfit = next(misfits_of(e, Anything(), value))
    if takes_scalars and _has_only_scalars(value):
        return value
    misfit.culprit = name, value
    raise misfit


def is_mismatch(failure: Exception) -> bool:
    """Reports whether the serializer has met another type, and no function has raised."""
    if isinstance(failure, engine.library().PydanticSerializationUnexpectedValue):  # in a union
        return True
    return failure.__cause__ is None and str(failure).startswith("Pydantic serializer warnings")


def _has_only_scalars(value: Any) -> bool:
    items = value if type(value) in (list, tuple, set, frozenset) else [value]
    return all(map(standins.has_no_fields, items))


def located(misfit: Misfit, root: Any) -> Misfit:
    """Searches a result for the field of a misfit, since the serializer doesn't say where."""
    name, culprit = misfit.culprit or ("", None)
    left: list[tuple[Any, tuple[Any, ...]]] = [(root, ())] if name else []
    seen = set()
    for value, path in left:
        if id(value) in seen or standins.has_no_fields(value):
            continue
        seen.add(id(value))
        parts = _parts_of(value)
        if not isinstance(value, Mapping) and parts.get(name, misfit) is culprit:
            return misfit.inside([(None, None, key) for key in (*path, name)])
        left += ((part, (*path, key)) for key, part in parts.items())
    return misfit.in_field(name) if name else misfit


def _parts_of(value: Any) -> Mapping[Any, Any]:
    if isinstance(value, Mapping):
        return value
    if isinstance(value, list | tuple):
        return dict(enumerate(value))
    names: Any = getattr(value, "__dataclass_fields__", None) or getattr(value, "__dict__", ())
    return {name: getattr(value, name, None) for name in names}
