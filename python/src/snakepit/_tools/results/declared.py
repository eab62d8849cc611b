"""Reads a return hint. Its classes have other fields than as arguments, and no part is refused."""

from __future__ import annotations

import collections
import dataclasses
import functools
import sys
from collections.abc import (
    AsyncGenerator,
    AsyncIterator,
    Awaitable,
    Coroutine,
    Generator,
    Iterator,
    KeysView,
    ValuesView,
)
from types import GenericAlias
from typing import TYPE_CHECKING, Annotated, Any, Final, Union, Unpack, get_args, get_origin

import msgspec
import typing_extensions
from typing_extensions import override

from snakepit._tools.hints import MISSING, Definitions, Node, Reader, declared, fields, names
from snakepit._tools.hints.classes import Impossible
from snakepit._tools.hints.containers import Sequence
from snakepit._tools.hints.declarations import is_field
from snakepit._tools.hints.initializers import without_init
from snakepit._tools.hints.models import Validated
from snakepit._tools.hints.records import Record
from snakepit._tools.hints.scalars import Anything
from snakepit._tools.results import unfiltered
from snakepit._values.annotations import read_annotations

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable

    from snakepit._tools.hints.node import Schema


_ITERATORS: Final = (Iterator, Generator, AsyncIterator, AsyncGenerator)
_NO_VALUES: Final = (MISSING, msgspec.UNSET, msgspec.NODEFAULT, dataclasses.MISSING)
_BUILT_IN: Final[dict[Any, type]] = {
    **dict.fromkeys((list, collections.deque, collections.UserList), list),
    **dict.fromkeys((dict, collections.OrderedDict, collections.UserDict), dict),
}
"""The built-in container as which a subclass of each of these travels."""


class Declared(Record):
    """A class whose fields are those that a result has."""

    def __init__(self, hint: Any) -> None:
        super().__init__(hint)
        self.is_open = self.is_typed_dict and _takes_more_keys(self.kind)
        """It's a TypedDict that declares further keys."""
        self.excluded: set[str] = set()
        """The names of the fields that pydantic's Field excludes. They aren't in fields."""
        self.aliases: dict[str, str] = {}
        self.omitted_if: dict[str, Callable[[Any], bool]] = {}
        """The tests of Field's exclude_if, by the field's name."""
        self.defaults: dict[str, Callable[[], Any]] = _defaults_of(self.kind)
        """Makes the value of a field that a dict in its place lacks."""

    @override
    def field_keys(self) -> Iterable[object]:
        names = (name for field in self.fields for name in (field.name, field.key))
        return {*names, *self.aliases.values(), *self.excluded, *self.tag}

    @override
    def _definition(self, title: str, defs: Definitions) -> Schema:
        schema = super()._definition(title, defs)
        renamed = self.aliases if defs.aliases else {}
        schema["properties"] = {renamed.get(k, k): v for k, v in schema["properties"].items()}
        schema["required"] = [renamed.get(key, key) for key in schema["required"]]
        return schema


def _defaults_of(kind: Any) -> dict[str, Callable[[], Any]]:
    makers: dict[str, Callable[[], Any]] = {}
    for f in dataclasses.fields(kind) if dataclasses.is_dataclass(kind) else ():
        if not f.init and hasattr(kind, "__post_init__"):
            continue  # the default may only hold the place
        if f.default_factory is not dataclasses.MISSING:
            makers[f.name] = f.default_factory
        elif f.default is not dataclasses.MISSING and not is_field(f.default):
            makers[f.name] = functools.partial(getattr, f, "default")
    return makers


def _takes_more_keys(kind: Any) -> bool:
    config = getattr(kind, "__pydantic_config__", {})
    nothing = getattr(typing_extensions, "NoExtraItems", None)
    more = getattr(kind, "__extra_items__", nothing)
    return config.get("extra") == "allow" or more not in (nothing, None, typing_extensions.Never)


class ResultReader(Reader):
    """Reads the hint of a result."""

    def __init__(self, local_names: dict[str, Any] | None = None) -> None:
        super().__init__(local_names)
        self.unfiltered: list[str] = []
        """A sentence for each part that names classes with fields and can't filter by them."""
        self.idle_validator = ""
        """Names a validator that pydantic can't run, with the reason; empty if there is none."""

    @override
    def read(self, hint: Any) -> Node:
        """Reads a hint. A part that can't be read allows anything, so the rest still counts."""
        node = self._read_or_allow(hint)
        name = unfiltered.validator_in(hint)
        if name and not isinstance(node, Validated) and not self.idle_validator:
            self.idle_validator = f"{name}, since {next(reversed(self.unchecked), 'of its type')}"
        return node

    def _read_or_allow(self, hint: Any) -> Node:
        if hint is getattr(sys.modules.get("pydantic"), "BaseModel", MISSING):
            return Anything()  # it declares nothing, so each model has its own fields
        self.unfiltered += (*unfiltered.of_generic_base(hint), *unfiltered.of_marked(hint))
        try:
            has_star = any(map(_is_starred, _parts_of_tuple(hint)))
            return Starred(hint, self.read) if has_star else super().read(hint)
        except Exception:  # noqa: BLE001  the libraries that hints come from have many
            if get_origin(hint) is Annotated:
                return self.read(get_args(hint)[0])
            self.unfiltered += unfiltered.of_unread(hint)
            return Anything()

    @override
    def _other(self, hint: Any, kind: Any) -> Node:
        """Reads ``class Users(list[User])`` as its base, whose items have declared fields."""
        bases = getattr(kind, "__orig_bases__", ())
        for base in (b for b in bases if get_origin(b) in _BUILT_IN):
            given = dict(zip(getattr(base, "__parameters__", ()), get_args(hint), strict=False))
            parts = get_args(fields.substitute(base, given))
            return self.read(GenericAlias(_BUILT_IN[get_origin(base)], parts))
        if kind in (Awaitable, Coroutine) and get_args(hint):
            return self.read(get_args(hint)[-1])
        if kind in (KeysView, ValuesView):
            return self.read(GenericAlias(list, get_args(hint) or (Any,)))
        if kind in _ITERATORS and unfiltered.names_record(hint):  # an option beside a plain result
            return self.read(GenericAlias(list, get_args(hint)[:1]))
        node = super()._other(hint, kind)
        if isinstance(node, Impossible):
            self.unfiltered += unfiltered.of_unread(hint)
        return node

    @override
    def _record(self, hint: Any) -> Node:
        kind: Any = get_origin(hint) or hint
        try:
            hints = self._hints_of(hint) | fields.inherited_keys(hint, self._hints_of)
        except names.ERRORS:
            hints = dict.fromkeys(read_annotations(kind), Any)
        self.unfiltered += unfiltered.of_lost_types(kind, hints)
        listed = [*fields.listed(kind, hints), *_without_init(kind)]
        if dataclasses.is_dataclass(kind):
            order = [f.name for f in dataclasses.fields(kind)]
            listed.sort(key=lambda field: order.index(field[0]))
        record = Declared(hint)
        self._remember(hint, record)
        for name, key, default, required in listed:
            written = fields.unwrapped(hints.get(name, Any))
            said = [part for part in (*get_args(written), default) if is_field(part)]
            if any(part.exclude for part in said):
                record.excluded.add(name)
                continue
            for alias in filter(None, (part.serialization_alias for part in said)):
                record.aliases[key] = alias
            for test in filter(None, (getattr(part, "exclude_if", None) for part in said)):
                record.omitted_if[name] = test
            found = declared(written, MISSING if required else default)
            is_required = required and found.required and name not in record.omitted_if
            is_optional_key = record.is_typed_dict and not required
            has_value = found.factory is not None or not any(found.default is n for n in _NO_VALUES)
            if has_value and not (found.takes_data or is_optional_key):
                record.defaults.setdefault(name, functools.partial(found.make, {}))
            node = self.read(found.hint)
            record.fields.append(fields.Field(name, key, node, found.default, is_required))
        return record

    def _hints_of(self, hint: Any) -> dict[str, Any]:
        return fields.field_hints(hint, self._local_names, lambda _: None, lenient=True)


class Starred(Sequence):
    """``tuple[int, *tuple[User, ...]]``. Its schema allows each of the types in each place."""

    def __init__(self, hint: Any, read: Callable[[Any], Node]) -> None:
        parts = _parts_of_tuple(hint)
        flat = [
            item for part in parts for item in (get_args(part) if _is_starred(part) else [part])
        ]
        items = tuple(item for item in flat if item is not ...)
        super().__init__(hint, tuple, read(Union[items]))  # noqa: UP007
        self.places = [*map(read, items)]
        self.repeated = flat.index(...) - 1 if ... in flat else None
        """The index of the place that stands for any number of items."""


def _parts_of_tuple(hint: Any) -> list[Any]:
    parts = get_args(hint) if get_origin(hint) is tuple else ()
    return [next(iter(get_args(p)[0])) if get_origin(p) is Unpack else p for p in parts]


def _is_starred(hint: Any) -> bool:
    return getattr(hint, "__unpacked__", False)


def _without_init(kind: Any) -> list[tuple[str, str, Any, bool]]:
    """Lists the fields that the class sets itself, as fields.listed does the others."""
    return [(name, name, MISSING, False) for name in without_init(kind)]
