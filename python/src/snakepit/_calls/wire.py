"""Conversion of errors and exceptions for a lane and, as a status detail, for gRPC."""

from __future__ import annotations

import contextlib
import copy
import dataclasses
import itertools
import os
import traceback
from importlib import import_module
from typing import TYPE_CHECKING, Any, Final, TypeVar

from google.protobuf import any_pb2, empty_pb2

from snakepit import errors
from snakepit._calls import breakpointhint, origins, pathhint, response, threadlimit
from snakepit._calls.errordetails import details_of
from snakepit._calls.hiddenerror import HiddenError, hidden, is_hidden
from snakepit._sessions import restored
from snakepit._tools.faults import MAX_FAULTS
from snakepit._values import devices
from snakepit.v1 import error_pb2

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator
    from types import FrameType, TracebackType

T = TypeVar("T")

MAX_TEXT: Final = 16 * 1024
MAX_LIST: Final = 32
_MAX_RELATED: Final = 8
_MAX_BRIEF: Final = 256
_MAX_FAULT_TEXT: Final = 1024
_TRACEBACK: Final = vars(BaseException)["__traceback__"]

# The most bytes of an error's gRPC trailers, with the text percent-encoded and the details in
# base64. Many clients refuse more than 8 KiB, and then have no error at all. On a lane errors have
# the bounds of error.proto.
_MAX_TRAILER: Final = 7 * 1024
# The same for clients that ask for whole errors: above all that an error can have.
_MAX_WHOLE_TRAILER: Final = 2 * 1024 * 1024

# The folder of the package snakepit, two levels above this file.
_SDK: Final = os.path.dirname(os.path.dirname(os.path.abspath(__file__))) + os.sep  # noqa: PTH100,PTH120  as in code objects
_SDK_FRAMES: Final = (_SDK, "<frozen importlib", "<frozen runpy")

# Classes that a host retries unless may_have_run is set.
_RETRIED_CLASSES: Final = frozenset({"exhausted", "unavailable", "not_leader", "fenced"})
# The attribute of an error with which a call was refused or stopped before the tool began.
NOT_BEGUN: Final = "_not_begun"
# The attribute of call_not_found: a call that was sent within so many seconds has never run.
HORIZON: Final = "_horizon"
# The attribute with what every caller may read of a host's error, for a tool that passes it on.
_PUBLIC: Final = "_public"
# The details of an exception for which the host replaces the worker (pool/barrier.go).
_BROKEN_DEVICE: Final = {"kind": "broken_device"}


def cut(text: str, size: int = MAX_TEXT) -> str:
    """Cuts a text to this many bytes of UTF-8, and escapes what UTF-8 can't hold."""
    data = text.encode("utf-8", "backslashreplace")
    return data[:size].decode("utf-8", "ignore")


def _cut_front(text: str, size: int) -> str:
    data = text.encode("utf-8", "backslashreplace")
    if len(data) <= size:
        return data.decode()
    return "…\n" + data[len(data) - size + 4 :].decode("utf-8", "ignore")


def _cut_traceback(text: str, message: str, size: int) -> str:
    """Keeps the end of a traceback.

    The exception's message stands there too, and is cut so that the last frames are kept.
    """
    if len(text.encode("utf-8", "backslashreplace")) > size:
        at = text.rfind(f": {message[:20]}")  # the message may have been cut already
        if at >= 0:
            text = text[:at] + _cut_end(text[at:], size // 8)
    return _cut_front(text, size)


def describe(raised: BaseException) -> errors.RemoteException:
    """Describes an exception for another process, without the SDK's frames."""
    try:
        return _describe_fully(raised)
    except BaseException:  # noqa: BLE001  the exception's own code may raise anything
        return _outline(raised)


def _describe_fully(raised: BaseException) -> errors.RemoteException:
    kind = type(raised)
    return errors.RemoteException(
        type=errors.qualified_name(kind),
        bases=_bases(kind),
        message=_message(raised),
        traceback=_traceback(raised),
        notes=tuple(str(n) for n in getattr(raised, "__notes__", ())),
        details=_details(raised),
        causes=_briefly(_causes(raised)),
        members=_briefly(_members(raised)),
    )


def _details(raised: BaseException) -> dict[str, str]:
    if _breaking_cause(raised) is not None:
        return dict(_BROKEN_DEVICE)
    return details_of(raised, _message(raised))


def _breaking_cause(raised: BaseException) -> BaseException | None:
    return next(filter(devices.is_broken_device, _related(raised)), None)


def _related(raised: BaseException) -> Iterator[BaseException]:
    """Gives an exception, the first members of a group, and what each of them was raised during.

    That includes what ``from None`` hides: the device is broken all the same.
    """
    for first in (raised, *itertools.islice(_members(raised), _MAX_RELATED)):
        found: BaseException | None = first
        for _ in range(_MAX_RELATED):
            if found is None:
                break
            yield found
            found = found.__context__ if found.__cause__ is None else found.__cause__


def _bases(kind: type[BaseException]) -> tuple[str, ...]:
    return tuple(errors.qualified_name(base) for base in kind.__mro__[1:-1])


def _causes(raised: BaseException) -> Iterator[BaseException]:
    while True:
        cause = raised.__cause__ if raised.__suppress_context__ else raised.__context__
        if cause is None:
            return
        yield cause
        raised = cause


def _members(raised: BaseException) -> Iterator[BaseException]:
    left = [raised]
    while left:
        member = left.pop()
        if isinstance(member, BaseExceptionGroup):
            left += reversed(member.exceptions)
        elif member is not raised:
            yield member


def _briefly(related: Iterator[BaseException]) -> tuple[errors.RemoteException, ...]:
    texts = [(e, cut(_message(e), _MAX_BRIEF)) for e in itertools.islice(related, _MAX_RELATED)]
    return tuple(
        errors.RemoteException(errors.qualified_name(type(e)), (), t, details=details_of(e, t))
        for e, t in texts
    )


def _message(raised: BaseException) -> str:
    try:
        return str.__str__(str(raised))  # no subclass
    except BaseException:  # noqa: BLE001  the user's own __str__
        return "<str() failed>"


def _traceback(raised: BaseException) -> str:
    try:
        users = _user_frames(raised.__traceback__)
        if users is None and not isinstance(raised, SyntaxError | TypeError | errors.Error):
            users = raised.__traceback__  # it may be the SDK's mistake, so keep its frames
        formatted = traceback.TracebackException(type(raised), raised, users, compact=True)
        return "".join(formatted.format())
    except Exception as e:  # noqa: BLE001  the user's own __str__ or __repr__
        return f"{errors.qualified_name(type(raised))}: <no traceback: {type(e).__name__}>\n"


def _user_frames(tb: TracebackType | None) -> TracebackType | None:
    """Skips the frames of the SDK that lead to the user's."""
    found = tb
    while found is not None and found.tb_frame.f_code.co_filename.startswith(_SDK_FRAMES):
        found = found.tb_next
    return found


def is_of_sdk(frame: FrameType) -> bool:
    """Tells whether a frame runs the SDK's code."""
    return frame.f_code.co_filename.startswith(_SDK)


def as_error(raised: BaseException, *, tool: str = "", call: str = "") -> errors.Error:
    """Makes the caller's error of an exception that a tool has raised.

    An error of snakepit.errors keeps its reason. If its class is one that a host retries, it gets
    may_have_run, because the tool has run and the host must not run it again.
    """
    where = errors.Where(tool=tool, call=call)
    try:
        return _converted(raised, where)
    except BaseException:  # noqa: BLE001  the exception's own code may raise anything
        described = _outline(raised)
        message = f"{described.type}: {described.message}"
        return errors.ToolFailedError(cut(message), where=where, exception=described)


def own_copy(outcome: T) -> T:
    """Copies an Error that ends several calls, since each writes its id into it."""
    with contextlib.suppress(Exception):  # as_error replaces what can't be copied
        if isinstance(outcome, errors.Error):
            return copy.copy(outcome)
    return outcome


def _outline(raised: BaseException) -> errors.RemoteException:
    """Describes an exception without asking it for any attribute."""
    kind = type(raised)
    frames = traceback.format_tb(_user_frames(_TRACEBACK.__get__(raised)))
    name, message = errors.qualified_name(kind), _message(raised)
    return errors.RemoteException(
        type=name,
        bases=_bases(kind),
        message=message,
        traceback=f"Traceback (most recent call last):\n{''.join(frames)}{name}: {message}\n",
    )


def _converted(raised: BaseException, where: errors.Where) -> errors.Error:
    if isinstance(raised, errors.InvalidResultError):  # a hint's check may have fetched the result
        raised = next(filter(devices.is_of_device, _related(raised)), raised)
    if isinstance(raised, errors.Error):
        vars(raised).pop(NOT_BEGUN, None)
        _tell_of_own_device(raised)
        if raised.where == errors.Where():
            raised.where = where
        if raised.class_name in _RETRIED_CLASSES:
            if _is_raised_by_user(raised):
                response.choose_by_class(raised)
            raised.may_have_run = True
        _check_fields(raised)
        return raised
    described = describe(raised)
    message = f"{described.type}: {described.message}" if described.message else described.type
    hint = _hint_for(raised)
    failed = errors.ToolFailedError(cut(message), where=where, exception=described, hint=hint)
    failed.__cause__ = raised
    response.adopt_http_exception(failed, raised)
    return failed


def _tell_of_own_device(error: errors.Error) -> None:
    """Makes an error say that a device is broken exactly if it's the device of this process."""
    cause = _breaking_cause(error)
    if cause is not None:
        error.exception = describe(cause)
    elif error.exception is not None and error.exception.details == _BROKEN_DEVICE:
        error.exception = dataclasses.replace(error.exception, details={})  # of a nested call


def _hint_for(raised: BaseException) -> str:
    if _breaking_cause(raised) is not None:
        return (
            "the tool has run, and its process can't use the GPU again; the fault may be that of "
            "an earlier kernel, and CUDA_LAUNCH_BLOCKING=1 in the pool's env shows which"
        )
    if threadlimit.is_cause_of(raised):
        return threadlimit.HINT
    finders = pathhint.for_missing_file, breakpointhint.for_breakpoint, restored.hint_for
    return next(filter(None, (find(raised) for find in finders)), "")


def _check_fields(error: errors.Error) -> None:
    """Makes texts of its message and its hint, and raises if it can't be sent all the same."""
    message: object = error.message  # such as the exception that it stands for
    hint: object = error.hint
    error.message = str(message)
    error.hint = "" if hint is None else str(hint)
    to_proto(error)


def _is_raised_by_user(raised: BaseException) -> bool:
    """Tells a tool's own error from that of a call which the tool has made."""
    files = [frame.f_code.co_filename for frame, _ in traceback.walk_tb(raised.__traceback__)]
    return not files or not files[-1].startswith(_SDK)


def to_proto(e: errors.Error) -> error_pb2.Error:
    """Converts an error for the wire, within the bounds of error.proto."""
    out = error_pb2.Error(
        reason=e.reason,
        message=cut(e.message),
        may_have_run=e.may_have_run,
        not_begun=NOT_BEGUN in vars(e),
        path=cut(e.path),
        hint=cut(e.hint),
        retry_after_us=int(min(max(e.retry_after, 0.0), 365 * 24 * 3600.0) * 1e6),
        ran=e.ran is True,
        response=response.to_proto(e),
        origin=vars(e).get(origins.ATTRIBUTE, ""),
        inner_origin=vars(e).get(origins.INNER_ATTRIBUTE, ""),
        public=cut(vars(e).get(_PUBLIC, "")),
    )
    _add_faults(out, e)
    setattr(out, "class", e.class_name)
    if e.where != errors.Where():
        w = e.where
        out.where.CopyFrom(
            error_pb2.Where(
                node=cut(w.node),
                pool=cut(w.pool),
                worker=cut(w.worker),
                session=cut(w.session),
                tool=cut(w.tool),
                call=cut(w.call),
            )
        )
    if e.exception is not None and not isinstance(e, HiddenError):
        _exception_of(out).CopyFrom(_exception_to_proto(e.exception))
    if e.exit is not None:
        x = e.exit
        lines = [cut(line) for line in x.stderr[-MAX_LIST:]]
        out.exit.CopyFrom(error_pb2.Exit(code=x.code, signal=x.signal, stderr=lines))
    return out


def _add_faults(out: error_pb2.Error, e: errors.Error) -> None:
    faults = errors.faults_of(e)
    out.more_faults = e.more_faults or len(faults) > MAX_FAULTS
    for fault in faults[:MAX_FAULTS]:
        path, detail = (cut(str(text), _MAX_FAULT_TEXT) for text in (fault.path, fault.detail))
        out.faults.add(path=path, detail=detail)


def _exception_to_proto(x: errors.RemoteException) -> error_pb2.Exception:
    return error_pb2.Exception(
        type=cut(x.type),
        bases=[cut(b) for b in x.bases[:MAX_LIST]],
        message=cut(x.message),
        traceback=_cut_traceback(x.traceback, x.message, MAX_TEXT),
        notes=[cut(n) for n in x.notes[:MAX_LIST]],
        details=x.details,
        causes=[_exception_to_proto(c) for c in x.causes[:_MAX_RELATED]],
        members=[_exception_to_proto(m) for m in x.members[:_MAX_RELATED]],
    )


def _exception_from_proto(x: Any) -> errors.RemoteException:
    return errors.RemoteException(
        type=x.type,
        bases=tuple(x.bases),
        message=x.message,
        traceback=x.traceback,
        notes=tuple(x.notes),
        details=dict(x.details),
        causes=tuple(map(_exception_from_proto, x.causes)),
        members=tuple(map(_exception_from_proto, x.members)),
    )


def _exception_of(p: error_pb2.Error) -> error_pb2.Exception:
    x: Any = p.exception  # in the stubs mypy takes it for the builtin
    found: error_pb2.Exception = x
    return found


def from_proto(p: error_pb2.Error) -> errors.Error:
    """The inverse of to_proto. An unknown reason keeps its name and the class on the wire."""
    known = errors.REASONS.get(p.reason)
    wire_class: str = getattr(p, "class")
    kind = known[0] if known else errors.CLASSES.get(wire_class, errors.InternalError)
    w, x, end = p.where, _exception_of(p), p.exit
    error = kind(
        p.message,
        reason=p.reason or None,
        path=p.path,
        hint=p.hint,
        may_have_run=p.may_have_run,
        retry_after=p.retry_after_us / 1e6,
        where=errors.Where(w.node, w.pool, w.worker, w.session, w.tool, w.call),
        exception=_exception_from_proto(x) if p.HasField("exception") else None,
        exit=errors.Exit(end.code, end.signal, tuple(end.stderr)) if p.HasField("exit") else None,
        faults=[errors.Fault(fault.path, fault.detail) for fault in p.faults],
    )
    further = {
        "ran": p.ran,
        "more_faults": p.more_faults,
        HORIZON: p.horizon_us / 1e6,
        _PUBLIC: p.public,
        origins.ATTRIBUTE: p.origin,
        origins.INNER_ATTRIBUTE: p.inner_origin,
    }
    vars(error).update({name: value for name, value in further.items() if value})
    if p.HasField("response"):
        response.read_into(error, p.response)
    return hidden(error) if is_hidden(error) else error


def status_code(e: errors.Error) -> str:
    """Names the gRPC code of an error.

    A call that may have run is ABORTED, since proxies and clients retry UNAVAILABLE.
    """
    if e.may_have_run:
        return "ABORTED"
    known = errors.REASONS.get(e.reason)
    if known is not None:
        return known[1]
    for kind, code in errors.REASONS.values():
        if kind.class_name == e.class_name:
            return code
    return "INTERNAL"


def status_trailer(e: errors.Error, code: int, *, whole: bool = False) -> tuple[str, bytes]:
    """Builds what gRPC says of an error: its text, and the value of grpc-status-details-bin.

    Long texts are cut unless the client takes whole errors. Of a traceback the end is kept.
    """
    full = to_proto(e)
    full_text = cut(f"{e.reason}: {e.message}" if e.message else e.reason)
    most = _MAX_WHOLE_TRAILER if whole else _MAX_TRAILER
    p, text, size = full, full_text, most // 2
    while _trailer_size(p, text) > most and size > 0:
        p, text = _cut_error(full, size), _cut_end(full_text, size // 4)
        size = size * 3 // 4
    return text, _status(p, code, text)


def _trailer_size(p: error_pb2.Error, text: str) -> int:
    data = text.encode()
    around = 80  # the fields of google.rpc.Status, and the name of the detail's type
    encoded = sum(1 if 0x20 <= c <= 0x7E and c != 0x25 else 3 for c in data)
    return encoded + (p.ByteSize() + len(data) + around) * 4 // 3 + 1


def _cut_error(full: error_pb2.Error, size: int) -> error_pb2.Error:
    p = error_pb2.Error()
    p.CopyFrom(full)
    p.message, p.public = _cut_end(p.message, size // 2), _cut_end(p.public, size // 2)
    p.hint, p.path = _cut_end(p.hint, size // 8), _cut_end(p.path, size // 8)
    kept = len(_first((fault.path + fault.detail for fault in p.faults), size))
    p.more_faults |= kept < len(p.faults)
    del p.faults[kept:]
    if p.response.ByteSize() > size // 2:
        p.response.CopyFrom(error_pb2.ErrorResponse(status=p.response.status))
    if p.HasField("exception"):
        x = _exception_of(p)
        x.traceback = _cut_traceback(x.traceback, x.message, size)
        x.type, x.message = _cut_end(x.type, size // 8), _cut_end(x.message, size // 2)
        bases, notes = _first(x.bases, size // 8), _first(x.notes, size // 4)
        del x.bases[:], x.notes[:], x.causes[:], x.members[:]
        x.bases.extend(bases)
        x.notes.extend(notes)
    return p


def _first(texts: Iterable[str], size: int) -> list[str]:
    """Keeps the first texts that have at most this many bytes together."""
    kept: list[str] = []
    for text in texts:
        size -= len(text.encode()) + 2
        if size < 0:
            break
        kept.append(text)
    return kept


def _cut_end(text: str, size: int) -> str:
    """Cuts a text and says how much is missing."""
    data = text.encode("utf-8", "backslashreplace")
    if len(data) <= size:
        return text
    kept = data[:size].decode("utf-8", "ignore")
    return f"{kept}… ({len(data) - len(kept.encode())} bytes cut)"


def _status(p: error_pb2.Error, code: int, text: str) -> bytes:
    """Builds a google.rpc.Status that holds an error.

    Its three fields are written by hand: the generated class would need googleapis-common-protos.
    """
    detail = any_pb2.Any()
    detail.Pack(p)
    return b"".join(
        (
            b"\x08" + _varint(code),
            _field(b"\x12", text.encode("utf-8", "replace")),
            _field(b"\x1a", detail.SerializeToString()),
        )
    )


def from_status(status: bytes) -> errors.Error | None:
    """The inverse of _status; None for a status without an error of ours."""
    error = error_pb2.Error()
    unknown: Any = import_module("google.protobuf.unknown_fields")
    for part in unknown.UnknownFieldSet(empty_pb2.Empty.FromString(status)):
        if part.field_number == 3 and any_pb2.Any.FromString(part.data).Unpack(error):
            return from_proto(error)
    return None


def _field(tag: bytes, data: bytes) -> bytes:
    return tag + _varint(len(data)) + data


def _varint(n: int) -> bytes:
    out = bytearray()
    while n > 0x7F:
        out.append(n & 0x7F | 0x80)
        n >>= 7
    out.append(n)
    return bytes(out)
