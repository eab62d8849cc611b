"""Collects the tools and hooks of an adapter into a Toolbox."""

from __future__ import annotations

import inspect
import logging
from dataclasses import replace
from types import ModuleType
from typing import TYPE_CHECKING, Any, Final, get_args

from snakepit._api.adapter import Adapter, Affinity
from snakepit._api.tool import Definition, DefinitionError, definition_of
from snakepit._tools import adapterargs, hooks
from snakepit._tools.resources import Resources
from snakepit._tools.toolbox import MAX_SLOTS, Tool, Toolbox, hook_tool, make_tool, with_session_end

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator, Mapping


_AFFINITIES: Final = get_args(Affinity)

_logger: Final = logging.getLogger("snakepit")


def toolbox_of(source: object, arguments: Mapping[str, object]) -> Toolbox:
    """Makes the Toolbox of a class, an instance, a module, or one function.

    Raises:
        DefinitionError: it has no tools, two tools of one name, or a function that can't be a tool;
            or the arguments don't fit.
    """
    resources = Resources(source)
    toolbox = replace(_collect(source, arguments, resources), resources=resources)
    if resources.has_sessions():
        return with_session_end(toolbox, resources.close_session, hooks.STOP)
    return toolbox


def elixir_adapter(source: object) -> type | None:
    """Finds a class that was written for the Elixir project, if source has no tool of this SDK."""
    kind = source
    if isinstance(source, ModuleType):
        classes = [] if any(own_functions(source)) else own_adapters(source)
        kind = classes[0] if len(classes) == 1 else None
    if isinstance(kind, type) and _is_for_elixir(kind) and not any(definitions_of(kind)):
        return kind
    return None


def _is_for_elixir(kind: type) -> bool:
    return hasattr(kind, "set_session_context")


def _collect(source: object, given: Mapping[str, object], resources: Resources) -> Toolbox:
    if isinstance(source, ModuleType):
        return _collect_module(source, given, resources)
    if isinstance(source, type):
        adapter = adapterargs.make(source, given)
        return _toolbox(source.__qualname__, _tools_of_instance(adapter, resources), adapter)
    adapterargs.refuse(given, getattr(source, "__name__", type(source).__qualname__))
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
        adapterargs.refuse(given, module.__name__)
        return _toolbox(module.__name__, functions, None)
    adapter = adapterargs.make(classes[0], given)
    tools = [*_tools_of_instance(adapter, resources), *functions]
    return _toolbox(classes[0].__qualname__, tools, adapter)


def own_adapters(module: ModuleType) -> list[type]:
    """Lists the adapter classes that a module defines itself."""
    classes = (value for value in vars(module).values() if isinstance(value, type))
    own = dict.fromkeys(kind for kind in classes if kind.__module__ == module.__name__)
    found = [kind for kind in own if issubclass(kind, Adapter) or any(definitions_of(kind))]
    if not found and not any(own_functions(module)):
        found = [kind for kind in own if _is_for_elixir(kind)]
    # A class from which another one in the module derives is a base, not the adapter.
    return [c for c in found if not any(c is not d and issubclass(d, c) for d in found)]


def own_functions(module: ModuleType) -> Iterator[Callable[..., Any]]:
    """Gives each function in a module that is a tool."""
    seen: set[int] = set()
    for value in vars(module).values():
        if inspect.isfunction(value) and id(value) not in seen and definition_of(value) is not None:
            seen.add(id(value))  # a function may have two names in its module
            yield value


def _tools_of_instance(adapter: object, resources: Resources) -> list[Tool]:
    kind = type(adapter)
    return [
        _tool_of(getattr(adapter, attribute), kind, resources)
        for attribute, _ in definitions_of(kind)
    ]


def definitions_of(kind: type) -> Iterator[tuple[str, Definition]]:
    """Gives the name and the Definition of each attribute of a class that is a tool."""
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
    hook_tools = {} if adapter is None else dict(_hooks_of(adapter))
    return Toolbox(
        name,
        dict(sorted(named.items())),
        _slots_of(name, adapter),
        adapter,
        hooks={t.name: t for t in hook_tools.values()},
        capabilities=(*hook_tools, *_affinity_of(name, adapter)),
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
    for hook, function, is_async in hooks.find(adapter, Adapter):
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

    An adapter may use the name ``affinity`` for a tool or for other data, so no value is an error.
    """
    affinity: object = getattr(type(adapter), "affinity", None)
    if not isinstance(affinity, str):
        return
    if affinity not in _AFFINITIES:
        text = "%s.affinity = %.64r is ignored: a session's affinity is one of %s"
        _logger.warning(text, name, affinity, ", ".join(_AFFINITIES))
        return
    yield f"affinity_{affinity}"
