"""Reads from a wrapper's bytecode what it does with its ``*args`` and ``**kwargs``.

The reader follows the two variables over the interpreter's stack, and counts each time that they
are loaded. A load that doesn't end in a use which it knows is "another use". So an instruction of a
newer Python can cost a tool the automatic rule of ``calling``, and then the log says so.
"""

from __future__ import annotations

import contextlib
import dis
import functools
import inspect
from dataclasses import dataclass, field
from types import CodeType, FunctionType, MethodType
from typing import TYPE_CHECKING, Any, Final, NamedTuple

from snakepit._api import layers

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence

_PASS_ALL_ON: Final = (
    MethodType,
    staticmethod,
    classmethod,
    *layers.PARTIALS,
    type(functools.cache(len)),
)
_LOOKUPS: Final = ("get", "pop", "setdefault")
_REMOVALS: Final = ("pop", "popitem", "clear")
_WITHOUT_RESULT: Final = (
    "POP_",
    "JUMP",
    "STORE_",
    "DELETE_",
    "KW_NAMES",
    "NOP",
    "NOT_TAKEN",
    "EXTENDED_ARG",
)
_WITHOUT_SUCCESSOR: Final = ("JUMP_FORWARD", "JUMP_BACKWARD", "RETURN_V", "RAISE_", "RERAISE")
_PARAMETERS_OF_WRAPT: Final = 4  # wrapped, instance, args and kwargs


@dataclass(slots=True)
class Use:
    """What one wrapper does beyond ``wrapped(*args, **kwargs)``."""

    name: str
    looks_up: set[str] = field(default_factory=set[str])
    """The literal names that it looks up in kwargs."""
    reads_kwargs: bool = False
    """It uses kwargs in another way than by a literal name."""
    removes: set[str] = field(default_factory=set[str])
    """The literal names that it takes out of kwargs if they are there."""
    drops_kwargs: bool = False
    """It binds kwargs anew, removes keys that aren't literal, or passes args on without it."""
    uses_args: bool = False

    def is_indifferent(self, names: Sequence[str]) -> bool:
        """Tells whether it passes these arguments on, whether they come by place or by name."""
        may_lose = self.drops_kwargs or not self.removes.isdisjoint(names)
        return not may_lose and not self.uses_args


def uses_of(chain: Sequence[Any]) -> list[Use]:
    """Reads each wrapper among a function's layers, which are listed from the outermost."""
    return [
        _use_of(layer, chain[place + 1 :])
        for place, layer in enumerate(chain[:-1])
        if type(layer) not in _PASS_ALL_ON
    ]


def _use_of(layer: Any, wrapped: Sequence[Any]) -> Use:
    of_wrapt = None if type(layer) is FunctionType else getattr(layer, "_self_wrapper", None)
    function, owner = _function_of(layer if of_wrapt is None else of_wrapt)
    if type(function) is not FunctionType:  # native code may do anything with its arguments
        return Use(type(layer).__qualname__, uses_args=True)
    code = function.__code__
    names, args, kwargs = inspect.getargs(code)
    values = function.__globals__ | _closure_of(function)
    if owner is not None and names:
        values[names.pop(0)] = owner
    if of_wrapt is not None and len(names) >= _PARAMETERS_OF_WRAPT:
        values[names[0]], args, kwargs = wrapped[0], names[2], names[3]
    reader = _Reader(Use(code.co_qualname), values, wrapped)
    reader.read(code, {args or "": _ARGS, kwargs or "": _KWARGS})
    return reader.finish()


def _function_of(wrapper: Any) -> tuple[object, object]:
    """Gives what a call of wrapper runs, and its self or None. A proxy lies about its class."""
    if type(wrapper) is FunctionType:
        return wrapper, None
    if type(wrapper) is MethodType:
        return wrapper.__func__, wrapper.__self__
    return inspect.getattr_static(type(wrapper), "__call__", None), wrapper


def _closure_of(function: FunctionType) -> dict[str, Any]:
    values = {}
    for name, cell in zip(function.__code__.co_freevars, function.__closure__ or (), strict=True):
        with contextlib.suppress(ValueError):  # it has no value yet
            values[name] = cell.cell_contents
    return values


class _Name(NamedTuple):
    """On the stack: a variable, or one of its attributes."""

    variable: str
    attributes: tuple[str, ...] = ()


@dataclass(slots=True)
class _Merged:
    """On the stack: a new list that ends with args, or a new dict that has kwargs in it."""

    variable: _Name | None = None


_ARGS: Final = _Name("*")
_KWARGS: Final = _Name("**")


class _Reader:
    """Runs through code once. On its stack a literal text is itself, and an unknown value None."""

    def __init__(self, use: Use, values: Mapping[str, Any], wrapped: Sequence[Any]) -> None:
        self._use, self._values, self._wrapped = use, values, wrapped
        self._unexplained = {_ARGS: 0, _KWARGS: 0}
        self._stack: list[object] = []

    def read(self, code: CodeType, variables: Mapping[str, _Name]) -> None:
        """Reads a function, and each function inside it that shares one of the variables."""
        at_target: dict[int, list[list[object]]] = {}
        self._stack = []
        for step in dis.get_instructions(code):
            self._stack = _joined([self._stack, *at_target.get(step.offset, ())])
            if step.opcode in dis.hasjrel:
                height = len(self._stack) + dis.stack_effect(step.opcode, step.arg, jump=True)
                at_target.setdefault(step.argval, []).append([*self._stack, None][: max(height, 0)])
            if step.opcode in dis.haslocal or step.opcode in dis.hasfree:
                self._access(step, code, variables)
            else:
                self._operate(step)
            if step.opname.startswith(_WITHOUT_SUCCESSOR):
                self._stack = []
        for inner in code.co_consts:
            if isinstance(inner, CodeType):
                self.read(inner, {n: v for n, v in variables.items() if n in inner.co_freevars})

    def finish(self) -> Use:
        self._use.uses_args = self._unexplained[_ARGS] > 0
        self._use.reads_kwargs = self._unexplained[_KWARGS] > 0
        return self._use

    def _access(
        self, step: dis.Instruction, code: CodeType, variables: Mapping[str, _Name]
    ) -> None:
        """Loads or stores variables. From Python 3.13 on, one instruction may do so for two."""
        names = step.argval if type(step.argval) is tuple else (step.argval,)
        actions = [word for word in step.opname.split("_") if word in ("LOAD", "STORE")]
        for action, name in zip(actions, names, strict=False):
            is_shared = name in (*code.co_cellvars, *code.co_freevars)
            if action == "STORE":
                self._pop(1)
                self._use.drops_kwargs |= variables.get(name) is _KWARGS
                self._unexplained[_ARGS] += variables.get(name) is _ARGS
            elif is_shared and "DEREF" not in step.opname:
                self._stack.append(None)  # the cell, for an inner function
            elif name in variables:
                self._unexplained[variables[name]] += 1
                self._stack.append(variables[name])
            else:
                self._stack.append(_Name(name))

    def _operate(self, step: dis.Instruction) -> None:
        name = step.opname
        if name == "PRECALL" or "LIST_TO_TUPLE" in (name + step.argrepr):
            return  # Python 3.11 has the first before each CALL
        effect = dis.stack_effect(step.opcode, step.arg, jump=False)
        if name == "LOAD_CONST":
            self._stack.append(step.argval if type(step.argval) is str else None)
        elif name == "LOAD_GLOBAL":
            self._stack += [_Name(step.argval), None][:effect]
        elif name in ("LOAD_ATTR", "LOAD_METHOD"):
            self._stack += [_attribute(self._pop(1)[0], step.argval), None][: effect + 1]
        elif name in ("BUILD_LIST", "BUILD_MAP"):
            self._pop(1 - effect)
            self._stack.append(_Merged())
        elif name in ("LIST_EXTEND", "DICT_MERGE", "DICT_UPDATE"):
            self._stack.append(_merge(*self._pop(2), in_order=name == "LIST_EXTEND"))
        elif name.startswith(_WITHOUT_RESULT):
            self._note_store(name, self._pop(-effect))
        elif effect > 0:
            self._stack += [None] * effect
        else:
            count = (step.arg or 0) + 2 if name == "CALL" else 1 - effect
            operands = self._pop(count)
            if name in ("CALL", "CALL_FUNCTION_EX"):  # one of the two is a NULL
                operands[:2] = [operands[0] or operands[1]]
            self._note_operation(step, operands)
            self._stack.append(None)

    def _pop(self, count: int) -> list[object]:
        taken = [self._stack.pop() if self._stack else None for _ in range(count)]
        return taken[::-1]

    def _note_store(self, opname: str, operands: list[object]) -> None:
        if opname == "STORE_SUBSCR" and operands[1] is _KWARGS:
            self._unexplained[_KWARGS] -= 1
        elif opname == "DELETE_SUBSCR" and operands[0] is _KWARGS and type(operands[1]) is str:
            self._note_lookup(operands[1], removes=True)
        elif opname == "DELETE_SUBSCR" and operands[0] is _KWARGS:
            self._use.drops_kwargs = True

    def _note_operation(self, step: dis.Instruction, operands: list[object]) -> None:
        match step.argrepr if step.opname == "BINARY_OP" else step.opname, operands:
            case "BINARY_SUBSCR" | "[]", [_Name("**", ()), str(key)]:
                self._note_lookup(key)
            case "CONTAINS_OP", [str(key), _Name("**", ())]:
                self._note_lookup(key)
            case "CALL", [_Name("**", (method,)), str(key), *default] if method in _LOOKUPS:
                allows_absence = bool(default) or key in self._use.looks_up
                self._note_lookup(key, removes=method == "pop" and allows_absence)
            case "CALL", [_Name("**", (method,)), *_] if method in _REMOVALS:
                self._use.drops_kwargs = True
            case "CALL_FUNCTION_EX", [_Name() as callee, *passed] if self._is_wrapped(callee):
                self._note_passed(passed)
            case _:
                pass

    def _note_lookup(self, key: str, *, removes: bool = False) -> None:
        self._unexplained[_KWARGS] -= 1
        self._use.looks_up.add(key)
        if removes:
            self._use.removes.add(key)

    def _note_passed(self, passed: list[object]) -> None:
        variables = [value.variable if isinstance(value, _Merged) else value for value in passed]
        self._unexplained[_ARGS] -= _ARGS in variables
        self._unexplained[_KWARGS] -= _KWARGS in variables
        self._use.drops_kwargs |= _ARGS in variables and _KWARGS not in variables

    def _is_wrapped(self, callee: _Name) -> bool:
        value = self._values.get(callee.variable)
        for attribute in callee.attributes:
            # In a proxy, __wrapped__ is a descriptor. layers_of has read it in this way too.
            read = getattr if attribute == "__wrapped__" else inspect.getattr_static
            value = read(value, attribute, None)
        return any(value is layer for layer in self._wrapped)


def _joined(stacks: list[list[object]]) -> list[object]:
    """Gives what is known where several ways through the code meet."""
    from_top = zip(*(reversed(stack) for stack in stacks if stack), strict=False)
    return [first if all(v is first for v in rest) else None for first, *rest in from_top][::-1]


def _attribute(owner: object, name: str) -> _Name | None:
    return _Name(owner.variable, (*owner.attributes, name)) if isinstance(owner, _Name) else None


def _merge(into: object, added: object, *, in_order: bool) -> _Merged:
    """Adds to a new list or dict. What follows args in a list would change its place with it."""
    before = into if isinstance(into, _Merged) else _Merged()
    if isinstance(added, _Merged) and not in_order:  # as in **{**defaults, **kwargs}
        return _Merged(before.variable or added.variable)
    if added is (_ARGS if in_order else _KWARGS):
        return _Merged(_ARGS if in_order else _KWARGS)
    return _Merged(None if in_order else before.variable)
