"""Encodes a value in ormsgpack's native code, which hands back the types that msgpack lacks."""

from __future__ import annotations

import contextlib
import dataclasses
import functools
import re
from typing import TYPE_CHECKING, Any, Final, TypeAlias

import ormsgpack
from ormsgpack import Ext, Fragment, packb
from typing_extensions import override

from snakepit._values import codes, pictures
from snakepit._values.codes import MAX_DEPTH, Marker
from snakepit._values.convert import buffer_ext, simpler
from snakepit._values.exact import EXACT, SCALARS, TOO_DEEP, Unencodable, text_ext
from snakepit._values.frames import frame_of
from snakepit._values.libraries import MAX_CLASSES, is_from, is_of_pydantic
from snakepit._values.snapshot import Origin, snapshot
from snakepit.errors import InvalidResultError

if TYPE_CHECKING:
    from collections.abc import Callable, Collection

DumpModel: TypeAlias = "Callable[[Any], Any] | None"

HANDS_BACK: Final = (
    ormsgpack.OPT_PASSTHROUGH_BIG_INT
    | ormsgpack.OPT_PASSTHROUGH_DATACLASS
    | ormsgpack.OPT_PASSTHROUGH_DATETIME
    | ormsgpack.OPT_PASSTHROUGH_SUBCLASS
    | ormsgpack.OPT_PASSTHROUGH_TUPLE
    | ormsgpack.OPT_PASSTHROUGH_UUID
)
RUNS_NO_PYTHON: Final = HANDS_BACK | ormsgpack.OPT_PASSTHROUGH_ENUM
"""With these options and no hook, no other thread runs while ormsgpack reads a value."""
# With this option, a date or a tuple as a key would lose its type without a call of the hook.
_ANY_KEYS: Final = HANDS_BACK | ormsgpack.OPT_NON_STR_KEYS
_TUPLE: Final = codes.TUPLE
_COLLECTIONS: Final[dict[type, int]] = {
    tuple: codes.TUPLE,
    set: codes.SET,
    frozenset: codes.FROZENSET,
}
_MAX_REPR: Final = 200
_MAX_NESTING: Final = 8
"""Each call of packb from its hook counts depth anew, so many of them would overflow the stack."""


class Writer:
    """Encodes one value."""

    __slots__ = (
        "_dump_model",
        "_failure",
        "_figures",
        "_nesting",
        "_options",
        "_reprs",
        "_strict",
        "_tables",
    )

    def __init__(
        self, strict: bool, tables: bool, dump_model: DumpModel = None, *, reprs: bool = False
    ) -> None:
        self._strict = strict
        self._tables = tables
        self._dump_model = dump_model
        self._reprs = reprs
        self._options = HANDS_BACK
        self._nesting = 0
        self._figures: dict[Any, str] = {}  # the names of their files
        self._failure: BaseException | None = None

    def encode(self, value: Any, origin: Origin = Origin.SHARED) -> bytes:
        """Encodes a value."""
        value = with_its_type(value)
        if origin is Origin.COPY_WITH_PLAIN_KEYS:
            self._options = _ANY_KEYS
        try:
            if origin is not Origin.SHARED:
                return packb(value, self._handed_back, self._options)
            try:
                return packb(value, None, RUNS_NO_PYTHON)
            except ormsgpack.MsgpackEncodeError:
                pass
            return packb(snapshot(value), self._handed_back, self._options)
        except (ormsgpack.MsgpackEncodeError, Unencodable, RecursionError):
            pass
        if self._failure is not None:
            raise self._failure
        self._figures.clear()
        return packb(self._mended(value, [], set()), None, _ANY_KEYS)

    def _handed_back(self, value: Any) -> Any:
        """Is ormsgpack's hook. ormsgpack discards what a hook raises, so this keeps it."""
        kind: Any = type(value)
        try:
            if kind is tuple and self._options is _ANY_KEYS:  # its hint has bounded the depth
                return Ext(_TUPLE, packb([*value], self._handed_back, _ANY_KEYS))
            if kind in EXACT:
                return EXACT[kind](value)
            code = _COLLECTIONS.get(kind)
            if code is not None:
                return self._collection(code, [*value])
            if kind is _Table:
                return self._collection(codes.TABLE, snapshot(value.parts))
            made = self._converted(value)
            return with_its_type(made if _is_dumped_as_a_copy(kind) else snapshot(made))
        except (Unencodable, ormsgpack.MsgpackEncodeError, RecursionError):
            raise
        except BaseException as e:
            self._failure = e
            raise

    def _collection(self, code: int, items: list[Any]) -> Ext:
        if self._nesting >= _MAX_NESTING:
            raise Unencodable(TOO_DEEP)
        self._nesting += 1
        try:
            return Ext(code, packb(items, self._handed_back, self._options))
        finally:
            self._nesting -= 1

    def _converted(self, value: Any) -> Any:
        """Gives the simpler value that stands for a value."""
        kind: Any = type(value)
        if kind is _Buffer:
            return buffer_ext(value.value)
        if self._dump_model is not None and is_of_pydantic(kind):
            return self._dump_model(value)
        if not _may_be_frame_or_figure(kind):
            return simpler(value)
        figure = pictures.figure_once(value, self._figures)
        if figure is not None:
            return figure
        frame = frame_of(value)
        if frame is None:
            return simpler(value)
        return _Table(frame.table()) if self._tables else frame.plain()

    def _mended(self, value: Any, path: list[object], around: set[int]) -> Any:
        """Replaces what ormsgpack refuses: keys, lone surrogates, cycles and unknown classes.

        Args:
            value: a part of the value.
            path: the keys that lead to it.
            around: the ids of the values that it lies in.
        """
        kind = type(value)
        try:
            if kind is str:
                return text_ext(value)
            if kind in EXACT:
                return EXACT[kind](value)
            if kind is bytearray or kind is memoryview:  # as where nothing needs mending
                return bytes(value)
            if id(value) in around:
                raise Unencodable("it contains itself")  # noqa: TRY301
            # A conversion may give a new object each time that needs a conversion itself.
            if len(path) >= MAX_DEPTH or len(around) > 4 * MAX_DEPTH:
                raise Unencodable(TOO_DEEP)  # noqa: TRY301
            around.add(id(value))
            try:
                return self._with_mended_parts(value, path, around)
            finally:
                around.discard(id(value))
        except pictures.Undrawable as e:
            raise _unencodable_error(_path(path), kind.__name__, str(e)) from e
        except Unencodable as e:
            return self._marker(value, path, str(e))
        except RecursionError:
            return self._marker(value, path, TOO_DEEP)

    def _with_mended_parts(self, value: Any, path: list[object], around: set[int]) -> Any:
        kind = type(value)
        if kind is dict:
            return self._mended_map(value.copy(), path, around)
        if kind is _Table:
            return Ext(codes.TABLE, packb(self._mended(value.parts, path, around), None, _ANY_KEYS))
        if kind is not list and kind not in _COLLECTIONS:
            return self._mended(with_its_type(self._converted(value)), path, around)
        items = [*value]
        if _are_scalars(items):
            with contextlib.suppress(ormsgpack.MsgpackEncodeError):
                return (
                    _packed(items) if kind is list else self._collection(_COLLECTIONS[kind], items)
                )
        items = [self._mended(item, [*path, i], around) for i, item in enumerate(items)]
        if kind is list:
            return items
        return self._collection(_COLLECTIONS[kind], [*map(_packed, items)])

    def _mended_map(self, value: dict[Any, Any], path: list[object], around: set[int]) -> Any:
        has_plain_keys = _are_scalars(value)
        if has_plain_keys and _are_scalars(value.values()):
            with contextlib.suppress(ormsgpack.MsgpackEncodeError):
                return _packed(value)
        keys = [self._mended(key, path, around) for key in value]
        items = [self._mended(item, [*path, key], around) for key, item in value.items()]
        if _are_scalars(keys):
            return dict(zip(keys, items, strict=True))
        pairs = [[key, item] for key, item in zip(keys, items, strict=True)]
        return Ext(codes.MAP, packb(pairs, None, _ANY_KEYS))

    def _marker(self, value: object, path: list[object], why: str) -> Any:
        kind = type(value)
        name = f"{kind.__module__}.{kind.__qualname__}".removeprefix("builtins.")
        if self._strict:
            raise _unencodable_error(_path(path), name, why)
        text = _safe_repr(value) if self._reprs else None
        return EXACT[Marker](Marker(type=name, why=why, repr=text))


class ArgumentWriter(Writer):
    """Encodes what a client sends."""

    __slots__ = ()

    @override
    def _converted(self, value: Any) -> Any:
        return super()._converted(pictures.as_seen(value))

    @override
    def _collection(self, code: int, items: list[Any]) -> Ext:
        """Gives a set the same bytes in every process, so that a host recognizes a repeat."""
        if code not in (codes.SET, codes.FROZENSET):
            return super()._collection(code, items)
        members = sorted(packb(item, self._handed_back, self._options) for item in items)
        return Ext(code, packb([*map(Fragment, members)]))


def with_its_type(value: Any) -> Any:
    """Keeps ormsgpack from writing a bytearray or a memoryview as bytes, without its hook."""
    kind = type(value)
    return _Buffer(value) if kind is bytearray or kind is memoryview else value


class _Buffer:
    def __init__(self, value: bytearray | memoryview) -> None:
        self.value = value


class _Table:
    """What the extension for a data frame holds."""

    def __init__(self, parts: list[Any]) -> None:
        self.parts = parts


@functools.lru_cache(maxsize=MAX_CLASSES)
def _may_be_frame_or_figure(kind: Any) -> bool:
    return any(is_from(kind, library) for library in ("pandas", "polars", "matplotlib", "numpy"))


@functools.lru_cache(maxsize=MAX_CLASSES)
def _is_dumped_as_a_copy(kind: Any) -> bool:
    """Recognizes a model that pydantic's own serializer dumps, which makes each container anew."""
    is_pydantics_dump = (
        getattr(getattr(kind, "model_dump", None), "__module__", "") == "pydantic.main"
    )
    return is_pydantics_dump and is_of_pydantic(kind) and not dataclasses.is_dataclass(kind)


def _are_scalars(values: Collection[Any]) -> bool:
    return SCALARS.issuperset(map(type, values))


def _packed(mended: Any) -> Fragment:
    return Fragment(packb(mended, None, _ANY_KEYS))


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
