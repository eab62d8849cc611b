"""Collects the tools and hooks of an adapter into a Toolbox."""

from __future__ import annotations

import contextlib
import functools
import inspect
import logging
import sys
from dataclasses import replace
from types import ModuleType
from typing import TYPE_CHECKING, Final, get_args

from snakepit._api import layers
from snakepit._api.adapter import Adapter, Affinity
from snakepit._api.tool import Definition, DefinitionError
from snakepit._tools import adapterargs, hooks, marked, reading, takenover, wiretypes
from snakepit._tools.resources import Resources
from snakepit._tools.shape import Shape, UnsafeToolError, shape_of
from snakepit._tools.toolbox import MAX_SLOTS, Tool, Toolbox, hook_tool, make_tool, with_session_end

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator, Mapping

    from snakepit._tools.marked import Marked
    from snakepit._tools.signature import Signature

_AFFINITIES: Final = get_args(Affinity)
_METHODS: Final = [name for name, value in vars(Adapter).items() if inspect.isfunction(value)]

_logger: Final = logging.getLogger("snakepit")

# The keys are the tool's name, the id of the marked value, and its class. An entry holds the value,
# so that the id stays its own.
_ahead: Final[dict[tuple[str, int, type | None], tuple[Marked, Shape, Signature]]] = {}


def toolbox_of(source: object, arguments: Mapping[str, object]) -> Toolbox:
    """Makes the Toolbox of a class, an instance, a module, or one function.

    Raises:
        DefinitionError: it has no tools, two tools of one name, or a function that can't be a tool;
            or the arguments don't fit.
    """
    resources = Resources(source)
    toolbox = replace(_collect(source, arguments, resources), resources=resources)
    if resources.may_write_at_end():
        toolbox = replace(toolbox, capabilities=(*toolbox.capabilities, "session_end_writes"))
    if resources.has_sessions():
        toolbox = with_session_end(toolbox, resources.end_session, hooks.STOP)
    return takenover.with_tracking(toolbox)


def follow_setup(toolbox: Toolbox, before: Mapping[str, object]) -> None:
    """Makes each tool anew that setup has put a wrapper around.

    A tool stays if setup has given its name to something else, such as the model that it calls.

    Args:
        toolbox: its tools are changed.
        before: the adapter's attributes before its setup.

    Raises:
        DefinitionError: a tool can't be called through its wrapper.
    """
    adapter = toolbox.adapter
    own = getattr(adapter, "__dict__", {})
    changed = {
        name for name, value in own.items() if name not in before or before[name] is not value
    }
    for m in marked.in_class(type(adapter)) if changed else ():
        name = m.definition.name
        if m.attribute not in changed or name not in toolbox.tools:
            continue
        if not marked.wraps(own[m.attribute], m):
            text = "setup has set %r, but the tool of that name still runs the original method"
            _logger.error(text, m.attribute)
            continue
        try:
            toolbox.tools[name] = _wrapped_anew(m, toolbox)
        except DefinitionError as e:
            msg = f"tool {name!r} can't run in the wrapper that setup has put around it: {e}"
            raise DefinitionError(msg) from None


def _wrapped_anew(m: Marked, toolbox: Toolbox) -> Tool:
    made = _Tools(toolbox.resources).make(m, toolbox.adapter)
    before = toolbox.tools[made.name].signature
    if made.signature.checkers.keys() != before.checkers.keys():
        raise DefinitionError("that has other parameters than the method")
    return made


def elixir_adapter(source: object) -> type | None:
    """Finds a class that was written for the Elixir project, if source has no tool of this SDK."""
    kind = source
    if isinstance(source, ModuleType):
        classes = [] if marked.in_module(source) else own_adapters(source)
        kind = classes[0] if len(classes) == 1 else None
    if isinstance(kind, type) and _is_for_elixir(kind) and not marked.in_class(kind):
        return kind
    return None


def _is_for_elixir(kind: type) -> bool:
    return hasattr(kind, "set_session_context")


def _collect(source: object, given: Mapping[str, object], resources: Resources) -> Toolbox:
    if isinstance(source, ModuleType):
        return _collect_module(source, given, resources)
    if isinstance(source, type):
        return _collect_instance(source.__qualname__, adapterargs.make(source, given), resources)
    adapterargs.refuse(given, getattr(source, "__name__", type(source).__qualname__))
    function = marked.function(source)
    if function is not None:
        tools = _Tools(resources)
        tools.add([function], None)
        return _toolbox(getattr(source, "__name__", function.attribute), tools, None)
    if inspect.isfunction(source):
        msg = f"{source.__name__} isn't a tool: put @tool above its def"
        raise DefinitionError(msg)
    return _collect_instance(type(source).__qualname__, source, resources)


def _collect_instance(name: str, adapter: object, resources: Resources) -> Toolbox:
    tools = _Tools(resources)
    tools.add_methods(adapter)
    if (module := sys.modules.get(type(adapter).__module__)) is not None:
        _refuse_stray_hooks(module, adapter, is_adapter=False)
    return _toolbox(name, tools, adapter)


def _collect_module(
    module: ModuleType, given: Mapping[str, object], resources: Resources
) -> Toolbox:
    classes = own_adapters(module)
    if len(classes) > 1:
        names = ", ".join(sorted(c.__name__ for c in classes))
        name = classes[0].__name__
        msg = f"{module.__name__} has several adapters ({names}): name one, as in FILE:{name}"
        raise DefinitionError(msg)
    tools = _Tools(resources)
    functions = marked.in_module(module)
    tools.add(functions, None)
    adapter, kind = None, None
    served = list(functions)
    if classes:
        kind = classes[0]
        adapter = adapterargs.make(kind, given)
        served += tools.add_methods(adapter)
    else:
        adapterargs.refuse(given, module.__name__)
    _refuse_stray_hooks(module, adapter, is_adapter=True)
    tools.report_lost(marked.lost_in_module(module, served, kind))
    tools.report_lost(marked.lost_in_imports(module, served))
    return _toolbox(module.__name__ if kind is None else kind.__qualname__, tools, adapter)


def _refuse_stray_hooks(module: ModuleType, adapter: object | None, *, is_adapter: bool) -> None:
    if not vars(module).keys().isdisjoint(_METHODS):
        from snakepit._tools import strayhooks  # noqa: PLC0415  other workers start without it

        strayhooks.refuse(module, adapter, is_adapter=is_adapter)


def own_adapters(module: ModuleType) -> list[type]:
    """Lists the adapter classes that a module defines itself."""
    classes = (value for value in vars(module).values() if isinstance(value, type))
    own = {kind: marked.in_class(kind) for kind in classes if kind.__module__ == module.__name__}
    functions = marked.in_module(module)
    sure = [kind for kind in own if issubclass(kind, Adapter) or _has_direct(own[kind])]
    found = _without_bases([kind for kind in own if kind in sure or own[kind]])
    # A class whose tools are all wrapped or overrides never competes with another adapter.
    if (sure and len(found) > 1) or (not sure and _has_direct(functions)):
        return _without_bases(sure)
    if not found and not functions:
        return _without_bases([kind for kind in own if _is_for_elixir(kind)])
    return found


def _has_direct(found: list[Marked]) -> bool:
    return any(m.is_direct for m in found)


def _without_bases(found: list[type]) -> list[type]:
    """Leaves out each class from which another one derives: it's a base, not the adapter."""
    return [c for c in found if not any(c is not d and issubclass(d, c) for d in found)]


def read_ahead(found: Iterable[Marked], owner: type | None) -> None:
    """Reads and keeps signatures for toolbox_of. An error is left for toolbox_of to raise."""
    for m in found:
        name = m.definition.name
        with contextlib.suppress(DefinitionError):
            shape = _shape_of(m, owner)
            signature = reading.signature_of(name, shape)
            _ahead[name, id(m.value), owner] = m, shape, signature
            wiretypes.write_ahead(signature)


def _shape_of(m: Marked, owner: type | None) -> Shape:
    """Reads a tool as its module or its class has it."""
    name = m.definition.name
    if not layers.is_layer(m.value) or isinstance(m.value, property | functools.cached_property):
        what = "None" if m.value is None else f"a {type(m.value).__name__}"
        msg = f"{m.attribute} is {what} here, not a function"
        raise DefinitionError(msg)
    binds = owner is not None and marked.binds(m.value)
    origin = m.definition.origin if m.overridden is None else marked.def_of_override(m)
    shape = shape_of(name, m.value, owner, origin, bound=int(binds)).unpacked()
    if owner is not None and not binds and next(iter(shape.parameters), "") == "self":
        kind = type(m.value).__name__
        msg = f"its decorator {kind} has no __get__, so Python doesn't give the method its self"
        raise DefinitionError(msg)
    if m.overridden is None:
        return shape
    whole = shape.overriding(_shape_of(m.overridden, owner))
    # As in Python, an override's **kwargs have only what the caller has given.
    by_name = {n for n, p in whole.parameters.items() if p.kind is not p.POSITIONAL_ONLY}
    passed_on = by_name - shape.parameters.keys() - set(whole.by_place)
    return replace(whole, left_out=whole.left_out | passed_on)


def _shape_on_instance(m: Marked, function: object, owner: type | None, in_class: Shape) -> Shape:
    """Reads what __init__ or a descriptor has put in the place of a method.

    A descriptor's wrapper, such as that of cachetools.cachedmethod, has the instance already, but
    it names the plain function as what it wraps.
    """
    name = m.definition.name
    shape = shape_of(name, function, owner)
    unbound = shape_of(name, m.value, owner).parameters
    receivers = [p for p in unbound if p not in in_class.parameters][:1]
    if receivers and list(shape.parameters)[:1] == receivers:
        shape = shape_of(name, function, owner, bound=1)
    return shape.unpacked().overriding(in_class)


class _Tools:
    """Makes tools, and logs each that can't be served."""

    def __init__(self, resources: Resources) -> None:
        self._resources = resources
        self._made: list[tuple[Marked, Tool]] = []
        self.faults: list[str] = []

    def add_methods(self, adapter: object) -> list[Marked]:
        """Adds the tools of an instance, and gives their marks."""
        found = marked.in_class(type(adapter))
        self.add(found, adapter)
        self.report_lost(marked.lost_in_class(type(adapter), found))
        self.report_lost(marked.renamed_in_class(type(adapter), found))
        self.report_lost(marked.lost_in_attributes(adapter, found))
        return found

    def add(self, found: Iterable[Marked], adapter: object | None) -> None:
        """Adds a module's functions, or with an adapter its methods."""
        for m in found:
            try:
                self._made.append((m, self.make(m, adapter)))
            except UnsafeToolError as e:
                raise DefinitionError(str(e)) from None  # hosts know that class by its name
            except DefinitionError as e:
                if m.is_direct:
                    raise
                # None is how a subclass takes a method away, so it's no mistake.
                level = logging.WARNING if m.value is None else logging.ERROR
                self._report(m.definition, str(e), level)

    def make(self, m: Marked, adapter: object | None) -> Tool:
        """Makes one tool, or raises DefinitionError."""
        owner = None if adapter is None else type(adapter)
        ahead = _ahead.get((m.definition.name, id(m.value), owner))
        shape, known = (_shape_of(m, owner), None) if ahead is None else ahead[1:]
        function = m.value if adapter is None else getattr(adapter, m.attribute)
        if not callable(function):
            msg = f"{m.attribute} is a {type(function).__name__} here, not a function"
            raise DefinitionError(msg)
        if m.attribute in getattr(adapter, "__dict__", ()):
            shape, known = _shape_on_instance(m, function, owner, shape), None
        return make_tool(m.definition, function, shape, self._resources, known)

    def report_lost(self, lost: Iterable[marked.Lost]) -> None:
        """Logs the marked functions that weren't found."""
        for definition, why in lost:
            self._report(definition, why, logging.ERROR)

    def _report(self, definition: Definition, why: str, level: int) -> None:
        self.faults.append(f"tool {definition.name!r} isn't served: {why}")
        _logger.log(level, "%s", self.faults[-1])

    def by_name(self) -> dict[str, Tool]:
        """Gives the tools.

        Raises:
            DefinitionError: two functions that have the mark themselves have one name.
        """
        named: dict[str, tuple[Marked, Tool]] = {}
        for m, made in sorted(self._made, key=lambda pair: not pair[0].is_direct):
            other, _ = named.setdefault(made.name, (m, made))
            if other is m:
                continue
            msg = f"two tools are named {made.name!r}: {_place(other)} and {_place(m)}"
            if m.is_direct:
                raise DefinitionError(msg)
            self._report(m.definition, f"{msg}; only the first is", logging.ERROR)
        return {name: made for name, (_, made) in named.items()}


def _toolbox(name: str, tools: _Tools, adapter: object | None) -> Toolbox:
    named = tools.by_name()
    if not named:
        advice = "; ".join(tools.faults) or "put @tool above the functions that are to be called"
        msg = f"{name} has no tools: {advice}"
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
            msg = (
                f"{where} yields, so it would never run: remove the yield, and put the start-up "
                "code in setup and the clean-up in close"
            )
            raise DefinitionError(msg)


def _hooks_of(adapter: object) -> Iterator[tuple[str, Tool]]:
    """Makes tools of the adapter's hooks; gives each with its capability."""
    for hook, function, is_async in hooks.find(adapter, Adapter):
        yield hook.capability, hook_tool(hook, function, is_async=is_async)


def _place(m: Marked) -> str:
    name = getattr(m.value, "__qualname__", m.attribute)
    return f"{name} (line {m.definition.place[1]})"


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
