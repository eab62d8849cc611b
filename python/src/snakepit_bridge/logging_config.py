"""Loggers whose records go to the host's log, at the level of its knob log_level."""

import logging
import os
from typing import Final

from snakepit_bridge.otel_tracing import correlation_filter

_LEVELS: Final = {
    "trace": logging.DEBUG,
    "debug": logging.DEBUG,
    "info": logging.INFO,
    "warn": logging.WARNING,
    "warning": logging.WARNING,
    "error": logging.ERROR,
    "none": logging.CRITICAL + 1,
    "off": logging.CRITICAL + 1,
}


def configure_logging(force: bool = False) -> None:  # noqa: ARG001  a worker's handler must stay
    """Has records printed outside of a worker, and takes their level from SNAKEPIT_LOG_LEVEL.

    A worker has that variable only from its pool's knob env. Without it the level stays as it is.
    """
    logging.basicConfig()
    for handler in logging.getLogger().handlers:
        handler.addFilter(correlation_filter())
    name = os.environ.get("SNAKEPIT_LOG_LEVEL", "").strip().lower()
    if name in _LEVELS:
        logging.getLogger().setLevel(_LEVELS[name])
        logging.getLogger("snakepit").setLevel(_LEVELS[name])
    elif name:
        known = ", ".join(_LEVELS)
        get_logger("bridge").warning("SNAKEPIT_LOG_LEVEL=%s is ignored: use one of %s", name, known)


def get_logger(name: str) -> logging.Logger:
    """Gives a logger below ``snakepit``. Its records have the attribute correlation_id."""
    if name.startswith("snakepit_bridge."):
        name = name.removeprefix("snakepit_")
    logger = logging.getLogger("snakepit").getChild(name.removeprefix("snakepit."))
    logger.addFilter(correlation_filter())
    return logger
