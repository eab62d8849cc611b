"""Building what msgspec encodes without losing a type."""

from __future__ import annotations

import contextlib
import re
from itertools import chain
from typing import TYPE_CHECKING, Any, Final, TypeAlias

from msgspec.msgpack import Ext
from typing_extensions import override

from snakepit._values import codes, pictures
from snakepit._values.codes import MAX_DEPTH, Marker, encoder
from snakepit._values.convert import simpler
from snakepit._values.exact import EXACT, SCALARS, TOO_DEEP, Unencodable
from snakepit._values.frames import TABLE_DEPTH, frame_of
from snakepit._values.libraries import is_secret
from snakepit.errors import InvalidResultError

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable

DumpModel: TypeAlias = "Callable[[Any], Any] | None"

_MAX_REPR: Final = 200
_FEW_ROWS: Final = 4
_CONTAINERS: Final = frozenset({list, dict})
_PLAIN_ANYWAY: Final = frozenset({type(None), bool, float, bytes})


def is_plain(value: Any, depth: int) -> bool:
    kind = type(value)
    if kind in SCALARS:
        return True
    items: Iterable[Any] = value
    if kind is dict:
        if not SCALARS.issuperset(map(type, value)):
            return False
        items = value.values()
    elif kind is not list:
        return False
    if len(value) <= _FEW_ROWS and depth < MAX_DEPTH - 1:  # the sets below cost more
        for item in items:
            if type(item) not in SCALARS and not is_plain(item, depth + 1):
                return False
        return True
    inner = set(map(type, items)) - SCALARS
    if not inner:
        return True
    if depth >= MAX_DEPTH - 1 or not inner <= _CONTAINERS:
        return False
    parts = [v for v in list(items) if type(v) in _CONTAINERS]
    if list not in inner and len(parts) > _FEW_ROWS and _are_flat(parts):
        return True
    return all(is_plain(v, depth + 1) for v in parts)


def _are_flat(rows: list[dict[Any, Any]]) -> bool:
    """Reports whether dicts have only scalars, without a step in Python for each."""
    keys_and_values = chain.from_iterable(chain(rows, map(dict.values, rows)))
    return SCALARS.issuperset(map(type, keys_and_values))


class Builder:
    """Turns any value into one that msgspec encodes without loss."""

    def __init__(
        self, *, strict: bool, reprs: bool, tables: bool, dump_model: DumpModel = None
    ) -> None:
        self._dump_model = dump_model
        self._strict = strict
        self._reprs = reprs
        self._tables = tables
        self._path: list[object] = []
        self._open: set[int] = set()  # the ids of what is being built
        self._figures: dict[Any, str] = {}  # the names of their files
        self._depth = 0  # of containers, as the reader counts them

    def build(self, value: object) -> Any:
        """Build the value, or its marker."""
        try:
            return self._build(value)
        except pictures.Undrawable as e:
            raise _unencodable_error(_path(self._path), type(value).__name__, str(e)) from e
        except Unencodable as e:
            return self._marker(value, str(e))
        except RecursionError:
            return self._marker(value, TOO_DEEP)

    def _build(self, value: Any) -> Any:
        exact = EXACT.get(type(value))
        if exact is not None:
            return exact(value)
        container = _CONTAINER_METHODS.get(type(value))
        if container is None:
            return self._converted(value)
        if self._depth >= MAX_DEPTH:
            raise Unencodable(TOO_DEEP)
        self._enter(value)
        self._depth += 1
        try:
            return container(self, value)
        finally:
            self._depth -= 1
            self._open.discard(id(value))

    def _enter(self, value: object) -> None:
        if id(value) in self._open:
            raise Unencodable("it contains itself")
        # A conversion may give a new object each time that needs a conversion itself.
        if len(self._open) > 4 * MAX_DEPTH:
            raise Unencodable(TOO_DEEP)
        self._open.add(id(value))

    def _converted(self, value: Any) -> Any:
        """Build the result of the first conversion that fits the value."""
        self._enter(value)
        try:
            if self._dump_model is not None and _is_of_pydantic(value):
                return self._build(self._dump_model(value))
            figure = pictures.figure_once(value, self._figures)
            if figure is not None:
                return self._build(figure)
            frame = frame_of(value)
            if frame is not None and self._tables:
                if self._depth > MAX_DEPTH - TABLE_DEPTH:
                    raise Unencodable(TOO_DEEP)
                return Ext(codes.TABLE, encoder.encode(self._build(frame.table())))
            found = simpler(value) if frame is None else frame.plain()
            return found if type(found) is Ext else self._build(found)
        finally:
            self._open.discard(id(value))

    def _items(self, values: Iterable[Any]) -> list[Any]:
        out: list[Any] = []
        for i, v in enumerate(list(values)):
            if type(v) in _PLAIN_ANYWAY:
                out.append(v)
                continue
            self._path.append(i)
            out.append(self.build(v))
            self._path.pop()
        return out

    def _dict(self, value: dict[Any, Any]) -> Any:
        items = list(value.items())
        keys = [k for k, _ in items]
        built: list[Any] = []
        for k, v in items:
            self._path.append(k)
            built.append(self.build(v))
            self._path.pop()
        if all(type(k) is str or type(k) in _PLAIN_ANYWAY for k in keys):
            with contextlib.suppress(UnicodeEncodeError):
                for k in keys:
                    if type(k) is str:
                        k.encode()
                return dict(zip(keys, built, strict=True))
        pairs = [[self.build(k), v] for k, v in zip(keys, built, strict=True)]
        if all(type(k) in SCALARS for k, _ in pairs):
            return dict(pairs)
        return Ext(codes.MAP, encoder.encode(pairs))

    def _sequence(self, code: int, values: Iterable[Any]) -> Ext:
        return Ext(code, encoder.encode(self._items(values)))

    def _members(self, code: int, values: Iterable[Any]) -> Ext:
        return self._sequence(code, values)

    def list_(self, value: list[Any]) -> Any:
        return self._items(value)

    def dict_(self, value: dict[Any, Any]) -> Any:
        return self._dict(value)

    def tuple_(self, value: tuple[Any, ...]) -> Any:
        return self._sequence(codes.TUPLE, value)

    def set_(self, value: set[Any]) -> Any:
        return self._members(codes.SET, value)

    def frozenset_(self, value: frozenset[Any]) -> Any:
        return self._members(codes.FROZENSET, value)

    def _marker(self, value: object, why: str) -> Ext:
        kind = type(value)
        name = f"{kind.__module__}.{kind.__qualname__}".removeprefix("builtins.")
        if self._strict:
            raise _unencodable_error(_path(self._path), name, why)
        text = _safe_repr(value) if self._reprs else None
        return Ext(codes.MARKER, encoder.encode(Marker(type=name, why=why, repr=text)))


class ArgumentBuilder(Builder):
    """Builds what a client sends."""

    @override
    def _converted(self, value: Any) -> Any:
        return super()._converted(pictures.as_seen(value))

    @override
    def _members(self, code: int, values: Iterable[Any]) -> Ext:
        """Gives a set the same bytes in every process, so that a host recognizes a repeat."""
        return Ext(code, encoder.encode(sorted(self._items(values), key=encoder.encode)))


def _is_of_pydantic(value: object) -> bool:
    return hasattr(type(value), "__pydantic_serializer__") or is_secret(value)


def _unencodable_error(path: str, name: str, why: str) -> Exception:
    hint = "convert that value to plain data, such as a list, a dict or a text"
    return InvalidResultError(f"{path}: {name} can't be encoded: {why}", path=path, hint=hint)


def _path(segments: list[object]) -> str:
    out = "$"
    for s in segments:
        if isinstance(s, str):
            out += f".{s}" if s.isidentifier() else f"[{ascii(s)[:64]}]"
        elif isinstance(s, int):
            out += f"[{s}]"
        else:
            out += f"[{type(s).__name__}]"
    return out


_SECRETS: Final = re.compile(
    r"(?i)\b(?:sk|pk|ghp|gho|xox[abp])[-_][\w-]{8,}"
    r"|\b(?:AKIA|AIza)[\w-]{12,}"
    r"|\beyJ[\w-]+\.[\w.-]+"
    r"|\bbearer\s+\S+"
    r"|(?<![a-z])[\w-]*(?:password|passwd|secret|token|api[-_]?key|authorization)[\w-]*"
    r"['\"]?\s*[=:]\s*(?:'[^']*'?|\"[^\"]*\"?|\S+)"
)


def _safe_repr(value: object) -> str:
    try:
        text = repr(value)
    except Exception:  # noqa: BLE001 - user code
        return "<repr failed>"
    text = _SECRETS.sub("<redacted>", text[: 4 * _MAX_REPR])
    return text[:_MAX_REPR].encode("utf-8", "replace").decode()


_CONTAINER_METHODS: Final[dict[type, Callable[[Builder, Any], Any]]] = {
    list: Builder.list_,
    dict: Builder.dict_,
    tuple: Builder.tuple_,
    set: Builder.set_,
    frozenset: Builder.frozenset_,
}
