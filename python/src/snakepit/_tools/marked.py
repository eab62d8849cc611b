"""Finds what ``@tool`` has marked in a module or a class, also below decorators and overrides.

A tool is served if the adapter's module or class has a name for it. ``FILE.py:Class`` serves only
the class's tools. If a tool isn't served, the log has an error with the reason. A partial or a
callable object becomes a tool with ``double = tool(name="double")(partial(multiply, 2))``.

Other decorators may stand above or below ``@tool``, and a call runs all of them.

- A wrapper with ``*args, **kwargs`` finds every argument where it looks: in ``kwargs`` if it reads
  only those, and in ``args`` if it reads only those. If it reads both or neither, required
  arguments come in ``args``, and the others in ``kwargs``. A statement that reads both, such as a
  line for the log, counts for neither. If it reads only some keys, as in
  ``log(args, kwargs.get("user"))``, it still gets what it reads where a call can give that. An
  argument that the wrapper seeks in both places, as by ``args[0] if args else kwargs["user"]``,
  comes in ``kwargs``.
- An argument that the caller has left out is missing for the wrapper too. It gets the default in
  ``args``, for a ``Field``, and for a lookup without a fallback, such as ``kwargs.get("user")``.
  The schema requires a parameter that has no default, even if a wrapper would fill it.
  The function still gets its own copy of a default such as ``[]``. Below ``lru_cache`` it
  can't, so such a default keeps the pool from starting: write ``None`` or a tuple.
- If no call can satisfy all wrappers, as when one reads ``args[0]`` and another looks that argument
  up in ``kwargs``, the pool doesn't start until the tool states ``by_name``. True passes every
  argument by name, with the defaults, as FastAPI does. False passes the required ones in ``args``.
- A wrapper that names its parameters gives the tool those. Below ``@tool`` it needs
  ``functools.wraps``. Its own call decides how the wrappers below it get those arguments.
- If the function or a wrapper is ``async def``, all run on the event loop. So a wrapper can't call
  ``asyncio.run``.

A method that overrides a tool is that tool, also without ``@tool``. It keeps the base's name and
options, and inherits the docstring and the hints that it lacks. With ``@tool`` it's a new tool, so
repeat its name and its return hint. To remove a tool, set the attribute to ``None``.

If your own code calls a tool's function, nothing checks the arguments, and a default such as
``Field(default=False)`` is the ``Field`` itself. Write ``Annotated[bool, Field(…)] = False``.

A wrapper that ``__init__`` or ``setup`` puts around a method runs in each call too, as in
``self.search = cache(self.search)``. A wrapper from ``setup`` must keep the method's parameters. An
override's ``*args, **kwargs`` stand for the parameters of the method that it overrides.
"""

from __future__ import annotations

import contextlib
import functools
import inspect
import sys
from dataclasses import replace
from types import MethodType, ModuleType
from typing import TYPE_CHECKING, Any, Final, TypeAlias

import msgspec

from snakepit._api import layers
from snakepit._api.tool import Definition, definition_of, marked_in, may_be_marked

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator, Mapping

Lost: TypeAlias = tuple[Definition, str]
"""A tool that can't be found, with the likely reason."""

_NEAR: Final = 4  # a model may reach the adapter, and so each of its methods, by a longer way
_REPLACED: Final = "a decorator or an assignment has replaced it by something that doesn't wrap it"
_RENAMED: Final = "a later @tool has given it another name; write a function for each name"
_LOCAL: Final = (
    "it was defined inside a function; give it a name in the module, as in globals()[name] = …"
)
_OF_ANOTHER_CLASS: Final = (
    "its class isn't the adapter, which is the one class that derives from Adapter, or a "
    "decorator has replaced it"
)


class Marked(msgspec.Struct, frozen=True):
    """A name in a module or a class that stands for a tool."""

    attribute: str
    value: Any
    """What the name stands for: the outermost decorator's result."""
    definition: Definition
    overridden: Marked | None = None
    """The tool of a base class, if value overrides it without a mark of its own."""

    @property
    def is_direct(self) -> bool:
        """Whether it's a function that has the mark itself. A fault in another stops no adapter."""
        value = self.value
        if type(value) in (staticmethod, classmethod):
            value = value.__func__
        return inspect.isfunction(value) and definition_of(value) is not None


def in_module(module: ModuleType) -> list[Marked]:
    """Lists the tools among a module's names."""
    found: dict[int, Marked] = {}
    for marked in _among(vars(module)):
        if id(marked.value) not in found or marked.attribute == marked.definition.attribute:
            found[id(marked.value)] = marked  # a function may have two names
    return _without_copies(found.values())


def in_class(kind: type) -> list[Marked]:
    """Lists the tools among a class's attributes. An override of a tool is that tool."""
    of_classes = [{m.attribute: m for m in _among(vars(c))} for c in kind.__mro__[:-1]]
    found = []
    for attribute in sorted({name for own in of_classes for name in own}):
        depth = next(i for i, own in enumerate(of_classes) if attribute in own)
        marked = of_classes[depth][attribute]
        values = [vars(c)[attribute] for c in kind.__mro__[:depth] if attribute in vars(c)]
        for value in reversed(values[:1] + list(filter(layers.is_layer, values[1:]))):
            marked = marked if value is marked.value else _override(marked, value)
        found.append(marked)
    return _without_copies(found)


def function(value: object) -> Marked | None:
    """Finds the tool in a function that is an adapter by itself; None if it has none."""
    definition = definition_of(value)
    if definition is None and layers.is_layer(value) and not in_class(type(value)):
        held = (definition_of(way[-1]) for way in layers.held_by(value))
        definition = next((d for d in held if d is not None and _stands_for(value, d)), None)
    return None if definition is None else Marked(definition.attribute, value, definition)


def _stands_for(value: object, definition: Definition) -> bool:
    """Reports whether a value has the name under which a tool was defined."""
    module = getattr(definition.origin, "__globals__", {})
    return module.get(definition.attribute) is value


def wraps(value: object, m: Marked) -> bool:
    """Reports whether a value is a decorator's result for a tool."""
    if not layers.is_layer(value):
        return False
    innermost = layers.layers_of(m.value)[-1]
    if any(layer is innermost for layer in layers.layers_of(value)):
        return True
    # A wrapper without functools.wraps has the bound method in its closure or its attributes.
    held = (way[-1] for way in layers.held_by(value) if len(way) <= _NEAR)
    return any(type(h) is MethodType and h.__func__ is m.value for h in held)


def binds(value: object) -> bool:
    """Reports whether a class's attribute gets the instance or the class as an argument."""
    is_bound = type(value) in (MethodType, functools.partial)
    return hasattr(type(value), "__get__") and not is_bound


def _among(namespace: Mapping[str, Any]) -> Iterator[Marked]:
    for attribute, value in list(namespace.items()):
        definition = definition_of(value) or _held_definition(attribute, value)
        if definition is not None:
            yield Marked(attribute, value, definition)


def _held_definition(attribute: str, value: object) -> Definition | None:
    """Finds the tool that was defined under a name, in the wrapper that has the name now."""
    if not layers.is_layer(value) or not may_be_marked(attribute):
        return None
    held = (definition_of(way[-1]) for way in layers.held_by(value))
    return next((d for d in held if d is not None and d.attribute == attribute), None)


def _override(base: Marked, value: object) -> Marked:
    definition = base.definition
    innermost = layers.layers_of(value)[-1] if layers.is_layer(value) else None
    has_own = inspect.isfunction(innermost) and innermost.__doc__
    if has_own and not definition.is_described:
        definition = definition.described_as(inspect.getdoc(innermost) or "")
    return Marked(base.attribute, value, replace(definition), overridden=base)


def def_of_override(m: Marked) -> object:
    """Finds the ``def`` of an override inside a wrapper without functools.wraps, or None."""
    if getattr(layers.layers_of(m.value)[-1], "__name__", None) == m.attribute:
        return None
    held = (way[-1] for way in layers.held_by(m.value))
    named = (f for f in held if inspect.isfunction(f) and f.__name__ == m.attribute)
    return next((f for f in named if "." in f.__qualname__ and f is not m.definition.origin), None)


def _without_copies(found: Iterable[Marked]) -> list[Marked]:
    """Leaves out further names for a tool, as in ``fast = functools.cache(slow)``.

    The name under which the tool was defined counts, since it has all of the tool's decorators.
    """
    by_definition: dict[int, list[Marked]] = {}
    for marked in found:
        by_definition.setdefault(id(marked.definition), []).append(marked)
    kept: list[Marked] = []
    for same in by_definition.values():
        at_home = [m for m in same if m.attribute == m.definition.attribute and not m.is_direct]
        kept += at_home or [m for m in same if m.is_direct] or same[:1]
    return kept


def lost_in_module(
    module: ModuleType, served: Iterable[Marked], kind: type | None
) -> Iterator[Lost]:
    """Gives the tools that a module has defined and doesn't have.

    Args:
        module: the module.
        served: the tools that were found.
        kind: its adapter class, whose tools are left to lost_in_class.
    """
    served = list(served)
    found = {(m.definition.attribute, m.definition.name) for m in served}
    classes = {c.__qualname__ for c in kind.__mro__} if kind else set()
    for (qualname, name), definition in marked_in(vars(module)).items():
        scope = qualname.rpartition(".")[0]
        if scope in classes or (definition.attribute, name) in found:
            continue
        if any(m.definition.origin is definition.origin for m in served):
            if all(m.definition.name != name for m in served):
                yield definition, f"{qualname}: {_RENAMED}"
            continue
        why = _OF_ANOTHER_CLASS if scope else _REPLACED
        yield definition, f"{qualname}: {_LOCAL if scope.endswith('<locals>') else why}"


def lost_in_imports(module: ModuleType, served: Iterable[Marked]) -> Iterator[Lost]:
    """Gives the tools of each module that ``import name`` has bound, if none of them is served."""
    definitions = [m.definition for m in served]
    homes = {getattr(d.origin, "__module__", None) for d in definitions}
    for imported in list(vars(module).values()):
        if type(imported) is not ModuleType or imported.__name__ in homes:
            continue
        for (qualname, _), definition in marked_in(vars(imported)).items():
            if "." not in qualname and all(d.name != definition.name for d in definitions):
                line = f"from {imported.__name__} import {qualname}"
                yield definition, f"it isn't a name of the adapter's module; write `{line}`"


def renamed_in_class(kind: type, served: Iterable[Marked]) -> Iterator[Lost]:
    """Gives the tools of a class's bases whose overrides are tools with other names."""
    names = {m.attribute: m.definition.name for m in served}
    for base in kind.__mro__[1:-1]:
        for m in _among(vars(base)):
            if m.attribute in names and m.definition.name not in names.values():
                yield m.definition, f"its override is the tool {names[m.attribute]!r}"


def lost_in_class(kind: type, served: Iterable[Marked]) -> Iterator[Lost]:
    """Gives the tools that a class and its bases have defined and don't have."""
    served = list(served)
    found = {m.attribute for m in served} | {m.definition.attribute for m in served}
    names = {m.definition.name for m in served}
    origins = {id(m.definition.origin) for m in served}
    for base in kind.__mro__:
        module = getattr(sys.modules.get(base.__module__), "__dict__", {})
        for (qualname, _), definition in marked_in(module).items():
            scope, _, attribute = qualname.rpartition(".")
            if scope != base.__qualname__:
                continue
            if attribute in vars(base) and attribute not in found:
                yield definition, f"{qualname}: {_REPLACED}"
            elif definition.name not in names and id(definition.origin) in origins:
                yield definition, f"{qualname}: {_RENAMED}"


def lost_in_attributes(adapter: object, served: Iterable[Marked]) -> Iterator[Lost]:
    """Gives the tools of each public attribute of an adapter, if it serves none of their names."""
    names = {m.definition.name for m in served}
    for attribute, value in list(getattr(adapter, "__dict__", {}).items()):
        held: list[Definition] = []
        with contextlib.suppress(Exception):  # its class may hold a proxy that has no object yet
            if not attribute.startswith("_"):
                held = [m.definition for m in in_class(type(value))]
        if names.isdisjoint(d.name for d in held):
            why = f"it's a method of self.{attribute}; derive from its class, or make it private"
            yield from ((definition, why) for definition in held)
