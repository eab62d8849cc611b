"""Models in which one field's name is another field's alias.

Callers may use a field's name beside its alias, so such a key would fill both fields. The other
keys of the value show which of the two the caller means. If they don't, the value is refused.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

from snakepit._tools.hints.containers import Map
from snakepit._tools.hints.coreschema import Core, inside
from snakepit._tools.hints.node import Misfit

if TYPE_CHECKING:
    from collections.abc import Iterator

    from snakepit._tools.hints.node import Node


class Clashes:
    """The keys of all classes in one core schema."""

    def __init__(self, schema: Core) -> None:
        self._clashing: set[object] = set()
        self._fields: list[tuple[object, set[object]]] = []
        """The name and the aliases of each field whose name is another field's alias."""
        self._names: set[object] = set()
        self._only_names: set[object] = set()
        self._only_aliases: set[object] = set()
        self._names_beside_clash: set[object] = set()
        for keys in _classes_in(schema):
            read = set().union(*keys.values())
            clashing = {name for name in keys if name in read and name not in keys[name]}
            self._fields += ((name, keys[name]) for name in clashing)
            self._clashing |= clashing
            self._names |= keys.keys()
            self._only_names |= keys.keys() - read
            self._only_aliases |= read - keys.keys()
            if clashing:
                self._names_beside_clash |= keys.keys() - read
        self._has_class_without_aliases = any(
            part.get("config", {}).get("validate_by_alias") is False for part in inside(schema)
        )
        self.exist = bool(self._clashing)

    def options_for(self, node: Node, value: Any) -> dict[str, bool | None]:
        """Gives the options of validate_python with which no key fills two fields."""
        maps = list(_keys_of_maps_in(node, value))
        given = set().union(*(keys for _, keys in maps))
        if given.isdisjoint(self._clashing):
            return {}
        if given.isdisjoint(self._only_names):
            return {"by_name": None if self._has_class_without_aliases else False}
        if given <= self._names - self._only_aliases and given & self._names_beside_clash:
            return {"by_alias": False}
        for kind, keys in maps:
            self._refuse_double_use(kind, keys)
        return {}

    def _refuse_double_use(self, kind: Node, keys: set[object]) -> None:
        """A field without its alias is filled by its name, which another field reads too."""
        for name, aliases in self._fields:
            is_own_field = any(type(key) is str and kind.reads_key(key) for key in aliases)
            if is_own_field and name in keys and keys.isdisjoint(aliases):
                what = (
                    f"has the key {name!r}, which is one field's name and another's alias, "
                    "and the other keys don't show which; use only aliases"
                )
                raise Misfit(what)


def _classes_in(schema: Core) -> Iterator[dict[object, set[object]]]:
    """Gives the keys that pydantic reads for each field of each class, by the field's name."""
    for part in inside(schema):
        if part["type"] not in ("model-fields", "dataclass-args", "typed-dict"):
            continue
        fields = part["fields"]
        named = fields if isinstance(fields, dict) else {f["name"]: f for f in fields}
        yield {name: _keys_of(f.get("validation_alias", name)) for name, f in named.items()}


def _keys_of(alias: str | list[Any]) -> set[object]:
    """Reads an alias: a key, a path of keys, or a list of paths. Longer paths are left out."""
    if isinstance(alias, str):
        return {alias}
    paths = alias if isinstance(alias[0], list) else [alias]
    return {path[0] for path in paths if len(path) == 1}


def _keys_of_maps_in(root: Node, whole: Any) -> Iterator[tuple[Node, set[object]]]:
    """Gives the node and the keys of each map that stands for a class, not for a caller's data."""
    left, seen = [(root, whole)], set()
    while left:
        node, value = left.pop()
        if not isinstance(value, dict | list | tuple) or (id(node), id(value)) in seen:
            continue
        seen.add((id(node), id(value)))
        left += ((option, value) for option in node.alternatives())
        for key, item in value.items() if isinstance(value, dict) else enumerate(value):
            part = node.part_at(key)
            if part is not None:
                left.append((part, item))
        if isinstance(value, dict) and not isinstance(node, Map):
            yield node, {key for key in value if type(key) is str and node.reads_key(key)}
