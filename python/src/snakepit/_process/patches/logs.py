"""Makes the console handlers of an adapter that configures ``logging`` write the host's lines.

Each line has the handler's own format, and the host still knows the record's level.
"""

from __future__ import annotations

import logging
from typing import Any, Final

from snakepit._telemetry import log
from snakepit.plugin import _stdout

_plain_emit: Final = logging.StreamHandler.emit
_plain_configure: Final = logging.basicConfig
_is_installed = False


def install() -> None:
    """Does so once: a forked worker keeps the patches that the adapter's import has put on top."""
    global _is_installed  # noqa: PLW0603  the process has one module logging
    if not _is_installed:
        _is_installed = True
        logging.StreamHandler.emit = _emit  # type: ignore[method-assign, assignment]
        logging.basicConfig = _configure


def uninstall() -> None:
    """Gives logging its own behaviour back, in a forked process whose output isn't the log."""
    log.uninstall()
    _stdout.rewrite_with(None)
    logging.StreamHandler.emit = _plain_emit  # type: ignore[method-assign]
    logging.basicConfig = _plain_configure


def _emit(handler: logging.StreamHandler[Any], record: logging.LogRecord) -> None:
    if not log.write_for(handler, record):
        _plain_emit(handler, record)


def _configure(**options: Any) -> None:
    """Runs logging.basicConfig without the LineHandler, since it does nothing beside a handler."""
    root = logging.getLogger()
    ours = [handler for handler in root.handlers if isinstance(handler, log.LineHandler)]
    for handler in ours:
        root.removeHandler(handler)
    try:
        _plain_configure(**options)
    finally:
        for handler in ours:
            root.addHandler(handler)
