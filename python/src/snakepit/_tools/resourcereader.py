"""Reads the functions of an adapter's resources: their types, and what each needs."""

from __future__ import annotations

import contextlib
import functools
import inspect
from collections.abc import AsyncGenerator, AsyncIterator, Generator, Iterator
from dataclasses import replace
from typing import TYPE_CHECKING, Annotated, Any, Final, get_args, get_origin

from snakepit._api.context import Context
from snakepit._api.resource import MARK, SCOPES, Declared, is_generator
from snakepit._api.tool import DefinitionError
from snakepit._sessions.session import Session
from snakepit._tools.hints import bare, unaliased
from snakepit._tools.provider import Provider, named_by
from snakepit._tools.reading import signature_of
from snakepit._tools.shape import Shape, shape_of
from snakepit._values.annotations import read_signature

if TYPE_CHECKING:
    from collections.abc import Callable, Mapping

_STEPS: Final[tuple[object, ...]] = (
    *(Iterator, Generator, contextlib.AbstractContextManager),
    *(AsyncIterator, AsyncGenerator, contextlib.AbstractAsyncContextManager),
)
_GENERAL_MODULES: Final = ("builtins", "typing", "collections.abc", "contextlib")
_OWN_PARAMETERS: Final = (("session", Session), ("call", Context))
_CACHED: Final = type(functools.cache(len))


def functions_among(names: Mapping[str, Any]) -> list[Any]:
    """Lists the resources that a module has defined or imported."""
    return list(dict.fromkeys(f for name, f in names.items() if _is_resource(name, f)))


def _is_resource(name: str, value: Any) -> bool:
    """Reports whether a name in a module stands for a resource, also below functools.cache."""
    if inspect.isfunction(value):
        return hasattr(value, MARK)
    return type(value) is _CACHED and hasattr(value, MARK) and value.__name__ == name


def read_all(functions: list[Any]) -> dict[Provider, Shape]:
    """Gives the resources with their shapes, each after those that it needs.

    Raises:
        DefinitionError: a resource has no type of its own, or a parameter that nothing fills.
    """
    shapes: dict[Provider, Shape] = {}
    for function in functions:
        shape = shape_of(function.__name__, function, None)
        for _, why in shape.unresolved:
            msg = f"resource {function.__name__}: a type hint can't be resolved: {why}"
            raise DefinitionError(msg)
        p = without_needs(function, shape)
        if not has_own_kind(p) or any(p.kind in (q.kind, unaliased(q.kind)) for q in shapes):
            msg = (
                f"resource {function.__name__}: {p.kind} isn't its type alone: tools find a "
                "resource by its return type, so give it a class or a NewType of its own"
            )
            raise DefinitionError(msg)
        shapes[p] = shape
    for p, shape in shapes.items():
        _read_parameters(p, shape, [other for other in shapes if other is not p])
    return {p: shapes[p] for p in _in_order(list(shapes))}


def without_needs(function: Callable[..., Any], shape: Shape) -> Provider:
    """Reads a resource's scope and type."""
    declared: Declared = getattr(function, MARK)
    kind = shape.hints.get("return")
    has_steps = shape.yields and _allows_steps(kind)
    yields = is_generator(function) or (
        has_steps and not (declared.scope == "preload" and shape.is_async)
    )
    if yields:
        kind = _yielded_kind(kind)
    if kind in (None, type(None)):
        kind = _OnlyRuns()
    return Provider(function, declared.scope, kind, {}, yields, autouse=declared.autouse)


class _OnlyRuns:
    """The kind of a resource without an object, which no hint matches."""


def has_own_kind(p: Provider) -> bool:
    """Is false for a type that ordinary arguments have too."""
    if p.is_per_call() and get_origin(unaliased(p.kind)) is Annotated:
        return False  # a parameter with the type inside would be an argument
    kind = bare(p.kind) if p.is_per_call() else p.kind
    return kind is not Any and getattr(kind, "__module__", "builtins") != "builtins"


def _allows_steps(hint: Any) -> bool:
    """Reports whether a generator below a decorator may yield its object, not a list's items."""
    if get_origin(hint) not in _STEPS:
        return hint is None
    item = next(iter(get_args(hint)), Any)
    is_own_type = item is not Any and getattr(item, "__module__", "builtins") != "builtins"
    return is_own_type or item in (None, type(None))


def _yielded_kind(hint: Any) -> Any:
    """Gives the T of a generator's ``Iterator[T]``, or the type that its hint names directly."""
    core = bare(hint)
    if getattr(get_origin(core) or core, "__module__", "builtins") not in _GENERAL_MODULES:
        return hint
    return next(iter(get_args(core)), None)


def _read_parameters(p: Provider, shape: Shape, others: list[Provider]) -> None:
    name, key = p.function.__name__, getattr(p.function, MARK).key
    parameters = dict(read_signature(p.function).parameters)
    if missing := [n for n in key if parameters.pop(n, None) is None]:
        msg = f"resource {name}: its key {missing[0]!r} must be one of its parameters"
        raise DefinitionError(msg)
    left = {}
    for n, parameter in parameters.items():
        hint = shape.hints.get(n, Any)
        need = named_by(hint, others)
        if (p.scope, hint) in _OWN_PARAMETERS or (need is not None and _may_need(p, need)):
            p.needs[n] = need
        elif need is None and _may_take(p, parameter, hint):
            left[n] = parameter
        else:
            raise _unfilled(p, [n])
    if p.scope == "call":
        p.sent = {n: (parameter, shape.hints.get(n, Any)) for n, parameter in left.items()}
    elif left:
        hints = {n: hint for n, hint in shape.hints.items() if n != "return"}
        own = replace(
            shape, parameters=left, hints=hints, left_out=frozenset(), copies_defaults=False
        )
        p.arguments = signature_of(name, own)


def _may_need(p: Provider, need: Provider) -> bool:
    lives_as_long = SCOPES.index(need.scope) <= SCOPES.index(p.scope)
    return lives_as_long and (need.scope != "key" or p.scope == "call")


def _may_take(p: Provider, parameter: inspect.Parameter, hint: Any) -> bool:
    """Tells whether adapter_args, or a call's arguments, can fill a parameter."""
    if bare(hint) in (Session, Context):
        return False
    is_named = parameter.kind in (parameter.POSITIONAL_OR_KEYWORD, parameter.KEYWORD_ONLY)
    return p.scope == "preload" or (p.scope == "call" and is_named)


def _in_order(left: list[Provider]) -> list[Provider]:
    """Keeps the order of the definitions, as far as the needs allow."""
    placed: list[Provider] = []
    while left:
        before = len(placed)
        for p in left:
            if all(need is None or need in placed for need in p.needs.values()):
                placed.append(p)
        if len(placed) == before:
            raise _unfilled(left[0], [n for n, need in left[0].needs.items() if need in left])
        left = [p for p in left if p not in placed]
    return placed


def _unfilled(p: Provider, parameters: list[str]) -> DefinitionError:
    return DefinitionError(
        f"resource {p.function.__name__}: each parameter needs the type of another resource in the "
        "adapter's module that lives as long or longer, and resources can't need each other. That "
        f"fails for: {', '.join(parameters)}. Only @preload takes adapter_args, and only a call's "
        "resource takes the tool's named arguments, the Context or a resource with a key"
    )
