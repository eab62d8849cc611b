"""The HTTP status and headers that a tool chooses by its error."""

from __future__ import annotations

import contextlib
import functools
import json
import logging
import re
import sys
from collections.abc import Mapping
from typing import Any, Final

from snakepit import errors
from snakepit._values.codec import JSON
from snakepit.v1 import error_pb2

_STATUSES: Final = range(400, 600)
_MAX_HEADERS: Final = 16
_MAX_DETAIL: Final = 16 * 1024
# The host enforces the same patterns, in proto/errdefs.
_SAFE_NAME: Final = (
    r"(?ai)retry-after|www-authenticate|allow|(ratelimit|x-ratelimit|x-error)(-[a-z0-9-]{1,40})?"
)
_SAFE_VALUE: Final = r"[ -~]{1,512}"


def adopt_http_exception(error: errors.Error, raised: Any) -> None:
    """Gives an error the status, headers and detail of Starlette's or FastAPI's HTTPException."""
    kind = getattr(sys.modules.get("starlette.exceptions"), "HTTPException", ())
    if not isinstance(raised, kind):
        return
    status = getattr(raised, "status_code", 0)
    if status not in _STATUSES:
        error.hint = "a tool's error can have a status from 400 to 599 only"
        return
    headers = _safe_headers(getattr(raised, "headers", None))
    _choose(error, int(status), headers, getattr(raised, "detail", None))
    for name, value in headers.items():
        if name.lower() == "retry-after" and value.isdigit():
            error.retry_after = float(value)


def _choose(
    error: errors.Error, status: int, headers: Mapping[str, str] | None, detail: Any
) -> None:
    error.http_status, error.http_headers, error.http_detail = status, headers, detail
    error._snakepit_given = status, headers, detail  # noqa: SLF001  the SDK's own


def _chosen(error: errors.Error) -> tuple[int, Mapping[str, str] | None, Any]:
    """Gives what is sent of http_status, http_headers and http_detail."""
    status, headers, detail = error._snakepit_given  # noqa: SLF001  the SDK's own
    assigned = vars(error)
    status = assigned.get("http_status", status)
    if status and status not in _STATUSES:
        _report_unsent(type(error).__name__, "http_status", "it isn't from 400 to 599")
        status = 0
    return status, assigned.get("http_headers", headers), assigned.get("http_detail", detail)


@functools.lru_cache(maxsize=64)
def _report_unsent(kind: str, name: str, why: str) -> None:
    logging.getLogger("snakepit").warning(
        "%s of the error %s isn't sent, because %s; the keywords http_status and http_headers "
        "of snakepit.errors.Error choose the response",
        name,
        kind,
        why,
    )


def choose_by_class(error: errors.Error) -> None:
    """Gives a tool's error the status of its class, unless the tool has chosen one."""
    status, headers, detail = _chosen(error)
    if not status and _status_by_class(error):
        _choose(error, _status_by_class(error), headers, detail)


def _status_by_class(error: errors.Error) -> int:
    """Gives the status of an error by which a tool asks its caller to come back; 0 for others.

    Proxies repeat a request after 503, so a tool gets that status only if it names a time.
    """
    if error.may_have_run:
        return 0
    if isinstance(error, errors.ExhaustedError):
        return 429
    return 503 if isinstance(error, errors.UnavailableError) and error.retry_after > 0 else 0


def to_proto(error: errors.Error) -> error_pb2.ErrorResponse | None:
    """Converts what the tool has chosen; None if it has chosen nothing."""
    chosen, given, detail = _chosen(error)
    status, headers = int(chosen) if chosen in _STATUSES else 0, _safe_headers(given)
    if not status and not headers and detail is None:
        return None
    out = error_pb2.ErrorResponse(status=status, headers=headers)
    if isinstance(detail, str):
        out.detail = _cut(detail.encode("utf-8", "backslashreplace"))
    elif detail is not None:
        with contextlib.suppress(Exception):  # the error's message stands for such a detail
            text = JSON.encode(detail, strict=False)
            out.detail = _cut(text)
            out.data = out.detail if len(text) <= _MAX_DETAIL else ""
    return out


def read_into(error: errors.Error, response: error_pb2.ErrorResponse) -> None:
    """Is the inverse of to_proto."""
    try:
        detail = json.loads(response.data)
    except (ValueError, RecursionError):
        detail = response.detail or None
    _choose(error, response.status, dict(response.headers), detail)


def _cut(text: bytes) -> str:
    return text[:_MAX_DETAIL].decode("utf-8", "ignore")


def _safe_headers(headers: object) -> dict[str, str]:
    safe: dict[str, str] = {}
    for key, given in headers.items() if isinstance(headers, Mapping) else ():
        name, value = str(key), str(given)
        is_safe = re.fullmatch(_SAFE_NAME, name) and re.fullmatch(_SAFE_VALUE, value)
        if is_safe and len(safe) < _MAX_HEADERS:
            safe[name] = value
        else:
            _report_dropped(name[:64])
    return safe


@functools.lru_cache(maxsize=64)
def _report_dropped(name: str) -> None:
    logging.getLogger("snakepit").error(
        "the header %r of a tool's error isn't sent; a tool may set Retry-After, WWW-Authenticate, "
        "Allow, RateLimit-*, X-RateLimit-* and X-Error-*, to at most 512 characters of ASCII",
        name,
    )
