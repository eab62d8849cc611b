"""Reads a tool's Signature from its parameters and type hints, with the JSON Schemas."""

from __future__ import annotations

import collections.abc
import re
from dataclasses import replace
from typing import TYPE_CHECKING, Any, Final, get_args, get_origin

import msgspec

from snakepit._api.context import Context, Input
from snakepit._api.tool import DefinitionError
from snakepit._tools.check import Checker, why_unfillable
from snakepit._tools.hints import (
    MISSING,
    NOTHING,
    Declaration,
    Definitions,
    Reader,
    bare,
    checked_again,
    copier_of,
    declared,
    describe,
    descriptions,
    engine,
    reaches_user_code,
    unaliased,
)
from snakepit._tools.hints.models import shared_defaults
from snakepit._tools.results import unfiltered
from snakepit._tools.results.result import Result
from snakepit._tools.shape import Shape, UnsafeToolError, shape_of
from snakepit._tools.signature import LEFT_OUT, Signature, Unfillable

if TYPE_CHECKING:
    import inspect
    from collections.abc import Callable, Mapping

_STREAMS: Final[tuple[object, ...]] = (
    collections.abc.Iterator,
    collections.abc.Generator,
    collections.abc.AsyncIterator,
    collections.abc.AsyncGenerator,
)
_MAYBE_STREAMS: Final[tuple[object, ...]] = (
    collections.abc.Iterable,
    collections.abc.AsyncIterable,
)
_ASYNC: Final[tuple[object, ...]] = (
    collections.abc.AsyncIterator,
    collections.abc.AsyncGenerator,
    collections.abc.AsyncIterable,
)
_SIMPLE: Final = (bool, int, float, str, type(None))
# `snakepit doctor` looks for this at the start of the $comment of an input schema.
_PARTLY_CHECKED: Final = "ignores a part of the hint of "


def read(name: str, function: Callable[..., Any], owner: type | None = None) -> Signature:
    """Reads the signature of a function that isn't marked as a tool.

    Args:
        name: its name, for errors.
        function: the function or bound method.
        owner: the class that it belongs to.

    Raises:
        DefinitionError: a parameter or a type hint isn't possible in a tool.
    """
    shape = shape_of(name, function, owner)
    # The caller passes on all that bind gives, so no parameter may be LEFT_OUT.
    return signature_of(name, replace(shape, left_out=frozenset(), copies_defaults=False))


def signature_of(name: str, shape: Shape) -> Signature:
    """Does what read does, for a Shape."""
    if why := engine.why_too_old():
        raise UnsafeToolError(why)
    return _Reader(name, shape).read()


class _Reader:
    def __init__(self, name: str, shape: Shape) -> None:
        self._tool = name
        self._shape = shape
        self._hints = shape.hints
        self._reader = Reader(shape.names, is_closed=True)
        self._ignored: list[str] = []
        self._partly_checked: dict[str, None] = {}  # the parameters, in their order
        self._context = self._input = ""
        self._item = self._check("", Any)
        self._extra: Checker | None = None
        self._checkers: dict[str, Checker] = {}
        self._declared: dict[str, Declaration] = {}
        self._positional: list[str] = []

    def read(self) -> Signature:
        for name, why in self._shape.unresolved:
            self._ignore(name, why)
        for parameter in self._shape.parameters.values():
            self._take(parameter)
        stream, is_async, result = self._result()
        self._guard(result)
        keys, synonyms = self._keys()
        unfillable = self._unfillable()
        checkers = [*self._checkers.values(), self._extra]
        unchecked = [n for n, c in self._checkers.items() if c.simple is NOTHING]
        return Signature(
            struct=self._struct(keys),
            checkers={keys[n]: c for n, c in self._checkers.items()},
            unchecked=tuple((keys[n], n) for n in unchecked),
            required=tuple(keys[n] for n, d in self._declared.items() if d.required),
            renamed={key: n for n, key in keys.items() if key != n},
            synonyms=synonyms,
            defaults={keys[n]: d.default for n, d in self._declared.items() if self._is_fixed(n)},
            factories={n: self._factory(n) for n in self._declared if self._is_made_late(n)},
            leaves_out=any(map(self._is_left_out, self._declared)),
            positional=tuple(self._positional),
            extra=self._extra,
            context=self._context,
            input=self._input,
            item=self._item,
            is_async=is_async,
            stream=stream,
            input_schema=self._input_schema(keys, unfillable),
            output_schema=result.schema(aliases=False),
            result=result,
            name=self._tool,
            unfillable=unfillable,
            ignored=tuple(self._ignored),
            user_code=any(c is not None and reaches_user_code(c.node) for c in checkers),
        )

    def _take(self, p: inspect.Parameter) -> None:
        hint = self._hints.get(p.name, Any)
        plain = unaliased(hint)
        if p.kind is p.VAR_POSITIONAL:
            msg = (
                f"tool {self._tool!r}: a tool takes its arguments by name; use a list instead of "
                f"*{p.name}"
            )
            raise DefinitionError(msg)
        if p.kind is p.VAR_KEYWORD:
            self._extra = self._check(p.name, hint)
        elif is_context(hint):
            self._context = self._only_one(self._context, p, "Context")
        elif get_origin(plain) is Input or plain is Input:
            self._input = self._only_one(self._input, p, "Input")
            self._item = self._check(p.name, next(iter(get_args(plain)), Any))
        else:
            self._add(p, hint)

    def _only_one(self, before: str, p: inspect.Parameter, what: str) -> str:
        if before:
            msg = f"tool {self._tool!r}: two parameters are {what}: {before!r} and {p.name!r}"
            raise DefinitionError(msg)
        if p.kind is p.POSITIONAL_ONLY:
            msg = f"tool {self._tool!r}: {p.name!r} can't be positional-only; put it after the '/'"
            raise DefinitionError(msg)
        return p.name

    def _add(self, p: inspect.Parameter, hint: Any) -> None:
        if p.kind is p.POSITIONAL_ONLY:
            self._positional.append(p.name)
        # As in FastAPI, `= ...` means required, unless the hint has that value's type.
        is_required = p.default is p.empty or (p.default is ... and "ellipsis" not in repr(hint))
        found = declared(hint, MISSING if is_required else p.default)
        for why in found.ignored:
            self._ignore(p.name, why)
        self._refuse_unchecked(p.name, found.unchecked)
        if found.source:
            msg = (
                f"tool {self._tool!r}: nothing fills the {found.source}() of {p.name!r}, since a "
                "tool can't read HTTP's headers; make it a plain argument, or read ctx.metadata; "
                "ctx.caller says who calls"
            )
            raise UnsafeToolError(msg)
        if found.plain and self._shape.copies_defaults:
            found.factory = copier_of(found.default)
        self._declared[p.name] = found
        self._checkers[p.name] = self._check(p.name, Any if found.refusal else found.hint)

    def _check(self, parameter: str, hint: Any) -> Checker:
        try:
            node = self._reader.read(hint)
            checker = Checker(checked_again(node) if self._shape.validates else node)
        except Exception as e:  # the libraries that hints come from have many
            msg = (
                f"tool {self._tool!r}: arguments can't be checked against the hint of "
                f"{parameter!r}: {e}"
            )
            raise DefinitionError(msg) from e
        self._refuse_unchecked(parameter, self._reader.unchecked)
        for field in shared_defaults(node) if self._shape.copies_defaults else ():
            msg = (
                f"tool {self._tool!r}: all callers would share the default of {field}, since "
                "pydantic doesn't copy it; write Field(default_factory=…), or make data that "
                "calls are to share a @resource"
            )
            raise UnsafeToolError(msg)
        for why in self._reader.take_ignored():
            self._ignore(parameter, why)
        return checker

    def _refuse_unchecked(self, parameter: str, constraints: list[str]) -> None:
        for why in constraints:
            msg = (
                f"tool {self._tool!r}: a constraint in the hint of {parameter!r} can't be checked, "
                f"so change or remove it: {why}"
            )
            raise UnsafeToolError(msg)

    def _ignore(self, parameter: str, why: str) -> None:
        self._ignored.append(f"a part of the hint of {parameter!r} is ignored: {why}")
        self._partly_checked[parameter] = None

    def _keys(self) -> tuple[dict[str, str], dict[str, str]]:
        """Gives the key of each parameter, and the key for each of its other names."""
        keys = {name: next(iter(d.aliases), name) for name, d in self._declared.items()}
        if len(set(keys.values())) < len(keys):
            for name in (name for name, key in keys.items() if key != name):
                self._ignore(name, "with their aliases, two parameters would have one name")
            return {name: name for name in keys}, {}
        others = {n: keys[name] for name, d in self._declared.items() for n in (*d.aliases, name)}
        return keys, {other: key for other, key in others.items() if other not in keys.values()}

    def _unfillable(self) -> Unfillable | None:
        for name, found in self._declared.items():
            if found.refusal:
                self._checkers[name] = self._check(name, _Dependency)
                return Unfillable(name, found.refusal)
            why = why_unfillable(self._checkers[name]) if found.required else ""
            if why:
                return Unfillable(name, why)
        return None

    def _is_left_out(self, name: str) -> bool:
        found = self._declared[name]
        may_be_filled = name in self._shape.left_out and found.plain and not found.required
        return may_be_filled or found.default is LEFT_OUT

    def _is_made_late(self, name: str) -> bool:
        """Reports whether a default needs more than the struct can do."""
        found = self._declared[name]
        is_made = found.factory is not None and found.default is MISSING
        return is_made or (found.checks_default and not found.required)

    def _is_fixed(self, name: str) -> bool:
        """Reports whether a parameter without an argument gets a value that can't change."""
        is_simple = type(self._declared[name].default) in _SIMPLE
        return is_simple and not self._is_made_late(name) and not self._is_left_out(name)

    def _factory(self, name: str) -> Callable[[Mapping[str, Any]], Any]:
        found, checker = self._declared[name], self._checkers[name]
        if not found.checks_default:
            return found.make
        return lambda before: checker.check(found.make(before), f"$.{name}")

    def _struct(self, keys: dict[str, str]) -> type[msgspec.Struct]:
        fields = []
        for name, checker in self._checkers.items():
            hint = Any if checker.simple is NOTHING else checker.simple
            fields.append((name, hint, *self._field_default(name)))
        name = re.sub(r"\W", "_", self._tool)
        return msgspec.defstruct(
            f"_arguments_of_{name}",
            fields,
            kw_only=True,
            forbid_unknown_fields=True,
            rename=keys,
            module=self._shape.module,
        )

    def _field_default(self, name: str) -> tuple[Any, ...]:
        found = self._declared[name]
        if found.required or self._is_made_late(name):
            return ()
        if self._is_fixed(name):
            return (found.default,)
        if self._is_left_out(name):
            return (msgspec.field(default_factory=lambda: LEFT_OUT),)
        return (msgspec.field(default_factory=found.factory or (lambda: found.default)),)

    def _input_schema(self, keys: dict[str, str], unfillable: Unfillable | None) -> str:
        defs = Definitions(output=False)
        said = descriptions(self._shape.doc)
        properties = {
            keys[name]: describe(c.node, defs, self._declared[name].default, said.get(name, ""))
            for name, c in self._checkers.items()
        }
        required = [keys[name] for name, found in self._declared.items() if found.required]
        schema: dict[str, Any] = {"type": "object", "properties": properties, "required": required}
        schema["additionalProperties"] = False
        if self._extra is not None:
            schema["additionalProperties"] = self._extra.node.schema(defs) or True
        if unfillable is not None:
            schema["$comment"] = unfillable.text()
        elif self._partly_checked:
            schema["$comment"] = _PARTLY_CHECKED + ", ".join(map(repr, self._partly_checked))
        return defs.written(schema) or '{"type": "object"}'

    def _guard(self, result: Result) -> None:
        """Sees to it that no part of the return hint that may hide data is passed over."""
        for why in (why for name, why in self._shape.unresolved if name == "return"):
            result.note_unresolved(why)
        why = result.idle_validator
        if self._shape.yields and (name := unfiltered.validator_in(self._hints.get("return"))):
            why = f"{name}, since no caller gets the chunks as one value"
        if why:
            msg = (
                f"tool {self._tool!r}: its return hint has a validator that can't run: {why}; "
                "call it in the tool, and write the bare type"
            )
            raise UnsafeToolError(msg)

    def _result(self) -> tuple[bool, bool, Result]:
        """Gives whether it streams, whether it's async, and what its result or chunks are."""
        hint = self._hints.get("return", Any)
        plain = unaliased(hint)
        is_async, yields = self._shape.is_async, self._shape.yields
        origin: object = get_origin(plain) or plain
        shape = self._shape
        if is_stream(hint, yields=yields):
            is_async = _among(origin, _ASYNC) if is_async is None else is_async
            chunk = next(iter(get_args(plain)), Any)
            return True, is_async, Result(self._tool, chunk, shape.names)
        result = Result(self._tool, Any if yields else hint, shape.names, hint)
        return yields, bool(is_async), result


class _Dependency:
    """Stands for the hint of a parameter that another framework would fill. No value fits it."""


def _among(origin: object, kinds: tuple[object, ...]) -> bool:
    return any(origin is kind for kind in kinds)


def is_stream(hint: Any, *, yields: bool) -> bool:
    """Reports whether a return hint describes chunks; yields says that the function does."""
    plain = unaliased(hint)
    origin: object = get_origin(plain) or plain
    return _among(origin, _STREAMS) or (yields and _among(origin, _MAYBE_STREAMS))


def is_context(hint: Any) -> bool:
    """Reports whether a parameter with this hint gets the Context."""
    return bare(hint) is Context
