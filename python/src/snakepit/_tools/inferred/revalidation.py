"""Models with revalidate_instances. A result isn't validated again, so a difference is logged."""

from __future__ import annotations

import contextlib
import copy
import logging
import weakref
from typing import Any, Final

from snakepit._tools.results.traits import fields_of
from snakepit._tools.results.way import differ

_reported: Final = weakref.WeakSet[type]()


def checked(value: Any, kinds: list[Any]) -> Any:
    """Gives the value. It logs once for each class whose validation would change or refuse it."""
    for kind in kinds:
        if isinstance(value, kind) and kind not in _reported and not _stays(value, kind):
            _reported.add(kind)
            logging.getLogger("snakepit").error(
                "a result is sent as it is, although the revalidate_instances of %s would change "
                "or refuse it; return %s.model_validate(value)",
                kind.__name__,
                kind.__name__,
            )
    return value


def _stays(value: Any, kind: Any) -> bool:
    with contextlib.suppress(Exception):  # the author's validators raise anything
        again = kind.__pydantic_validator__.validate_python(copy.deepcopy(value))
        return not any(differ(getattr(again, n), getattr(value, n)) for n in fields_of(kind))
    return False
