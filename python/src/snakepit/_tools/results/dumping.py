"""Reads from a tool's code whether a dict in its result can be the dump of a model."""

from __future__ import annotations

import contextvars
import dis
import functools
import itertools
from typing import TYPE_CHECKING, Any, Final

from snakepit._tools.owncode import code_reached

if TYPE_CHECKING:
    from collections.abc import Iterator, Mapping
    from types import CodeType

_DUMPERS: Final = frozenset(
    {
        "model_dump",
        "model_dump_json",
        "dump_python",
        "dump_json",
        "jsonable_encoder",
        "to_jsonable_python",
    }
)


class ToolCode:
    """The functions of a tool. Their code is read when a result first leaves a doubt."""

    def __init__(self, module: str, functions: tuple[Any, ...], hints: Mapping[str, Any]) -> None:
        self._package = module.partition(".")[0]
        self._functions = [f for f in functions if hasattr(f, "__code__")]
        self._hints = hints

    def may_dump(self, kind: Any) -> bool:
        """Reports whether the tool dumps anything but a parameter that is no relative of kind."""
        return any(not bases or not bases.isdisjoint(kind.__mro__) for bases in self._dumped)

    @functools.cached_property
    def _dumped(self) -> list[set[type]]:
        """Has the classes of each dumped object; none if they are unknown."""
        own = [f.__code__ for f in self._functions]
        return [
            _models_of(self._hints.get(name) if code in own else None)
            for code in code_reached(self._package, self._functions)
            if code.co_name not in _DUMPERS  # an override dumps what its caller names
            for name in _dumped_variables(code)
        ]


def _models_of(hint: Any) -> set[type]:
    return {base for base in getattr(hint, "__mro__", ()) if getattr(base, "model_fields", None)}


def _dumped_variables(code: CodeType) -> Iterator[str]:
    """Gives the local variable on which each dump is called, or else an empty text."""
    for before, read in itertools.pairwise(dis.get_instructions(code)):
        name = read.argval if read.opcode in dis.hasname and "LOAD" in read.opname else ""
        is_method = read.opname in ("LOAD_ATTR", "LOAD_METHOD")
        if name in _DUMPERS or (name == "dict" and is_method):  # as in pydantic 1
            yield before.argrepr.split()[-1] if is_method and "LOAD_FAST" in before.opname else ""


_NO_TOOL: Final = ToolCode("", (), {})
current: Final = contextvars.ContextVar("tool_code", default=_NO_TOOL)
"""Of the result that is being sent. pydantic's serializers pass no argument on."""
