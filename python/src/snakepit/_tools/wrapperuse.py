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
_WITHOUT_RESULT: Final = ("POP_", "JUMP", "STORE_", "KW_NAMES", "NOP", "NOT_TAKEN", "EXTENDED_ARG")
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
    may_fill: bool = False
    """It may supply an argument that the caller has left out."""
    uses_args: bool = False


def uses_of(chain: Sequence[Any]) -> list[Use]:
    """Reads each wrapper among a function's layers, which are listed from the outermost."""
    return [
        _use_of(layer, chain[place + 1 :])
        for place, layer in enumerate(chain[:-1])
        if type(layer) not in _PASS_ALL_ON
    ]


def _use_of(layer: Any, wrapped: Sequence[Any]) -> Use:
    function = layers.own_function(layer)
    if type(function) is not FunctionType:  # native code may do anything with its arguments
        return Use(type(layer).__qualname__, uses_args=True)
    code = function.__code__
    names, args, kwargs = inspect.getargs(code)
    values = function.__globals__ | _closure_of(function)
    if function is getattr(layer, "_self_wrapper", None) and len(names) >= _PARAMETERS_OF_WRAPT:
        values[names[0]], args, kwargs = wrapped[0], names[2], names[3]
    elif function is not layer and names:
        values[names[0]] = layer  # the self of __call__
    reader = _Reader(Use(code.co_qualname), values, wrapped)
    reader.read(code, {args or "": _ARGS, kwargs or "": _KWARGS})
    return reader.finish()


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
    has_others: bool = False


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
        self._use.may_fill |= self._use.reads_kwargs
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
                self._use.may_fill |= variables.get(name) is _KWARGS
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
            self._stack.append(_Merged(has_others=bool(step.arg)))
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
            self._use.may_fill = True

    def _note_operation(self, step: dis.Instruction, operands: list[object]) -> None:
        match step.argrepr if step.opname == "BINARY_OP" else step.opname, operands:
            case "BINARY_SUBSCR" | "[]", [_Name("**", ()), str(key)]:
                self._note_lookup(key, may_fill=False)
            case "CONTAINS_OP", [str(key), _Name("**", ())]:
                self._note_lookup(key, may_fill=True)
            case "CALL", [_Name("**", (method,)), str(key), *_] if method in _LOOKUPS:
                self._note_lookup(key, may_fill=method != "get")
            case "CALL_FUNCTION_EX", [_Name() as callee, *passed] if self._is_wrapped(callee):
                self._note_passed(passed)
            case _:
                pass

    def _note_lookup(self, key: str, *, may_fill: bool) -> None:
        self._unexplained[_KWARGS] -= 1
        self._use.looks_up.add(key)
        self._use.may_fill |= may_fill

    def _note_passed(self, passed: list[object]) -> None:
        for value in passed:
            variable = value.variable if isinstance(value, _Merged) else value
            self._unexplained[_ARGS] -= variable is _ARGS
            self._unexplained[_KWARGS] -= variable is _KWARGS
            if isinstance(value, _Merged) and variable is _KWARGS:
                self._use.may_fill |= value.has_others

    def _is_wrapped(self, callee: _Name) -> bool:
        value = self._values.get(callee.variable)
        for attribute in callee.attributes:
            value = inspect.getattr_static(value, attribute, None)
        return any(value is layer for layer in self._wrapped)


def _joined(stacks: list[list[object]]) -> list[object]:
    """Gives what is known where several ways through the code meet."""
    from_top = zip(*(reversed(stack) for stack in stacks if stack), strict=False)
    return [first if all(v is first for v in rest) else None for first, *rest in from_top][::-1]


def _attribute(owner: object, name: str) -> _Name | None:
    return _Name(owner.variable, (*owner.attributes, name)) if isinstance(owner, _Name) else None


def _merge(into: object, added: object, *, in_order: bool) -> _Merged:
    """Adds to a new list or dict. What follows args in a list would change its place with it."""
    before = into if isinstance(into, _Merged) else _Merged(has_others=True)
    if isinstance(added, _Merged) and not in_order:  # as in **{**defaults, **kwargs}
        has_others = before.has_others or added.has_others
        return _Merged(before.variable or added.variable, has_others)
    if added is (_ARGS if in_order else _KWARGS):
        return _Merged(_ARGS if in_order else _KWARGS, before.has_others)
    return _Merged(None if in_order else before.variable, has_others=True)
