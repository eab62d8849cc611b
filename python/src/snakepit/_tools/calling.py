"""Calls a decorated function in the way that its wrappers expect."""

from __future__ import annotations

import functools
import inspect
import itertools
from collections.abc import AsyncIterable, Iterable, Mapping
from typing import TYPE_CHECKING, Any, NamedTuple

from snakepit._api.tool import DefinitionError
from snakepit._tools.shape import UnsafeToolError
from snakepit._tools.signature import LEFT_OUT

if TYPE_CHECKING:
    from collections.abc import Callable

    from snakepit._tools.shape import Shape
    from snakepit._tools.signature import Signature


class Passing(NamedTuple):
    """How a tool's wrappers get its arguments."""

    by_place: tuple[str, ...] = ()
    with_defaults: frozenset[str] = frozenset()
    """The parameters whose defaults they get if the caller has left them out."""
    twin: Callable[..., Any] | None = None
    """Is called in the tool's place, and copies the defaults that the wrappers don't get."""


def passing_of(
    function: Callable[..., Any], shape: Shape, signature: Signature, *, by_name: bool | None
) -> Passing:
    """Applies a tool's option by_name, or without it puts each argument where its wrappers look.

    Raises:
        DefinitionError: an argument can't be passed as by_name says, or as a wrapper needs it.
    """
    if not shape.is_wrapped:
        return Passing()
    only_by_place = (*signature.positional, *shape.by_place)
    if by_name and only_by_place:
        msg = (
            f"tool {signature.name!r}: by_name=True can't work, since the function or a decorator "
            f"takes {only_by_place[0]!r} only by position"
        )
        raise DefinitionError(msg)
    from snakepit._tools import freshdefaults, wrapperneeds  # noqa: PLC0415  few tools are decorated

    changeable = wrapperneeds.changeable_defaults(shape)
    twin = None
    if changeable and not (by_name or shape.validates) and wrapperneeds.may_hash_arguments(shape):
        twin = freshdefaults.below_wrappers(function, shape.chain, changeable)
    above = changeable if twin is None else frozenset()
    if above and wrapperneeds.is_cached(shape):
        msg = (
            f"tool {signature.name!r}: all callers would share the default of {min(above)!r}, "
            "since no copy can pass the function's cache; write None or a tuple there, or make "
            "data that calls are to share a @resource"
        )
        raise UnsafeToolError(msg)
    if by_name:  # validate_call would check a default
        return Passing(with_defaults=above if shape.validates else frozenset(shape.parameters))
    usual = max(shape.by_place, _required_places(shape, signature), key=len)
    if by_name is not None or len(shape.chain) == 1:
        return Passing(usual, above, twin)
    by_place, defaults = wrapperneeds.placed(shape, signature, usual)
    # Only the last place can stay empty whatever else the caller sends.
    filled = by_place[:-1] if twin and by_place and by_place[-1] in changeable else by_place
    return Passing(by_place, above.union(defaults, filled), twin)


def adapted(
    function: Callable[..., Any], shape: Shape, signature: Signature, by_place: tuple[str, ...]
) -> Callable[..., Any]:
    """Gives what takes the arguments that a Signature has bound; mostly the function itself."""
    if not shape.is_wrapped:
        returns_chunks = signature.stream and not shape.yields
        return _streaming(function, signature) if returns_chunks else function
    # validate_call knows a parameter only by its alias.
    keys = {name: key for key, name in signature.renamed.items()} if shape.validates else {}
    if signature.leaves_out or by_place or keys:
        function = _rearranging(function, by_place, keys)
    return _streaming(function, signature) if signature.stream else function


def _required_places(shape: Shape, signature: Signature) -> tuple[str, ...]:
    """Gives the parameters that wrappers get by their place, unless they look elsewhere."""
    is_required = functools.partial(_is_required, shape=shape, signature=signature)
    return tuple(itertools.takewhile(is_required, shape.places))


def _is_required(name: str, shape: Shape, signature: Signature) -> bool:
    arguments = {signature.renamed.get(key, key): key for key in signature.checkers}
    if name in arguments:
        return arguments[name] in signature.required
    filled = shape.parameters.get(name)  # a Context, an Input or a resource
    return filled is not None and filled.default is filled.empty


def _rearranging(
    function: Callable[..., Any], by_place: tuple[str, ...], keys: dict[str, str]
) -> Callable[..., Any]:
    def call(*positional: Any, **named: Any) -> Any:
        placed = [named.pop(name) for name in by_place]
        if placed and placed[-1] is LEFT_OUT:
            placed.pop()
        given = {keys.get(n, n): value for n, value in named.items() if value is not LEFT_OUT}
        return function(*positional, *placed, **given)

    return call


def _refuse_whole(tool: str, kind: str) -> None:
    msg = (
        f"{tool} streams, but it or its decorator gave a {kind} instead of chunks: yield that "
        "value, or make a function that returns it the tool"
    )
    raise TypeError(msg)


def _streaming(function: Callable[..., Any], signature: Signature) -> Callable[..., Any]:
    """Refuses a value in the place of chunks, which iterating would take apart."""

    def chunks(value: object) -> object:
        kind = type(value).__name__
        is_whole = isinstance(value, str | bytes | bytearray | Mapping)
        is_whole = is_whole or _has_only_fields(value) or kind == "DataFrame"
        if is_whole or not (isinstance(value, Iterable | AsyncIterable) or _is_indexed(value)):
            _refuse_whole(signature.name, kind)
        return value

    def call(*positional: Any, **named: Any) -> object:
        return chunks(function(*positional, **named))

    async def call_async(*positional: Any, **named: Any) -> object:
        value = function(*positional, **named)
        return chunks(await value if inspect.isawaitable(value) else value)

    return call_async if signature.is_async else call


def _has_only_fields(value: object) -> bool:
    loop = getattr(type(value), "__iter__", None)
    return getattr(loop, "__qualname__", "") == "BaseModel.__iter__"


def _is_indexed(value: object) -> bool:
    return hasattr(type(value), "__getitem__")
