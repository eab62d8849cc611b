"""Calls a decorated function in the way that its wrappers expect."""

from __future__ import annotations

import functools
import inspect
import itertools
import logging
from collections.abc import AsyncIterable, Iterable, Mapping
from typing import TYPE_CHECKING, Any, Final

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
    by_place = shape.by_place or _places_for_memoizer(shape, signature)
    if shape.reads_places and len(signature.checkers) > len(by_place + signature.positional):
        _logger.error(
            "tool %r: its decorator %s goes through *args, and gets arguments in **kwargs; let it "
            "read kwargs too, or end the tool's parameters with a /",
            signature.name,
            shape.reads_places,
        )
    if signature.leaves_out or by_place or keys:
        function = _rearranging(function, by_place, keys)
    return _streaming(function, signature, _refuse_whole) if signature.stream else function


def _places_for_memoizer(shape: Shape, signature: Signature) -> tuple[str, ...]:
    """Gives the parameters that a cache must find in ``*args``, or logs that it can't have them."""
    by_name = {signature.renamed.get(key, key) for key in signature.checkers}
    by_name -= set(signature.positional)
    if shape.memoizer is None or not (by_name or signature.extra):
        return ()
    places = [n for n, p in shape.parameters.items() if p.kind is p.POSITIONAL_OR_KEYWORD]
    # A Context or a resource is no part of a key.
    leading = tuple(itertools.takewhile(by_name.__contains__, places))
    passed = leading if shape.memoizer.takes_places else ()
    if set(passed) != by_name or signature.extra:
        _logger.error(
            "tool %r: its decorator %s keeps results under *args and gets arguments in **kwargs, "
            "so callers can get each other's results; put kwargs into the key, or use "
            "@tool(cache=…)",
            signature.name,
            shape.memoizer.name,
        )
    return passed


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
