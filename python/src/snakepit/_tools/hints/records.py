"""Classes with fields: dataclasses, msgspec's structs, attrs, TypedDict and NamedTuple."""

from __future__ import annotations

import enum
import functools
import inspect
import itertools
import os
from typing import TYPE_CHECKING, Any, Final, get_args, get_origin

import msgspec
import typing_extensions
from typing_extensions import override

from snakepit import errors
from snakepit._tools.hints import initializers
from snakepit._tools.hints.docstrings import descriptions
from snakepit._tools.hints.node import (
    Definitions,
    Misfit,
    Node,
    Schema,
    Tried,
    as_it_is,
    got,
    json_form,
    misfit_in,
    misfit_of,
    msgspec_takes,
    reachable,
)
from snakepit._tools.hints.scalars import KINDS
from snakepit._tools.hints.unknownkeys import unknown_key

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator

    from snakepit._tools.hints.fields import Field


class Record(Node):
    """A class with fields, made of a map."""

    drops_keys = True

    def __init__(self, hint: Any, *, is_closed: bool = False) -> None:
        """Makes a record without fields; the reader adds them, since they may refer to it."""
        self.others: Node | None = None
        """The hint for the values of other keys, if it's a TypedDict with extra_items."""
        self.hint = hint
        self.kind: Any = get_origin(hint) or hint
        self.fields: list[Field] = []
        self.needs_init = False
        """Only __init__ makes the instance that the class's author means."""
        self._is_tuple = issubclass(self.kind, tuple)
        self._is_typed_dict = typing_extensions.is_typeddict(self.kind)
        self.user_code = not self._is_typed_dict
        self.makes_instance = not self._is_typed_dict and not self._is_tuple
        self.name = "array" if self._is_tuple else "object"
        config = getattr(self.kind, "__struct_config__", None)
        self._tag = {config.tag_field: config.tag} if config and config.tag_field else {}
        self._by_place = self._is_tuple or bool(config and config.array_like)
        self._forbids = bool(config and config.forbid_unknown_fields)
        self.is_closed = is_closed and not self._forbids
        self._strict = is_closed or self._forbids

    @override
    def is_exact(self) -> bool:
        return self._taken and not self.needs_init

    @functools.cached_property
    def _calls_init(self) -> bool:
        if self._is_tuple or not self._taken:
            return True
        return self.needs_init and initializers.takes(self.kind, (f.name for f in self.fields))

    @functools.cached_property
    def _taken(self) -> bool:
        has_others = any(getattr(node, "others", None) for node in reachable(self))
        return not self._declared and not has_others and msgspec_takes(self)

    @functools.cached_property
    def _declared(self) -> bool:
        return any(f.declaration is not None for f in self.fields)

    @override
    def parts(self) -> Iterable[Node]:
        return [*(f.node for f in self.fields), *filter(None, [self.others])]

    @override
    def part_at(self, key: object) -> Node | None:
        if isinstance(key, int):
            index = key - len(self._tag)
            return self.fields[index].node if 0 <= index < len(self.fields) else None
        return next((f.node for f in self.fields if key in (f.key, *f.aliases)), self.others)

    @override
    def convert(self, value: Any, tried: Tried) -> Any:
        if self.holds(value):
            return value
        if self._by_place and isinstance(value, list | tuple):
            value = self._named(value)
        if not isinstance(value, dict):
            raise got("object", value)
        if self._declared:
            value = self._by_keys(value)
        self._check_names(value)
        made = {}
        for f in self.fields:
            if f.key in value:
                try:
                    made[f.key] = f.node.convert(value[f.key], tried)
                except Misfit as e:
                    raise e.in_field(f.key).then(self._misfits_after, f, value) from None
            elif f.declaration is not None and not f.declaration.required:
                default = f.declaration.make(made)
                checks = f.declaration.checks_default
                made[f.key] = f.node.convert(default, tried) if checks else default
        if self.others is not None:
            made |= self._others_of(value, self.others, tried)
        return self._make(made)

    def _others_of(self, value: dict[Any, Any], hint: Node, tried: Tried) -> dict[Any, Any]:
        made = {}
        for key in (key for key in value if key not in self._known):
            try:
                made[key] = hint.convert(value[key], tried)
            except Misfit as e:
                raise e.in_field(str(key)) from None
        return made

    def _by_keys(self, value: dict[Any, Any]) -> dict[Any, Any]:
        """Puts the keys of fields in the place of their aliases."""
        keys = {alias: f.key for f in self.fields for alias in f.aliases}
        found = {keys.get(name, name): item for name, item in value.items()}
        if len(found) < len(value):
            raise Misfit("Object contains a field under two of its names")
        return found

    def _named(self, items: list[Any] | tuple[Any, ...]) -> dict[str, Any]:
        keys = [*self._tag, *(f.key for f in self.fields)]
        if len(items) > len(keys) and (self._is_tuple or self._strict):
            msg = f"Expected `array` of at most length {len(keys)}, got {len(items)}"
            raise Misfit(msg)
        return dict(zip(keys, items, strict=False))

    def _check_names(self, value: dict[str, Any]) -> None:
        for key, tag in self._tag.items():
            if key in value and value[key] != tag:
                msg = f"Invalid value {str(value[key])[:64]!r}"
                raise Misfit(msg).in_field(key)
        for f in self.fields:
            if f.required and f.key not in value:
                raise self._first_wrong_name(value)
        if self._strict and not value.keys() <= self._known:
            raise self._first_wrong_name(value)

    @functools.cached_property
    def _known(self) -> set[str]:
        return {f.key for f in self.fields} | self._tag.keys()

    def _first_wrong_name(self, value: dict[str, Any]) -> Misfit:
        first = next(self._wrong_names(value))
        first.then(lambda: itertools.islice(self._wrong_names(value), 1, None))
        return first.then(_misfits_of, self.fields, value)

    def _misfits_after(self, field: Field, value: dict[str, Any]) -> Iterator[Misfit]:
        index = [f.key for f in self.fields].index(field.key)
        return _misfits_of(self.fields[index + 1 :], value)

    def _wrong_names(self, value: dict[str, Any]) -> Iterator[Misfit]:
        for f in self.fields:
            if f.required and f.key not in value:
                msg = f"Object missing required field `{f.key}`"
                yield Misfit(msg).in_field(f.key)
        for key in value if self._strict else ():
            if key in initializers.without_init(self.kind):
                msg = (
                    f"Object contains the field `{key}`, which callers can't set: it has init=False"
                )
                yield Misfit(msg).in_field(key)
            elif key not in self._known:
                yield unknown_key(key)

    def _make(self, made: dict[str, Any]) -> Any:
        if self._is_typed_dict:
            return made
        try:
            return self._by_init(made) if self._calls_init else self._by_msgspec(made)
        except msgspec.ValidationError as e:
            raise misfit_of(e) from None
        except (ValueError, TypeError) as e:
            raise Misfit(str(e)[:500]) from None

    def _by_init(self, made: dict[str, Any]) -> Any:
        names = initializers.parameter_names(self.kind)
        given = {names.get(f.name, f.name): made[f.key] for f in self.fields if f.key in made}
        if self._taken and initializers.has_decoder(self.kind):
            return self._by_msgspec(initializers.without_parsers(self.kind, made) or made)
        try:
            return self.kind(**given)
        except (TypeError, AttributeError):
            converted = initializers.without_parsers(self.kind, made) if self._taken else None
            if converted is None:
                raise
        return self._by_msgspec(converted)

    def _by_msgspec(self, made: dict[str, Any]) -> Any:
        """Sets the fields without __init__, and calls __post_init__ and the validators of attrs."""
        return msgspec.convert(self._sent(made), self.hint, dec_hook=as_it_is)

    def _sent(self, made: dict[str, Any]) -> Any:
        if not self._by_place:
            return self._tag | made
        given = [made[f.key] for f in self.fields if f.key in made]
        return [*self._tag.values(), *given]

    @override
    def holds(self, value: object) -> bool:
        return not self._is_typed_dict and isinstance(value, self.kind)

    @override
    def impossible(self, seen: set[int]) -> Node | None:
        """Finds the required field for which no caller can send a value."""
        if id(self) in seen:
            return None
        seen.add(id(self))
        needed = (f.node for f in self.fields if f.required)
        for node in needed:
            bad = node.impossible(seen)
            if bad is not None:
                return bad
        return None

    @override
    def schema(self, defs: Definitions) -> Schema:
        arguments = ", ".join(getattr(a, "__name__", str(a)) for a in get_args(self.hint))
        title = self.kind.__name__ + (f"[{arguments}]" if arguments else "")
        module = self.kind.__module__
        schema = defs.refer(self, title, module, lambda: self._definition(title, defs))
        if not self._by_place or defs.output:
            return schema
        count = len([f for f in self.fields if f.required])
        items: Schema = {"prefixItems": [f.node.schema(defs) for f in self.fields]}
        bounds = {"minItems": count, "maxItems": len(self.fields)}
        return {"anyOf": [schema, {"type": "array"} | items | bounds]}

    def _definition(self, title: str, defs: Definitions) -> Schema:
        doc = own_docstring(self.kind)
        schema: Schema = {"title": title} | ({"description": doc} if doc else {})
        schema |= {"type": "object", "properties": {}}
        said = descriptions(doc)
        for key, tag in self._tag.items():
            schema["properties"][key] = {"enum": [tag]}
        keys = {
            f.key: f.aliases[0] if f.aliases and not defs.output else f.key for f in self.fields
        }
        for f in self.fields:
            about = said.get(f.name, "")
            schema["properties"][keys[f.key]] = describe(f.node, defs, f.default, about)
        schema["required"] = [*self._tag, *(keys[f.key] for f in self.fields if f.required)]
        if self._strict:
            schema["additionalProperties"] = False
        elif self.others is not None:
            schema["additionalProperties"] = self.others.schema(defs) or True
        return schema


def _misfits_of(fields: list[Field], value: dict[str, Any]) -> Iterator[Misfit]:
    for f in fields:
        if f.key in value:
            yield from (misfit.in_field(f.key) for misfit in misfit_in(f.node, value[f.key]))


def describe(node: Node, defs: Definitions, default: Any, description: str) -> Schema:
    """Gives the schema of a field or a parameter.

    Args:
        node: its hint.
        defs: the schema's definitions.
        default: the default; MISSING for none. A schema shows it where it's short.
        description: what a docstring says of it, unless the hint has a description of its own.
    """
    schema = node.schema(defs)
    if description and not node.described:
        kind = schema.get("description")
        schema["description"] = f"{description} ({kind})" if kind else description
    if not isinstance(default, _SHOWN):
        return schema
    try:
        form = json_form(default)
        small = len(msgspec.json.encode(form)) <= _MAX_DEFAULT
    except (errors.InvalidResultError, ValueError, TypeError):
        return schema
    return schema | {"default": form} if small else schema


_MAX_DEFAULT: Final = 1024
_SHOWN: Final = (
    *KINDS,
    list,
    dict,
    tuple,
    set,
    frozenset,
    enum.Enum,
    os.PathLike,
)
"""Types of defaults that schemas show. Objects of other classes may hold what's private."""


def own_docstring(kind: Any) -> str:
    """Gives a class's docstring, unless its base or dataclass wrote it."""
    doc = vars(kind).get("__doc__")
    if not isinstance(doc, str):  # Python 3.15 gives a dataclass a descriptor that writes one
        return ""
    written = doc.startswith((f"{kind.__name__}(", "Alias for field number"))
    return "" if written else inspect.cleandoc(doc)[:_MAX_DEFAULT]
