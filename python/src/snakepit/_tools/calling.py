"""Calls a decorated function in the way that its wrappers expect."""

from __future__ import annotations

import inspect
from collections.abc import AsyncIterable, Iterable, Mapping
from typing import TYPE_CHECKING, Any

from snakepit._tools.signature import LEFT_OUT

if TYPE_CHECKING:
    from collections.abc import Callable

    from snakepit._tools.shape import Shape
    from snakepit._tools.signature import Signature


def adapted(function: Callable[..., Any], shape: Shape, signature: Signature) -> Callable[..., Any]:
    """Gives what takes the arguments that a Signature has bound; mostly the function itself."""
    if not shape.is_wrapped:
        return function
    # validate_call knows a parameter only by its alias.
    keys = {name: key for key, name in signature.renamed.items()} if shape.validates else {}
    if signature.leaves_out or shape.by_place or keys:
        function = _rearranging(function, shape.by_place, keys)
    return _streaming(function, signature) if signature.stream else function


def _rearranging(
    function: Callable[..., Any], by_place: tuple[str, ...], keys: dict[str, str]
) -> Callable[..., Any]:
    def call(*positional: Any, **named: Any) -> Any:
        placed = [named.pop(name) for name in by_place]
        given = {keys.get(n, n): value for n, value in named.items() if value is not LEFT_OUT}
        return function(*positional, *placed, **given)

    return call


def _streaming(function: Callable[..., Any], signature: Signature) -> Callable[..., Any]:
    """Refuses what a wrapper has made of the chunks, where iterating would take it apart."""

    def chunks(value: object) -> object:
        is_whole = isinstance(value, str | bytes | bytearray | Mapping)
        is_whole = is_whole or _has_only_fields(value)
        if is_whole or not (isinstance(value, Iterable | AsyncIterable) or _is_indexed(value)):
            msg = (
                f"{signature.name} streams, but its override or decorator gave a "
                f"{type(value).__name__} instead of chunks: make a function that returns it the "
                "tool"
            )
            raise TypeError(msg)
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
