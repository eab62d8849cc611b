"""Calls a decorated function in the way that its wrappers expect."""

from __future__ import annotations

import functools
import inspect
import itertools
import logging
from collections.abc import AsyncIterable, Iterable, Mapping
from typing import TYPE_CHECKING, Any, Final

from snakepit._api import editions
from snakepit._tools.signature import LEFT_OUT

if TYPE_CHECKING:
    from collections.abc import Callable

    from snakepit._tools.shape import Shape
    from snakepit._tools.signature import Signature

_logger: Final = logging.getLogger("snakepit")


def adapted(function: Callable[..., Any], shape: Shape, signature: Signature) -> Callable[..., Any]:
    """Gives what takes the arguments that a Signature has bound; mostly the function itself."""
    if not shape.is_wrapped:
        returns_chunks = signature.stream and not shape.yields
        return _streaming(function, signature, _report_whole) if returns_chunks else function
    # validate_call knows a parameter only by its alias.
    keys = {name: key for key, name in signature.renamed.items()} if shape.validates else {}
    by_place = _by_place(shape, signature)
    if signature.leaves_out or by_place or keys:
        function = _rearranging(function, by_place, keys)
    return _streaming(function, signature, _refuse_whole) if signature.stream else function


def _required_places(shape: Shape, signature: Signature) -> tuple[str, ...]:
    """Gives the parameters that wrappers get by their place under edition 2."""
    arguments = {signature.renamed.get(key, key): key for key in signature.checkers}

    def is_required(name: str) -> bool:
        if name in arguments:
            return arguments[name] in signature.required
        filled = shape.parameters.get(name)  # a Context, an Input or a resource
        return filled is not None and filled.default is filled.empty

    return tuple(itertools.takewhile(is_required, shape.places))


def _by_place(shape: Shape, signature: Signature) -> tuple[str, ...]:
    if shape.inferred is not None:
        arguments = [signature.renamed.get(key, key) for key in signature.checkers]
        by_name = set(arguments) - set(signature.positional)
        return shape.inferred.by_place(
            signature.name, shape.parameters, by_name, shape.by_place, extra=bool(signature.extra)
        )
    if editions.infers():
        return shape.by_place
    return max(shape.by_place, _required_places(shape, signature), key=len)


def _rearranging(
    function: Callable[..., Any], by_place: tuple[str, ...], keys: dict[str, str]
) -> Callable[..., Any]:
    def call(*positional: Any, **named: Any) -> Any:
        placed = [named.pop(name) for name in by_place]
        given = {keys.get(n, n): value for n, value in named.items() if value is not LEFT_OUT}
        return function(*positional, *placed, **given)

    return call


def _refuse_whole(tool: str, kind: str) -> None:
    msg = (
        f"{tool} streams, but its override or decorator gave a {kind} instead of chunks: make a "
        "function that returns it the tool"
    )
    raise TypeError(msg)


@functools.lru_cache(maxsize=256)
def _report_whole(tool: str, kind: str) -> None:
    text = "tool %r streams, and has returned a %s in the place of chunks; yield it instead"
    _logger.error(text, tool, kind)


def _streaming(
    function: Callable[..., Any], signature: Signature, on_whole: Callable[[str, str], None]
) -> Callable[..., Any]:
    """Calls on_whole for a value in the place of chunks, which iterating would take apart."""

    def chunks(value: object) -> object:
        kind = type(value).__name__
        is_whole = isinstance(value, str | bytes | bytearray | Mapping)
        is_whole = is_whole or _has_only_fields(value) or kind == "DataFrame"
        if is_whole or not (isinstance(value, Iterable | AsyncIterable) or _is_indexed(value)):
            on_whole(signature.name, kind)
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
