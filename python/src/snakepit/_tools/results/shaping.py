"""Gives a result the fields that its hint declares, and no others.

Without check_results, None may stand in the place of declared fields. Any other value of a wrong
type is refused there, since nothing says what of it a caller may see.
"""

from __future__ import annotations

import contextlib
from collections.abc import Mapping
from typing import TYPE_CHECKING, Any, get_args

from snakepit._tools.hints import Misfit, Node
from snakepit._tools.hints.containers import FixedTuple, Map, Sequence
from snakepit._tools.hints.coreschema import is_root_model
from snakepit._tools.hints.models import Validated
from snakepit._tools.hints.node import got
from snakepit._tools.hints.unions import OneOf
from snakepit._tools.results import dropped, sources
from snakepit._tools.results.conforming import conformed
from snakepit._tools.results.containers import items_of
from snakepit._tools.results.declared import Declared, is_unset
from snakepit._tools.results.dumper import Dumper
from snakepit._tools.results.fitting import Fitting, source_for
from snakepit._tools.results.forms import takes_gap
from snakepit._values import Marker
from snakepit._values.codes import MAX_DEPTH
from snakepit._values.exact import TOO_DEEP

if TYPE_CHECKING:
    from collections.abc import Iterator


class Plan:
    """What shaping needs to know of one return hint."""

    def __init__(self, root: Node, *, aliases: bool) -> None:
        self.aliases = aliases
        self.declaring = {id(n) for n in _inside(root) if any(map(_declares, _inside(n)))}
        """The nodes, by id, that have declared fields or a serializer at some depth."""
        self.flat = {
            id(n): {f.key for f in n.fields}
            for n in _inside(root)
            if isinstance(n, Declared) and self._is_flat(n)
        }
        """The keys of the classes for which a dict with just these keys needs no change."""
        self.keeps_plain = all(map(_keeps_plain, _inside(root)))
        """A value of exact types with just the declared keys needs no change."""
        self.dumpers = {
            id(n): Dumper(n.hint, aliases=aliases)
            for n in _inside(root)
            if isinstance(n, Validated) and n.serializes
        }
        unions = (n for n in _inside(root) if isinstance(n, OneOf))
        self.with_models = {id(n) for n in unions if any(id(p) in self.dumpers for p in _inside(n))}
        """The unions whose option the check can't know, since it leaves models to their dumpers."""

    def _is_flat(self, node: Declared) -> bool:
        if node.tag or node.omitted_if or node.aliases:
            return False
        return not any(id(f.node) in self.declaring for f in node.fields)


def _keeps_plain(node: Node) -> bool:
    if isinstance(node, Declared):
        return node.is_typed_dict and not (node.defaults or node.aliases or node.omitted_if)
    return not isinstance(node, Validated)


def _declares(node: Node) -> bool:
    return isinstance(node, Declared) or (isinstance(node, Validated) and node.serializes)


def _inside(root: Node) -> Iterator[Node]:
    """Gives a node and the nodes inside it, apart from those that pydantic serializes."""
    seen = {id(root)}
    left = [root]
    while left:
        node = left.pop()
        yield node
        if isinstance(node, Validated) and node.serializes:
            continue
        for part in (*node.parts(), *node.alternatives()):
            if id(part) not in seen:
                seen.add(id(part))
                left.append(part)


class Shaping:
    """Shapes one result."""

    def __init__(self, plan: Plan, *, strict: bool) -> None:
        self._plan = plan
        self._strict = strict
        self._fitting = Fitting()
        self._open: set[int] = set()  # the ids of the values that are being shaped

    def shape(self, node: Node, value: Any) -> Any:
        """Gives what the codec is to encode.

        Raises:
            Misfit: the value is another thing than the hint says, or a serializer has failed.
        """
        if id(node) not in self._plan.declaring:
            return value
        if type(value) is dict and value.keys() == self._plan.flat.get(id(node)):
            return value
        dumper = self._plan.dumpers.get(id(node))
        if dumper is not None:
            return dumper.dump(value)
        if isinstance(node, OneOf):
            return self._option(node, value)
        for inner in node.alternatives():  # of an alias, or of an Annotated hint
            chosen = _option_by_function(node.hint, inner, value) if type(inner) is OneOf else None
            return self.shape(chosen or inner, value)
        if is_root_model(type(value)):
            value = value.root
        return None if value is None else self._container(node, value)

    def _container(self, node: Node, value: Any) -> Any:
        if id(value) in self._open:
            return self._marker(value, "it contains itself")
        if len(self._open) >= MAX_DEPTH:
            return self._marker(value, TOO_DEEP)
        self._open.add(id(value))
        try:
            if isinstance(node, Declared):
                return self._record(node, value)
            if isinstance(node, Map):
                return self._entries(node, value)
            return self._items(node, value)
        finally:
            self._open.discard(id(value))

    def _marker(self, value: object, why: str) -> Marker:
        kind = type(value)
        name = f"{kind.__module__}.{kind.__qualname__}".removeprefix("builtins.")
        if self._strict:
            msg = f"{name} can't be encoded: {why}"
            raise Misfit(msg)
        return Marker(type=name, why=why)

    def _option(self, node: OneOf, value: Any) -> Any:
        options = [o for o in node.options if o.name != "null"]
        is_none = value is None or (sources.is_gap(value) and takes_gap(node))
        if is_none and len(options) < len(node.options):
            return None
        if len(options) == 1:
            return self.shape(options[0], value)
        own = _option_by_class(options, value)
        if own is None:
            with contextlib.suppress(Misfit, RecursionError):
                own = self._fitting.nearest(node, value)[1]
        if own is not None:
            if id(node) in self._plan.with_models and id(own) not in self._plan.dumpers:
                with contextlib.suppress(Misfit, RecursionError):
                    value = _converted(own, value)
            return self.shape(own, value)
        if sources.has_no_fields(value):
            return value
        for option in options:  # a field may fit only by a conversion
            if id(option) in self._plan.declaring:
                with contextlib.suppress(Misfit):
                    return self.shape(option, _converted(option, value))
        raise Misfit("it fits no option of its union")

    def _record(self, node: Declared, value: Any) -> dict[str, Any]:
        source = source_for(node, value)
        if not node.is_open or any(f.required for f in node.fields):
            source.refuse_without({f.name: f.required for f in node.fields}, node.kind)
        shaped = dict(node.tag)
        if node.is_open and isinstance(value, Mapping):
            named = source.given.keys() | node.excluded
            shaped = {key: item for key, item in value.items() if key not in named}
        for f in node.fields:
            item = node.value_of(f, source.given)
            if not is_unset(item):
                key = node.key_of(f, aliases=self._plan.aliases)
                try:
                    shaped[key] = self.shape(f.node, item)
                except Misfit as e:
                    raise e.in_field(key) from None
        if type(value) is not node.kind and not (node.is_open and isinstance(value, Mapping)):
            dropped.note(value, node.kind, node.known_keys)
        return shaped

    def _entries(self, node: Map, value: Any) -> dict[Any, Any]:
        if not isinstance(value, Mapping):
            raise got(node.name, value)
        keys, items = node.parts()
        shaped = {}
        for key, item in value.items():
            try:
                text = self.shape(keys, key)  # a key with fields stays, since a dict can't be one
                shaped[text if sources.has_no_fields(text) else key] = self.shape(items, item)
            except Misfit as e:
                raise e.in_map(key) from None
        return shaped

    def _items(self, node: Node, value: Any) -> list[Any]:
        assert isinstance(node, Sequence | FixedTuple)  # noqa: S101  no other node has parts
        items = items_of(value, node.name)
        dumper = self._plan.dumpers.get(id(node.item)) if type(node) is Sequence else None
        shaped = dumper.dump_rows(items) if dumper is not None and type(items) is list else None
        if shaped is not None:
            return shaped
        shaped = []
        for i, item in enumerate(items):
            part = node.part_at(i)
            if part is None:
                msg = f"Expected `array` of length {i}, got more"
                raise Misfit(msg)
            try:
                shaped.append(self.shape(part, item))
            except Misfit as e:
                raise e.in_item(i) from None
        return shaped


def _converted(option: Node, value: Any) -> Any:
    """Checks a value against one option of a union, and gives it that option's types."""
    fitting = Fitting(is_check=True, is_dumped=True)
    fitting.distance(option, value)
    return conformed(option, value, fitting) if fitting.needs_conversion else value


def _option_by_class(options: list[Node], value: object) -> Node | None:
    """Finds the only option for the nearest of a value's classes."""
    for kind in type(value).__mro__:
        found = [o for o in options if getattr(o, "kind", None) is kind]
        if found:
            return found[0] if len(found) == 1 else None
    return None


def _option_by_function(hint: Any, union: OneOf, value: Any) -> Node | None:
    """Finds the option whose Tag the Discriminator in an Annotated hint gives for a value."""
    for part in get_args(hint)[1:]:
        found = getattr(part, "discriminator", None)
        function = getattr(found, "discriminator", found)  # a Field holds the Discriminator
        if not callable(function):
            continue
        with contextlib.suppress(Exception):  # the author's function raises anything
            tag = function(value)
            for written, option in zip(get_args(union.hint), union.options, strict=True):
                if any(getattr(m, "tag", m) == tag for m in get_args(written)[1:]):
                    return option
    return None
