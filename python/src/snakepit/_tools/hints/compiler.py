"""What the compilers of arguments and of results share: both make one core schema of a hint."""

from __future__ import annotations

import functools
from abc import ABC, abstractmethod
from typing import TYPE_CHECKING, Any, Final

from snakepit._tools.hints import engine
from snakepit._tools.hints.coreschema import Core, fields_by_name, with_children
from snakepit._tools.hints.misfits import option_label
from snakepit._tools.hints.node import Misfit
from snakepit._tools.hints.scalars import Scalar

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable

    from snakepit._tools.hints.constraints import Constrained
    from snakepit._tools.hints.models import Validated
    from snakepit._tools.hints.node import Node
    from snakepit._tools.hints.unions import OneOf

_BOUNDS: Final = frozenset({"gt", "ge", "lt", "le"})
_NATIVE_RULES: Final[dict[Any, frozenset[str]]] = {
    int: _BOUNDS,
    float: _BOUNDS,
    str: frozenset({"min_length", "max_length"}),
}
"""The constraints that the core tests just as a Rule does."""


class Compiler(ABC):
    """Compiles one hint."""

    def __init__(self) -> None:
        self._definitions: dict[str, Core] = {}

    def whole(self, node: Node) -> Core:
        """Gives a hint's schema together with its definitions."""
        schema = self.of(node)
        listed = [part | {"ref": ref} for ref, part in self._definitions.items()]
        return {"type": "definitions", "schema": schema, "definitions": listed}

    @abstractmethod
    def of(self, node: Node) -> Core:
        """Gives the schema of a part of the hint."""

    def _shared(self, node: Node, write: Callable[[], Core]) -> Core:
        """Refers to the schema of a class or an alias, which is written at its first use."""
        ref = str(id(node))
        if ref not in self._definitions:
            self._definitions[ref] = engine.ANY  # keeps its place while it refers to itself
            self._definitions[ref] = write()
        return {"type": "definition-ref", "schema_ref": ref}

    def _embedded(self, node: Validated, rewrite: Callable[[Core], Core]) -> Core:
        """Gives pydantic's schema of a hint, rewritten, and takes its definitions over."""
        suffix = f"#{len(self._definitions)}-{id(node)}"  # one class may have several schemas

        def renamed(part: Core) -> Core:
            made = with_children(part, renamed)
            if part["type"] == "definitions":
                for original, definition in zip(
                    part["definitions"], made["definitions"], strict=True
                ):
                    self._definitions[original["ref"] + suffix] = rewrite(definition)
                inner: Core = made["schema"]
                return inner
            made.pop("ref", None)
            return (
                made | {"schema_ref": part["schema_ref"] + suffix} if "schema_ref" in part else made
            )

        return rewrite(renamed(node.core_schema()))

    def _constrained(self, node: Constrained) -> Core:
        base = self.of(node.base)
        if not node.rules:
            return base
        test = engine.after(engine.ANY, engine.refusing(node.verify))
        kind = node.base.hint if isinstance(node.base, Scalar) else None
        said = [item for rule in node.rules for item in (rule.meta or {"": None}).items()]
        bounds = dict(said)
        is_native = len(bounds) == len(said) and bounds.keys() <= _NATIVE_RULES.get(kind, set())
        if kind is not None and is_native and all(map(_is_small_int, bounds.values())):
            test = engine.first_of({"type": kind.__name__, "strict": True, **bounds}, test)
        return engine.chain(base, test) | {"serialization": base}

    def _choices(self, node: OneOf, options: list[Node], mode: str) -> Core:
        """Joins some options of a union. Their labels let an error name the nearest one."""
        choices = [(self.of(option), option_label(node, option)) for option in options]
        return {"type": "union", "mode": mode, "choices": choices, "auto_collapse": False}


def _is_small_int(bound: object) -> bool:
    return type(bound) is int and abs(bound) < 1 << 53


def read_by(name: str, keys: Iterable[str]) -> Core:
    """Gives the part of a field's schema that has its keys. Without aliases the core is quicker."""
    paths = [[key] for key in dict.fromkeys(keys)]
    return {} if paths == [[name]] else {"validation_alias": paths}


def with_names(fields: Core, *, skips: Callable[[Core], bool] = lambda _: False) -> Core:
    """Lets each field of a class be read by its name too, unless that's another field's alias.

    Args:
        fields: the part of a class's schema that has its fields.
        skips: is true of a field that is read only by its aliases.
    """
    listed = fields["fields"]
    named = fields_by_name(fields)
    taken = {path[0] for field in named.values() for path in alias_paths(field)}
    made = {
        name: field
        if name in taken or not alias_paths(field) or skips(field)
        else field | {"validation_alias": [*alias_paths(field), [name]]}
        for name, field in named.items()
    }
    fields = fields | {"fields": made if isinstance(listed, dict) else list(made.values())}
    # A value that has a field's name beside such an alias was written by names.
    unclear = [
        (name, path[0])
        for name, field in named.items()
        for path in alias_paths(field)
        if path[0] != name and path[0] in named and name not in taken
    ]
    if not unclear:
        return fields
    aliases = {
        name: next((path[0] for path in alias_paths(field) if not path[1:]), name)
        for name, field in named.items()
    }
    read = functools.partial(_by_aliases, unclear, aliases, taken - named.keys())
    return engine.before(read, fields)


def _by_aliases(
    unclear: list[tuple[str, str]], aliases: dict[str, str], only_aliases: set[str], value: Any
) -> Any:
    """Renames the keys of a value that was written by names, as the SDK writes an instance."""
    for name, alias in unclear if type(value) is dict else ():
        if name in value and alias in value:
            if only_aliases.isdisjoint(value):
                return {aliases.get(key, key): item for key, item in value.items()}
            what = f"has the key {alias!r}, which is one field's name and the alias of {name!r}"
            raise engine.refusal(Misfit(what + "; use only names, or only aliases"))
    return value


def alias_paths(field: Core) -> list[list[Any]]:
    """Reads a field's alias, which is a key, a path of keys, or a list of paths."""
    alias = field.get("validation_alias")
    if alias is None:
        return []
    if isinstance(alias, str):
        return [[alias]]
    return alias if isinstance(alias[0], list) else [alias]
