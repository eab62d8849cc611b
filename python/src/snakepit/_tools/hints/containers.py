"""Lists, tuples, sets and maps of all kinds."""

from __future__ import annotations

import array
import collections
import collections.abc
import contextlib
import itertools
from typing import TYPE_CHECKING, Any, Final, get_args

import msgspec
from typing_extensions import override

from snakepit._tools.hints.choices import Choice
from snakepit._tools.hints.node import (
    NOT_NATIVE,
    Definitions,
    Misfit,
    Node,
    Schema,
    Tried,
    got,
    misfit_in,
    misfit_of,
)
from snakepit._tools.hints.scalars import Scalar, key_from_json
from snakepit._values.libraries import imported

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable, Iterator

_ARRAYS: Final = (list, tuple, set, frozenset)

SEQUENCES: Final[dict[Any, Callable[[list[Any]], Any]]] = {
    list: list,
    collections.abc.Sequence: list,
    collections.abc.MutableSequence: list,
    collections.abc.Collection: list,
    tuple: tuple,
    set: set,
    collections.abc.Set: set,
    collections.abc.MutableSet: set,
    frozenset: frozenset,
    collections.deque: collections.deque,
}
"""Types with items of one kind, and what they're made by."""

LOOSE: Final[tuple[Any, ...]] = (
    collections.abc.Iterable,
    collections.abc.Container,
    collections.abc.Reversible,
)
"""Types that any container is an instance of. It stays what it is, and its items are checked."""

MAPS: Final[dict[Any, Any]] = {
    dict: dict,
    collections.abc.Mapping: dict,
    collections.abc.MutableMapping: dict,
    collections.OrderedDict: collections.OrderedDict,
    collections.defaultdict: collections.defaultdict,
    collections.Counter: collections.Counter,
    collections.ChainMap: collections.ChainMap,
}

_NATIVE: Final = frozenset(
    {
        *(k for k in SEQUENCES if k is not collections.deque),
        dict,
        collections.abc.Mapping,
        collections.abc.MutableMapping,
    }
)


def listed(value: Any) -> Any:
    """Gives the items of what travels like a list; None for anything else."""
    if isinstance(value, (*_ARRAYS, collections.deque, range)):
        return value
    np = imported("numpy")
    if isinstance(value, array.array) or (np is not None and isinstance(value, np.ndarray)):
        items = value.tolist()
        return items if type(items) is list else None
    return None


def is_omission(marker: object) -> bool:
    """Recognizes the marker of pydantic's OnErrorOmit[T], on which the item's container acts."""
    return getattr(marker, "__name__", "") == "_OnErrorOmit"


def _omits_misfits(items: Iterable[Any]) -> bool:
    return any(is_omission(m) for item in items for m in getattr(item, "__metadata__", ()))


def _misfits_after(index: int, container: Node, items: Iterable[Any]) -> Iterator[Misfit]:
    for i, item in itertools.islice(enumerate(items), index + 1, None):
        node = container.part_at(i)
        for misfit in misfit_in(node, item) if node is not None else ():
            yield misfit.in_item(i)


class Sequence(Node):
    """A type with items of one kind."""

    name = "array"
    sample = ()

    def __init__(self, hint: Any, kind: Any, item: Node) -> None:
        self.hint = hint
        self._kind = kind
        self._make = SEQUENCES.get(kind)
        self.item = item
        self._omits_misfits = _omits_misfits(get_args(hint)[:1])
        self.exact = kind in _NATIVE
        self._list: Any = list.__class_getitem__(item.hint)

    @override
    def parts(self) -> Iterable[Node]:
        return (self.item,)

    @override
    def part_at(self, key: object) -> Node | None:
        return self.item

    @override
    def impossible(self, seen: set[int]) -> Node | None:
        """Finds nothing: a caller can always send an empty one."""
        return None

    @override
    def native(self) -> Any:
        item = self.item.native()
        if not self.exact or item is NOT_NATIVE:
            return NOT_NATIVE
        return self._kind[item, ...] if self._kind is tuple else self._kind[item]

    @override
    def convert(self, value: Any, tried: Tried) -> Any:
        if self._make is None and not isinstance(value, _ARRAYS):
            # JSON can bring these in the place of a list. A map may stand for its pairs.
            if isinstance(value, str | dict) and not self.item.fixed:
                self._items(list(dict.fromkeys(value)), tried)
            if isinstance(value, self._kind):
                return value
            raise got(self.name, value)
        items = listed(value)
        if items is None:
            raise got(self.name, value)
        made = self._items(items, tried)
        try:
            return (self._make or type(value))(made)
        except TypeError as e:  # a list in a set
            raise Misfit(str(e)) from None

    def _items(self, items: Any, tried: Tried) -> list[Any]:
        if isinstance(self.item, Scalar) and self.item.exact:  # nearly always all of them fit
            with contextlib.suppress(msgspec.ValidationError):
                made: list[Any] = msgspec.convert(items, self._list)
                return made
        out = []
        for i, item in enumerate(items):
            try:
                out.append(self.item.convert(item, tried))
            except Misfit as e:
                if self._omits_misfits:
                    continue
                raise e.in_item(i).then(_misfits_after, i, self, items) from None
        return out

    @override
    def schema(self, defs: Definitions) -> Schema:
        items = self.item.schema(defs)
        schema: Schema = {"type": "array", "items": items} if items else {"type": "array"}
        if self._make in (set, frozenset) and not (defs.output and self._may_repeat()):
            schema["uniqueItems"] = True
        return schema

    def _may_repeat(self) -> bool:
        """Reports whether different items may look the same in JSON, as two NaNs do."""
        return not isinstance(self.item, Scalar) or self.item.hint not in (int, str, bool)


class FixedTuple(Node):
    """A tuple with a hint for each item."""

    name = "array"
    sample = ()
    exact = True

    def __init__(self, hint: Any, items: list[Node]) -> None:
        self.hint = hint
        self.fixed = bool(items)
        self._items = items

    @override
    def parts(self) -> Iterable[Node]:
        return self._items

    @override
    def part_at(self, key: object) -> Node | None:
        return self._items[key] if isinstance(key, int) and 0 <= key < len(self._items) else None

    @override
    def native(self) -> Any:
        items = [i.native() for i in self._items]
        return (
            NOT_NATIVE
            if any(i is NOT_NATIVE for i in items)
            else tuple.__class_getitem__(tuple(items))
        )

    @override
    def convert(self, value: Any, tried: Tried) -> Any:
        items = listed(value)
        if items is None or isinstance(items, set | frozenset):
            raise got(self.name, value)
        if len(items) != len(self._items):
            msg = f"Expected `array` of length {len(self._items)}, got {len(items)}"
            raise Misfit(msg)
        out = []
        for i, (node, item) in enumerate(zip(self._items, items, strict=True)):
            try:
                out.append(node.convert(item, tried))
            except Misfit as e:
                raise e.in_item(i).then(_misfits_after, i, self, items) from None
        return tuple(out)

    @override
    def schema(self, defs: Definitions) -> Schema:
        count = len(self._items)
        schema: Schema = {"type": "array", "minItems": count, "maxItems": count}
        if count:
            schema |= {"prefixItems": [i.schema(defs) for i in self._items], "items": False}
        return schema


class Map(Node):
    """A type with keys of one kind and values of one kind."""

    name = "object"
    sample = ()

    def __init__(self, hint: Any, kind: Any, key: Node, value: Node) -> None:
        self.hint = hint
        self._kind = kind
        self._key = key
        self._value = value
        self._omits_misfits = _omits_misfits(get_args(hint)[1:])
        self._is_flat = all(isinstance(n, Scalar) and n.exact for n in (key, value))
        self._flat: Any = dict.__class_getitem__((key.hint, value.hint))
        self.exact = kind in _NATIVE

    @override
    def parts(self) -> Iterable[Node]:
        return (self._key, self._value)

    @override
    def part_at(self, key: object) -> Node | None:
        return self._value

    @override
    def impossible(self, seen: set[int]) -> Node | None:
        """Finds nothing: a caller can always send an empty one."""
        return None

    @override
    def native(self) -> Any:
        key, value = self._key.native(), self._value.native()
        if not self.exact or key is NOT_NATIVE or value is NOT_NATIVE:
            return NOT_NATIVE
        return self._kind[key, value]

    @override
    def convert(self, value: Any, tried: Tried) -> Any:
        if not isinstance(value, collections.abc.Mapping):
            raise got(self.name, value)
        if self._is_flat:  # nearly always only the keys are text
            with contextlib.suppress(msgspec.ValidationError):
                made = msgspec.convert(value, self._flat, str_keys=True)
                return self._made(value, made)
        out = {}
        for k, v in self._pairs(value):
            try:
                key = self._converted_key(k, tried)
            except Misfit as e:
                raise e.then(self._value_misfit, k, v).then(self._misfits_after, k, value) from None
            try:
                out[key] = self._value.convert(v, tried)
            except Misfit as e:
                if self._omits_misfits:
                    continue
                raise e.in_map(k).then(self._misfits_after, k, value) from None
            except TypeError as e:  # a key that can't be hashed
                raise Misfit(str(e)) from None
        return self._made(value, out)

    def _misfits_after(self, key: Any, value: Any) -> Iterator[Misfit]:
        from_key = itertools.dropwhile(lambda pair: pair[0] is not key, self._pairs(value))
        for k, v in itertools.islice(from_key, 1, None):
            try:
                self._converted_key(k, {})
            except Misfit as e:
                yield e
            yield from self._value_misfit(k, v)

    def _value_misfit(self, key: Any, item: Any) -> Iterator[Misfit]:
        if not self._omits_misfits:
            yield from (misfit.in_map(key) for misfit in misfit_in(self._value, item))

    def _pairs(self, value: Any) -> Iterable[tuple[Any, Any]]:
        """Gives a map's items, those of ``{"$map": [[key, value], …]}`` included."""
        pairs = value.get("$map") if len(value) == 1 and self._key.hint is not str else None
        if type(pairs) is list and all(type(p) is list and len(p) == 2 for p in pairs):
            return [(k, v) for k, v in pairs]
        return value.items()  # type: ignore[no-any-return]

    def _converted_key(self, key: Any, tried: Tried) -> Any:
        if type(key) is str and self._key.hint in (int, float):
            plain = key_from_json(key)
            key = key if plain is NOT_NATIVE else plain  # text is never a number by itself
        try:
            return self._key.convert(key, tried)
        except Misfit as e:
            plain = key_from_json(key) if type(key) is str else NOT_NATIVE
            if plain is not NOT_NATIVE:
                with contextlib.suppress(Misfit):
                    return self._key.convert(plain, tried)
            e.what += f" in the key {key[:64]!r}" if type(key) is str else " in a key"
            raise

    def _made(self, value: Any, made: dict[Any, Any]) -> Any:
        if self._kind is collections.defaultdict:
            factory = getattr(value, "default_factory", None) or _factory(self._value)
            return collections.defaultdict(factory, made)
        return MAPS[self._kind](made)

    @override
    def schema(self, defs: Definitions) -> Schema:
        schema: Schema = {"type": "object"}
        if not _is_scalar(self._key):
            return schema  # keys that are no scalars travel as {"$map": [[key, value], …]}
        keys = self._key.schema(defs)
        if keys.pop("type", None) == "string" and keys:
            schema["propertyNames"] = keys
        if values := self._value.schema(defs):
            schema["additionalProperties"] = values
        return schema


def _is_scalar(key: Node) -> bool:
    """Reports whether keys have a text in JSON."""
    if isinstance(key, Choice):
        return not any(type(v) in (list, dict) for v in key.values)
    return isinstance(key, Scalar) and key.hint is not complex


def _factory(value: Node) -> Callable[[], Any] | None:
    """Finds what a defaultdict makes for a missing key, from the hint of its values."""
    kind = getattr(value.hint, "__origin__", value.hint)
    return kind if kind in (int, float, str, bool, list, dict, set, tuple) else None


class Range(Node):
    """``range``, which travels as the list of its numbers."""

    hint = range
    name = "range"

    @override
    def convert(self, value: Any, tried: Tried) -> Any:
        if isinstance(value, range):
            return value
        try:
            items = msgspec.convert(value, list[int])
        except msgspec.ValidationError as e:
            raise misfit_of(e) from None
        step = items[1] - items[0] if len(items) > 1 else 1
        if any(b - a != step for a, b in itertools.pairwise(items)) or not step:
            raise Misfit("Expected numbers at equal distances")
        return range(items[0], items[-1] + step, step) if items else range(0)

    @override
    def schema(self, defs: Definitions) -> Schema:
        return {"type": "array", "items": {"type": "integer"}}


class PlainArray(Node):
    """``array.array``, which travels with its type code; a list gets one that holds it."""

    hint = array.array
    name = "array"

    @override
    def convert(self, value: Any, tried: Tried) -> Any:
        if isinstance(value, array.array):
            return value
        for code, kind in (("q", int), ("d", float)):
            with contextlib.suppress(msgspec.ValidationError, OverflowError):
                return array.array(code, msgspec.convert(value, list[kind]))  # type: ignore[valid-type]
        raise Misfit("Expected `array` of numbers")

    @override
    def schema(self, defs: Definitions) -> Schema:
        return {"type": "array"}
