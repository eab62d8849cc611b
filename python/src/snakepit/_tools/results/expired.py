"""Instances of SQLModel's tables, whose fields SQLAlchemy drops at a commit or a flush.

pydantic reads an instance's __dict__, so it would send ``{}``.
"""

from __future__ import annotations

import functools
import logging
from typing import Any, Final

from snakepit._tools.hints import Misfit
from snakepit._tools.results.traits import MAX_CLASSES, fields_of
from snakepit._tools.results.way import refuses_doubt

_logger: Final = logging.getLogger("snakepit")
_ADVICE: Final = "call the database session's refresh before the tool returns it"


def may_expire(kind: Any) -> bool:
    """Reports whether a class is one of SQLModel: a table, or what a table may derive from."""
    return hasattr(kind, "__sqlmodel_relationships__")


def reloaded(value: Any) -> Any:
    """Has SQLAlchemy load the expired fields of a value, as the first read of one does.

    Raises:
        Misfit: its database session is closed, and check_results is on.
    """
    state = getattr(value, "_sa_instance_state", None) if may_expire(type(value)) else None
    if state is None:
        return value
    try:
        for name in fields_of(type(value)).keys() & state.expired_attributes:
            getattr(value, name)
    except Exception as e:
        if refuses_doubt.get():
            msg = f"a commit has emptied the {type(value).__name__}: {_ADVICE}"
            raise Misfit(msg) from e
        _report(type(value).__name__)
    return value


@functools.lru_cache(maxsize=MAX_CLASSES)
def _report(name: str) -> None:
    _logger.error("a result has a %s whose fields a commit has emptied: %s", name, _ADVICE)
