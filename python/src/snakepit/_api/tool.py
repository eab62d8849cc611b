"""The decorator that makes a function a tool."""

from __future__ import annotations

import inspect
import re
import sys
from dataclasses import dataclass, field, replace
from typing import TYPE_CHECKING, Any, Final, Literal, TypeAlias, TypeVar, cast, get_args, overload

from snakepit._api import layers
from snakepit._api.durations import seconds_of
from snakepit._api.origin import keep_local_names, origin_of
from snakepit._api.pickling import pickled_in

if TYPE_CHECKING:
    from collections.abc import Callable
    from types import FrameType

Cancel: TypeAlias = Literal["interrupt", "cooperative", "kill"]
"""How a tool is stopped: by an exception, by a flag that it checks, or by killing its process."""

F = TypeVar("F", bound="Callable[..., Any]")

NAME: Final = re.compile(r"[A-Za-z0-9][A-Za-z0-9_.-]{0,63}")
MARK: Final = "__snakepit_tool__"
RESERVED: Final = "snakepit."
"""The prefix of the host's and the SDK's own tool names."""
_MAX_DESCRIPTION: Final = 4096
_MAX_TITLE: Final = 256
_MAX_TIMEOUT: Final = 100 * 365 * 24 * 3600.0
_MAX_REMEMBERED: Final = 4096  # bounds the records of functions that are made in a loop

_attributes: Final[set[str]] = set()


@pickled_in("snakepit._tool")
class DefinitionError(TypeError):
    """A tool or an adapter is defined wrongly; the message says how to mend it."""


@dataclass(frozen=True, slots=True)
class Definition:
    """The decorator's arguments for a function."""

    name: str
    description: str
    idempotent: bool
    cancel: Cancel
    timeout: float | None
    """How many seconds a run may take; None for as long as its caller allows."""
    place: tuple[str, int]
    """The file and the line, which tell two functions of one name apart."""
    batch: int = 0
    wait: float = 0.0
    cache: int = 0
    ttl: float = _MAX_TIMEOUT
    in_place: bool = False
    by_name: bool | None = None
    origin: Any = field(default=None, compare=False, repr=False)
    """The function below all decorators."""
    is_described: bool = False
    """The description is the decorator's argument, not the docstring."""
    annotations: tuple[tuple[str, str | float], ...] = ()
    """The members of the keyword ``x-snakepit`` in the tool's input schema."""

    @property
    def attribute(self) -> str:
        """The name under which the function was defined."""
        return getattr(self.origin, "__name__", self.name)

    def described_as(self, text: str) -> Definition:
        """Gives the definition with another description, cut to what a host takes."""
        return replace(self, description=text.encode()[:_MAX_DESCRIPTION].decode(errors="ignore"))


@overload
def tool(function: F, /) -> F: ...


@overload
def tool(
    *,
    name: str | None = None,
    description: str | None = None,
    idempotent: bool = False,
    cancel: Cancel = "interrupt",
    timeout: float | None = None,
    batch: int = 0,
    wait: float | str = "5ms",
    cache: int = 0,
    ttl: float | str | None = None,
    in_place: bool = False,
    by_name: bool | None = None,
    title: str | None = None,
    read_only: bool = False,
    destructive: bool | None = None,
    open_world: bool | None = None,
    task: bool = False,
    cron: str | None = None,
    zone: str | None = None,
    every: float | str | None = None,
) -> Callable[[F], F]: ...


def tool(
    function: F | None = None,
    /,
    *,
    name: str | None = None,
    description: str | None = None,
    idempotent: bool = False,
    cancel: Cancel = "interrupt",
    timeout: float | None = None,
    batch: int = 0,
    wait: float | str = "5ms",
    cache: int = 0,
    ttl: float | str | None = None,
    in_place: bool = False,
    by_name: bool | None = None,
    title: str | None = None,
    read_only: bool = False,
    destructive: bool | None = None,
    open_world: bool | None = None,
    task: bool = False,
    cron: str | None = None,
    zone: str | None = None,
    every: float | str | None = None,
) -> F | Callable[[F], F]:
    """Makes a function or a method a tool, and returns it unchanged.

    Its parameters become the tool's arguments, checked against their type hints before it runs. It
    may be ``def`` or ``async def``; a tool that yields streams. A parameter with the hint
    ``Context`` gets the call, one with the hint ``Input[T]`` the caller's chunks. Other decorators
    may stand above and below it, and a call runs all of them::

        @tool
        def add(a: int, b: int = 1) -> int: ...


        @tool(name="train", idempotent=True)
        async def fit(ctx: Context, epochs: int) -> AsyncIterator[Progress]: ...

    Args:
        function: what ``@tool`` without parentheses decorates.
        name: what callers call it; the function's name when not given.
        description: what it does, for people and models; the docstring when not given.
        idempotent: the host may run a call again although it may have run already.
        cancel: how it's stopped. ``interrupt`` raises Cancelled in it, ``cooperative`` sets
            ``ctx.cancelled`` and leaves the rest to it, ``kill`` ends its process. What a
            cooperative tool returns is its result; ``ctx.check()`` fails a partial one instead.
            Python 3.14 can skip a ``finally`` if an interrupt arrives at the end of a loop directly
            inside its ``try``; ``cooperative`` with ``ctx.check()`` in the loop avoids that.
        timeout: how many seconds a run may take from its start, whatever its caller allows. Then
            it's stopped as at its caller's deadline.
        batch: how many concurrent calls, up to 512, one run may serve. A parameter with the hint
            ``list`` then has an item for each call, and so has the result, or each list that the
            tool yields. Calls share a run only if their other arguments are the same.
        wait: how long a batch waits to get full: seconds, or a text like ``5ms``.
        cache: how many results each worker keeps, by their arguments and by what their runs have
            read of session and metadata.
        ttl: for how long a worker keeps a result; None for as long as there's room.
        in_place: its arrays, Arrow tables and ``memoryview`` parameters aren't copied. They are
            read-only, and the tool must copy what it keeps beyond its call. It can't be combined
            with ``batch`` or ``cache``.
        by_name: its decorators get every argument in ``kwargs``, with the defaults, as under
            FastAPI. False passes the required ones in ``args``. With None, the decorators' code
            decides by the rule in "Decorators and overrides".
        title: a name for people, which MCP clients and OpenAPI show.
        read_only: it changes nothing. HTTP callers may then use GET, and MCP clients may run it
            without asking their user.
        destructive: whether it may delete or overwrite something; a hint for MCP clients.
        open_world: whether it reaches outside systems, such as the web; a hint for MCP clients.
        task: it takes long, so MCP clients may start it as a task and fetch its result later.
            Over MCP its deadline is the knob ``stream_timeout``.
        cron: a line such as ``0 3 * * *``, by which a host runs it as a job without arguments, for
            as long as the running code declares that. It runs once in a cluster.
        zone: the time zone of ``cron``, such as ``Europe/Berlin``; the default is UTC.
        every: an interval in place of ``cron``: seconds from 1 on, or a text like ``5m``.

    Raises:
        DefinitionError: (a TypeError) the function can't be a tool; the message says why.
    """

    def mark(function: F) -> F:
        origin = _origin(function, name)
        named = _named_layer(function, origin)
        definition = _define(named, name, description, idempotent, cancel, timeout=timeout)
        definition = replace(
            definition,
            batch=_count(definition, "batch", batch, 512),
            wait=_seconds(definition, "wait", wait),
            cache=_count(definition, "cache", cache, 1_000_000),
            ttl=_MAX_TIMEOUT if ttl is None else _seconds(definition, "ttl", ttl),
            in_place=bool(in_place),
            by_name=None if by_name is None else bool(by_name),
            origin=origin,
            annotations=_annotations(
                definition,
                title,
                read_only=read_only or None,
                destructive=destructive,
                open_world=open_world,
                task=task or None,
            )
            + _schedule(definition, cron, zone, every),
        )
        _set_mark(function, definition)
        _remember(function, definition)
        return function

    return mark if function is None else mark(function)


def tool_of_kind(
    kind: dict[str, str], *, name: str | None, title: str | None, description: str | None
) -> Callable[[F], F]:
    """Gives the decorator for a resource, a prompt or a completion; kind has its annotations."""

    def mark(function: F) -> F:
        origin = _origin(function, name)
        named = _named_layer(function, origin)
        plain = _define(
            named, name, description, idempotent=False, cancel="interrupt", timeout=None
        )
        annotations = (*_annotations(plain, title), *kind.items())
        definition = replace(plain, origin=origin, annotations=annotations)
        _set_mark(function, definition)
        _remember(function, definition)
        return function

    return mark


def _origin(function: Any, name: str | None) -> Any:
    """Gives the function below all decorators, and keeps the local names that its hints may use."""
    if not layers.is_layer(function) or isinstance(function, property):
        kind = type(function).__name__
        msg = f"@tool goes on a function, above its def, not on a {kind}"
        raise DefinitionError(msg)
    frame = _authors_frame()
    origin = origin_of(function, frame, needs_name=name is None)
    keep_local_names(origin, frame)
    return origin


def _authors_frame() -> FrameType:
    frame = sys._getframe(1)  # noqa: SLF001  the documented way
    decorators = (__name__, "snakepit.mcp._offers")
    while frame.f_globals.get("__name__") in decorators and frame.f_back is not None:
        frame = frame.f_back
    return frame


def _named_layer(function: Any, origin: Any) -> Any:
    """Gives the layer that has the tool's name and docstring."""
    declared = layers.layers_of(function)
    if declared[-1] is not origin:
        return origin
    return next((layer for layer in declared if inspect.isfunction(layer)), origin)


def _set_mark(function: Any, definition: Definition) -> None:
    while type(function) in (staticmethod, classmethod):
        function = function.__func__
    earlier = definition_of(function)
    if earlier is not None and "kind" in dict(earlier.annotations + definition.annotations):
        msg = f"{definition.name!r}: a function is one tool, resource or prompt; write a second one"
        raise DefinitionError(msg)
    try:
        setattr(function, MARK, definition)
    except AttributeError:
        kind = type(function).__name__
        msg = f"tool {definition.name!r}: @tool can't mark a {kind}; put it on a def that calls it"
        raise DefinitionError(msg) from None


def _define(
    function: Callable[..., Any],
    name: str | None,
    description: str | None,
    idempotent: bool,
    cancel: Cancel,
    *,
    timeout: float | None,
) -> Definition:
    if name is None and not hasattr(function, "__name__"):
        msg = f'a {type(function).__name__} has no name: give it one, as in tool(name="…")'
        raise DefinitionError(msg)
    name = function.__name__ if name is None else name
    if not NAME.fullmatch(name):
        msg = (
            f"tool name {name[:80]!r}: a name is 1 to 64 letters, digits, '_', '.' or '-' of "
            "ASCII, and begins with a letter or a digit"
        )
        raise DefinitionError(msg)
    if name.startswith(RESERVED):
        msg = f"tool {name!r}: names that begin with {RESERVED!r} are Snakepit's own; rename it"
        raise DefinitionError(msg)
    if cancel not in get_args(Cancel):
        msg = f"tool {name!r}: cancel is 'interrupt', 'cooperative' or 'kill', not {cancel!r}"
        raise DefinitionError(msg)
    if timeout is not None and not _is_timeout(timeout):
        msg = f"tool {name!r}: timeout is a number of seconds above 0, not {timeout!r}"
        raise DefinitionError(msg)
    code = getattr(function, "__code__", None)
    definition = Definition(
        name=name,
        description="",
        idempotent=idempotent,
        cancel=cancel,
        timeout=timeout,
        place=("", 0) if code is None else (code.co_filename, code.co_firstlineno),
        is_described=description is not None,
    )
    if description is None:
        description = inspect.getdoc(function) or ""
    return definition.described_as(description)


def _annotations(
    tool: Definition, title: object, **flags: object
) -> tuple[tuple[str, str | bool], ...]:
    """Checks the annotations, and leaves out those that are None."""
    given: dict[str, str | bool] = {}
    if isinstance(title, str) and len(title) <= _MAX_TITLE:
        given["title"] = title
    elif title is not None:
        msg = f"tool {tool.name!r}: title is a text of at most {_MAX_TITLE} characters"
        raise DefinitionError(msg)
    for option, value in flags.items():
        if isinstance(value, bool):
            given[option] = value
        elif value is not None:
            msg = f"tool {tool.name!r}: {option} is True or False, not {value!r}"
            raise DefinitionError(msg)
    if given.get("read_only") and given.get("destructive"):
        msg = f"tool {tool.name!r}: a tool can't be both read_only and destructive"
        raise DefinitionError(msg)
    return tuple(given.items())


def _count(tool: Definition, option: str, value: object, most: int) -> int:
    if type(value) is not int or not 0 <= value <= most:
        msg = f"tool {tool.name!r}: {option} is a number up to {most}, not {value!r}"
        raise DefinitionError(msg)
    return value


def _schedule(
    tool: Definition, cron: object, zone: object, every: float | str | None
) -> tuple[tuple[str, str | float], ...]:
    """Gives the annotations of a schedule. The host reads its cron line and its zone."""
    if cron is None and zone is None:
        if every is None:
            return ()
        if (seconds := _seconds(tool, "every", every)) >= 1:
            return (("every", seconds),)
    elif every is None and isinstance(cron, str) and cron.strip() and isinstance(zone, str | None):
        return ("cron", cron), ("zone", zone or "")
    msg = (
        f"tool {tool.name!r}: a schedule is a text in cron, with or without a zone, or an interval "
        "of at least a second in every"
    )
    raise DefinitionError(msg)


def _seconds(tool: Definition, option: str, value: float | str) -> float:
    seconds = seconds_of(value)
    if seconds is None:
        msg = f"tool {tool.name!r}: {option} is seconds, or a text like '5ms', not {value!r}"
        raise DefinitionError(msg)
    return min(seconds, _MAX_TIMEOUT)


def _is_timeout(value: object) -> bool:
    return type(value) in (int, float) and 1e-6 <= cast("float", value) <= _MAX_TIMEOUT


def _remember(function: Callable[..., Any], definition: Definition) -> None:
    """Records a definition in its module, since a decorator or a second function may hide it."""
    _attributes.add(definition.attribute)
    if inspect.isfunction(function):
        seen = function.__globals__.setdefault("__snakepit_tools__", [])
        if len(seen) < _MAX_REMEMBERED:
            seen.append((definition, function.__qualname__))
    origin = definition.origin
    if inspect.isfunction(origin):
        marked = origin.__globals__.setdefault("__snakepit_marked__", {})
        if len(marked) < _MAX_REMEMBERED:
            marked[origin.__qualname__, definition.name] = definition


def may_be_marked(attribute: str) -> bool:
    """Reports whether any tool was defined under a name."""
    return attribute in _attributes


def definition_of(value: object) -> Definition | None:
    """Gives the Definition of what has the mark, or a copy of it; None for anything else."""
    function: Any = value
    while type(function) in (staticmethod, classmethod):
        function = function.__func__
    if not layers.is_layer(function):
        return None
    if inspect.isfunction(function):
        found = getattr(function, MARK, None)
    else:
        found = _own_attributes(function).get(MARK)
    return found if isinstance(found, Definition) else None


def _own_attributes(value: object) -> dict[str, Any]:
    """Reads an object without its ``__getattr__``, which may answer to every name."""
    try:
        found: dict[str, Any] = object.__getattribute__(value, "__dict__")
    except Exception:  # noqa: BLE001  a proxy may have no object yet
        return {}
    return found


def marked_in(namespace: dict[str, Any]) -> dict[tuple[str, str], Definition]:
    """Gives the tools whose ``def`` is in a module, by its qualified name and the tool's name."""
    found: dict[tuple[str, str], Definition] = namespace.get("__snakepit_marked__", {})
    return found


def definitions_in(namespace: dict[str, Any]) -> list[tuple[Definition, str]]:
    """Lists all tools that a module has defined, each with its qualified name."""
    found: list[tuple[Definition, str]] = namespace.get("__snakepit_tools__", [])
    return found
