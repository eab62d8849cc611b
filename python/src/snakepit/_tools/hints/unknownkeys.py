"""Finds the unknown keys of classes that msgspec or pydantic makes, since both would drop them."""

from __future__ import annotations

import functools
import itertools
import operator
from typing import TYPE_CHECKING, Any, Final

import msgspec

from snakepit._tools.hints.containers import FixedTuple, Map, Sequence
from snakepit._tools.hints.instancefields import options_in
from snakepit._tools.hints.node import NOT_NATIVE, Misfit, reachable

if TYPE_CHECKING:
    from collections.abc import Callable

    from snakepit._tools.hints.node import Node

_ONLY_DICTS: Final = frozenset({dict})
_flat: Final = itertools.chain.from_iterable


def has_closed_class(node: Node) -> bool:
    """Reports whether a hint has a class that refuses unknown keys only by the SDK's rule."""
    return any(part.is_closed for part in reachable(node, through_validators=True))


def closed_classes(root: Node) -> set[Any]:
    """Gives the classes in a hint whose unknown keys KeysInModel refuses."""
    left, seen, found = [root], set(), set()
    while left:
        for node in options_in(left.pop()):
            if id(node) in seen or node.reads_text or node.decides_on_keys:
                continue
            seen.add(id(node))
            found |= {getattr(node, "kind", None)} if node.is_closed else set()
            raw = {id(node.part_at(key)) for key in node.field_keys() if node.reads_raw_at(key)}
            left += (part for part in node.parts() if id(part) not in raw)
    return found


def outline(node: Node, around: tuple[Node, ...] = ()) -> Any:
    """Gives a hint by which msgspec refuses the unknown keys in a value, and looks at nothing else.

    The node must be native. The result is NOT_NATIVE for a hint that refers to itself, or that has
    a key which a Struct can't have.
    """
    if not has_closed_class(node):
        return Any
    if node in around:
        return NOT_NATIVE
    parts = [outline(part, (*around, node)) for part in node.parts()]
    if any(part is NOT_NATIVE for part in parts):
        return NOT_NATIVE
    if isinstance(node, Sequence):
        return list.__class_getitem__(parts[0])
    if isinstance(node, FixedTuple):
        return tuple.__class_getitem__(tuple(parts))
    if isinstance(node, Map):
        return dict.__class_getitem__((Any, parts[1]))
    if node.drops_keys:
        try:
            return _struct_for(node, parts)
        except ValueError:  # a key has a quote, a backslash or a control character
            return NOT_NATIVE
    # In a union, Any would take the values of the other options too.
    pairs = zip(node.parts(), parts, strict=True)
    options = [part.native() if found is Any else found for part, found in pairs]
    return functools.reduce(operator.or_, options)


def known_keys_test(node: Node) -> Callable[[Any], bool]:
    """Makes a test that spares a list of flat records its outline; it's false if it can't tell.

    It holds for a value that msgspec then converts: rows with just as many keys as they require
    have no other.
    """
    record: Any = node.item if type(node) is Sequence else node
    fields = getattr(record, "fields", None) if record is not node and record.drops_keys else None
    if not fields or any(has_closed_class(field.node) for field in fields):
        return lambda _: False
    keys, required = frozenset(f.key for f in fields), sum(f.required for f in fields)

    def test(rows: Any) -> bool:
        if type(rows) is not list or not _ONLY_DICTS.issuperset(map(type, rows)):
            return False
        return sum(map(len, rows)) == required * len(rows) or keys.issuperset(_flat(rows))

    return test


def _struct_for(record: Any, parts: list[Any]) -> Any:
    config = getattr(record.kind, "__struct_config__", None)
    keys = {f"field{i}": field.key for i, field in enumerate(record.fields)}
    return msgspec.defstruct(
        "Outline",
        [(name, part, None) for name, part in zip(keys, parts, strict=True)],
        rename=keys,
        forbid_unknown_fields=True,
        array_like=issubclass(record.kind, tuple) or bool(config and config.array_like),
        tag=config and config.tag,
        tag_field=config and config.tag_field,
        gc=False,
    )


class KeysInModel:
    """Knows the parts of a hint of pydantic that lead to a dataclass or a TypedDict."""

    def __init__(self, root: Node) -> None:
        self._root = root
        nodes = reachable(root, through_validators=True) if has_closed_class(root) else ()
        self._leading = {id(node) for node in nodes if has_closed_class(node)}
        self.is_needed = bool(self._leading)

    def refuse_unknown(self, value: Any) -> None:
        """Looks at a value as it was sent, as far as no validator may read it first.

        Raises:
            Misfit: it has an unknown key.
        """
        self._check(self._root, value)

    def _check(self, node: Node, value: Any) -> None:
        if id(node) not in self._leading or type(value) not in (dict, list, tuple):
            return
        failure: Misfit | None = None
        for option in options_in(node):
            if not _may_hold(option, value):
                continue
            try:
                self._check_option(option, value)
            except Misfit as e:
                failure = failure or e
            else:
                return
        if failure is not None:
            raise failure

    def _check_option(self, node: Node, value: Any) -> None:
        if id(node) not in self._leading or node.reads_text or node.decides_on_keys:
            return
        is_map = type(value) is dict
        for key, item in value.items() if is_map else enumerate(value):
            if is_map and node.is_closed and not node.reads_key(key):
                raise unknown_key(key)
            part = None if node.reads_raw_at(key) else node.part_at(key)
            try:
                if part is not None:
                    self._check(part, item)
            except Misfit as e:
                if isinstance(node, Map):
                    raise e.in_map(key) from None
                raise (e.in_field(str(key)) if is_map else e.in_item(key)) from None


def _may_hold(node: Node, value: Any) -> bool:
    """Reports whether a hint may take a map, or a list."""
    if node.reads_text or node.name == "any":
        return True
    takes_map = node.drops_keys or node.may_rename or isinstance(node, Map)
    return takes_map if type(value) is dict else node.name == "array"


def unknown_key(key: object) -> Misfit:
    """Makes the Misfit for a key that a class has no field for."""
    name = str(key)[:64]
    misfit = Misfit(f"Object contains unknown field `{name}`")
    misfit.advice = "; leave it out, or give the tool's class that field"
    return misfit.in_field(name)
