"""Says that a dict in a model's place may be sent otherwise than its author means."""

from __future__ import annotations

import functools
import logging
from typing import Any, Final

from snakepit._tools.hints import Misfit
from snakepit._tools.results.traits import MAX_CLASSES
from snakepit._tools.results.way import refuses_doubt

_logger: Final = logging.getLogger("snakepit")


def report(kind: Any, name: str) -> None:
    """Logs that a field is sent as it is.

    Raises:
        Misfit: check_results is on.
    """
    if refuses_doubt.get():
        msg = (
            f"a dict stands for {kind.__name__}, and nothing shows whether the validator or "
            f"serializer of `{name}` has run on it; return an instance"
        )
        raise Misfit(msg)
    _log_doubt(kind, name)


@functools.lru_cache(maxsize=MAX_CLASSES)
def _log_doubt(kind: Any, name: str) -> None:
    _logger.error(
        "a result has a dict in the place of %s, and its field %r is sent as it is: the dict may "
        "come from model_dump, and the class's own code would change it again, or "
        "raises for it; return an instance of %s",
        kind.__name__,
        name,
        kind.__name__,
    )


@functools.lru_cache(maxsize=MAX_CLASSES)
def log_repeated(kind: Any, name: str, sign: str) -> None:
    """Logs that code has run on a value that may be its own output."""
    _logger.error(
        "a result has a dict in the place of %s, and its %r %s; the class's "
        "code has changed it, perhaps for the second time; return an instance",
        kind.__name__,
        name,
        sign,
    )


@functools.lru_cache(maxsize=MAX_CLASSES)
def log_stale(kind: Any, name: str) -> None:
    """Logs a computed field that doesn't follow from the other keys."""
    _logger.error(
        "a result has a dict in the place of %s, and its %r is sent although the class computes "
        "another value from the other keys; return an instance",
        kind.__name__,
        name,
    )


@functools.lru_cache(maxsize=MAX_CLASSES)
def log_aliases(kind: Any) -> None:
    """Logs that a dump has aliases, and the schema names."""
    _logger.error(
        "a result has a dict with the aliases of %s, and is sent so, while the tool's schema has "
        "the fields' names; set the knob result_aliases",
        kind.__name__,
    )


@functools.lru_cache(maxsize=MAX_CLASSES)
def log_without_override(kind: Any) -> None:
    """Logs that an overridden model_dump can't run on a dump."""
    _logger.error(
        "a result has a dict in the place of %s that seems to be its dump, and is sent without "
        "another run of the class's own model_dump; return an instance",
        kind.__name__,
    )
