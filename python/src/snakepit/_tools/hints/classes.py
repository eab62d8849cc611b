"""Classes without known fields: made from text or from their base, or taken as they are."""

from __future__ import annotations

import array
import datetime as dt
import decimal
import inspect
import os
import re
import typing
import uuid
from typing import TYPE_CHECKING, Any, Final, get_args, get_origin

import msgspec
from typing_extensions import override

from snakepit import _values
from snakepit._tools.hints.node import (
    Definitions,
    HintError,
    Leaf,
    Misfit,
    Node,
    Schema,
    Spent,
    got,
    type_name,
)
from snakepit._values.annotations import read_signature

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable

_ON_THE_WIRE: Final = (
    type(None),
    bool,
    int,
    float,
    str,
    bytes,
    list,
    dict,
    dt.datetime,
    dt.date,
    dt.time,
    dt.timedelta,
    decimal.Decimal,
    uuid.UUID,
    tuple,
    set,
    frozenset,
    complex,
    bytearray,
    memoryview,
    array.array,
    _values.Marker,
    msgspec.msgpack.Ext,
)
"""The types of which arguments can be, besides those of numpy and pyarrow."""


def arrives(kind: Any) -> bool:
    """Reports whether an argument can be an instance of a class, such as a protocol, as it is."""
    if getattr(kind, "_is_protocol", False) or kind.__module__.startswith("pyarrow"):
        return True
    return any(issubclass(sent, kind) for sent in _ON_THE_WIRE)


class Instance(Leaf):
    """A class whose instances are taken as they are."""

    def __init__(self, hint: Any) -> None:
        self.hint = hint
        self.kind: Any = get_origin(hint) or hint
        self.name = type_name(self.kind)

    @override
    def convert(self, value: Any, spent: Spent) -> Any:
        try:
            fits = isinstance(value, self.kind)
        except TypeError:  # a protocol that can't be checked
            return value
        if not fits:
            raise got(self.name, value)
        return value

    @override
    def holds(self, value: object) -> bool:
        return isinstance(self.kind, type) and type(value) is self.kind

    @override
    def schema(self, defs: Definitions) -> Schema:
        return {"description": self.name}


class Impossible(Instance):
    """A class of which no caller can send an instance."""

    def __init__(self, hint: Any, why: str = "") -> None:
        """Takes the hint. If why is given, advice returns it instead of a guess by the name."""
        super().__init__(hint)
        self._why = why

    @override
    def impossible(self, seen: set[int]) -> Node | None:
        """Returns this node: no value fits it."""
        return self

    def advice(self) -> str:
        """Says what to use instead."""
        if self._why:
            return self._why
        for kinds, instead in _INSTEAD.items():
            if any(k in self.name.lower() for k in kinds):
                return instead
        return "take what it's made of, such as text or a dataclass, and make it in the tool"


_INSTEAD: Final = {
    ("callable", "function"): "take a function's name, as a Literal, and look it up in the tool",
    ("abc.iterator", "abc.generator", "abc.async"): "use list, or Input for a stream of chunks",
    ("tensor", "image"): "take a numpy.ndarray, a torch.Tensor (with numpy) or a PIL.Image.Image",
    ("io.", "typing.io", "textio", "binaryio"): "use bytes, str or pathlib.Path",
}


class Made(Node):
    """A class whose instances are made of a simpler value."""

    user_code = True

    def __init__(self, hint: Any, base: Node, make: Callable[[Any], Any]) -> None:
        self.hint = hint
        self.kind: Any = get_origin(hint) or hint
        self.name = type_name(self.kind)
        self.base = base
        self._make = make

    @override
    def alternatives(self) -> Iterable[Node]:
        return (self.base,)

    def make(self, plain: Any) -> Any:
        """Makes an instance of a value that fits base.

        Raises:
            Misfit: the class refuses it.
        """
        try:
            return self._make(plain)
        except RecursionError:
            raise
        except Exception as e:  # noqa: BLE001  constructors raise what they like
            why = f": {str(e)[:200]}" if str(e) else ""
            msg = f"Expected `{self.name}`{why}"
            raise Misfit(msg) from None

    @override
    def holds(self, value: object) -> bool:
        return isinstance(value, self.kind)

    @override
    def schema(self, defs: Definitions) -> Schema:
        if defs.output and not issubclass(self.kind, (os.PathLike, *_ON_THE_WIRE)):
            return {"description": self.name}  # it may come as a marker
        schema = self.base.schema(defs)
        form = _FORMATS.get(self.name)
        return {"description": self.name} | schema | ({"format": form} if form else {})


_FORMATS: Final = {
    "ipaddress.IPv4Address": "ipv4",
    "ipaddress.IPv6Address": "ipv6",
    "re.Pattern": "regex",
}


# Finding how a class is made.


def from_text(kind: Any, hint: Any) -> Callable[[Any], Any] | None:
    """Finds a function that makes an instance from a text; None if no such function is known."""
    if issubclass(kind, os.PathLike):
        return _path if kind is os.PathLike else kind
    name = f"{kind.__module__}.{kind.__qualname__}"
    if name == "re.Pattern":
        if get_args(hint) == (bytes,):
            return lambda text: re.compile(text.encode())
        return re.compile
    if name == "fractions.Fraction":
        return lambda value: _fraction(kind, value)
    if name.startswith(("ipaddress.IP", "zoneinfo.ZoneInfo")) or _takes_text(kind):
        return kind  # type: ignore[no-any-return]
    return None


def _path(text: str) -> Any:
    import pathlib  # noqa: PLC0415  adapters that don't use it start without it

    return pathlib.Path(text)


_EXPONENT: Final = r"[eE][+-]?\d{4,}"


def _fraction(kind: Any, value: Any) -> Any:
    if isinstance(value, str) and re.search(_EXPONENT, value.replace("_", "")):
        raise ValueError("the exponent is too large")  # the number would fill the memory
    return kind(value)


def _takes_text(kind: Any) -> bool:
    """Reports whether a class is a value that its constructor reads from one text.

    The constructor of a class without an equality of its own, such as a client or a connection,
    may have effects. A caller's argument must not cause those.
    """
    if kind.__eq__ is object.__eq__ or inspect.isabstract(kind):
        return False
    try:
        parameters = list(read_signature(kind).parameters.values())
        hints = typing.get_type_hints(kind.__init__) | typing.get_type_hints(kind.__new__)
    except (TypeError, ValueError, NameError, AttributeError):
        return False
    needed = [p for p in parameters if p.default is p.empty and p.kind not in _VARIADIC]
    if len(needed) != 1 or needed[0].kind is inspect.Parameter.KEYWORD_ONLY:
        return False
    hint = hints.get(needed[0].name)
    return hint is str or str in get_args(hint)


_VARIADIC: Final = (inspect.Parameter.VAR_POSITIONAL, inspect.Parameter.VAR_KEYWORD)


def from_base(kind: Any) -> tuple[type, Callable[[Any], Any]] | None:
    """Finds the plain type that a class derives from, and what makes an instance of one."""
    if issubclass(kind, dt.datetime | dt.date | dt.time):
        time: type = next(b for b in (dt.datetime, dt.date, dt.time) if issubclass(kind, b))
        return time, lambda value: kind.fromisoformat(value.isoformat())
    if issubclass(kind, dt.timedelta):
        return dt.timedelta, lambda v: kind(
            days=v.days, seconds=v.seconds, microseconds=v.microseconds
        )
    base = next((b for b in _BASES if issubclass(kind, b)), None)
    return None if base is None else (base, kind)


_BASES: Final = (
    int,
    float,
    str,
    bytes,
    bytearray,
    complex,
    decimal.Decimal,
    list,
    dict,
    tuple,
    set,
    frozenset,
)


def refused(hint: Any) -> HintError:
    """Makes the error for a hint that is no type of a value."""
    return HintError(f"{hint!r} names no type that a value can have; use another one, or Any")
