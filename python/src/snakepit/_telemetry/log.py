"""Log lines as go-plugin hosts read them: one JSON object a line on standard error."""

from __future__ import annotations

import contextlib
import json
import logging
import os
import sys
from collections.abc import Callable, Mapping, MutableMapping
from datetime import UTC, datetime
from typing import Any, Final, Protocol, cast

from typing_extensions import override

from snakepit._telemetry import logextra
from snakepit._telemetry.loglevel import VARIABLE, HostLevel

# A host reads lines of up to 64 KiB.
_MAX_LINE: Final = 60_000
_MAX_MESSAGE: Final = 32_000

# Marks a record that a handler of the adapter has written to the console.
_WRITTEN: Final = "_snakepit_written"

_LEVELS: Final = (
    (logging.ERROR, "error"),
    (logging.WARNING, "warn"),
    (logging.INFO, "info"),
    (logging.DEBUG, "debug"),
)


class LineHandler(logging.Handler):
    """Writes records as lines of JSON in which every value is a string."""

    def __init__(self, fd: int = 2) -> None:
        """Writes to a descriptor.

        Args:
            fd: the descriptor; standard error by default.
        """
        super().__init__()
        self._fd = fd

    @override
    def emit(self, record: logging.LogRecord) -> None:
        if _is_written_elsewhere(record):
            return
        try:
            line = format_line(record)
        except Exception:  # noqa: BLE001  a bad record mustn't stop the tool
            self.handleError(record)
            return
        _write(self._fd, line)


def _write(fd: int, line: bytes) -> None:
    # The reader may be gone; the tool must go on.
    with contextlib.suppress(OSError):
        while line:
            line = line[os.write(fd, line) :]


def format_line(
    record: logging.LogRecord, message: str | None = None, *, with_extra: bool = True
) -> bytes:
    """Formats a record as a line.

    Args:
        record: the record.
        message: its text; None for its message and exception.
        with_extra: whether the fields of its ``extra=`` are added.
    """
    if message is None:
        message = record.getMessage()
        if record.exc_info:
            message += "\n" + logging.Formatter().formatException(record.exc_info)
    fields = {
        "@level": level_name(record.levelno),
        "@message": message[:_MAX_MESSAGE],
        "@module": record.name[:256],
        "@timestamp": datetime.fromtimestamp(record.created, UTC).isoformat(
            timespec="microseconds"
        ),
        **(logextra.fields_of(record) if with_extra else {}),
        **_call_fields(),
    }
    extra: object = getattr(record, "snakepit", None)
    if isinstance(extra, Mapping):
        for key, value in list(cast("Mapping[object, object]", extra).items())[:8]:
            fields[str(key)[:64]] = str(value)[:256]
    size = _MAX_MESSAGE
    line = json.dumps(fields)  # ASCII, up to 12 bytes a character
    while len(line) > _MAX_LINE:
        size //= 2
        fields["@message"] = message[:size]
        line = json.dumps(fields)
    return line.encode() + b"\n"


def report_failed_start(text: str) -> None:
    """Writes the error of a failed start for the worker's log.

    The host gets the error itself as well. By the logger's name it knows not to show it twice.
    """
    for line in text.splitlines():
        record = logging.LogRecord("snakepit.start", logging.DEBUG, "", 0, line, None, None)
        _write(2, format_line(record))


def report_dropped(text: str) -> None:
    """Tells the host of a field that was dropped. By the logger's name it logs each line once.

    Dropping is what a return hint is for, so the line is a warning, and goes to none of the
    adapter's handlers. Without a host it goes nowhere.
    """
    if _host_level is not None:
        record = logging.LogRecord("snakepit.dropped", logging.WARNING, "", 0, text, None, None)
        _write(2, format_line(record))


def level_name(level: int) -> str:
    """Gives hclog's name of a level."""
    for bound, name in _LEVELS:
        if level >= bound:
            return name
    return "trace"


class _CallLogger(logging.LoggerAdapter[logging.Logger]):
    """Adds the call to every record, and keeps the ``extra=`` that LoggerAdapter would drop."""

    @override
    def process(
        self, msg: Any, kwargs: MutableMapping[str, Any]
    ) -> tuple[Any, MutableMapping[str, Any]]:
        given, kwargs["extra"] = kwargs.get("extra"), dict(self.extra or {})
        if isinstance(given, Mapping):
            kwargs["extra"][logextra.OF_CALL_LOGGER] = logextra.as_fields(given)
        return msg, kwargs


class Listener(Protocol):
    """A caller that gets the log lines of its own call."""

    def takes(self, level: int) -> bool:
        """Reports whether it wants lines of a level."""
        ...

    def log(self, level: int, text: str) -> None:
        """Sends a line."""
        ...


class _ListenedLogger(_CallLogger):
    """Also sends each message to the caller, without a traceback."""

    listener: Listener

    @override
    def isEnabledFor(self, level: int) -> bool:
        return self.listener.takes(level) or super().isEnabledFor(level)

    @override
    def log(self, level: int, msg: object, *args: object, **kwargs: Any) -> None:
        kwargs["stacklevel"] = kwargs.get("stacklevel", 1) + 1
        super().log(level, msg, *args, **kwargs)
        if not self.listener.takes(level):
            return
        try:
            text = logging.LogRecord("", level, "", 0, msg, args, None).getMessage()
        except Exception:  # noqa: BLE001  a bad record mustn't stop the tool
            return
        self.listener.log(level, text)


def for_call(
    tool: str, call: str, session: str, listener: Listener | None = None, job: str = ""
) -> logging.LoggerAdapter[logging.Logger]:
    """Makes a logger for one call."""
    fields = {"tool": tool, "call": call, "session": session, "job": job}
    extra = {"snakepit": {k: v for k, v in fields.items() if v}}
    if listener is None:
        return _CallLogger(logging.getLogger("snakepit.tool"), extra)
    logger = _ListenedLogger(logging.getLogger("snakepit.tool"), extra)
    logger.listener = listener
    return logger


def install(package: str = "", call_fields: Callable[[], dict[str, str]] = dict) -> None:
    """Sends this process's log records to the host, as JSON lines on standard error.

    They do so until the adapter configures ``logging``. Its handlers for the console then write
    such lines through ``_process.patches.logs``.

    Args:
        package: the adapter's own package, if it's installed as one.
        call_fields: gives the fields that name the running call.
    """
    global _host_level, _call_fields  # noqa: PLW0603  the process has one root logger
    _call_fields = call_fields
    if _host_level is None:
        _host_level = HostLevel(package)
        handler = LineHandler()
        handler.addFilter(_host_level)
        logging.getLogger().addHandler(handler)
    _host_level.show(os.environ.get(VARIABLE, ""))


def uninstall() -> None:
    """Gives the root logger its own handlers and level back, in a forked process."""
    root = logging.getLogger()
    root.handlers = [handler for handler in root.handlers if not isinstance(handler, LineHandler)]
    root.setLevel(logging.WARNING)


def show(level: str) -> None:
    """Takes what the host's log shows from now on; does nothing before install."""
    if _host_level is not None:
        _host_level.show(level)


_host_level: HostLevel | None = None
_call_fields: Callable[[], dict[str, str]] = dict


def write_for(handler: logging.StreamHandler[Any], record: logging.LogRecord) -> bool:
    """Writes a record for a handler of the console, as a line with its level; False for another."""
    if _host_level is not None:  # dictConfig removes the handler that has it as a filter
        _host_level.notice_adapter()
    if not _writes_to_console(handler):
        return False
    record.__dict__[_WRITTEN] = True
    # A class of the adapter's own decides what is shown of the fields, and may mask them.
    is_plain = handler.formatter is None or type(handler.formatter) is logging.Formatter
    try:
        _write(2, format_line(record, handler.format(record), with_extra=is_plain))
    except Exception:  # noqa: BLE001  as logging's handlers do
        handler.handleError(record)
    return True


def _writes_to_console(handler: logging.Handler) -> bool:
    # Not sys.stderr and sys.stdout, which a tool may replace to catch what is printed.
    return isinstance(handler, logging.StreamHandler) and (
        handler.stream is sys.__stderr__ or handler.stream is sys.__stdout__
    )


def _is_written_elsewhere(record: logging.LogRecord) -> bool:
    """Tells whether a handler of the adapter writes the record to the console."""
    return _WRITTEN in record.__dict__ or any(
        record.levelno >= handler.level and _writes_to_console(handler)
        for handler in logging.getLogger().handlers
    )
