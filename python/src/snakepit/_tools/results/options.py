"""The value of a union in a model, if pydantic's serializer finds no option that it fits exactly.

pydantic would send all that such a value holds. So it gets the value in a Box, which only the
options open. Its fallback for an unknown class gets the Box, and validation then finds the option.
"""

from __future__ import annotations

import contextlib
import functools
import operator
import sys
from collections.abc import Iterable, Iterator, Mapping
from typing import TYPE_CHECKING, Any, Final

from snakepit._tools.hints import Misfit
from snakepit._tools.hints.coreschema import inside, with_children
from snakepit._tools.results import dropped, held, sources
from snakepit._tools.results.schemakinds import CLASSES, unexpected

if TYPE_CHECKING:
    from collections.abc import Callable

    from snakepit._tools.hints.coreschema import Core


class Option:
    """One option of a union. Few unions ever need its validator and its serializer."""

    def __init__(self, schema: Core, serializer_of: Callable[[Core], Callable[[Any], Any]]) -> None:
        self._schema = schema
        self._serializer_of = serializer_of
        self.subclasses: tuple[type, ...] = ()
        """Other options' classes that derive from this one's."""
        self.hiding_maps: list[Option] = []
        """For a plain map, the other options whose TypedDicts hide keys."""

    def opener(self) -> Callable[[Box], Any]:
        """Gives the function from which pydantic's serializer gets the option's value."""
        may_leave = self.subclasses or self.hiding_maps
        return self._open if may_leave else operator.attrgetter("value")

    def _open(self, box: Box) -> Any:
        if self.leaves(box.value):
            raise unexpected()
        return box.value

    def leaves(self, value: Any) -> bool:
        """Reports whether a narrower option is for a value that this one would take too."""
        if isinstance(value, self.subclasses):
            return True
        return any(option.declares_all_of(value) for option in self.hiding_maps)

    def dump(self, value: Any) -> Any:
        """Serializes a value by this option alone."""
        return self._serializer(value)

    def takes(self, value: Any) -> bool:
        """Reports whether the option validates a value, or its validators may have made it."""
        return self._validator.isinstance_python(value)  # type: ignore[no-any-return]

    def may_be_meant(self, value: Any) -> bool:
        """Reports whether a value has the keys and tags of the option's TypedDicts."""
        return self._validator_of_keys.isinstance_python(value)  # type: ignore[no-any-return]

    def declares_all_of(self, value: Any) -> bool:
        """Reports whether the option takes a value as it is, and knows each of its keys."""
        try:
            known = self._validator.validate_python(value, strict=True)
        except ValueError:
            return False
        return _paths_in(value) <= _paths_in(known)

    def hides_keys(self) -> bool:
        """Reports whether a TypedDict of the option excludes a key, or may mask one."""
        fields = (part for part in inside(self._schema) if part["type"] == "typed-dict-field")
        return any(part.get(key) for field in fields for part in inside(field) for key in _HIDING)

    def keys(self) -> set[Any]:
        """Gives the keys of the option's TypedDicts."""
        maps = (part for part in inside(self._schema) if part["type"] == "typed-dict")
        return {key for part in maps for key in part["fields"]}

    @functools.cached_property
    def _validator(self) -> Any:
        return sys.modules["pydantic_core"].SchemaValidator(_without_code(self._schema))

    @functools.cached_property
    def _validator_of_keys(self) -> Any:
        schema = _keys_and_tags(_without_code(self._schema))
        return sys.modules["pydantic_core"].SchemaValidator(schema)

    @functools.cached_property
    def _serializer(self) -> Callable[[Any], Any]:
        return self._serializer_of(self._schema)


class Box:
    """A value on its way through a union. It's no dataclass, since pydantic would know that."""

    __slots__ = ("_discriminator", "_has_secret", "_options", "value")

    def __init__(
        self,
        options: dict[Any, Option],
        discriminator: Any,
        has_secret: bool,
        value: Any,
    ) -> None:
        """Makes it.

        Args:
            options: the union's options, by their tags or their places.
            discriminator: as in pydantic's schema, a function, a key or paths of keys; or None.
            has_secret: whether a plain text or number may be an option's secret.
            value: the field's value.
        """
        self._options = options
        self._discriminator = discriminator
        self._has_secret = has_secret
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

        If none does, the only one that may be meant serializes it, as if there were no union.

        Raises:
            Misfit: none is left, or the value may be meant for an option that keeps other keys.
        """
        if sources.has_no_fields(self.value) and not self._has_secret:
            return self.value
        value = held.items_of(self.value) if isinstance(self.value, Iterator) else self.value
        options = [option for option in self._candidates() if not option.leaves(value)]
        valid = [option for option in options if option.takes(value)]
        in_doubt = [o for o in options if o not in valid and o.may_be_meant(value)]
        dumps = _dumps_by(in_doubt if not valid and len(in_doubt) == 1 else valid, value)
        if not dumps:
            msg = f"a field holds a `{type(self.value).__name__}` that fits no option of its union"
            raise Misfit(msg)
        best = max(dumps, key=_size)
        if valid and in_doubt:
            _refuse_loss(in_doubt, value, best)
        return best

    def _candidates(self) -> list[Option]:
        with contextlib.suppress(Exception):  # the author's discriminator raises anything
            return [self._options[self.tag()]]
        return list(self._options.values())


def _refuse_loss(in_doubt: list[Option], value: Any, dump: Any) -> None:
    declared = set().union(*(option.keys() for option in in_doubt))
    lost = {path[-1] for path in _paths_in(value) - _paths_in(dump)} & declared
    if lost:
        msg = (
            f"a union's option is unclear, since the map with the key {min(lost)!r} doesn't have "
            "the declared types; declare the types that its validators give, or use a model"
        )
        raise Misfit(msg)


def _without_code(schema: Core) -> Core:
    """Copies a schema for a value that may be validated already, so that no validator runs again.

    A class takes its instances and any dict, which its serializer then validates. A validator
    may have turned a value into any other without fields, unless it's a tag.
    """
    kind = schema["type"]
    ref = {"ref": schema["ref"]} if "ref" in schema else {}
    if kind in CLASSES:
        choices = [{"type": "is-instance", "cls": schema["cls"]}, {"type": "dict"}]
        return {"type": "union", "choices": choices} | ref
    if kind in ("json", "function-before"):
        return _without_code(schema.get("schema", _ANY)) | ref
    if kind.startswith("function-"):
        # Only a PlainValidator's serializer still knows the declared type.
        declared = schema.get("schema") or schema.get("serialization", {}).get("schema")
        before = _without_code(declared) if declared else _WITHOUT_FIELDS
        made = [] if before["type"] == "literal" else [_WITHOUT_FIELDS]
        return {"type": "union", "choices": [before, *made]} | ref
    kept = {k: v for k, v in schema.items() if k not in ("validation_alias", "serialization")}
    if kind == "generator":  # pydantic would check no item yet
        kept["type"] = "list"
    return with_children(kept, _without_code)


def _keys_and_tags(schema: Core) -> Core:
    """Copies a schema, and lets each key of a TypedDict hold anything, unless it's a Literal."""
    if schema["type"] != "typed-dict-field":
        return with_children(schema, _keys_and_tags)
    own = schema["schema"]
    has_default = own["type"] == "default"
    if (own["schema"] if has_default else own)["type"] == "literal":
        return schema
    return schema | {"schema": own | {"schema": _ANY} if has_default else _ANY}


def _refuse_fields(value: Any) -> Any:
    if isinstance(value, list | tuple | set | frozenset):
        for item in value:
            _refuse_fields(item)
    elif not sources.has_no_fields(value) and not _is_sent_as_scalar(value):
        msg = "it has fields"
        raise ValueError(msg)
    return value


def _is_sent_as_scalar(value: Any) -> bool:
    """Reports a value such as an IP address or a secret."""
    if isinstance(value, Iterable):
        return False
    sent = sys.modules["pydantic_core"].to_jsonable_python(value, fallback=lambda _: {})
    return sources.has_no_fields(sent)


_ANY: Final[Core] = {"type": "any"}
_WITHOUT_FIELDS: Final[Core] = {
    "type": "function-plain",
    "function": {"type": "no-info", "function": _refuse_fields},
}
_HIDING: Final = ("serialization_exclude", "serialization_exclude_if", "serialization")


def _paths_in(value: Any, above: tuple[Any, ...] = ()) -> set[tuple[Any, ...]]:
    """Gives the path to each key of the maps in a value. A list's items share theirs."""
    if isinstance(value, Mapping):
        below = (_paths_in(part, (*above, key)) for key, part in value.items())
        return {(*above, key) for key in value}.union(*below)
    items = value if isinstance(value, list | tuple) else ()
    return set().union(*(_paths_in(item, above) for item in items))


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
