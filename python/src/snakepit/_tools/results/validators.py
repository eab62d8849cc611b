"""Runs the validators in a return hint's Annotated, where a second run would change nothing.

Such a validator is a mask or a filter. The tool may have got its value from an argument with the
same hint, so a validator that changes the value at each run can't be applied.
"""

from __future__ import annotations

import logging
import sys
from typing import Annotated, Any, get_args

from snakepit._tools.hints import Misfit, Node
from snakepit._tools.hints.models import Validated
from snakepit._tools.results import sources
from snakepit._tools.results.dicts import differ, refuses_doubt
from snakepit._tools.results.traits import VALIDATORS


def has_validators(node: Node) -> bool:
    """Reports whether a node is that of an Annotated hint with a validator of the author."""
    return isinstance(node, Validated) and node.is_annotated and bool(_validators_in(node.hint))


def _validators_in(hint: Any) -> list[Any]:
    return [part for part in get_args(hint)[1:] if type(part).__name__ in VALIDATORS]


class Validators:
    """The validators of one Annotated hint."""

    def __init__(self, node: Node) -> None:
        found = _validators_in(node.hint)
        self._names = ", ".join(getattr(part.func, "__name__", "a validator") for part in found)
        # Under Any, pydantic leaves the value as the tool has given it.
        self._run = sys.modules["pydantic"].TypeAdapter(Annotated[(Any, *found)]).validate_python
        self._reads_text = any(type(part).__name__ != "AfterValidator" for part in found)
        self._has_logged = False

    def applied(self, value: Any) -> Any:
        """Gives what the validators make of a value, or else the value.

        Raises:
            Misfit: they can't be applied, and check_results is on.
        """
        try:
            once = self._run(value)
        except Exception:  # noqa: BLE001  the author's validators raise anything
            # A parser fails on what it has made, and a number or a text hides no field.
            if not self._reads_text and not sources.has_no_fields(value):
                self._report("it has raised an exception")
            return value
        if not differ(once, value):
            return value
        try:
            is_repeatable = not differ(self._run(once), once)
        except Exception:  # noqa: BLE001  as above
            is_repeatable = False
        if is_repeatable:
            return once
        self._report("it would change a validated value again")
        return value

    def _report(self, why: str) -> None:
        msg = f"the validator {self._names} of a return hint isn't applied, since {why}"
        if refuses_doubt.get():
            raise Misfit(msg)
        if not self._has_logged:
            self._has_logged = True
            logging.getLogger("snakepit").error("%s; the result is sent as it is", msg)
