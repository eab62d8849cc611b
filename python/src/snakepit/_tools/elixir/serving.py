"""Makes tools of an Elixir project's adapter. Each call gets a new instance of its class."""

from __future__ import annotations

import contextlib
import functools
import inspect
import logging
from collections.abc import AsyncIterator, Iterator
from dataclasses import replace
from typing import Any, Final

from snakepit._api.context import Context, current
from snakepit._api.tool import DefinitionError
from snakepit._tools import parameters
from snakepit._tools.elixir import keywords, pickles
from snakepit._tools.elixir.chunks import chunks_of, holds_chunks, is_chunk
from snakepit._tools.elixir.correlation import CORRELATION_HEADER, current_id
from snakepit._tools.elixir.defaults import with_defaults
from snakepit._tools.elixir.metadata import hidden_in, tools_of
from snakepit._tools.elixir.plaindata import to_plain
from snakepit._tools.elixir.sessioncontext import SessionContext
from snakepit._tools.elixir.steps import Steps
from snakepit._tools.elixir.stub import BridgeServiceStub
from snakepit._tools.toolbox import Toolbox, unchecked_tool

_THREADS: Final = 10


def toolbox_of(kind: type) -> Toolbox:
    """Makes the tools of a class. One with execute_tool gets every other name too."""
    tools = {}
    takes_any = hasattr(kind, "execute_tool")
    for name, (about, signature) in tools_of(kind).items():
        run = functools.partial(_run, kind, signature, about.supports_streaming)
        made = unchecked_tool(name, about.description, run, parameters.schema_of(signature))
        shape = replace(made.signature, stream=about.supports_streaming)
        tools[name] = replace(made, signature=shape)
    for name in [] if takes_any else hidden_in(kind):
        logging.getLogger("snakepit").error(
            "tool %r isn't served: put @tool on its override, or above its other decorators", name
        )
    if not tools and not takes_any:
        msg = f"{kind.__qualname__} has neither a method with @tool nor execute_tool"
        raise DefinitionError(msg)
    slots = _THREADS if getattr(kind, "__thread_safe__", False) else 1
    toolbox = Toolbox(kind.__qualname__, tools, slots, None)
    if not takes_any:
        return toolbox
    streams = False
    run_any = functools.partial(_run, kind, inspect.Signature(), streams)
    other = unchecked_tool("", "", run_any, {})
    return replace(toolbox, fallback=other, capabilities=("any_tool",))


def _run(kind: type, signature: inspect.Signature, streams: bool, /, **given: Any) -> Any:
    ctx = current()
    given = {name: _unpickled(ctx, name, value) for name, value in given.items()}
    session = ctx.call_id if ctx.session is None else ctx.session.id
    port = ctx._port  # noqa: SLF001  blocks in async code too
    context = SessionContext(BridgeServiceStub(port), session, ctx.metadata)
    current_id.set(ctx.metadata.get(CORRELATION_HEADER, ctx.call_id))
    adapter = kind()
    adapter.set_session_context(context)
    steps = Steps()
    with contextlib.ExitStack() as ending:
        ending.callback(_clean_up, steps, adapter)
        steps.run_if_defined(adapter, "initialize")
        if hasattr(adapter, "execute_tool"):
            result = steps.run(_execute_tool, adapter, ctx.tool, given, context)
        else:
            positional, named = parameters.bind(signature, with_defaults(signature, given))
            result = steps.run(getattr(adapter, ctx.tool), *positional, **named)
        is_iterator = isinstance(result, Iterator | AsyncIterator)
        is_asked_for = _asks_for_stream(port) and (holds_chunks(result) or is_chunk(result))
        if streams or is_iterator or is_asked_for:
            return chunks_of(result, steps, ending.pop_all())
        return steps.run(to_plain, result)


def _asks_for_stream(port: object) -> bool:
    request = getattr(port, "request", None)  # a PlainCall has none, and is never a stream
    return request is not None and bool(request.stream)


def _unpickled(ctx: Context, name: str, value: Any) -> Any:
    if ctx.metadata.get(f"binary_format:{name}") != "pickle":
        return value
    return pickles.load(value, path=f"$.{name}")


def _execute_tool(adapter: Any, *values: object) -> Any:
    if keywords.needs_keywords(adapter.execute_tool):
        return adapter.execute_tool(**dict(zip(keywords.NAMES, values, strict=True)))
    return adapter.execute_tool(*values)


def _clean_up(steps: Steps, adapter: object) -> None:
    try:
        steps.run_if_defined(adapter, "cleanup")
    except Exception:
        logging.getLogger("snakepit.bridge").exception("the adapter's cleanup has failed")
