"""Has pydantic run the constraints of a msgspec.Meta, which it would pass over."""

from __future__ import annotations

import sys
import threading
from typing import TYPE_CHECKING, Any

from snakepit._hints.node import Misfit

if TYPE_CHECKING:
    from snakepit._hints.constraints import Constrained


def with_test(metadata: list[Any], meta: object, rules: Constrained) -> list[Any]:
    """Adds validators for a Meta to the parts of an Annotated hint.

    They stand before validators that may change the value. At the Meta's own place they would part
    pydantic's constraints from their type, and a PlainValidator would replace them.

    A Meta behind such a validator may be meant for the value as sent, as msgspec has it, or for
    the changed one, as pydantic has it. Either may fit.
    """
    kinds = [type(part).__name__ for part in metadata]
    typed = max((i for i, kind in enumerate(kinds) if kind == "PlainValidator"), default=0)
    own = max(i for i, part in enumerate(metadata) if part is meta)
    first, last = _next_change(kinds, typed), _next_change(kinds, max(typed, own))
    test, after = _Test(rules), sys.modules["pydantic"].AfterValidator
    made = list(metadata)
    made.insert(last, after(test.second if first < last else test.only))
    if first < last:
        made.insert(first, after(test.first))
    return made


def _next_change(kinds: list[str], start: int) -> int:
    return next((i for i in range(start, len(kinds)) if kinds[i] == "AfterValidator"), len(kinds))


class _Test:
    """Validators that give their value back."""

    def __init__(self, rules: Constrained) -> None:
        self._rules = rules
        self._earlier = threading.local()  # one thread runs first and then second for a value

    def only(self, value: Any) -> Any:
        try:
            return self._rules.verify(value)
        except Misfit as e:
            raise ValueError(e.text()) from None

    def first(self, value: Any) -> Any:
        try:
            self._rules.verify(value)
        except Misfit:
            self._earlier.fitted = False
        else:
            self._earlier.fitted = True
        return value

    def second(self, value: Any) -> Any:
        return value if self._earlier.fitted else self.only(value)
