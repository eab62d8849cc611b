"""Checks values against type hints."""

from __future__ import annotations

import difflib
from typing import TYPE_CHECKING, Any

import msgspec

from snakepit import _values, errors
from snakepit._tools import faults
from snakepit._tools.hints import (
    NOT_NATIVE,
    ClassDefaults,
    Impossible,
    Misfit,
    Node,
    as_it_is,
    finetimes,
    msgspec_knows,
    outline,
    reaches_user_code,
    readings,
)
from snakepit._tools.hints.unknownkeys import known_keys_test

if TYPE_CHECKING:
    from collections.abc import Iterable

    from snakepit._values import Quoted


class Checker:
    """Checks values against one hint, and makes of them what the hint asks for."""

    __slots__ = (
        "_defaults",
        "_has_known_keys",
        "_hint",
        "_outline",
        "has_times",
        "native",
        "node",
        "user_code",
    )

    def __init__(self, node: Node) -> None:
        """Finds out whether msgspec can do the whole check by itself.

        Args:
            node: the hint, as a Reader has read it.
        """
        self.node = node
        native = node.native()
        self._hint = native if native is NOT_NATIVE or msgspec_knows(native) else NOT_NATIVE
        self._defaults = ClassDefaults(node)
        self._outline = Any if self._hint is NOT_NATIVE else outline(node)
        if self._outline is NOT_NATIVE or not msgspec_knows(self._outline):
            self._hint = NOT_NATIVE
        self._has_known_keys = known_keys_test(node)
        needs_more = self._defaults.is_needed or self._outline is not Any
        self.native = NOT_NATIVE if needs_more else self._hint
        """The hint for msgspec; NOT_NATIVE where that alone wouldn't give the right value."""
        self.has_times = finetimes.has_times(node)
        self.user_code = reaches_user_code(node)
        """A check may run code of the tool's author, so a value mustn't be checked twice."""

    def check(self, value: object, path: str) -> Any:
        """Gives what the tool gets for a value.

        Raises:
            InvalidArgumentsError: the value doesn't fit; the error has the path.
        """
        return self._completed(self._converted(value, path))

    def _completed(self, made: Any) -> Any:
        if self._defaults.is_needed:
            self._defaults.complete(made)
        return made

    def _converted(self, value: object, path: str) -> Any:
        if self._hint is not NOT_NATIVE:
            try:
                if self._outline is not Any and not self._has_known_keys(value):
                    msgspec.convert(value, self._outline, dec_hook=as_it_is)
                return msgspec.convert(value, self._hint, dec_hook=as_it_is)
            except (msgspec.ValidationError, UnicodeEncodeError):
                pass  # it may still be a form that only the nodes know, and their error says more
        try:
            return self.node.convert(value, {})
        except UnicodeEncodeError:  # msgspec encodes a text before it finds that it wants none
            text = f"Unexpected text that isn't UTF-8 at {path}"
            raise errors.InvalidArgumentsError(text, path=path) from None
        except Misfit as e:
            raise faults.refusal(e, path) from None
        except RecursionError:
            text = f"the value is nested too deep at {path}"
            raise errors.InvalidArgumentsError(text, path=path) from None

    def check_quoted(self, value: object, path: str, quoted: Quoted | None) -> Any:
        """Does what check does, for a value in which some texts may stand for numbers."""
        if quoted is None:
            return self.check(value, path)
        failure: Exception | None = None
        try:
            for reading in readings(self.node, value, quoted):
                try:
                    return self._completed(self.node.convert(reading, {}))
                except Misfit as e:
                    failure = faults.refusal(e, path)
                    if not e.of_type:  # the text was understood, and the number may mean another
                        break
                except (TypeError, AttributeError) as e:  # a validator has met the other type
                    failure = failure or e
        except (RecursionError, UnicodeEncodeError):
            failure = None
        if failure is None:
            return self.check(value, path)  # says what is wrong
        raise failure


def why_unfillable(checker: Checker) -> str:
    """Says why no value that a caller sends can fit a hint; empty if some value can."""
    bad = checker.node.impossible(set())
    if not isinstance(bad, Impossible):
        return ""
    return f"callers can't send a value of type {bad.name}; {bad.advice()}"


def check(value: object, hint: Checker, path: str, payload: bytes) -> Any:
    """Checks one value, which was decoded from payload, against a hint.

    Raises:
        InvalidArgumentsError: the value doesn't fit; the error has the path.
    """
    if hint.has_times and finetimes.may_be_in(payload):
        value = finetimes.cut(hint.node, value)
    if not hint.user_code:  # nearly all values fit as they are, and need no search
        try:
            return hint.check(value, path)
        except errors.InvalidArgumentsError:
            pass
    try:
        return hint.check_quoted(value, path, _values.find_quoted(payload))
    except errors.InvalidArgumentsError as e:
        faults.complete(e)
        raise


def suggest(name: str, among: Iterable[str]) -> str:
    """Makes a hint with the nearest name; empty when none is near."""
    near = difflib.get_close_matches(name[:64], list(among), n=1, cutoff=0.5)
    return f"did you mean {near[0]!r}?" if near else ""
