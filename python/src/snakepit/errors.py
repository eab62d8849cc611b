"""The errors of a call: one class for each way in which a caller may react.

::

    Error                        all errors below
    ├── InvalidError             the call or what it carries is wrong; sending it again won't help
    │   ├── InvalidArgumentsError    the arguments don't fit the tool; ``faults`` lists why
    │   ├── InvalidResultError       the result can't travel
    │   ├── InvalidToolNameError
    │   └── PayloadTooLargeError
    ├── NotFoundError            no such item, tool, session, pool or worker
    │   └── ToolNotFoundError
    ├── ExistsError              the name is taken
    ├── ConflictError            the state isn't what the call expected
    ├── FencedError              a newer owner has taken over
    ├── ExhaustedError           a queue or a quota is full; later it may work
    ├── UnavailableError         the worker or host isn't available; later it may work
    │   └── StartFailedError         the adapter couldn't be set up
    ├── NotLeaderError           another node decides this
    ├── DeniedError              not allowed
    ├── ToolFailedError          the tool raised; ``exception`` says what
    ├── UnimplementedError
    ├── DeadlineError            the time was up
    ├── CallCancelledError       the caller gave up, or the host is gone
    └── InternalError            a host tool failed, or Snakepit itself; the host's log says why

    BaseException
    └── Cancelled                raised inside a tool that is being stopped

The error of a host tool whose text is hidden is both an InternalError and a ToolFailedError.

Choose the reaction by the class; ``reason`` tells more exactly what happened. A reason that this
version doesn't know has the class that the sender has stated.

``for_status`` makes the error for any HTTP status.
"""

from __future__ import annotations

from dataclasses import dataclass, field
from typing import TYPE_CHECKING, Any, ClassVar, Final

from typing_extensions import override

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence

    _Response = tuple[int, Mapping[str, str] | None, Any]

__all__ = [
    "CallCancelledError",
    "Cancelled",
    "ConflictError",
    "DeadlineError",
    "DeniedError",
    "Error",
    "ExhaustedError",
    "ExistsError",
    "Exit",
    "Fault",
    "FencedError",
    "InternalError",
    "InvalidArgumentsError",
    "InvalidError",
    "InvalidResultError",
    "InvalidToolNameError",
    "NotFoundError",
    "NotLeaderError",
    "PayloadTooLargeError",
    "RemoteException",
    "StartFailedError",
    "ToolFailedError",
    "ToolNotFoundError",
    "UnavailableError",
    "UnimplementedError",
    "Where",
]


class Cancelled(BaseException):
    """Raised inside a tool to stop it: its caller gave up, or its deadline has passed.

    It derives from BaseException, so ``except Exception`` in a loop doesn't swallow it. Clean up in
    ``finally``, or catch it and raise it again.
    """

    def __init__(self, reason: str = "cancelled") -> None:
        super().__init__(reason)
        self.reason = reason
        """``cancelled``, ``deadline``, or another reason of the caller's."""


@dataclass(frozen=True, slots=True)
class Where:
    """The part of the system that an error is about. Unknown fields are empty."""

    node: str = ""
    pool: str = ""
    worker: str = ""
    session: str = ""
    tool: str = ""
    call: str = ""


@dataclass(frozen=True, slots=True)
class RemoteException:
    """A Python exception that was raised in another process."""

    type: str
    """The class, with its module where that isn't builtins: ``torch.OutOfMemoryError``."""
    bases: tuple[str, ...] = ()
    """The classes that it derives from, nearest first, without object."""
    message: str = ""
    """``str()`` of the exception."""
    traceback: str = ""
    """The formatted traceback, causes included."""
    notes: tuple[str, ...] = ()
    """The notes that ``add_note`` has attached."""
    details: dict[str, str] = field(default_factory=dict[str, str], hash=False)
    """What its message says: ``kind``, and ``shapes``, ``devices`` or ``bytes``.

    ``kind`` is ``shape``, ``device``, ``out_of_memory`` or ``broken_device``. ``shapes`` is JSON
    such as ``[[2, 3], [4, 5]]``, ``devices`` is text such as ``cuda:0,cpu``, and ``bytes`` is the
    size that couldn't be allocated. Any key can be missing.
    """
    causes: tuple[RemoteException, ...] = ()
    """What it was raised from or during, nearest first: at most 8, without tracebacks."""
    members: tuple[RemoteException, ...] = ()
    """The exceptions in a group: at most 8, without tracebacks."""


@dataclass(frozen=True, slots=True)
class Exit:
    """How a process ended."""

    code: int = 0
    """The exit code; -1 when a signal ended it."""
    signal: str = ""
    """The signal's name, like SIGSEGV."""
    stderr: tuple[str, ...] = ()
    """The last lines of its standard error."""


@dataclass(frozen=True, slots=True)
class Fault:
    """One argument, or one part of an argument, that doesn't fit."""

    path: str
    """The value, like ``$.pixels[3]``."""
    detail: str
    """What is wrong with it."""


class Error(Exception):
    """The base class of all errors of a call.

    A tool may raise these itself: they reach the caller with their reason, path and hint.
    """

    class_name: ClassVar[str] = "internal"
    """The class's name on the wire."""
    reason: str = "internal"
    """What happened, as a reason of proto/errdefs."""
    ran: bool = False
    """The tool has run, and this error is its outcome."""
    faults: tuple[Fault, ...] = ()
    """What is wrong with the arguments: at most 50 faults."""
    more_faults: bool = False
    """The arguments may have further faults."""
    http_status: int = 0
    """The status that the tool has chosen, or 0."""
    http_headers: Mapping[str, str] | None = None
    """The headers that the tool has chosen, such as Retry-After."""
    http_detail: Any = None
    """The ``detail`` of the HTTPException that the tool has raised."""
    _snakepit_given: _Response = (0, None, None)
    """What the constructor or the SDK has put into these three."""

    def __init__(
        self,
        message: str = "",
        *,
        reason: str | None = None,
        path: str = "",
        hint: str = "",
        may_have_run: bool = False,
        where: Where | None = None,
        exception: RemoteException | None = None,
        exit: Exit | None = None,  # noqa: A002  the wire's word
        retry_after: float = 0.0,
        faults: Sequence[Fault] = (),
        http_status: int | None = None,
        http_headers: Mapping[str, str] | None = None,
    ) -> None:
        """Makes an error.

        Args:
            message: what happened, for people.
            reason: another reason of this class than its default.
            path: the wrong field, like ``$.pixels[3]``.
            hint: what to do about it.
            may_have_run: the call may have run, wholly or partly.
            where: the part of the system that it's about.
            exception: the Python exception behind it.
            exit: how the process behind it ended.
            retry_after: how many seconds to wait before trying again; 0 when that isn't known.
            faults: what is wrong with the arguments.
            http_status: the status for HTTP callers, from 400 to 599, in place of the class's.
            http_headers: headers for HTTP callers. The manual lists those that a tool may set.
        """
        super().__init__(message)
        if reason is not None:
            self.reason = reason
        self.message = message
        self.path = path
        self.hint = hint
        self.may_have_run = may_have_run
        self.where = where if where is not None else Where()
        self.exception = exception
        self.exit = exit
        self.retry_after = retry_after
        if faults:
            self.faults = tuple(faults)
        if http_headers is not None:
            self.http_headers = http_headers
        if http_status is not None:
            if http_status not in range(400, 600):
                msg = f"the status of an error is from 400 to 599, not {http_status!r}"
                raise ValueError(msg)
            self.http_status = http_status
        if http_status or http_headers:
            self._snakepit_given = http_status or 0, http_headers, None

    @override
    def __str__(self) -> str:
        text = f"{self.reason}: {self.message}" if self.message else self.reason
        for i, fault in enumerate(faults_of(self)):
            if i > 0 or fault.detail not in text:
                text += f"; {fault.path}: {fault.detail}"
        if self.more_faults:
            text += "; there may be more faults"
        if self.may_have_run and not self.ran:
            text += "; it may have run"
        return f"{text}; {self.hint}" if self.hint else text


class InvalidError(Error):
    """The call or what it carries is wrong; sending it again won't help."""

    class_name = "invalid"
    reason = "invalid_arguments"


class InvalidArgumentsError(InvalidError):
    """The arguments don't fit the tool; ``faults`` lists why, and ``path`` names the first."""


class InvalidResultError(InvalidError):
    """The result can't travel; ``path`` names the field."""

    reason = "invalid_result"


class InvalidToolNameError(InvalidError):
    """The name isn't 1 to 64 bytes of ``[A-Za-z0-9][A-Za-z0-9_.-]*``."""

    reason = "invalid_tool_name"


class PayloadTooLargeError(InvalidError):
    """A message is larger than its receiver takes."""

    reason = "payload_too_large"


class NotFoundError(Error):
    """No such item, tool, session, pool or worker."""

    class_name = "not_found"
    reason = "not_found"


class ToolNotFoundError(NotFoundError):
    """No tool has this name."""

    reason = "tool_not_found"


class ExistsError(Error):
    """The name is taken."""

    class_name = "exists"
    reason = "exists"


class ConflictError(Error):
    """The state isn't what the call expected."""

    class_name = "conflict"
    reason = "conflict"
    key: str = ""
    """The key of the session's state that has another version; may be empty."""
    version: int = 0
    """The key's current version; 0 when it doesn't exist."""


class FencedError(Error):
    """A newer owner has taken over."""

    class_name = "fenced"
    reason = "fenced"


class ExhaustedError(Error):
    """A queue or a quota is full; later it may work."""

    class_name = "exhausted"
    reason = "queue_full"


class UnavailableError(Error):
    """The worker or host isn't available; later it may work."""

    class_name = "unavailable"
    reason = "host_unreachable"


class StartFailedError(UnavailableError):
    """The adapter couldn't be set up."""

    reason = "start_failed"


class NotLeaderError(Error):
    """Another node decides this."""

    class_name = "not_leader"
    reason = "not_leader"


class DeniedError(Error):
    """Not allowed."""

    class_name = "denied"
    reason = "permission_denied"


class ToolFailedError(Error):
    """The tool raised; ``exception`` says what, and ``raised`` tests its class."""

    class_name = "tool_failed"
    reason = "python_exception"

    def raised(self, kind: type[BaseException] | str) -> bool:
        """Tells whether the tool raised an exception of a class, or of one derived from it.

        Args:
            kind: the class, or its name with its module: ``"torch.OutOfMemoryError"``.
        """
        name = kind if isinstance(kind, str) else qualified_name(kind)
        e = self.exception
        return e is not None and (name == e.type or name in e.bases)


class UnimplementedError(Error):
    """The other side can't do this."""

    class_name = "unimplemented"
    reason = "unimplemented"


class DeadlineError(Error):
    """The time was up."""

    class_name = "deadline"
    reason = "deadline"


class CallCancelledError(Error):
    """The caller gave up, or the host is gone."""

    class_name = "cancelled"
    reason = "cancelled"


class InternalError(Error):
    """A host tool failed by an error that isn't public, or there's a mistake in Snakepit."""

    class_name = "internal"
    reason = "internal"


CLASSES: Final[dict[str, type[Error]]] = {
    kind.class_name: kind
    for kind in (
        FencedError,
        NotLeaderError,
        ToolFailedError,
        InvalidError,
        NotFoundError,
        ExistsError,
        ConflictError,
        ExhaustedError,
        UnavailableError,
        DeniedError,
        UnimplementedError,
        DeadlineError,
        CallCancelledError,
        InternalError,
    )
}
"""The error classes by their names on the wire."""

REASONS: Final[dict[str, tuple[type[Error], str]]] = {
    "queue_timeout": (ExhaustedError, "RESOURCE_EXHAUSTED"),
    "queue_full": (ExhaustedError, "RESOURCE_EXHAUSTED"),
    "worker_busy": (ExhaustedError, "RESOURCE_EXHAUSTED"),
    "session_quota": (ExhaustedError, "RESOURCE_EXHAUSTED"),
    "rate_limited": (ExhaustedError, "RESOURCE_EXHAUSTED"),
    "disk_full": (ExhaustedError, "RESOURCE_EXHAUSTED"),
    "pool_not_found": (NotFoundError, "NOT_FOUND"),
    "tool_not_found": (ToolNotFoundError, "NOT_FOUND"),
    "session_not_found": (NotFoundError, "NOT_FOUND"),
    "session_expired": (NotFoundError, "NOT_FOUND"),
    "session_lost": (NotFoundError, "NOT_FOUND"),
    "worker_not_found": (NotFoundError, "NOT_FOUND"),
    "call_not_found": (NotFoundError, "NOT_FOUND"),
    "not_found": (NotFoundError, "NOT_FOUND"),
    "exists": (ExistsError, "ALREADY_EXISTS"),
    "conflict": (ConflictError, "FAILED_PRECONDITION"),
    "call_cycle": (ConflictError, "FAILED_PRECONDITION"),
    "session_worker_unavailable": (UnavailableError, "UNAVAILABLE"),
    "session_moved": (UnavailableError, "UNAVAILABLE"),
    "no_workers": (UnavailableError, "UNAVAILABLE"),
    "pool_starting": (UnavailableError, "UNAVAILABLE"),
    "draining": (UnavailableError, "UNAVAILABLE"),
    "start_failed": (StartFailedError, "UNAVAILABLE"),
    "worker_crashed": (UnavailableError, "UNAVAILABLE"),
    "worker_hung": (UnavailableError, "UNAVAILABLE"),
    "circuit_open": (UnavailableError, "UNAVAILABLE"),
    "no_quorum": (UnavailableError, "UNAVAILABLE"),
    "outcome_unknown": (UnavailableError, "UNAVAILABLE"),
    "host_unreachable": (UnavailableError, "UNAVAILABLE"),
    "invalid_arguments": (InvalidArgumentsError, "INVALID_ARGUMENT"),
    "invalid_tool_name": (InvalidToolNameError, "INVALID_ARGUMENT"),
    "invalid_config": (InvalidError, "INVALID_ARGUMENT"),
    "invalid_result": (InvalidResultError, "INVALID_ARGUMENT"),
    "payload_too_large": (PayloadTooLargeError, "INVALID_ARGUMENT"),
    "version_mismatch": (InvalidError, "INVALID_ARGUMENT"),
    "wrong_cluster": (InvalidError, "INVALID_ARGUMENT"),
    "protocol": (InvalidError, "INVALID_ARGUMENT"),
    "python_exception": (ToolFailedError, "UNKNOWN"),
    "tool_error": (ToolFailedError, "UNKNOWN"),
    "not_leader": (NotLeaderError, "UNAVAILABLE"),
    "fenced": (FencedError, "FAILED_PRECONDITION"),
    "node_removed": (FencedError, "FAILED_PRECONDITION"),
    "unauthenticated": (DeniedError, "UNAUTHENTICATED"),
    "permission_denied": (DeniedError, "PERMISSION_DENIED"),
    "unimplemented": (UnimplementedError, "UNIMPLEMENTED"),
    "deadline": (DeadlineError, "DEADLINE_EXCEEDED"),
    "cancelled": (CallCancelledError, "CANCELLED"),
    "internal": (InternalError, "INTERNAL"),
}
"""For each reason its class and the name of its gRPC code; proto/errdefs has the same table."""


def qualified_name(kind: type) -> str:
    """Names a class, with its module where that isn't builtins."""
    module: str = kind.__module__
    return kind.__qualname__ if module == "builtins" else f"{module}.{kind.__qualname__}"


def make(reason: str, message: str = "", *, path: str = "", hint: str = "") -> Error:
    """Makes an error of the class that a reason belongs to."""
    kind = REASONS[reason][0]
    return kind(message, reason=reason, path=path, hint=hint)


def faults_of(error: Error) -> list[Fault]:
    """Gives an error's faults. A tool's own subclass may use the attribute for something else."""
    given: object = error.faults
    return [f for f in given if isinstance(f, Fault)] if isinstance(given, tuple | list) else []


_REASON_OF_STATUS: Final = {
    400: "invalid_arguments",
    401: "unauthenticated",
    403: "permission_denied",
    404: "not_found",
    409: "conflict",
    410: "not_found",
    412: "conflict",
    413: "payload_too_large",
    422: "invalid_arguments",
    429: "rate_limited",
    501: "unimplemented",
}


def for_status(
    status: int,
    message: str = "",
    *,
    headers: Mapping[str, str] | None = None,
    retry_after: float = 0.0,
) -> Error:
    """Makes an error that HTTP callers get with a status from 400 to 599.

    Its class is the one that fits the status, such as NotFoundError for 410, or ToolFailedError.
    """
    reason = _REASON_OF_STATUS.get(status, "tool_error")
    kind = REASONS[reason][0]
    return kind(
        message, reason=reason, http_status=status, http_headers=headers, retry_after=retry_after
    )
