"""The value of a union in a model, if pydantic's serializer finds no option that it fits exactly.

pydantic would send all that such a value holds. So it gets the value in a Box, which only the
options open. Its fallback for an unknown class gets the Box, and validation then finds the option.
"""

from __future__ import annotations

import contextlib
import functools
import sys
from collections.abc import Iterator, Mapping
from typing import TYPE_CHECKING, Any, Final

from snakepit._tools.hints import Misfit
from snakepit._tools.hints.coreschema import inside, with_children
from snakepit._tools.results import dropped, held, sources
from snakepit._tools.results.schemakinds import CLASSES

if TYPE_CHECKING:
    from collections.abc import Callable

    from snakepit._tools.hints.coreschema import Core


class Option:
    """One option of a union. Few unions ever need its validator and its serializer."""

    def __init__(self, schema: Core, serializer_of: Callable[[Core], Callable[[Any], Any]]) -> None:
        self._schema = schema
        self._serializer_of = serializer_of

    def dump(self, value: Any) -> Any:
        """Serializes a value by this option alone. It raises if the option refuses the value."""
        self._validator.validate_python(value)
        return self._serializer(value)

    def keys_in_doubt(self, value: Any) -> set[Any]:
        """Gives the option's keys if a value fits it only by what its validators may have made."""
        if self._validator.isinstance_python(value):
            return set()
        if not self._lenient_validator.isinstance_python(value):
            return set()
        maps = (part for part in inside(self._schema) if part["type"] == "typed-dict")
        return {key for part in maps for key in part["fields"]}

    @functools.cached_property
    def _validator(self) -> Any:
        schema = _without_code(self._schema, _WITHOUT_FIELDS)
        return sys.modules["pydantic_core"].SchemaValidator(schema)

    @functools.cached_property
    def _lenient_validator(self) -> Any:
        return sys.modules["pydantic_core"].SchemaValidator(_without_code(self._schema, _ANY))

    @functools.cached_property
    def _serializer(self) -> Callable[[Any], Any]:
        return self._serializer_of(self._schema)


class Box:
    """A value on its way through a union. It's no dataclass, since pydantic would know that."""

    __slots__ = ("_discriminator", "_options", "value")

    def __init__(self, options: dict[Any, Option], discriminator: Any, value: Any) -> None:
        """Makes it.

        Args:
            options: the union's options, by their tags or their places.
            discriminator: as in pydantic's schema, a function, a key or paths of keys; or None.
            value: the field's value.
        """
        self._options = options
        self._discriminator = discriminator
        self.value = value

    def tag(self) -> Any:
        """Gives what the union's discriminator finds in the value, or None."""
        discriminator = self._discriminator
        if discriminator is None or callable(discriminator):
            return discriminator and discriminator(self.value)
        paths = [discriminator] if isinstance(discriminator, str) else discriminator
        found = (_part_of(self.value, p if isinstance(p, str) else p[0]) for p in paths)
        return next((tag for tag in found if tag is not None), None)

    def by_valid_option(self) -> Any:
        """Serializes by the option that keeps the most, among those that validate the value.

        Raises:
            Misfit: none does, or the value may be meant for an option that keeps other keys.
        """
        if sources.has_no_fields(self.value):
            return self.value
        value = held.items_of(self.value) if isinstance(self.value, Iterator) else self.value
        options = self._candidates()
        dumps = _dumps_by(options, value)
        if not dumps:
            msg = f"a field holds a `{type(self.value).__name__}` that fits no option of its union"
            raise Misfit(msg)
        best = max(dumps, key=_size)
        in_doubt = set().union(*(option.keys_in_doubt(value) for option in options))
        if in_doubt and (in_doubt - _keys_in(best)) & _keys_in(value):
            msg = "a validator has made a map or an object, so its union's option is unclear"
            raise Misfit(msg)
        return best

    def _candidates(self) -> list[Option]:
        with contextlib.suppress(Exception):  # the author's discriminator raises anything
            return [self._options[self.tag()]]
        return list(self._options.values())


def _without_code(schema: Core, made: Core) -> Core:
    """Copies a schema for a value that may be validated already, so that no validator runs again.

    A class takes its instances and any dict, which its serializer then validates. A validator
    may have given a value another type, and the schema made says which are taken.
    """
    kind = schema["type"]
    ref = {"ref": schema["ref"]} if "ref" in schema else {}
    if kind in CLASSES:
        choices = [{"type": "is-instance", "cls": schema["cls"]}, {"type": "dict"}]
        return {"type": "union", "choices": choices} | ref
    if kind.startswith("function-") or kind == "json":
        before = _without_code(schema.get("schema", _ANY), made)
        may_convert = kind in ("function-after", "function-wrap")
        return ({"type": "union", "choices": [before, made]} if may_convert else before) | ref
    kept = {k: v for k, v in schema.items() if k not in ("validation_alias", "serialization")}
    if kind == "generator":  # pydantic would check no item yet
        kept["type"] = "list"
    return with_children(kept, functools.partial(_without_code, made=made))


def _refuse_fields(value: Any) -> Any:
    if isinstance(value, list | tuple | set | frozenset):
        for item in value:
            _refuse_fields(item)
    elif not sources.has_no_fields(value):
        msg = "it has fields"
        raise ValueError(msg)
    return value


_ANY: Final[Core] = {"type": "any"}
_WITHOUT_FIELDS: Final[Core] = {
    "type": "function-plain",
    "function": {"type": "no-info", "function": _refuse_fields},
}


def _keys_in(value: Any) -> set[Any]:
    """Gives the keys of all maps in a value."""
    if isinstance(value, Mapping):
        return set(value).union(*map(_keys_in, value.values()))
    return set().union(*map(_keys_in, value)) if isinstance(value, list | tuple) else set()


def _dumps_by(options: list[Option], value: Any) -> list[Any]:
    """Serializes by each option that takes a value."""
    dumps = []
    noting = dropped.current.set(None)  # only one of the dumps is sent
    try:
        for option in options:
            with contextlib.suppress(Exception):  # pydantic wraps what an option raises
                dumps.append(option.dump(value))
    finally:
        dropped.current.reset(noting)
    # A dict with none of a TypedDict's keys comes out empty.
    return [dump for dump in dumps if dump != {} or value == {}]


def _part_of(value: Any, key: str) -> Any:
    return value.get(key) if isinstance(value, Mapping) else getattr(value, key, None)


def _size(dump: Any) -> int:
    items = dump.values() if type(dump) is dict else dump if type(dump) is list else ()
    return 1 + sum(map(_size, items))
