"""Decides which results are streams, and takes their chunks."""

from __future__ import annotations

from collections.abc import AsyncIterable, AsyncIterator, Iterable, Iterator, Mapping
from typing import TYPE_CHECKING, Any, Final

from snakepit._tools.elixir.plaindata import is_data, to_plain

if TYPE_CHECKING:
    from contextlib import ExitStack

    from snakepit._tools.elixir.steps import Steps

_END: Final = object()


def holds_chunks(result: object) -> bool:
    """Tells whether a result that was asked for as a stream is iterated.

    Text, mappings, arrays and models can be iterated too, but each of them is one value.
    """
    if isinstance(result, Iterator | AsyncIterable):
        return True
    if isinstance(result, list | tuple):
        return bool(result) and all(is_chunk(item) for item in result)
    return isinstance(result, Iterable) and not isinstance(result, Mapping) and not is_data(result)


def is_chunk(value: object) -> bool:
    """Tells whether a value has the attributes of a StreamChunk."""
    return hasattr(value, "data") and hasattr(value, "is_final")


def chunks_of(result: Any, steps: Steps, ending: ExitStack) -> Iterator[Any]:
    """Yields the chunks of a stream as plain data. Then it closes the stream, and ending."""
    with ending:
        if not isinstance(result, list) and not holds_chunks(result):
            result = [result]
        ending.callback(_close, steps, result)
        iterator = _iterator_of(result, steps)
        if iterator is not result:
            ending.callback(_close, steps, iterator)
        advance: Any = anext if isinstance(iterator, AsyncIterator) else next
        while True:
            chunk = steps.run(advance, iterator, _END)
            if chunk is _END:
                return
            is_wrapped = hasattr(chunk, "data") and not hasattr(chunk, "tolist")
            yield steps.run(to_plain, chunk.data if is_wrapped else chunk)


def _iterator_of(result: Any, steps: Steps) -> Any:
    if isinstance(result, Iterator | AsyncIterator):
        return result
    if isinstance(result, AsyncIterable):
        return steps.run(_aiter_on_loop, result)
    return steps.run(iter, result)


async def _aiter_on_loop(result: AsyncIterable[Any]) -> AsyncIterator[Any]:
    """Calls ``__aiter__`` where ``async for`` would call it, since it may start tasks."""
    return aiter(result)


def _close(steps: Steps, stream: object) -> None:
    is_async = isinstance(stream, AsyncIterable) and hasattr(stream, "aclose")
    steps.run_if_defined(stream, "aclose" if is_async else "close")
