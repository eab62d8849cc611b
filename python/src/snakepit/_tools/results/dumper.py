"""Serializes values by a type that pydantic knows."""

from __future__ import annotations

import contextlib
import functools
import sys
from types import GenericAlias
from typing import TYPE_CHECKING, Any, Final

from snakepit import errors
from snakepit._tools.hints import Misfit
from snakepit._tools.hints.coreschema import (
    has_own_dump,
    inside,
    is_pydantics,
    is_root_model,
    with_result_names,
)
from snakepit._tools.hints.models import core_schema_of
from snakepit._tools.results import held, inputs, owndump, sources
from snakepit._tools.results.serializer import serializer_of
from snakepit._tools.results.traits import MAX_CLASSES
from snakepit._values import expired
from snakepit._values.convert import simpler
from snakepit._values.libraries import is_secret

if TYPE_CHECKING:
    from collections.abc import Callable

_MASK: Final = "**********"
_has_own_dump: Final = functools.lru_cache(maxsize=MAX_CLASSES)(has_own_dump)


class Dumper:
    """Serializes as pydantic's JSON mode does, but with the forms of proto/VALUES.md."""

    def __init__(self, hint: Any, *, aliases: bool) -> None:
        self._hint = hint
        self._aliases = aliases
        self._has_own_dump = has_own_dump(hint)
        self._is_class = _has_instances(hint)
        self._is_secret = self._is_class and hasattr(hint, "get_secret_value")
        self._is_root = is_root_model(hint)

    def dump(self, value: Any) -> Any:
        """Gives lists, dicts and what else the codecs encode.

        Raises:
            Misfit: the value is another thing than the hint says, or a serializer has failed.
        """
        return _or_misfit(self._dump, value)

    def dump_rows(self, items: list[Any]) -> list[Any] | None:
        """Does for a list of dicts what dump does for each, in two calls of pydantic.

        It gives None for any other list.
        """
        is_model = is_pydantics(self._hint) and not self._has_own_dump and not self._is_root
        if not is_model or set(map(type, items)) != {dict}:
            return None
        made = _or_misfit(functools.partial(inputs.instances_of, kind=self._hint), items)
        dumped: list[Any] = self._dump_as(GenericAlias(list, self._hint), made)
        return dumped

    def _dump(self, value: Any) -> Any:
        if self._has_own_dump and type(value) is dict:
            return self._by_own_dump(inputs.instance_of(value, [self._hint]))
        if self._has_own_dump and value is not None:
            is_own = isinstance(value, self._hint)
            value = value if is_own else sources.as_model(value, [self._hint])
        if self._is_secret and isinstance(value, str | bytes):
            value = self._hint(value)
        is_instance = self._is_class and isinstance(value, self._hint)
        kind: Any = type(value)
        if is_instance and _has_own_dump(kind):
            return self._by_own_dump(value)
        dumped = self._declared(value)
        whole = value.root if is_instance and self._is_root else value
        if isinstance(whole, bytes) and dumped == held.form_of(whole, bytes):
            return whole  # HTTP and MCP deliver it as a file
        return dumped

    def _declared(self, value: Any) -> Any:
        return held.with_held(functools.partial(self._to_json, value))

    def _by_own_dump(self, value: Any) -> Any:
        """Calls the author's model_dump, and drops the fields that only a subclass has."""
        dumped = self._in_declared_form(as_python(value, aliases=self._aliases), value)
        if not isinstance(dumped, dict):
            return dumped
        undeclared = _keys_of(type(value)) - _keys_of(self._hint)
        if self._hint.model_config.get("extra") != "allow":
            undeclared |= set(value.model_extra or ())
        return {key: item for key, item in dumped.items() if key not in undeclared}

    def _in_declared_form(self, dumped: Any, value: Any) -> Any:
        with contextlib.suppress(Exception):  # the override may leave out the field that raises
            return self._merged(dumped, value)
        return self._merged(dumped, owndump.with_sent_fields(value, dumped))

    def _merged(self, dumped: Any, value: Any) -> Any:
        """Tries names and aliases, since the override may have asked for either."""
        plain_dump = type(value).__pydantic_serializer__.to_python
        for aliases in (False, True) if self._has_aliases else (False,):
            to_json = _dumper_of(self._hint, aliases=aliases)._to_json  # noqa: SLF001
            declared = held.with_held(functools.partial(to_json, value))
            plain = plain_dump(value, warnings=False, **{"by_alias": True} if aliases else {})
            dumped = owndump.merged(dumped, plain, declared)
        return dumped

    @functools.cached_property
    def _has_aliases(self) -> bool:
        parts = inside(core_schema_of(self._hint))
        return any("serialization_alias" in part or "alias" in part for part in parts)

    def _dump_as(self, hint: Any, value: Any) -> Any:
        try:
            dumper = _dumper_of(hint, aliases=self._aliases)
        except TypeError:  # Annotated may have a dict, which has no hash
            dumper = Dumper(hint, aliases=self._aliases)
        return dumper.dump(value)

    @functools.cached_property
    def _to_json(self) -> Any:
        schema = with_result_names(core_schema_of(self._hint), aliases=self._aliases)
        dump_model = functools.partial(by_own_class, aliases=self._aliases)
        return serializer_of(schema, dump_model)


def by_own_class(model: Any, *, aliases: bool) -> Any:
    """Serializes a model, or a dataclass of pydantic, for which nothing is declared."""
    if is_secret(model):
        return _MASK
    kind: Any = type(model)
    return _dumper_of(kind, aliases=aliases).dump(model)


@functools.lru_cache(maxsize=MAX_CLASSES)
def _dumper_of(kind: Any, *, aliases: bool) -> Dumper:
    return Dumper(kind, aliases=aliases)


def as_python(model: Any, *, aliases: bool) -> Any:
    """Serializes a model in pydantic's Python mode, which keeps times, bytes and the like."""
    options = {"by_alias": True} if aliases else {}
    if hasattr(type(model), "model_dump"):
        expired.reload_all(model)
        return model.model_dump(**options)
    if not hasattr(type(model), "__pydantic_serializer__"):  # a secret
        return simpler(model)
    return type(model).__pydantic_serializer__.to_python(model, **options)


def _has_instances(hint: Any) -> bool:
    """Reports false for Any, a TypedDict and a plain protocol: isinstance refuses these classes."""
    try:
        isinstance(None, hint)
    except TypeError:
        return False
    return isinstance(hint, type)


def _keys_of(kind: Any) -> set[str]:
    computed = kind.__pydantic_decorators__.computed_fields  # every version has it on the class
    keys = {*kind.model_fields, *computed}
    keys |= {field.serialization_alias or field.alias for field in kind.model_fields.values()}
    return keys | {field.info.alias for field in computed.values()}


def _or_misfit(work: Callable[[Any], Any], value: Any) -> Any:
    try:
        return work(value)
    except (Misfit, errors.Error):
        raise
    except Exception as e:  # the author's validators and serializers raise anything
        raise _misfit_of(e) from e


def _misfit_of(failure: Exception) -> Misfit:
    """Finds the Misfit that pydantic has wrapped, or makes one of the first cause."""
    cause: BaseException = failure
    wrapper = sys.modules["pydantic_core"].PydanticSerializationError
    while isinstance(cause, wrapper) and cause.__cause__ is not None:
        cause = cause.__cause__
    if isinstance(cause, Misfit):
        return cause
    return Misfit(f"its serialization has raised {type(cause).__name__}: {str(cause)[:500]}")
