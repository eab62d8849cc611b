"""Loggers whose records go to the host's log, at the level of its knob log_level."""

import logging


def configure_logging(force: bool = False) -> None:  # noqa: ARG001  a worker's handler must stay
    """Has records printed outside of a worker. A worker has its handler already."""
    logging.basicConfig()


def get_logger(name: str) -> logging.Logger:
    """Gives a logger below ``snakepit``."""
    return logging.getLogger("snakepit").getChild(name.removeprefix("snakepit."))
