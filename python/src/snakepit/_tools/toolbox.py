"""Tools as a worker runs them, and how they are made of functions."""

from __future__ import annotations

import contextlib
import functools
import json
import logging
from dataclasses import dataclass, field, replace
from types import UnionType
from typing import (
    TYPE_CHECKING,
    Annotated,
    Any,
    Final,
    Union,
    get_args,
    get_origin,
)

from snakepit import errors
from snakepit._api.tool import NAME, RESERVED, Cancel, Definition, DefinitionError
from snakepit._sessions import lateend
from snakepit._tools import batchhints, calling, callresources, reading, uritemplate
from snakepit._tools.cache import Cache
from snakepit._tools.callresources import CallNeeds
from snakepit._tools.hints import has_factory
from snakepit._tools.hooks import CLOSE, OPEN, RESTORE, Hook, signature_of
from snakepit._tools.resources import Resources
from snakepit._tools.shape import UnsafeToolError
from snakepit._tools.tothread import to_thread

if TYPE_CHECKING:
    from collections.abc import Awaitable, Callable, Iterator

    from snakepit._api.context import Context
    from snakepit._sessions.session import Session
    from snakepit._tools.provider import Provider
    from snakepit._tools.shape import Shape
    from snakepit._tools.signature import Signature

MAX_SLOTS: Final = 1024

_logger: Final = logging.getLogger("snakepit")


@dataclass(frozen=True, slots=True)
class Tool:
    """A function that can be called by name."""

    name: str
    description: str
    idempotent: bool
    cancel: Cancel
    function: Callable[..., Any]
    signature: Signature
    timeout: float | None = None
    """How many seconds a run may take; None for as long as its caller allows."""
    batch: int = 0
    """How many calls one run may serve; 0 for a tool without batches."""
    wait: float = 0.0
    views: frozenset[str] | None = None
    """With in_place, the parameters that take bytes as a memoryview; None without it."""
    cache: Cache | None = None
    tuple_holds: batchhints.TupleHolds = "unknown"
    """What the return hint says of a tuple that a batch gives."""
    options: frozenset[str] = frozenset()
    """The parameters that have one value for all calls of a batch."""
    resources: CallNeeds | None = None
    """What each call makes or borrows; None for nothing. The function gets its other resources."""


@dataclass(frozen=True, slots=True)
class Toolbox:
    """The tools and hooks that a worker serves."""

    name: str
    """The adapter's class, or the module when there is no class."""
    tools: dict[str, Tool]
    slots: int
    adapter: object | None
    """The instance; None for a module's functions."""
    hooks: dict[str, Tool] = field(default_factory=dict[str, Tool])
    """The adapter's session hooks, by their reserved names."""
    capabilities: tuple[str, ...] = ()
    """The capabilities by which Describe announces the hooks and the adapter's affinity."""
    resources: Resources = field(default_factory=Resources)
    fallback: Tool | None = None
    """Serves every other name, with the capability any_tool."""
    awaits_setup: bool = False
    """No tool may run yet."""

    def __post_init__(self) -> None:
        uritemplate.check_offers({name: t.signature.input_schema for name, t in self.tools.items()})

    @property
    def capacity(self) -> int:
        """How many calls the host may send at once: the next batch gathers while one runs."""
        batch = max((t.batch for t in self.tools.values()), default=0)
        per_slot = 2 * batch if batch else 1
        return min(self.slots * per_slot, MAX_SLOTS)

    def drop_cached(self, session: str) -> None:
        """Drops the cached results of a session that has ended or moved."""
        for tool in self.tools.values():
            if tool.cache is not None:
                tool.cache.end_session(session)

    def find_unlisted(self, name: str) -> Tool | None:
        """Finds a hook, or the fallback under a name."""
        if self.fallback is None or name.startswith(RESERVED) or not NAME.fullmatch(name):
            return self.hooks.get(name)
        return replace(self.fallback, name=name)


def make_tool(
    d: Definition,
    function: Callable[..., Any],
    shape: Shape,
    resources: Resources,
    known: Signature | None = None,
) -> Tool:
    """Makes a tool with its resources, its batches and its cache.

    Args:
        d: the decorator's arguments.
        function: what a call runs.
        shape: that of the function.
        resources: those of the adapter.
        known: the Signature of the shape, if it was read ahead.

    Raises:
        DefinitionError: the function doesn't fit them.
    """
    needs = resources.needed(shape.hints)
    used = resources.used_by(needs)
    sent = callresources.with_arguments_of(d.name, used, shape)
    hints = sent.hints
    arguments = {name: h for name, h in hints.items() if name not in needs and name != "return"}
    resources.strays.check(d.name, shape.module, arguments)
    options: frozenset[str] = frozenset()
    if d.batch:
        hints, options = batchhints.of_one_call(d.name, sent, needs)
        shape = replace(shape, left_out=frozenset())  # each call has an item in each list
    sent = replace(sent.reshaped(hints, needs), left_out=shape.left_out)
    s = reading.signature_of(d.name, sent) if known is None or used or d.batch else known
    _warn_of_hints(s)
    _check_fit(d, s, options, in_session=any(p.scope == "session" for p in used))
    if d.batch and d.cache and any(p.scope == "call" for p in used):
        msg = f"tool {d.name!r}: a batch with a cache can't have a call's resources"
        raise UnsafeToolError(msg)
    of_call = None
    if any(p.is_per_call() for p in used):
        _check_batch_keys(d, {n for p in used if p.keyed for n in p.keyed.arguments} - options)
        of_call = CallNeeds(
            resources,
            parameters={name: p for name, p in needs.items() if p.is_per_call()},
            defaults=callresources.defaults_of(d.name, used, sent.parameters),
            added=tuple(sent.parameters.keys() - shape.parameters.keys()),
            is_on_loop=s.is_async,
        )
    passing = calling.passing_of(function, shape, s, by_name=d.by_name)
    if passing.with_defaults & shape.left_out and s.leaves_out:
        shape = replace(shape, left_out=shape.left_out - passing.with_defaults)
        s = reading.signature_of(d.name, replace(sent, left_out=shape.left_out))
    function = calling.adapted(passing.twin or function, shape, s, passing.by_place)
    if lasting := {name: p for name, p in needs.items() if not p.is_per_call()}:
        function = resources.inject(function, lasting, is_async=s.is_async)
    if d.batch:
        s = replace(s, is_async=False)  # a thread gathers it, and waits for the event loop
        s = replace(s, whole_batch=batchhints.of_items(shape))
    s = _with_annotations(s, d, used)
    s.result.media_type = str(dict(d.annotations).get("mime_type", ""))
    made = Tool(
        d.name, d.description, d.idempotent, d.cancel, function, s, d.timeout, d.batch, d.wait
    )
    made = replace(made, resources=of_call)
    if d.batch:
        batchhints.warn(d, shape, hints)
        tuple_holds = batchhints.tuple_holds(batchhints.of_items(shape))
        made = replace(made, tuple_holds=tuple_holds, options=options)
    if d.cache:
        made = replace(made, cache=Cache(d.cache, d.ttl), signature=_with_factories(s))
    return replace(made, views=_views(d, hints)) if d.in_place else made


def _check_batch_keys(d: Definition, not_options: set[str]) -> None:
    if d.batch and not_options:
        msg = (
            f"tool {d.name!r}: a batch has one key for a resource, so {min(not_options)!r} must be "
            "one value and not a list; calls with different values then get different batches"
        )
        raise DefinitionError(msg)


def _check_fit(d: Definition, s: Signature, options: frozenset[str], *, in_session: bool) -> None:
    """Refuses a function that can't have batches or a cache."""
    if (d.batch or d.cache) and (s.input or in_session):
        msg = f"tool {d.name!r}: batch and cache can't be combined with an Input parameter, or a "
        msg += "session's resources"
        raise DefinitionError(msg)
    if d.cache and s.stream:
        msg = f"tool {d.name!r}: cache can't be used on a tool that yields; return a list instead"
        raise DefinitionError(msg)
    if d.batch and (s.positional or s.extra or not s.checkers):
        msg = (
            f"tool {d.name!r}: a batch needs named parameters: at least one, and neither "
            "positional-only ones nor **kwargs"
        )
        raise DefinitionError(msg)
    if d.batch and len(options) == len(s.checkers):
        raise batchhints.not_a_list(d.name, next(iter(s.checkers)))


def _with_annotations(s: Signature, d: Definition, used: list[Provider]) -> Signature:
    """Puts the annotations into the input schema, which hosts of all versions pass on."""
    hints: dict[str, object] = dict(d.annotations)
    if s.required and hints.keys() & {"cron", "every"}:
        msg = f"tool {d.name!r}: a schedule passes no arguments; give {s.required[0]!r} a default"
        raise DefinitionError(msg)
    if s.synonyms:
        hints["synonyms"] = s.synonyms
    sent_as = {name: key for key, name in s.renamed.items()}
    if keyed := [p.keyed for p in used if p.keyed is not None]:
        hints["keys"] = [
            {
                "resource": k.name,
                "arguments": [sent_as.get(n, n) for n in k.arguments],
                "keep": k.keep,
            }
            for k in keyed
        ]
    if not hints:
        return s
    schema = json.loads(s.input_schema) | {"x-snakepit": hints}
    in_path = uritemplate.names_in_path(str(dict(d.annotations).get("uri", "")))
    return replace(s, input_schema=json.dumps(schema), in_path=in_path)


def _with_factories(s: Signature) -> Signature:
    keys = tuple(key for key, checker in s.checkers.items() if has_factory(checker.node))
    in_extra = s.extra is not None and has_factory(s.extra.node)
    return replace(s, made_inside=keys, extra_made_inside=in_extra)


def _warn_of_hints(signature: Signature) -> None:
    if signature.unfillable is not None:
        _logger.error("tool %r %s", signature.name, signature.unfillable.text())
    # The default log level hides warnings, and a check that is off must be seen.
    for sentence in signature.ignored:
        _logger.error("tool %r: %s", signature.name, sentence)


def _views(d: Definition, hints: dict[str, Any]) -> frozenset[str]:
    if d.cache or d.batch:  # both use arguments of a call that has ended
        msg = f"tool {d.name!r}: in_place can't be combined with batch or cache"
        raise DefinitionError(msg)
    return frozenset(name for name, hint in hints.items() if _is_view(hint))


def _is_view(hint: Any) -> bool:
    if get_origin(hint) in (Annotated, Union, UnionType):
        return any(map(_is_view, get_args(hint)))
    return hint is memoryview


def hook_tool(hook: Hook, function: Callable[..., Any], *, is_async: bool) -> Tool:
    """Makes the tool by which the host runs a hook."""
    signature = signature_of(hook, is_async=is_async)
    return Tool(
        hook.tool, "", idempotent=False, cancel="interrupt", function=function, signature=signature
    )


def with_session_end(toolbox: Toolbox, end: Callable[[str], object], *more: Hook) -> Toolbox:
    """Adds hooks that call end with a session's id when the session leaves the worker.

    They also call it when a session arrives, in case the hook for its last departure was lost.
    more are further hooks that call it.
    """
    hooks = OPEN, RESTORE, CLOSE, *more
    tools = {h.tool: _ending(h, toolbox.hooks.get(h.tool), end) for h in hooks}
    capabilities = dict.fromkeys((*toolbox.capabilities, *(h.capability for h in hooks)))
    if CLOSE.tool not in toolbox.hooks:
        capabilities["session_close_implied"] = None
    return replace(toolbox, hooks=toolbox.hooks | tools, capabilities=tuple(capabilities))


def _ending(hook: Hook, own: Tool | None, end: Callable[[str], object]) -> Tool:
    """Makes a hook that calls end, and then the adapter's own hook, also if end has failed."""
    is_async = own is not None and own.signature.is_async

    def run(ctx: Context, **given: Any) -> Any:
        try:
            failure = None if ctx.session is None else _failure_of(end, ctx.session, hook)
        except errors.Cancelled:
            _note_cut_end(ctx, hook)
            raise
        with _logged_if_overtaken(failure):
            value: Any = None if own is None else own.function(ctx=ctx, **given)
        if failure is None:
            return value
        if is_async:
            return _raise_after(value, failure)
        raise failure

    async def run_async(ctx: Context, **given: Any) -> Any:
        # end may block, so run gets a thread. It returns the coroutine of the adapter's own hook.
        try:
            own_hook = await to_thread(lambda: run(ctx, **given))
        except BaseException as e:
            if not isinstance(e, Exception):  # a cancel; asyncio isn't imported for its class
                _note_cut_end(ctx, hook)
            raise
        return await own_hook

    return hook_tool(hook, run_async if is_async else run, is_async=is_async)


def _note_cut_end(ctx: Context, hook: Hook) -> None:
    """Tells the log and the session's memory that its resources may not have written their last."""
    call: Any = ctx._port  # noqa: SLF001  the SDK's own
    stay = call.stays.get(call.request.session)
    if hook in (OPEN, RESTORE):
        return
    if stay is not None:
        stay.note_unknown_loss()
    text = "session %r: the end of its resources was cut short, and may not have written all"
    _logger.error(text, call.request.session)  # the host that would log it may be gone


def _failure_of(end: Callable[[str], object], session: Session, hook: Hook) -> Exception | None:
    """Calls end. A session that arrives doesn't fail for what is left of its last stay."""
    is_late = hook in (OPEN, RESTORE)
    try:
        with lateend.without_writes(session) if is_late else contextlib.nullcontext():
            end(session.id)
    except Exception as e:
        if not is_late:
            return e
        _logger.exception("the last end of the session %r has failed", session.id)
    return None


@contextlib.contextmanager
def _logged_if_overtaken(failure: Exception | None) -> Iterator[None]:
    """Logs a failure if the block raises another one, since a call ends with only one."""
    try:
        yield
    except BaseException:
        if failure is not None:
            _logger.error("%s", failure, exc_info=failure)  # noqa: TRY400  not the one caught
        raise


async def _raise_after(own_hook: Awaitable[Any], failure: Exception) -> None:
    try:
        with _logged_if_overtaken(failure):
            await own_hook
        raise failure
    finally:
        del failure  # its traceback leads to this frame


def unchecked_tool(
    name: str, about: str, function: Callable[..., Any], schema: dict[str, Any]
) -> Tool:
    """Makes a tool whose function takes any arguments by name.

    The schema refuses nothing. Where it names a number, a quoted number arrives as the number.
    """
    signature = replace(_unchecked(), input_schema=json.dumps(schema), numbers=_numbers_in(schema))
    about = about[:1000]
    return Tool(
        name, about, idempotent=False, cancel="interrupt", function=function, signature=signature
    )


def _numbers_in(schema: dict[str, Any]) -> frozenset[str]:
    """Names the parameters whose hints take a number or a bool, and no text."""
    found = set()
    for name, own in schema.get("properties", {}).items():
        kinds = {option.get("type") for option in own.get("anyOf", [own])}
        if kinds & {"integer", "number", "boolean"} and "string" not in kinds:
            found.add(name)
    return frozenset(found)


@functools.cache
def _unchecked() -> Signature:
    return reading.read("unchecked", lambda **_named: None)
