"""pandas' NaT in a row. For a date, pydantic raises TypeError at it instead of refusing it."""

from __future__ import annotations

from types import SimpleNamespace
from typing import TYPE_CHECKING, Any, Final

if TYPE_CHECKING:
    from collections.abc import Callable

_PYDANTICS_TEXT: Final = "'float' object cannot be interpreted as an integer"


def validated(validate: Callable[[Any], Any], row: Any) -> Any:
    """Validates a row, if need be with None in the place of each NaT."""
    try:
        return validate(row)
    except TypeError as e:
        if str(e) != _PYDANTICS_TEXT:
            raise
    return validate(_without_nat(row))


def _without_nat(value: Any) -> Any:
    if isinstance(value, dict):
        return {key: _without_nat(item) for key, item in value.items()}
    if type(value) in (list, tuple):
        return type(value)(map(_without_nat, value))
    if hasattr(type(value), "_asdict"):  # a row of itertuples
        return SimpleNamespace(**_without_nat(value._asdict()))
    return None if type(value).__name__ == "NaTType" else value
