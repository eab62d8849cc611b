"""numpy's arrays and scalars. Adapters that use them have imported numpy; this module doesn't."""

from __future__ import annotations

import base64
import contextlib
import datetime as dt
import types
from typing import TYPE_CHECKING, Any, Final, Union, get_args, get_origin

import msgspec
from msgspec.msgpack import Ext
from typing_extensions import override

from snakepit import _values
from snakepit._tools.hints.node import Definitions, Leaf, Misfit, Schema, Spent, got, type_name
from snakepit._tools.hints.scalars import KINDS, NON_FINITE, Scalar
from snakepit._tools.hints.shapes import sizes_of
from snakepit._values import codes
from snakepit._values.libraries import imported

if TYPE_CHECKING:
    from collections.abc import Iterator

_MAX_DEPTH: Final = 32
"""As many dimensions as every numpy has."""
_EXACT_FLOATS: Final = 2.0**53
"""Below this number a float64 holds every integer."""
_PLAIN: Final[dict[str, Any]] = {
    "b": bool,
    "i": int,
    "u": int,
    "f": float,
    "c": complex,
    "U": str,
    "S": bytes,
    "M": dt.datetime,
    "m": dt.timedelta,
}
"""The Python type for each of numpy's kinds."""
_CASTS: Final = {"b": "iufc", "i": "biufc", "u": "biufc", "f": "biufc", "c": "c"}
"""The kinds to which each kind of numbers is cast."""
_ABSTRACT: Final = {
    "floating": "f8",
    "inexact": "f8",
    "integer": "i8",
    "signedinteger": "i8",
    "unsignedinteger": "u8",
    "complexfloating": "c16",
}
_OF_PYTHON: Final[dict[type, str]] = {
    bool: "bool_",
    int: "integer",
    float: "floating",
    complex: "complexfloating",
    str: "str_",
    bytes: "bytes_",
}
"""The class of numpy that ``NDArray[int]`` and its like stand for. Python's types have no width."""
_WIDE: Final = {
    "number": ("f8", "i8", "u8", "c16"),
    "inexact": ("f8", "c16"),
    "integer": ("i8", "u8"),
    "character": ("U", "S"),
    "flexible": ("U", "S"),
}
"""The dtypes for each abstract class that spans several of numpy's kinds."""


def numpy() -> Any:
    """Gives numpy if an adapter has imported it, else None."""
    return imported("numpy")


def _dtype(kind: Any) -> Any:
    """Finds the dtype for a scalar class; None when any will do."""
    np = numpy()
    if not isinstance(kind, type) or not issubclass(kind, np.generic):
        return None
    if kind.__name__ in _ABSTRACT:
        return np.dtype(_ABSTRACT[kind.__name__])
    return None if kind in (np.generic, np.number, np.character, np.flexible) else np.dtype(kind)


def _scalar_classes(scalar: Any) -> tuple[type, ...]:
    """Finds the classes that a hint allows for an array's items; none when any will do."""
    np = numpy()
    is_union = get_origin(scalar) in (Union, types.UnionType)
    options = get_args(scalar) if is_union else (scalar,)
    written = (get_origin(option) or option for option in options)
    classes = tuple(getattr(np, _OF_PYTHON[c]) if c in tuple(_OF_PYTHON) else c for c in written)
    known = all(isinstance(c, type) and issubclass(c, np.generic) for c in classes)
    return classes if known and np.generic not in classes else ()


def _dtypes(kind: type) -> list[Any]:
    """Gives the dtypes to cast to for a scalar class. For np.number, for example, it's several."""
    np = numpy()
    names = _WIDE.get(kind.__name__)
    return [_dtype(kind)] if names is None else [np.dtype(name) for name in names]


class NumpyScalar(Leaf):
    """A scalar class such as ``np.float64``, made of a number."""

    def __init__(self, hint: Any) -> None:
        self.hint = hint
        self.kind: Any = get_origin(hint) or hint
        self.name = type_name(self.kind)
        self.dtype = _dtype(self.kind)
        plain = _PLAIN.get("f" if self.dtype is None else self.dtype.kind, float)
        self._base = Scalar(plain, KINDS[plain])
        self.sample = self._base.sample

    @override
    def convert(self, value: Any, spent: Spent) -> Any:
        if isinstance(value, self.kind):
            return value
        plain = self._base.convert(value, spent)
        if self.dtype is None:
            return numpy().asarray(plain)[()]
        return cast(numpy().asarray(plain), self.dtype)[()]

    @override
    def schema(self, defs: Definitions) -> Schema:
        if self.dtype is not None and self.dtype.kind in "Mm":
            return {"description": self.name}
        return self._base.schema(defs)


class NumpyArray(Leaf):
    """An array, made of nested lists."""

    def __init__(self, hint: Any, kind: Any, scalar: Any = None) -> None:
        """Makes it.

        Args:
            hint: the hint.
            kind: the class; None when scalars are as welcome as arrays.
            scalar: the class of the items, if the hint has one.
        """
        self.hint = hint
        self._kind = kind
        self._classes = _scalar_classes(scalar)
        self.dtype = _dtype(self._classes[0]) if len(self._classes) == 1 else None
        self._dtypes = [dtype for c in self._classes for dtype in _dtypes(c)]
        self.sizes = sizes_of(next(iter(get_args(hint)), None))
        self.casts = bool(self._classes)
        of = "" if self.dtype is None else f" of {self.dtype.name}"
        self.name = type_name(kind or numpy().ndarray)
        self._title = self.name + of

    @property
    def rank(self) -> int | None:
        """The number of dimensions, if the hint has a shape."""
        return None if self.sizes is None else len(self.sizes)

    @override
    def convert(self, value: Any, spent: Spent) -> Any:
        made = self._from_array(self._uncast(value))
        return made if isinstance(made, self._kind or numpy().ndarray) else made.view(self._kind)

    def _uncast(self, value: Any) -> Any:
        """Makes an array of a value. Its dtype may still need a cast."""
        np = numpy()
        if type(value) is dict and value.keys() == {"$array"}:
            value = _tagged(value["$array"])
        if isinstance(value, np.ndarray):
            return value
        if isinstance(value, memoryview) or type(value).__name__ == "array":
            return np.asarray(value)
        made = self._from_items(value)
        if self.sizes and not made.size:  # an empty list can't show its further dimensions
            return made.reshape(made.shape + self.sizes[made.ndim :])
        return made

    @override
    def loses(self, value: Any, made: Any) -> bool:
        return made is not value and _has_lost(made, self._uncast(value))

    @override
    def holds(self, value: object) -> bool:
        return isinstance(value, self._kind or numpy().ndarray) and self._has_dtype(value)

    def _has_dtype(self, array: Any) -> bool:
        """Reports whether the hint allows an array's dtype, as np.floating allows float32."""
        if not self._classes:
            return True
        return bool(array.dtype.isnative) and issubclass(array.dtype.type, self._classes)

    def _from_array(self, array: Any) -> Any:
        """Gives an array one of the hint's dtypes, if possible one that loses nothing."""
        if self._has_dtype(array):
            return array
        if issubclass(array.dtype.type, self._classes):
            return array.astype(array.dtype.newbyteorder("="))
        if len(self._dtypes) == 1:
            return self._cast(array, self._dtypes[0])
        failures = []
        rounded = None
        for dtype in self._dtypes:
            try:
                made = self._cast(array, dtype)
            except Misfit as e:
                failures.append(e)
                continue
            if not _has_lost(made, array):
                return made
            if rounded is None:
                rounded = made
        if rounded is None:
            raise failures[0]
        return rounded

    def _cast(self, array: Any, dtype: Any) -> Any:
        """Gives an array a dtype, by the rules for a list of its items. Bools count as 0 and 1."""
        have = array.dtype.kind
        if not array.size:
            try:
                return numpy().empty(array.shape, dtype)
            except ValueError as e:  # numpy limits the other dimensions of an empty array too
                raise Misfit(str(e)) from None
        if dtype.kind in _CASTS.get(have, "") or (dtype.kind == "O" and have not in "Mm"):
            return cast(array, dtype)
        if have in "Mm" or not array.itemsize or array.size > codes.MAX_LISTED:
            msg = f"Expected `{self._title}`, got an array of {array.dtype.name}"
            raise Misfit(msg)
        return cast(self._listed(array.tolist(), dtype), dtype)

    def _from_items(self, value: Any) -> Any:
        if self._classes and issubclass(numpy().uint8, self._classes):
            value = _with_byte_rows(value, 0)
            if isinstance(value, numpy().ndarray):
                return value
        listed = type(value) in (list, tuple)
        alone = type(value) in (int, float, bool) or value in ("NaN", "Infinity", "-Infinity")
        if not (listed or alone or (type(value) is dict and value.keys() == {"real", "imag"})):
            raise got(self.name, value)
        try:
            return self._listed(value, self.dtype)
        except Misfit:
            # Some items need a dtype to be read, as an int of more than 64 bits does.
            for dtype in self._dtypes if self.dtype is None else ():
                with contextlib.suppress(Misfit):
                    return self._listed(value, dtype)
            raise

    def _listed(self, value: Any, dtype: Any) -> Any:
        """Makes an array of nested lists. Its dtype may still need a cast."""
        try:
            return _Items(value, dtype, any_dtype=not self._classes).array()
        except (ValueError, TypeError, OverflowError) as e:
            msg = f"Expected `{self._title}`: {str(e)[:200]}"
            raise Misfit(msg) from None

    @override
    def schema(self, defs: Definitions) -> Schema:
        about: Schema = {"description": self._title}
        if self.dtype is not None:
            about["x-dtype"] = self.dtype.name
        if self.rank is not None:
            about["x-rank"] = self.rank
        if not defs.output:
            return {"type": "array"} | about
        tagged = {"type": "object", "required": ["$array"], "description": "a large one"}
        schemas: list[Schema] = [{"type": "array"}, tagged]
        # An array without dimensions comes as its only item.
        item = None if self.dtype is None else _PLAIN.get(self.dtype.kind)
        if item in (None, dt.datetime, dt.timedelta):
            schemas.append({"type": ["number", "string", "boolean", "null"]})
        else:
            schemas.append(Scalar(item, KINDS[item]).schema(defs))
        return about | {"anyOf": schemas}


def _tagged(value: Any) -> Any:
    """Reads the JSON form of a large array, as proto/VALUES.md has it."""
    try:
        parts = [value["dtype"], value["shape"], base64.b64decode(value["data"], validate=True)]
        ext = Ext(codes.NDARRAY, msgspec.msgpack.encode(parts))
        return _values.decode(msgspec.msgpack.encode(ext))
    except (KeyError, TypeError, ValueError):
        raise Misfit("Expected dtype, shape and data").in_field("$array") from None


def cast(made: Any, dtype: Any) -> Any:
    """Casts an array to a dtype that holds its values.

    Raises:
        Misfit: it doesn't hold them.
    """
    np = numpy()
    if made.dtype == dtype:
        return made
    with np.errstate(all="ignore"):
        out = made.astype(dtype)
    if made.size and not _holds_numbers(out, made):
        msg = f"Expected `{dtype.name}`, got a number that it doesn't hold"
        raise Misfit(msg)
    return out


def _holds_numbers(out: Any, made: Any) -> bool:
    """Reports whether a cast has kept every integer, and has made no finite number infinite."""
    np = numpy()
    if out.dtype.kind == "b":
        return bool((out == made).all())
    if out.dtype.kind in "iu":
        if not (out == made).all():
            return False
        # numpy compares some pairs of dtypes as floats, to which 2**63 - 1 and 2**63 are equal.
        limits = np.iinfo(out.dtype)
        return bool(limits.min <= int(made.min()) and int(made.max()) <= limits.max)
    if out.dtype.kind == "c" and made.dtype.kind == "c":
        return _holds_numbers(out.real, made.real) and _holds_numbers(out.imag, made.imag)
    if out.dtype.kind in "fc" and made.dtype.kind in "iuf":
        infinite = np.isinf(out)
        return not (infinite.any() and (infinite & np.isfinite(made)).any())
    return True


def _has_lost(out: Any, made: Any) -> bool:
    """Reports whether a cast has rounded a number, or has turned bools into numbers or back."""
    have, kind = made.dtype.kind, out.dtype.kind
    if out.dtype == made.dtype or not made.size:
        return False
    if "b" in (have, kind):
        return True
    if have not in "iufc" or kind not in "fc":
        return False
    try:
        back = cast(out if have == "c" else out.real, made.dtype)
    except Misfit:
        return True
    return not numpy().array_equal(back, made, equal_nan=True)


def _with_byte_rows(value: Any, depth: int) -> Any:
    """Replaces the bytes in nested lists by rows of uint8. Go sends a []uint8 as bytes."""
    if type(value) in (bytes, bytearray):
        return numpy().frombuffer(bytearray(value), "u1")
    if type(value) not in (list, tuple) or depth >= _MAX_DEPTH:
        return value
    if set(map(type, value)).isdisjoint((bytes, bytearray, list, tuple)):
        return value
    return [_with_byte_rows(item, depth + 1) for item in value]


class _Items:
    """The items of nested lists, on their way into an array."""

    def __init__(self, value: Any, dtype: Any, *, any_dtype: bool) -> None:
        self._value = value
        self._any_dtype = any_dtype
        self._dtype = dtype
        self._kind = "" if dtype is None else dtype.kind

    def array(self) -> Any:
        """Makes the array.

        Raises:
            ValueError: the lists have no common length, or hold what doesn't go together.
            Misfit: an item has a wrong type.
        """
        np = numpy()
        if self._kind == "O":
            return np.array(self._value, dtype=object)
        kinds = _types(self._value, 0)
        if not kinds.isdisjoint((str, bytes)):
            _check_texts([len(v) for v in _leaves(self._value) if isinstance(v, str | bytes)])
        if kinds == {bytes} and self._any_dtype:
            _check_byte_strings(list(_leaves(self._value)))
        if not kinds:
            return np.array(self._value, dtype=self._dtype)
        if self._kind == "V" and np.ndarray not in kinds:
            raise ValueError("the hint doesn't say which fields its items have")
        if np.ndarray in kinds or (kinds <= {int, float} and self._kind in ("", *"iufc")):
            return self._numbers(kinds)
        plain = self._item_type(kinds)
        time = {dt.datetime: "M8[us]", dt.timedelta: "m8[us]"}.get(plain)
        takes_none = time is not None  # Go and JSON have nil for NaT
        self._value = _replaced(self._value, Scalar(plain, KINDS[plain]), takes_none=takes_none)
        return self._numbers({int}) if plain is int else _together(np.array(self._value, time))

    def _numbers(self, kinds: set[type]) -> Any:
        """Makes an array of plain numbers, or of arrays."""
        np = numpy()
        made = np.array(self._value)
        if made.dtype.kind == "O" and self._kind in ("f", "c") and np.ndarray not in kinds:
            return made.astype(float)  # an int has more than 64 bits
        if made.dtype.kind != "f" or not self._wants_ints(kinds):
            return _together(made)
        if not (np.abs(made) >= np.float64(_EXACT_FLOATS)).any():
            return made
        # numpy rounds large ints to floats if they stand beside floats, or uint64 beside int64.
        exact = np.array(self._value, dtype=object)
        try:
            return cast(exact, np.dtype("i8" if made.min() < 0 else "u8"))
        except (Misfit, OverflowError, ValueError):
            if not self._kind:
                return made
            raise ValueError("it doesn't hold one of the numbers") from None

    def _wants_ints(self, kinds: set[type]) -> bool:
        """Reports whether the dtype is one of ints, or without a dtype whether all items are."""
        np = numpy()
        if self._kind:
            return self._kind in "iu"
        if np.ndarray not in kinds:
            return kinds == {int}
        return all(np.asarray(item).dtype.kind in "iu" for item in _leaves(self._value))

    def _item_type(self, kinds: set[type]) -> Any:
        """Finds the type that all items are to have."""
        if self._kind:
            return _PLAIN[self._kind]
        if kinds == {str} and not set(_leaves(self._value)) <= NON_FINITE.keys():
            return str
        if dict in kinds:  # as complex numbers are in JSON
            return complex
        return next(
            (k for k in (complex, dt.datetime, dt.timedelta, bytes, bool) if k in kinds), float
        )


def _together(made: Any) -> Any:
    if made.dtype.kind == "O":
        raise ValueError("the items don't go together, or an int has more than 64 bits")
    return made


def _check_texts(lengths: list[int]) -> None:
    """Bounds the memory for texts, of which each takes as much as the longest one."""
    if len(lengths) * max(lengths) > 64 * sum(lengths) + (1 << 20):
        raise ValueError("one text is much longer than the others")


def _check_byte_strings(items: list[bytes]) -> None:
    """Refuses bytes that end in a zero, which numpy drops, for a hint that names no dtype."""
    if any(item.endswith(b"\0") for item in items):
        raise ValueError(
            "bytes may be rows of uint8 or byte strings; say which with the hint "
            "NDArray[np.uint8] or NDArray[np.bytes_], or send an array (in Go, values.ArrayOf)"
        )


def _types(value: Any, depth: int) -> set[type]:
    """Finds the types of the items of nested lists."""
    if type(value) not in (list, tuple):
        return {type(value)}
    if depth >= _MAX_DEPTH:
        msg = f"more than {_MAX_DEPTH} dimensions"
        raise ValueError(msg)
    found = set(map(type, value))
    if not found.isdisjoint((list, tuple)):
        found -= {list, tuple}
        found.update(*(_types(v, depth + 1) for v in value if type(v) in (list, tuple)))
    return found


def _leaves(value: Any) -> Iterator[Any]:
    """Gives the items of nested lists whose depth has been checked."""
    if type(value) not in (list, tuple):
        yield value
        return
    for item in value:
        yield from _leaves(item)


def _replaced(value: Any, node: Leaf, *, takes_none: bool) -> Any:
    """Replaces the items of nested lists by what a hint makes of them."""
    if type(value) not in (list, tuple):
        made: Any = None if value is None and takes_none else node.convert(value, {})
        # numpy's times are in UTC and have no zone.
        aware = isinstance(made, dt.datetime) and made.tzinfo is not None
        return made.astimezone(dt.UTC).replace(tzinfo=None) if aware else made
    out = []
    for i, item in enumerate(value):
        try:
            out.append(_replaced(item, node, takes_none=takes_none))
        except Misfit as e:
            raise e.in_item(i) from None
    return out


def is_array_like(hint: Any) -> bool:
    """Reports whether a hint is ``numpy.typing.ArrayLike``, or the union of it and None."""
    typed = imported("numpy.typing")
    if typed is None:
        return False
    # It's an alias from Python 3.12 on, and before that a union, in which None is one more option.
    whole = typed.ArrayLike
    if hint is whole or not get_args(whole) or get_origin(hint) is not get_origin(whole):
        return hint is whole
    options = [a for a in get_args(hint) if a is not type(None)]
    return len(options) == len(get_args(whole)) and all(a in get_args(whole) for a in options)


def scalar_of(hint: Any) -> Any:
    """Gives the class of the items that ``np.ndarray[shape, np.dtype[scalar]]`` names."""
    arguments = get_args(hint)
    return next(iter(get_args(arguments[1])), None) if len(arguments) == 2 else None
