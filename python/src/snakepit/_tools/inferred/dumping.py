"""Reads from a tool's code whether a dict in its result can be the dump of a model."""

from __future__ import annotations

import dis
import functools
import itertools
from typing import TYPE_CHECKING, Any, Final, get_args

from snakepit._tools.inferred.owncode import code_reached
from snakepit._tools.results.traits import has_part, traits_of
from snakepit._tools.results.way import tool_code

if TYPE_CHECKING:
    from collections.abc import Iterator, Mapping
    from types import CodeType

_DUMPERS: Final = frozenset({"model_dump", "dump_python", "jsonable_encoder", "to_jsonable_python"})
_PARSERS: Final = frozenset({"load", "loads", "decode", "from_json"})
_TEXT_DUMPERS: Final = frozenset({"model_dump_json", "dump_json"})


class ToolCode:
    """The functions of a tool. Their code is read when a result first leaves a doubt."""

    def __init__(self, module: str, functions: tuple[Any, ...], hints: Mapping[str, Any]) -> None:
        self._package = module.partition(".")[0]
        self._functions = [f for f in functions if hasattr(f, "__closure__")]
        self._hints = hints

    def may_dump(self, kind: Any, field: str) -> bool:
        """Reports whether the tool dumps an unknown object, or a model with code for field."""
        return any(not models or _have_code(models, kind, field) for models in self._dumped)

    @functools.cached_property
    def _dumped(self) -> list[set[Any]]:
        """Has the classes of each dumped variable that is an argument of the tool; else none."""
        reached = list(code_reached(self._package, self._functions))
        reads_texts = any(not _PARSERS.isdisjoint(code.co_names) for code in reached)
        dumpers = _DUMPERS | _TEXT_DUMPERS if reads_texts else _DUMPERS
        return [
            _models_of(self._hints.get(name) if self._is_argument(name, code) else None)
            for code in reached
            if code.co_name not in dumpers  # an override dumps what its caller names
            for name in _dumped_variables(code, dumpers)
        ]

    def _is_argument(self, name: str, code: CodeType) -> bool:
        own = [f.__code__ for f in self._functions]
        stores = (i for c in own for i in dis.get_instructions(c) if i.opname.startswith("STORE"))
        is_assigned = any(name in _stored_by(i) for i in stores)
        is_inner = name in code.co_freevars and any(code in c.co_consts for c in own)
        return (code in own or is_inner) and not is_assigned


def _stored_by(instruction: dis.Instruction) -> list[str]:
    """Python 3.13 joins a store with the next store or load."""
    return instruction.argrepr.split(", ")[: instruction.opname.count("STORE")]


def _have_code(models: set[Any], kind: Any, field: str) -> bool:
    if any(has_part(model, name, kind) for model in models for name in traits_of(model).nested):
        return True
    return any(field in t.serialized | t.validated | t.parsed for t in map(traits_of, models))


def _models_of(hint: Any) -> set[Any]:
    own = {hint} if isinstance(hint, type) and getattr(hint, "model_fields", None) else set()
    return own.union(*map(_models_of, get_args(hint)))


def _dumped_variables(code: CodeType, dumpers: frozenset[str]) -> Iterator[str]:
    """Gives the local variable on which each dump is called, or else an empty text."""
    for before, read in itertools.pairwise(dis.get_instructions(code)):
        name = read.argval if read.opcode in dis.hasname and "LOAD" in read.opname else ""
        is_method = read.opname in ("LOAD_ATTR", "LOAD_METHOD")
        if name in dumpers or (name == "dict" and is_method):  # as in pydantic 1
            is_local = "LOAD_FAST" in before.opname or before.opname == "LOAD_DEREF"
            yield before.argrepr.split()[-1] if is_method and is_local else ""


def may_dump(kind: Any, field: str) -> bool:
    """Is ToolCode.may_dump for the result that is being sent."""
    code: ToolCode | None = tool_code.get()
    return code is not None and code.may_dump(kind, field)
