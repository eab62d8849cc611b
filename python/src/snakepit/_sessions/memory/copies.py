"""Corrects how cloudpickle copies the functions and classes that no name leads to.

cloudpickle is made to send code to a process of the same program. Here a copy must behave as its
original did, and must leave the worker's other sessions alone. Stored checkpoints name
make_class, make_function and fill_function.
"""

from __future__ import annotations

import builtins
import contextlib
import dataclasses
import enum
import functools
import gc
import operator
import pickle
import sys
import typing
from collections import OrderedDict
from types import CellType, CodeType, FunctionType, MappingProxyType, MemberDescriptorType
from typing import TYPE_CHECKING, Any, Final

from snakepit._sessions import ownmodules
from snakepit._sessions.memory import bytecode, dicts, enums, methods, names
from snakepit._sessions.pickling import cloud
from snakepit._sessions.pickling.deferred import Call
from snakepit._values.annotations import read_annotations

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator

    from snakepit._sessions.pickling.pickler import Pickler

_ATTRIBUTES: Final = (
    "__name__", "__qualname__", "__module__", "__doc__", "__defaults__", "__kwdefaults__",
    "__dict__",
)  # fmt: skip
_HOOKS_OF_METACLASS: Final = ("__prepare__", "__new__", "__init__")
# The metaclasses of these packages can make an empty class that is filled afterwards.
_WITH_FIT_METACLASSES: Final = (
    "builtins",
    "abc",
    "enum",
    "typing",
    "typing_extensions",
    "pydantic",
)


@functools.cache
def reducers() -> dict[type, Callable[[Any], Any]]:
    """Gives the entries that replace those of cloudpickle's dispatch table."""
    found: dict[type, Callable[[Any], Any]] = {
        MappingProxyType: _view_reducer(MappingProxyType),
        type(dataclasses.MISSING): lambda _: "MISSING",
        typing.ForwardRef: reduce_reference,
        CodeType: _reduce_code,
    }
    for kind in dict, OrderedDict:
        for method in kind.keys, kind.values, kind.items:
            found[type(method(kind()))] = _view_reducer(method)
    return found


def _view_reducer(make: Callable[[Any], object]) -> Callable[[Any], Any]:
    """Pickles a view with its mapping, so that it goes on showing that mapping's changes."""
    return lambda view: (make, (gc.get_referents(view)[0],))


def _reduce_code(code: CodeType) -> tuple[Any, ...]:
    """Names make_class, since an earlier SDK has that too and ignores its first argument."""
    return make_class, (bytecode.origin_of(code), *cloud.reduce_code(code))


def reduce_reference(reference: typing.ForwardRef) -> tuple[Any, ...]:
    """Pickles a quoted or unresolved hint as its text, without its bytecode and its globals."""
    text, module = reference.__forward_arg__, reference.__forward_module__
    # From Python 3.14 on, the class names a module that earlier versions lack.
    return operator.methodcaller("ForwardRef", text, module=module), (typing,)


def reduce_class(
    pickler: Pickler, kind: type, copy: cloud.ClassCopy, spaces: list[methods.Space]
) -> tuple[Any, ...]:
    """Takes cloudpickle's way to copy a class, and the namespaces of its methods.

    Raises:
        PicklingError: a copy would differ from the class.
    """
    early = methods.bindings(kind, spaces)
    if issubclass(kind, enum.Enum):
        make, arguments, state, fill = enums.reduce(kind, copy)
        early.append(Call(enums.fill_members, kind, enums.details_of(kind)))
    else:
        _add_annotations(kind, copy.attributes)
        make, arguments = copy.make, copy.arguments_with(_layout_of(kind))
        state, fill = (copy.attributes, copy.slots), copy.fill
    steps = [*methods.steps_for(kind, state[0], pickler.unfinished), *early]
    # The namespaces go first, or the methods would lead to the class's objects.
    making = [stand_in for _, stand_in in spaces], make, arguments
    return make_class, making, (steps, fill, state), None, None, methods.fill_class


def _add_annotations(kind: type, attributes: dict[str, Any]) -> None:
    """From Python 3.14 on, a class has a function in their place, which cloudpickle leaves out."""
    attributes.pop("__annotations_cache__", None)
    annotations = read_annotations(kind)
    if annotations:
        attributes.setdefault("__annotations__", annotations)


def _layout_of(kind: type) -> dict[str, Any]:
    """Gives the items of a class's body that can't be set on it later."""
    if vars(kind).keys() >= {"_fields", "__orig_bases__"}:  # NamedTuple chooses the layout itself
        return {}
    slots = {"__slots__": vars(kind)["__slots__"]} if "__slots__" in vars(kind) else {}
    return {**slots, "__qualname__": kind.__qualname__}


def namespaces_of(kind: type) -> list[methods.Space]:
    """Lists the dicts in which ``exec`` has defined the methods of a class."""
    copied = [owner for owner in kind.__mro__ if not names.is_bound_at_start(owner)]
    attributes = [found for owner in copied for found in vars(owner).values()]
    attributes += [found.__func__ for found in attributes if type(found) is staticmethod]
    functions = [found for found in attributes if type(found) is FunctionType]
    spaces = {id(f.__globals__): f.__globals__ for f in functions if _is_of_namespace(f)}
    return [(space, space) for space in spaces.values()]


def make_class(first: Any, make: Callable[..., object], arguments: Any) -> object:
    """Makes an empty class, a code object, or an object that may be in a cycle.

    In that order, first has the namespaces, the origin, or the early attributes. Every SDK has this
    function, and the earlier ones ignore first.
    """
    if make is CodeType:
        return bytecode.load(first, arguments)
    made = make(*arguments)
    if type(first) is dict:
        _set_early(made, first)
    return made


def _set_early(made: object, attributes: dict[str, Any]) -> None:
    kind = type(made)
    if dicts.has_own_hook(
        kind, "__setstate__"
    ):  # new code has added it, and may choose other names
        return
    for name, value in attributes.items():
        if type(getattr(kind, name, None)) is MemberDescriptorType:
            object.__setattr__(made, name, value)
        elif kind.__dictoffset__:
            vars(made)[name] = value


def refuse_hooks(kind: type) -> None:
    """Refuses a class whose copy would run a hook again, without its keywords or its body."""
    hook = next(_hooks_of(kind), None)
    if hook is not None:
        msg = (
            f"{kind.__qualname__} can't be made again, since that would run {hook} again; "
            "define the class at the top level of a module"
        )
        raise pickle.PicklingError(msg)


def _hooks_of(kind: type) -> Iterator[str]:
    for base in kind.__mro__[1:]:
        if "__init_subclass__" in vars(base) and not _is_of_library(base):
            yield f"{base.__qualname__}.__init_subclass__"
    for metaclass in type.mro(type(kind)):
        package = metaclass.__module__.partition(".")[0]  # "builtins" after exec in a plain dict
        if package not in _WITH_FIT_METACLASSES or not names.is_bound_now(metaclass):
            hooks = [name for name in _HOOKS_OF_METACLASS if name in vars(metaclass)]
            yield from (f"{metaclass.__qualname__}.{name}" for name in hooks)


def _is_of_library(kind: type) -> bool:
    module = kind.__module__
    return names.is_bound_now(kind) and not ownmodules.is_own(module, sys.modules[module])


def reduce_function(pickler: Pickler, function: FunctionType) -> tuple[Any, ...]:
    """Copies a function. The copy shares its cells, and a namespace of ``exec``, as it did."""
    if function.__code__.co_filename == cloud.NO_FILE:  # an earlier SDK may have stored it
        bytecode.find_source(function.__code__, str(function.__globals__.get("__file__")))
    cells = empty_cells(pickler, function)
    if _is_of_namespace(function):
        return _reduce_with_namespace(function, cells)
    return cloud.reduce_function(pickler, function, cells)


def empty_cells(pickler: Pickler, function: FunctionType) -> tuple[CellType, ...] | None:
    """Gives the cells of a function's copy. Functions that share a cell get the same one."""
    if not function.__closure__:
        return None
    known = pickler.cells
    return tuple(known.setdefault(id(cell), (cell, CellType()))[1] for cell in function.__closure__)


def _is_of_namespace(function: FunctionType) -> bool:
    """Tells a function that ``exec`` or ``eval`` has defined in a dict, which the memory may hold.

    Libraries that generate code, such as attrs and sympy, keep the function out of its globals.
    """
    space = function.__globals__
    module = sys.modules.get(space.get("__name__", ""))
    if "__file__" in space or getattr(module, "__dict__", None) is space:
        return False
    outermost = function.__code__.co_qualname.partition(".")[0]
    return outermost.startswith("<") or outermost in space


def _reduce_with_namespace(function: Any, cells: tuple[CellType, ...] | None) -> tuple[Any, ...]:
    """Makes the function before its attributes and its cells' values, which may refer to it."""
    own_builtins = None if function.__builtins__ is vars(builtins) else function.__builtins__
    arguments = function.__code__, function.__globals__, own_builtins, cells
    return make_function, arguments, state_of(function), None, None, fill_function


def state_of(function: FunctionType) -> tuple[dict[str, Any], dict[int, Any]]:
    """Gives what fill_function takes."""
    values = {}
    for index, cell in enumerate(function.__closure__ or ()):
        with contextlib.suppress(ValueError):  # it's empty
            values[index] = cell.cell_contents
    attributes = {name: getattr(function, name) for name in _ATTRIBUTES}
    attributes["__annotations__"] = read_annotations(function)
    return attributes, values


def make_function(
    code: CodeType,
    space: dict[str, Any],
    own_builtins: dict[str, Any] | None,
    cells: tuple[CellType, ...] | None,
) -> FunctionType:
    """Makes a function in a namespace that may not be filled yet."""
    if own_builtins is not None:
        space.setdefault("__builtins__", own_builtins)
    return FunctionType(code, space, closure=cells)


def fill_function(function: Any, state: tuple[dict[str, Any], dict[int, Any]]) -> None:
    """Sets a function's attributes, and the values of its cells."""
    attributes, values = state
    for name, value in attributes.items():
        setattr(function, name, value)
    for index, value in values.items():
        function.__closure__[index].cell_contents = value
