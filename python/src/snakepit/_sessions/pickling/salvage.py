"""Unpickles what can be unpickled of values that share one pickle.

The steps of a pickle that run code can fail. Here such a step gives a placeholder, and the pickle
goes on. Each step also notes which object it has put into which, so that in the end all that leads
to a placeholder is known to be damaged. This is some ten times slower than the usual unpickler.
"""

from __future__ import annotations

import pickle
from functools import partial
from types import BuiltinFunctionType, FunctionType
from typing import TYPE_CHECKING, Any, Final

from snakepit._sessions.pickling.failures import reason_of

if TYPE_CHECKING:
    import io
    from collections.abc import Callable, Collection

_SINCE_MARK: Final = 0
# How many objects an opcode takes from the stack to make a new one.
_MAKERS: Final = {
    pickle.TUPLE1: 1,
    pickle.TUPLE2: 2,
    pickle.TUPLE3: 3,
    pickle.TUPLE: _SINCE_MARK,
    pickle.FROZENSET: _SINCE_MARK,
    pickle.STACK_GLOBAL: 2,
    pickle.REDUCE: 2,
    pickle.NEWOBJ: 2,
    pickle.NEWOBJ_EX: 3,
}
# How many it takes to put them into the object below them.
_FILLERS: Final = {
    pickle.APPEND: 1,
    pickle.APPENDS: _SINCE_MARK,
    pickle.SETITEM: 2,
    pickle.SETITEMS: _SINCE_MARK,
    pickle.ADDITEMS: _SINCE_MARK,
    pickle.BUILD: 1,
}
_ATOMS: Final = frozenset({type(None), bool, int, float, str, bytes})
_NAMED: Final = (type, FunctionType, BuiltinFunctionType)
_UNPICKLER: Final[Any] = vars(pickle)["_Unpickler"]


class _Placeholder:
    """Stands for an object that couldn't be made."""


def arguments_of(*arguments: object) -> tuple[object, ...]:
    """Stands in for a function of a pickle whose arguments are wanted, although damaged."""
    return arguments


class Salvage:
    """Runs the opcodes of pickle's own unpickler in Python, and catches their failures."""

    def __init__(
        self,
        file: io.RawIOBase,
        buffers: list[Any],
        veto: Callable[[int, str], str | None],
        caught: type[BaseException],
        find_class: Callable[[str, str], Any] | None = None,
    ) -> None:
        """Prepares the load.

        Args:
            file: has the pickle.
            buffers: its out-of-band buffers.
            veto: gets each step's number and the name of its code, and gives a reason to skip it.
            caught: what a step may raise without ending the load.
            find_class: replaces that of the unpickler.
        """
        self._veto = veto
        self._caught = caught
        self._steps = 0
        self._last_parts: list[Any] = []
        self._damaged: dict[int, object] = {}
        self._reasons: dict[int, str] = {}
        self._failure = ""
        self._holders: dict[int, list[object]] = {}
        self._alive: list[object] = []  # no other object may get a noted id
        self._unpickler = _UNPICKLER(file, buffers=buffers)
        self._unpickler.persistent_load = lambda loaded: loaded
        if find_class is not None:
            self._unpickler.find_class = find_class
        table = self._unpickler.dispatch = {**_UNPICKLER.dispatch, pickle.APPEND[0]: _load_append}
        for code, count in _MAKERS.items():
            table[code[0]] = partial(self._make, table[code[0]], count)
        for code, count in _FILLERS.items():
            table[code[0]] = partial(self._fill, table[code[0]], count)
        table[pickle.POP[0]] = partial(self._pop, table[pickle.POP[0]])

    def load(self) -> Any:
        """Gives the pickle's value. Its tuples and dicts are there, whatever they lack."""
        return self._unpickler.load()

    def objects(self) -> Collection[object]:
        """Lists what the load has made."""
        return list(self._unpickler.memo.values())

    def reject(self, loaded: object, failure: Exception) -> None:
        """Counts an object as damaged, and all that leads to it."""
        self._failure = reason_of(failure)
        self._damage(loaded, [])

    def reasons_of(self, items: dict[Any, Any]) -> dict[Any, str]:
        """Gives the keys of a loaded dict whose values are damaged, with the reasons."""
        return {k: self._reasons[id(v)] for k, v in items.items() if id(v) in self._damaged}

    def _make(self, opcode: Callable[[Any], None], count: int, unpickler: Any) -> None:
        self._steps += 1
        parts, below, depth = _operands(unpickler, count)
        self._last_parts = parts
        first = next(iter(parts), None)
        # A tuple runs no code, and the outermost one holds all values.
        is_harmless = opcode.__name__.startswith("load_tuple") or first is arguments_of
        if (is_harmless or self._are_whole(parts)) and self._run(opcode, unpickler, first):
            self._note(parts, below[-1])
            return
        _drop_operands(unpickler, below, depth)
        below.append(_Placeholder())
        self._damage(below[-1], parts)

    def _fill(self, opcode: Callable[[Any], None], count: int, unpickler: Any) -> None:
        self._steps += 1
        parts, below, depth = _operands(unpickler, count)
        target = below[depth - 1]
        # The dict of all values must get its other items too.
        is_harmless = type(target) is dict and self._are_whole(parts[::2])
        may_run = is_harmless or self._are_whole([target, *parts])
        if not (may_run and self._run(opcode, unpickler, type(target))):
            _drop_operands(unpickler, below, depth)
            self._damage(target, parts)
        self._note(parts, target)

    def _pop(self, opcode: Callable[[Any], None], unpickler: Any) -> None:
        """A pickle drops the result of a call that sets an object's state, as for a function."""
        match self._last_parts:
            case [setter, (target, state)] if callable(setter):
                self._note([state, *unpickler.stack[-1:]], target)
        opcode(unpickler)

    def _run(self, opcode: Callable[[Any], None], unpickler: Any, owner: object) -> bool:
        """The opcode runs code of the owner, if that is a class or a function."""
        has_name = issubclass(type(owner), _NAMED)
        code = f"{opcode.__name__} {getattr(owner, '__qualname__', '')}" if has_name else ""
        if reason := self._veto(self._steps, code):
            self._failure = reason
            return False
        try:
            opcode(unpickler)
        except self._caught as e:
            self._failure = reason_of(e)
            return False
        return True

    def _are_whole(self, parts: list[Any]) -> bool:
        return not any(id(part) in self._damaged for part in parts)

    def _note(self, parts: list[Any], holder: object) -> None:
        self._alive += parts
        for part in parts:
            if type(part) not in _ATOMS:
                self._holders.setdefault(id(part), []).append(holder)
        if not self._are_whole(parts):
            self._damage(holder, parts)

    def _damage(self, first: object, parts: list[Any]) -> None:
        of_parts = (self._reasons[id(part)] for part in parts if id(part) in self._reasons)
        reason = next(of_parts, self._failure)
        waiting = [first]
        while waiting:
            found = waiting.pop()
            if type(found) not in _ATOMS and id(found) not in self._damaged:
                self._damaged[id(found)] = found
                self._reasons[id(found)] = reason
                waiting += self._holders.get(id(found), ())


def _load_append(unpickler: Any) -> None:
    """Prefers extend, as the usual unpickler does. A subclass's append may need its state."""
    item = unpickler.stack.pop()
    unpickler.load_mark()
    unpickler.append(item)
    unpickler.load_appends()


def _operands(unpickler: Any, count: int) -> tuple[list[Any], list[Any], int]:
    """Gives an opcode's operands, the stack that remains, and its length without them."""
    stack = unpickler.stack
    if count == _SINCE_MARK:
        return list(stack), unpickler.metastack[-1], len(unpickler.metastack[-1])
    return stack[-count:], stack, len(stack) - count


def _drop_operands(unpickler: Any, below: list[Any], depth: int) -> None:
    """Leaves the stack without an opcode's operands, however far the opcode has come."""
    if unpickler.stack is not below:
        unpickler.pop_mark()
    del below[depth:]
