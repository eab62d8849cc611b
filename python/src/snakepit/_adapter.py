"""Adapters and their tools."""

from __future__ import annotations

import inspect
import logging
from dataclasses import replace
from importlib import import_module
from types import MethodType, ModuleType
from typing import TYPE_CHECKING, Any, ClassVar, Final, Literal, cast, get_args

from snakepit import _adapterargs, _hooks, _signature
from snakepit._resources import Resources
from snakepit._tool import Definition, DefinitionError, definition_of
from snakepit._toolbox import MAX_SLOTS, Tool, Toolbox, hook_tool, make_tool, with_session_end

if TYPE_CHECKING:
    from collections.abc import Awaitable, Callable, Iterator, Mapping

    from snakepit._session import Session

Affinity = Literal["hint", "home", "strict_queue", "strict_fail_fast"]
_AFFINITIES: Final = get_args(Affinity)

_logger: Final = logging.getLogger("snakepit")


class Adapter:
    """A set of tools that share state. One instance lives as long as its worker.

    ::

        class Digits(Adapter):
            def setup(self) -> None:
                self.model = load()

            @tool
            def predict(self, pixels: list[float]) -> int: ...
    """

    slots: ClassVar[int] = 1
    """How many calls run at once, at least 1. With more, ``def`` tools run on threads.

    The host's knob ``slots`` goes before it.
    """

    affinity: ClassVar[Affinity | None] = None
    """What a session's calls do while the worker that is the session's home is busy, or gone.

    ``hint``: they take any free worker. ``home``: they wait; when the home is gone, the session
    gets another one. ``strict_queue``: they wait, and fail once a home has died.
    ``strict_fail_fast``: they don't even wait. None: ``home`` for an adapter with session hooks,
    else ``hint``. The host's knob ``affinity`` goes before it, and so does the call that opens the
    session.
    """

    # All methods below may be ``def`` or ``async def``. The latter run on the event loop on which
    # ``async def`` tools run.

    def setup(self) -> Awaitable[None] | None:
        """Runs once, before the first call. An exception ends the worker.

        As ``def`` it runs on the main thread.
        """

    def close(self) -> Awaitable[None] | None:
        """Runs last when the worker ends in order; it has about a second."""

    # Session hooks. The host calls those that an adapter overrides, one after the other with the
    # session's calls.

    def on_session_open(self, session: Session) -> Awaitable[None] | None:
        """Runs before the first call of a new session whose home is this worker."""

    def on_session_restore(self, session: Session, saved: bytes | None) -> Awaitable[None] | None:
        """Restores a session that had another home, before its first call here.

        Args:
            session: the session, with its state.
            saved: the result of on_session_save at the old home; None when that couldn't be called.
        """

    def on_session_save(self, session: Session) -> Awaitable[bytes | None] | bytes | None:
        """Gives bytes for on_session_restore at the session's next home.

        It runs before the session leaves this worker in order: because the worker is replaced, or
        the session moves to another node. It doesn't run after the death of a worker or a node.
        """

    def on_session_close(self, session: Session, moved: bool) -> Awaitable[None] | None:
        """Runs when a session whose home is this worker has ended here.

        Args:
            session: the session; its state may be gone already.
            moved: the session goes on at another home.
        """


def collect(source: object, arguments: Mapping[str, object] | None = None) -> Toolbox:
    """Collects the tools of an adapter: a class, an instance, a module, or one function.

    Args:
        source: the adapter.
        arguments: those of its class; texts are converted by the type hints of its constructor.

    Raises:
        DefinitionError: it has no tools, two tools of one name, or a function that can't be a tool;
            or the arguments don't fit.
    """
    if (original := _original_adapter(source)) is not None:
        _adapterargs.refuse(arguments or {}, original.__qualname__)
        bridged: Toolbox = import_module("snakepit_bridge._serving").toolbox_of(original)
        return bridged
    resources = Resources(source)
    toolbox = replace(_collect(source, arguments or {}, resources), resources=resources)
    if resources.has_sessions():
        return with_session_end(toolbox, resources.close_session)
    return toolbox


def _original_adapter(source: object) -> type | None:
    """Finds a class that was written for the Elixir project, where there's no tool of ours."""
    found = [source]
    if isinstance(source, ModuleType):
        found = [] if any(own_functions(source)) else [*own_adapters(source)]
    kind = found[0] if len(found) == 1 else None
    is_one = isinstance(kind, type) and _is_original(kind) and not any(_definitions(kind))
    return cast("type", kind) if is_one else None


def _is_original(kind: type) -> bool:
    return hasattr(kind, "set_session_context")


def _collect(source: object, given: Mapping[str, object], resources: Resources) -> Toolbox:
    if isinstance(source, ModuleType):
        return _collect_module(source, given, resources)
    if isinstance(source, type):
        adapter = _adapterargs.make(source, given)
        return _toolbox(source.__qualname__, _tools_of_instance(adapter, resources), adapter)
    _adapterargs.refuse(given, getattr(source, "__name__", type(source).__qualname__))
    if inspect.isfunction(source):
        return _toolbox(source.__name__, [_tool_of(source, None, resources)], None)
    adapter = source
    return _toolbox(type(adapter).__qualname__, _tools_of_instance(adapter, resources), adapter)


def _collect_module(
    module: ModuleType, given: Mapping[str, object], resources: Resources
) -> Toolbox:
    classes = own_adapters(module)
    if len(classes) > 1:
        names = ", ".join(sorted(c.__name__ for c in classes))
        name = classes[0].__name__
        msg = f"{module.__name__} has several adapters ({names}): name one, as in FILE:{name}"
        raise DefinitionError(msg)
    functions = [_tool_of(f, None, resources) for f in own_functions(module)]
    if not classes:
        _adapterargs.refuse(given, module.__name__)
        return _toolbox(module.__name__, functions, None)
    adapter = _adapterargs.make(classes[0], given)
    tools = [*_tools_of_instance(adapter, resources), *functions]
    return _toolbox(classes[0].__qualname__, tools, adapter)


def own_adapters(module: ModuleType) -> list[type]:
    classes = (value for value in vars(module).values() if isinstance(value, type))
    own = dict.fromkeys(kind for kind in classes if kind.__module__ == module.__name__)
    found = [kind for kind in own if issubclass(kind, Adapter) or any(_definitions(kind))]
    if not found and not any(own_functions(module)):
        found = [kind for kind in own if _is_original(kind)]
    # A class from which another one in the module derives is a base, not the adapter.
    return [c for c in found if not any(c is not d and issubclass(d, c) for d in found)]


def own_functions(module: ModuleType) -> Iterator[Callable[..., Any]]:
    seen: set[int] = set()
    for value in vars(module).values():
        if inspect.isfunction(value) and id(value) not in seen and definition_of(value) is not None:
            seen.add(id(value))  # a function may have two names in its module
            yield value


def _tools_of_instance(adapter: object, resources: Resources) -> list[Tool]:
    kind = type(adapter)
    return [
        _tool_of(getattr(adapter, attribute), kind, resources)
        for attribute, _ in _definitions(kind)
    ]


def _definitions(kind: type) -> Iterator[tuple[str, Definition]]:
    for attribute in dir(kind):
        try:
            definition = definition_of(inspect.getattr_static(kind, attribute))
        except AttributeError:
            continue
        if definition is not None:
            yield attribute, definition


def _tool_of(function: Callable[..., Any], owner: type | None, resources: Resources) -> Tool:
    definition = definition_of(getattr(function, "__func__", function))
    if definition is None:
        name = getattr(function, "__name__", repr(function))
        msg = f"{name} isn't a tool: put @tool above its def"
        raise DefinitionError(msg)
    return make_tool(definition, function, owner, resources)


def _toolbox(name: str, tools: list[Tool], adapter: object | None) -> Toolbox:
    if not tools:
        msg = f"{name} has no tools: put @tool above the functions that are to be called"
        raise DefinitionError(msg)
    named: dict[str, Tool] = {}
    for t in tools:
        other = named.setdefault(t.name, t)
        if other is not t:
            msg = f"two tools are named {t.name!r}: {_place(other)} and {_place(t)}"
            raise DefinitionError(msg)
    _refuse_generators(adapter)
    hooks = {} if adapter is None else dict(_hooks_of(adapter))
    return Toolbox(
        name,
        dict(sorted(named.items())),
        _slots_of(name, adapter),
        adapter,
        hooks={t.name: t for t in hooks.values()},
        capabilities=(*hooks, *_affinity_of(name, adapter)),
    )


def _refuse_generators(adapter: object | None) -> None:
    """Refuses a setup or close that yields: calling it would run nothing."""
    for name in ("setup", "close"):
        method = getattr(adapter, name, None)
        if inspect.isgeneratorfunction(method) or inspect.isasyncgenfunction(method):
            where = f"{type(adapter).__qualname__}.{name}"
            msg = f"{where} yields, so it would never run: begin in setup, and end in close"
            raise DefinitionError(msg)


def _hooks_of(adapter: object) -> Iterator[tuple[str, Tool]]:
    """Makes tools of the adapter's hooks; gives each with its capability."""
    for hook, function, is_async in _hooks.find(adapter, Adapter):
        yield hook.capability, hook_tool(hook, function, is_async=is_async)


def _place(t: Tool) -> str:
    definition = definition_of(getattr(t.function, "__func__", t.function))
    where = f" (line {definition.place[1]})" if definition is not None else ""
    return f"{getattr(t.function, '__qualname__', t.name)}{where}"


def _slots_of(name: str, adapter: object | None) -> int:
    slots: object = getattr(adapter, "slots", 1)
    if not isinstance(slots, int) or not 1 <= slots <= MAX_SLOTS:
        msg = f"{name}.slots is a number from 1 to {MAX_SLOTS}, not {slots!r}"
        raise DefinitionError(msg)
    return slots


def _affinity_of(name: str, adapter: object | None) -> Iterator[str]:
    """Gives the capability that asks for the class's affinity, if it has one.

    The name may be the adapter's own: for a tool, say, or for a text that means something else.
    """
    affinity: object = getattr(type(adapter), "affinity", None)
    if not isinstance(affinity, str):
        return
    if affinity not in _AFFINITIES:
        text = "%s.affinity = %.64r is ignored: a session's affinity is one of %s"
        _logger.warning(text, name, affinity, ", ".join(_AFFINITIES))
        return
    yield f"affinity_{affinity}"


def read_ahead(found: object) -> None:
    """Reads and caches the signatures of an adapter without making an instance of it.

    A forkserver does this once for all its workers.
    """
    if isinstance(found, ModuleType):
        for function in own_functions(found):
            _read_ahead(function, None)
    elif inspect.isfunction(found):
        _read_ahead(found, None)
    kinds = own_adapters(found) if isinstance(found, ModuleType) else [found]
    for kind in kinds:
        if isinstance(kind, type):
            _hooks.read_ahead(kind, Adapter)
            for attribute, _ in _definitions(kind):
                static: object = inspect.getattr_static(kind, attribute)
                if inspect.isfunction(static):  # a method of each instance
                    _read_ahead(MethodType(static, object()), kind)


def _read_ahead(function: Callable[..., Any], owner: type | None) -> None:
    definition = definition_of(getattr(function, "__func__", function))
    if definition is not None:
        _signature.read_ahead(definition.name, function, owner)
