"""Has pydantic run the constraints that it would pass over: msgspec.Meta and Timezone.

Such a constraint may be meant for the value before a validator changes it, as msgspec has it, or
for the value at its place among the validators, as pydantic has it. Either may fit.
"""

from __future__ import annotations

import sys
import threading
from collections.abc import Callable, Iterable
from typing import TYPE_CHECKING, Any, Final, get_origin

import msgspec
from typing_extensions import override

from snakepit._tools.hints.inapplicable import type_error
from snakepit._tools.hints.node import Misfit

if TYPE_CHECKING:
    from snakepit._tools.hints.constraints import Constrained


_CHANGE_A_TYPED_VALUE: Final = ("AfterValidator", "WrapValidator")
_CHANGE_ANY_VALUE: Final = ("BeforeValidator", *_CHANGE_A_TYPED_VALUE)


def with_test(metadata: list[Any], constraint: object, rules: Constrained) -> list[Any]:
    """Adds steps for a constraint to the parts of an Annotated hint.

    They stand before validators that may change the value. At the constraint's own place they would
    part pydantic's constraints from their type, and a PlainValidator would replace them.
    """
    kinds = [type(part).__name__ for part in metadata]
    typed = max((i for i, kind in enumerate(kinds) if kind == "PlainValidator"), default=0)
    own = max(i for i, part in enumerate(metadata) if part is constraint)
    first = _next_of(_CHANGE_A_TYPED_VALUE, kinds, typed)
    last = _next_of(_CHANGE_A_TYPED_VALUE, kinds, max(typed, own))
    tests_input = (
        "PlainValidator" in kinds
        or get_origin(rules.base.hint) is Iterable  # pydantic makes an iterator, without a length
        or _is_pattern_beside_new_case(constraint, metadata)
    )
    test = _Test(rules, tests_input=tests_input)
    made = [*metadata, _Step("wrap", test.around)]
    # It's filled from the end, so that the positions stay right.
    if "WrapValidator" in kinds[last:]:
        behind_wraps = len(kinds) - kinds[::-1].index("WrapValidator")
        made.insert(behind_wraps, _Step("after", test.if_skipped))
    made.insert(last, _Step("after", test.at_own_place))
    if first < last:
        made.insert(first, _Step("after", test.remember))
    if tests_input or "WrapValidator" in kinds:
        made.insert(_next_of(_CHANGE_ANY_VALUE, kinds, typed), _Step("before", test.enter))
    return made


def _next_of(wanted: tuple[str, ...], kinds: list[str], start: int) -> int:
    return next((i for i in range(start, len(kinds)) if kinds[i] in wanted), len(kinds))


def _is_pattern_beside_new_case(constraint: object, metadata: list[Any]) -> bool:
    """Reports whether a pattern would see only a text whose case pydantic has changed."""
    settings = [getattr(part, name, None) for part in metadata for name in ("to_lower", "to_upper")]
    return getattr(constraint, "pattern", None) is not None and any(settings)


class _Step:
    """A validator of the SDK's own.

    pydantic's classes won't do: an author's BeforeValidator or WrapValidator gets its value as it
    was sent, so one of those in a hint switches the SDK's conversion off.
    """

    def __init__(self, mode: str, function: Callable[..., Any]) -> None:
        self._mode = mode
        self._function = function

    @override
    def __repr__(self) -> str:
        return "<Snakepit's test of a constraint>"  # pydantic's errors show the whole hint

    def __get_pydantic_core_schema__(self, source: Any, handler: Any) -> Any:
        schemas = sys.modules["pydantic_core"].core_schema
        make = getattr(schemas, f"no_info_{self._mode}_validator_function")
        return make(self._function, schema=handler(source))


class _Findings(msgspec.Struct):
    """What the steps have found for one value."""

    reached: bool = False
    """A step inside the author's validators has run. A WrapValidator may skip them all."""
    early_fit: bool = False
    early_misfit: Misfit | None = None
    refusal: Exception | None = None
    """Is set if the constraint doesn't hold at its own place, nor for an earlier form."""


class _Current(threading.local):
    """The findings for the value that this thread checks."""

    def __init__(self) -> None:
        self.findings = _Findings()


class _Test:
    """The functions of the steps. Each gives its value back, and only around refuses one."""

    def __init__(self, rules: Constrained, *, tests_input: bool) -> None:
        self._rules = rules
        self._tests_input = tests_input
        self._current = _Current()

    def around(self, sent: Any, validate: Callable[[Any], Any]) -> Any:
        """Runs the other steps and the author's validators, and decides."""
        found = _Findings()
        try:
            value = self._run(validate, sent, found)
        except Exception:
            if found.refusal is None:
                raise
            raise found.refusal from None  # a validator has failed on a value that is wrong anyway
        if found.refusal is not None:
            raise found.refusal
        return value

    def _run(self, validate: Callable[[Any], Any], value: Any, found: _Findings) -> Any:
        outer, self._current.findings = self._current.findings, found
        try:
            return self.if_skipped(validate(value))
        finally:
            self._current.findings = outer

    def enter(self, value: Any) -> Any:
        """Sees what the type check gets, or the PlainValidator in its place."""
        self._current.findings.reached = True
        if self._tests_input and self._has_type(value):
            self.remember(value)
        return value

    def remember(self, value: Any) -> Any:
        """Tests an early form of the value."""
        found = self._current.findings
        if self._is_judged(value):
            found.early_misfit = self._misfit(value)
            found.early_fit = found.early_fit or found.early_misfit is None
        return value

    def at_own_place(self, value: Any) -> Any:
        """Notes a refusal unless the value or an earlier form of it fits."""
        found = self._current.findings
        found.reached = True
        if not found.early_fit and found.refusal is None:
            found.refusal = self._refusal(value, found.early_misfit)
        found.early_fit, found.early_misfit = False, None  # a WrapValidator may check more values
        return value

    def if_skipped(self, value: Any) -> Any:
        """Tests the result of a WrapValidator that has run none of the steps inside it."""
        if not self._current.findings.reached and self._rules.can_test(value):
            return self.at_own_place(value)
        return value

    def _has_type(self, value: Any) -> bool:
        """Reports whether a value has the hint's type. A text isn't taken for an Iterable."""
        is_text_for_items = isinstance(value, str | bytes) and self._rules.name == "array"
        return not is_text_for_items and self._rules.applicability.has_type(value)

    def _refusal(self, value: Any, early_misfit: Misfit | None) -> Exception | None:
        if early_misfit is not None and not self._is_judged(value):
            return ValueError(early_misfit.text())
        misfit = self._misfit(value)
        if misfit is None:
            return None
        if self._rules.can_test(value):
            return ValueError(misfit.text())
        return type_error(misfit.text())

    def _is_judged(self, value: Any) -> bool:
        """Reports whether the rules say something of a value: None fits where it is allowed."""
        return value is None or self._rules.can_test(value)

    def _misfit(self, value: Any) -> Misfit | None:
        try:
            self._rules.verify(value)
        except Misfit as e:
            return e
        return None
