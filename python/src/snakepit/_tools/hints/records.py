"""Classes with fields: dataclasses, msgspec's structs, attrs, TypedDict and NamedTuple."""

from __future__ import annotations

import enum
import inspect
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
    got,
    json_form,
)
from snakepit._tools.hints.scalars import KINDS

if TYPE_CHECKING:
    from collections.abc import Iterable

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
        self._is_tuple = issubclass(self.kind, tuple)
        self.is_typed_dict = typing_extensions.is_typeddict(self.kind)
        self.user_code = not self.is_typed_dict
        self.name = "array" if self._is_tuple else "object"
        config = getattr(self.kind, "__struct_config__", None)
        self.tag = {config.tag_field: config.tag} if config and config.tag_field else {}
        self._by_place = self._is_tuple or bool(config and config.array_like)
        self._forbids = bool(config and config.forbid_unknown_fields)
        self.is_closed = is_closed and not self._forbids
        self.refuses_keys = is_closed or self._forbids

    @override
    def parts(self) -> Iterable[Node]:
        return [*(f.node for f in self.fields), *filter(None, [self.others])]

    @override
    def part_at(self, key: object) -> Node | None:
        if isinstance(key, int):
            index = key - len(self.tag)
            return self.fields[index].node if 0 <= index < len(self.fields) else None
        return next((f.node for f in self.fields if key in (f.key, *f.aliases)), self.others)

    @override
    def field_keys(self) -> Iterable[object]:
        return [*self.tag, *(key for f in self.fields for key in (f.key, *f.aliases))]

    def parameter_of(self, field: Field) -> str:
        """Gives the name under which the class's __init__ takes a field."""
        return initializers.parameter_names(self.kind).get(field.name, field.name)

    def named(self, value: Any) -> dict[str, Any]:
        """Gives the map for a list, which may stand for a named tuple.

        Raises:
            Misfit: the value is no such list.
        """
        if not self._by_place or not isinstance(value, list | tuple):
            raise got("object", value)
        keys = [*self.tag, *(f.key for f in self.fields)]
        if len(value) > len(keys) and (self._is_tuple or self.refuses_keys):
            msg = f"Expected `array` of at most length {len(keys)}, got {len(value)}"
            raise Misfit(msg)
        return dict(zip(keys, value, strict=False))

    @override
    def holds(self, value: object) -> bool:
        return not self.is_typed_dict and isinstance(value, self.kind)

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
        for key, tag in self.tag.items():
            schema["properties"][key] = {"enum": [tag]}
        keys = {
            f.key: f.aliases[0] if f.aliases and not defs.output else f.key for f in self.fields
        }
        for f in self.fields:
            about = said.get(f.name, "")
            schema["properties"][keys[f.key]] = describe(f.node, defs, f.default, about)
        schema["required"] = [*self.tag, *(keys[f.key] for f in self.fields if f.required)]
        if self.refuses_keys:
            schema["additionalProperties"] = False
        elif self.others is not None:
            schema["additionalProperties"] = self.others.schema(defs) or True
        return schema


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
