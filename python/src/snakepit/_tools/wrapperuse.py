"""Reads from a wrapper's bytecode what it does with its ``*args`` and ``**kwargs``.

The reader follows the two variables over the interpreter's stack, and counts each time that they
are loaded. A load that doesn't end in a use which it knows counts as a read of the whole variable.
A statement that reads both variables sees each argument wherever it is, so it counts for neither.
One that reads all of args and only probes keys of kwargs sees those keys wherever they are, but the
other arguments only in args. So such a statement counts unless the reader is lenient.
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

_PASS_ALL_ON: Final = (MethodType, staticmethod, classmethod, type(functools.cache(len)))
_BOUND_BY: Final[dict[type, int]] = {MethodType: 1, staticmethod: -1}
_LOOKUPS: Final = ("get", "pop", "setdefault")
_UNPACKINGS: Final = ("UNPACK_SEQUENCE", "UNPACK_EX")
_WITHOUT_RESULT: Final = (
    "POP_",
    "JUMP",
    "STORE_",
    "DELETE_",
    "NOP",
    "NOT_TAKEN",
    "EXTENDED_ARG",
)
_WITHOUT_SUCCESSOR: Final = ("JUMP_FORWARD", "JUMP_BACKWARD", "RETURN_V", "RAISE_", "RERAISE")
_ENDS_OF_STATEMENTS: Final = ("POP_", "STORE_", "RETURN_", "RAISE_", "FOR_ITER")
_PARAMETERS_OF_WRAPT: Final = 4  # wrapped, instance, args and kwargs


@dataclass(slots=True)
class Use:
    """What one wrapper does beyond ``wrapped(*args, **kwargs)``."""

    name: str
    named: tuple[str, ...] = ()
    """The parameters that it names. Its own call decides how they go on."""
    looks_up: set[str] = field(default_factory=set[str])
    """The literal names that it looks up in kwargs."""
    probes: set[str] = field(default_factory=set[str])
    """The literal names that a lenient reader has left out of looks_up."""
    may_lack: set[str] = field(default_factory=set[str])
    """Those of them that it tests for, or has a value of its own for."""
    sets: set[str] = field(default_factory=set[str])
    """The literal names under which it passes a value on."""
    places: set[int] = field(default_factory=set[int])
    """The places among the tool's parameters that it reads by a literal index."""
    places_in_branch: set[int] = field(default_factory=set[int])
    """Those of them that it reads only after a condition."""
    unpacks: bool = False
    """It takes args apart in another way, as by a slice."""
    reads_args: bool = False
    """It uses args as a whole, or passes args on and ignores kwargs."""
    reads_kwargs: bool = False
    """It uses kwargs as a whole, or passes kwargs on and ignores args."""
    reads_all: bool = False
    """One of its statements uses both as a whole."""


def uses_of(chain: Sequence[Any], bound: int, *, lenient: bool = False) -> list[Use]:
    """Reads each wrapper among a function's layers.

    Args:
        chain: the layers, from the outermost.
        bound: how many leading arguments of the outermost layer Python fills, such as self.
        lenient: a statement that reads all of args and probes kwargs counts for neither.
    """
    # A wrapper on an instance lists the layers of its method a second time.
    chain = list({id(layer): layer for layer in chain}.values())
    uses = []
    for place, layer in enumerate(chain[:-1]):
        if type(layer) in layers.PARTIALS:
            bound += len(layer.args)
        elif type(layer) in _PASS_ALL_ON:
            bound = max(bound + _BOUND_BY.get(type(layer), 0), 0)
        else:
            uses.append(_use_of(layer, chain[place + 1 :], bound, lenient=lenient))
    return uses


def use_of_function(function: FunctionType, bound: int) -> Use:
    """Reads a function that wraps nothing."""
    return _use_of(function, (), bound, lenient=False)


def _use_of(layer: Any, wrapped: Sequence[Any], bound: int, *, lenient: bool) -> Use:
    of_wrapt = None if type(layer) is FunctionType else getattr(layer, "_self_wrapper", None)
    function, owner = _function_of(layer if of_wrapt is None else of_wrapt)
    if type(function) is not FunctionType:  # native code may read anything
        return Use(type(layer).__qualname__, reads_args=True, reads_kwargs=True)
    code = function.__code__
    names, args, kwargs = inspect.getargs(code)
    first_place = code.co_argcount - bound
    values = function.__globals__ | _closure_of(function)
    if owner is not None and names:
        values[names.pop(0)] = owner
        first_place -= 1
    if of_wrapt is not None and len(names) >= _PARAMETERS_OF_WRAPT:
        values[names[0]], args, kwargs = wrapped[0], names[2], names[3]
        names, first_place = [], 0  # its args lack self
    reader = _Reader(
        Use(code.co_qualname, tuple(names)), values, wrapped, first_place, lenient=lenient
    )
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
    keys: frozenset[str] = frozenset()
    """The literal keys of a dict."""


class _Keywords(NamedTuple):
    """On the stack: the names of a call's keyword arguments, or the keys of a new dict."""

    names: frozenset[str]


_ARGS: Final = _Name("*")
_KWARGS: Final = _Name("**")


class _Reader:
    """Runs through code once. On its stack a literal is itself, and an unknown value None."""

    def __init__(
        self,
        use: Use,
        values: Mapping[str, Any],
        wrapped: Sequence[Any],
        first_place: int,
        *,
        lenient: bool,
    ) -> None:
        """first_place is the place of ``args[0]`` among the tool's parameters."""
        self._use, self._values, self._wrapped = use, values, wrapped
        self._first_place, self._is_lenient = first_place, lenient
        self._probed: set[str] = set()  # by this statement's lookups that can't raise
        self._loads = {_ARGS: 0, _KWARGS: 0}
        self._unexplained = {_ARGS: 0, _KWARGS: 0}
        self._before_statement = dict(self._unexplained)
        self._passes_args_alone = self._statement_unpacks = self._has_branched = False
        self._stack: list[object] = []
        self._keywords: frozenset[str] = frozenset()  # of the next CALL, before Python 3.13

    def read(self, code: CodeType, variables: Mapping[str, _Name]) -> None:
        """Reads a function, and each function inside it that shares one of the variables."""
        at_target: dict[int, list[list[object]]] = {}
        self._stack, has_left = [], False
        for step in dis.get_instructions(code):
            self._stack = _joined([self._stack, *at_target.get(step.offset, ())])
            if has_left:  # From Python 3.12 on, each branch may have a copy of the statement's end.
                for variable in self._waiting():
                    self._unexplained[variable] += 1
            has_left = step.opname.startswith(("RETURN_", "RAISE_"))
            if step.opcode in dis.hasjrel:
                self._has_branched |= "_IF_" in step.opname
                height = len(self._stack) + dis.stack_effect(step.opcode, step.arg, jump=True)
                at_target.setdefault(step.argval, []).append([*self._stack, None][: max(height, 0)])
            if step.opcode in dis.haslocal or step.opcode in dis.hasfree:
                self._access(step, code, variables)
            elif step.opname == "KW_NAMES":
                self._keywords = frozenset(code.co_consts[step.arg or 0])
            else:
                self._operate(step)
            if step.opname.startswith(_WITHOUT_SUCCESSOR):
                self._stack = []
            if step.opname.startswith(_ENDS_OF_STATEMENTS):
                self._end_statement()
        for inner in code.co_consts:
            if isinstance(inner, CodeType):
                self.read(inner, {n: v for n, v in variables.items() if n in inner.co_freevars})

    def finish(self) -> Use:
        self._use.unpacks |= self._statement_unpacks
        self._use.looks_up |= self._probed
        ignores_args = self._loads[_KWARGS] > 0 and not self._loads[_ARGS]
        self._use.reads_kwargs = self._unexplained[_KWARGS] > 0 or ignores_args
        ignores_kwargs = self._passes_args_alone and not self._use.reads_kwargs
        self._use.reads_args = self._unexplained[_ARGS] > 0 or ignores_kwargs
        return self._use

    def _waiting(self) -> list[_Name]:
        """Lists the loads of the two variables that are still on the stack."""
        held = (v.variable if isinstance(v, _Merged) else v for v in self._stack)
        names = (_Name(v.variable) for v in held if isinstance(v, _Name))
        return [name for name in names if name in self._loads]

    def _end_statement(self) -> None:
        if self._waiting():
            return  # a use that the reader knows may still follow
        whole = [v for v, count in self._unexplained.items() if count > self._before_statement[v]]
        ignores_probes = self._is_lenient and _ARGS in whole and bool(self._probed)
        if len(whole) == len(self._unexplained) or ignores_probes:
            self._unexplained = dict(self._before_statement)
            self._use.reads_all = True
        else:
            self._use.unpacks |= self._statement_unpacks
        if ignores_probes:
            self._use.probes |= self._probed
        else:
            self._use.looks_up |= self._probed
        self._statement_unpacks, self._probed = False, set()
        self._before_statement = dict(self._unexplained)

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
                if name in variables:
                    self._unexplained[variables[name]] += 1
            elif is_shared and "DEREF" not in step.opname:
                self._stack.append(None)  # the cell, for an inner function
            elif name in variables:
                self._loads[variables[name]] += 1
                self._unexplained[variables[name]] += 1
                self._stack.append(variables[name])
            elif name in code.co_freevars and type(self._values.get(name)) in (str, int):
                self._stack.append(self._values[name])  # as in @requires("user")
            else:
                self._stack.append(_Name(name))

    def _operate(self, step: dis.Instruction) -> None:
        name = step.opname
        if name == "PRECALL" or "LIST_TO_TUPLE" in (name + step.argrepr):
            return  # Python 3.11 has the first before each CALL
        effect = dis.stack_effect(step.opcode, step.arg, jump=False)
        if name in ("LOAD_CONST", "LOAD_SMALL_INT"):
            self._stack.append(_literal(step.argval))
        elif name == "LOAD_GLOBAL":
            self._stack += [_Name(step.argval), None][:effect]
        elif name in ("LOAD_ATTR", "LOAD_METHOD"):
            self._stack += [_attribute(self._pop(1)[0], step.argval), None][: effect + 1]
        elif name in ("BUILD_LIST", "BUILD_MAP", "BUILD_CONST_KEY_MAP"):
            self._stack.append(_Merged(keys=_keys_of(name, self._pop(1 - effect))))
        elif name in _UNPACKINGS:
            self._note_unpacked(self._pop(1)[0])
            self._stack += [None] * (effect + 1)
        elif name in ("LIST_EXTEND", "DICT_MERGE", "DICT_UPDATE"):
            self._stack.append(_merge(*self._pop(2), in_order=name == "LIST_EXTEND"))
        elif name.startswith(_WITHOUT_RESULT):
            self._note_statement(name, self._pop(-effect))
        elif effect > 0:
            self._stack += [None] * effect
        else:
            count = (step.arg or 0) + 2 if name == "CALL" else 1 - effect
            operands = self._pop(count)
            if name in ("CALL", "CALL_KW", "CALL_FUNCTION_EX"):  # one of the two is a NULL
                operands[:2] = [operands[0] or operands[1]]
            self._note_operation(step, operands)
            self._keywords = frozenset()
            self._stack.append(None)

    def _pop(self, count: int) -> list[object]:
        taken = [self._stack.pop() if self._stack else None for _ in range(count)]
        return taken[::-1]

    def _note_statement(self, opname: str, operands: list[object]) -> None:
        match opname, operands:
            case "STORE_SUBSCR", [_, _Name("**", ()), str(key)]:
                self._unexplained[_KWARGS] -= 1
                self._use.sets.add(key)
            case "DELETE_SUBSCR", [_Name("**", ()), str(key)]:
                self._note_lookup(key)
            case _, [_Name("*", ())] if "JUMP" in opname:  # as in `if args:`
                self._unexplained[_ARGS] -= 1
            case _:
                pass

    def _note_operation(self, step: dis.Instruction, operands: list[object]) -> None:
        match step.argrepr if step.opname == "BINARY_OP" else step.opname, operands:
            case "BINARY_SUBSCR" | "[]", [_Name("**", ()), str(key)]:
                self._note_lookup(key)
            case "BINARY_SUBSCR" | "[]", [_Name("*", ()), int(index)] if index >= 0:
                self._unexplained[_ARGS] -= 1
                self._note_place(self._first_place + index)
            case "BINARY_SUBSCR" | "[]" | "BINARY_SLICE", [whole, *_]:
                self._note_unpacked(whole)
            case ("TO_BOOL" | "UNARY_NOT", [_Name("*", ())]) | (
                "CALL",
                [_Name("len", ()), _Name("*", ())],
            ):
                self._unexplained[_ARGS] -= 1
            case "CONTAINS_OP", [str(key), _Name("**", ())]:
                self._note_lookup(key, may_lack=True, is_probe=True)
            case "CALL", [_Name("**", (method,)), str(key), *default] if method in _LOOKUPS:
                self._note_lookup(key, may_lack=bool(default), is_probe=method == "get")
                if method == "setdefault":
                    self._use.sets.add(key)
            case "CALL", [callee, *_] if self._is_wrapped(callee):
                self._use.sets |= self._keywords
            case "CALL_KW", [callee, *_, _Keywords(names)] if self._is_wrapped(callee):
                self._use.sets |= names
            case "CALL_FUNCTION_EX", [callee, *passed] if self._is_wrapped(callee):
                self._note_passed(passed)
            case _:
                pass

    def _note_lookup(self, key: str, *, may_lack: bool = False, is_probe: bool = False) -> None:
        self._unexplained[_KWARGS] -= 1
        (self._probed if is_probe else self._use.looks_up).add(key)
        if may_lack:
            self._use.may_lack.add(key)

    def _note_place(self, place: int) -> None:
        if self._has_branched and place not in self._use.places:
            self._use.places_in_branch.add(place)
        self._use.places.add(place)

    def _note_unpacked(self, whole: object) -> None:
        self._statement_unpacks |= whole is _ARGS

    def _note_passed(self, passed: list[object]) -> None:
        variables = [value.variable if isinstance(value, _Merged) else value for value in passed]
        self._unexplained[_ARGS] -= _ARGS in variables
        self._passes_args_alone |= _ARGS in variables and _KWARGS not in variables
        self._unexplained[_KWARGS] -= _KWARGS in variables
        self._use.sets.update(*(value.keys for value in passed if isinstance(value, _Merged)))

    def _is_wrapped(self, callee: object) -> bool:
        if not isinstance(callee, _Name):
            return False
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


def _literal(constant: object) -> object:
    if type(constant) is tuple:
        return _Keywords(frozenset(key for key in constant if type(key) is str))
    return constant if type(constant) in (str, int) else None


def _keys_of(opname: str, operands: list[object]) -> frozenset[str]:
    """Gives the literal keys of the dict that an instruction builds."""
    if opname == "BUILD_MAP":
        return frozenset(key for key in operands[::2] if type(key) is str)
    last = operands[-1] if opname == "BUILD_CONST_KEY_MAP" else None
    return last.names if isinstance(last, _Keywords) else frozenset()


def _attribute(owner: object, name: str) -> _Name | None:
    return _Name(owner.variable, (*owner.attributes, name)) if isinstance(owner, _Name) else None


def _merge(into: object, added: object, *, in_order: bool) -> _Merged:
    """Adds to a new list or dict. What follows args in a list would change its place with it."""
    before = into if isinstance(into, _Merged) else _Merged()
    if isinstance(added, _Merged) and not in_order:  # as in **{**defaults, **kwargs}
        return _Merged(before.variable or added.variable, before.keys | added.keys)
    if added is (_ARGS if in_order else _KWARGS):
        return _Merged(_ARGS if in_order else _KWARGS, before.keys)
    return _Merged(None if in_order else before.variable, before.keys)
