"""Turns gRPC's errors into those of snakepit.errors."""

from __future__ import annotations

import re
from importlib import import_module
from typing import Any, Final

import grpc
from google.protobuf import empty_pb2

from snakepit import errors
from snakepit._calls import origins, wire

_MAX_PAYLOAD: Final = 256 << 20  # the highest value of the knob max_payload
# gRPC's words for a request that got no connection. With any other words it may have been sent.
_NOT_SENT: Final = re.compile(r"\w+ to connect to all addresses|DNS resolution|errors resolving")
_REFUSALS: Final = {
    "UNAUTHENTICATED": "unauthenticated",
    "PERMISSION_DENIED": "permission_denied",
    "UNIMPLEMENTED": "unimplemented",
}
_ABOVE_TOKENS_LIMIT: Final = "_above_tokens_limit"
_OF_CONNECTION: Final = "_of_connection"
# A host that leaves names a few milliseconds. One that can't check a token just now names seconds.
_MAX_LEAVING_WAIT: Final = 0.5


def translate(failure: Any, address: str, *, runs: bool) -> errors.Error:
    """Gives the host's own error, or else one for what has happened to the request.

    Args:
        failure: a grpc.RpcError.
        address: where the request went.
        runs: the request was a call.
    """
    status = dict(failure.trailing_metadata() or ()).get("grpc-status-details-bin", b"")
    own = _hosts_own(status, address)
    return own or _of_code(failure.code().name, failure.details() or "", address, runs=runs)


def of_status(status: bytes, address: str) -> errors.Error:
    """Does the same for the google.rpc.Status with which a call on a mux has ended."""
    own = _hosts_own(status, address)
    if own is not None:
        return own
    unknown: Any = import_module("google.protobuf.unknown_fields")
    parts = unknown.UnknownFieldSet(empty_pb2.Empty.FromString(status))
    fields = {part.field_number: part.data for part in parts}
    code = next((c.name for c in grpc.StatusCode if c.value[0] == fields.get(1)), "UNKNOWN")
    return _of_code(code, fields.get(2, b"").decode(), address, runs=True)


def _hosts_own(status: bytes, address: str) -> errors.Error | None:
    own = wire.from_status(status)
    if own is None:
        return None
    return broken(address, "it stops", sent=False) if _is_turned_away(own) else _completed(own)


def _of_code(code: str, details: str, address: str, *, runs: bool) -> errors.Error:
    if code in _REFUSALS:
        return errors.make(_REFUSALS[code], f"{address} answers: {details}")
    if code == "DEADLINE_EXCEEDED" and runs:
        return late(address)
    if code == "RESOURCE_EXHAUSTED" and "larger than max" in details:
        return errors.PayloadTooLargeError(details, may_have_run=runs, hint="send it in chunks")
    if "request body too large" in details:  # the words of Go's HTTP server
        return _above_tokens_limit(runs=runs)
    return broken(address, details, sent=runs and not _NOT_SENT.match(details))


def check_size(payload: bytes) -> None:
    """Refuses arguments that no host takes. gRPC's own refusal doesn't say that nothing has run."""
    if len(payload) > _MAX_PAYLOAD:
        text = f"the arguments have {len(payload)} bytes, and a host takes at most {_MAX_PAYLOAD}"
        raise errors.PayloadTooLargeError(text, hint="send them in chunks, to an Input parameter")


def broken(address: str, details: str, *, sent: bool) -> errors.Error:
    """Makes the error of a connection that has failed."""
    what = f"the connection to {address} broke" if sent else f"no host answers at {address}"
    error = errors.UnavailableError(
        f"{what}: {details}", may_have_run=sent, hint=_hint(details, sent=sent)
    )
    vars(error)[_OF_CONNECTION] = True
    return error


def late(address: str) -> errors.Error:
    """Makes the error of a call whose host hasn't answered in time."""
    text = f"the call's deadline passed before {address} answered"
    return errors.DeadlineError(text, may_have_run=True)


def forked() -> RuntimeError:
    """Makes the error for a client that a child process has inherited."""
    msg = "gRPC's connections don't survive a fork: start processes with the method spawn"
    return RuntimeError(msg)


def is_of_connection(error: errors.Error) -> bool:
    """Tells whether an error was made on this side, because a connection has failed."""
    return _OF_CONNECTION in vars(error)


def is_above_tokens_limit(error: errors.Error) -> bool:
    """Tells whether the HTTP port has cut a request off."""
    return _ABOVE_TOKENS_LIMIT in vars(error)


def is_leaving(error: errors.Error) -> bool:
    """Tells whether a host has left its calls to the next host."""
    is_soon = 0 < error.retry_after <= _MAX_LEAVING_WAIT
    return error.reason == "host_unreachable" and is_soon and not error.ran


def closed(*, sent: bool) -> errors.Error:
    """Makes the error of a request whose client is closed."""
    return errors.CallCancelledError("the client is closed", may_have_run=sent)


def _above_tokens_limit(*, runs: bool) -> errors.Error:
    error = errors.PayloadTooLargeError(
        "the arguments or the input are larger than this token may send",
        may_have_run=runs,
        hint="`snakepit token create --help` says how to make a token with a higher limit",
    )
    vars(error)[_ABOVE_TOKENS_LIMIT] = True
    return error


def _is_turned_away(error: errors.Error) -> bool:
    """Recognizes what an HTTP port that is closing says of a request which it hasn't begun."""
    is_of_port = error.reason == "cancelled" and error.where == errors.Where()
    return is_of_port and origins.is_from(error, origins.PORT)


def _completed(error: errors.Error) -> errors.Error:
    """Shows the tool's traceback, and makes a fault of a refusal that names only a path."""
    if error.exception is not None and error.exception.traceback:
        error.add_note(error.exception.traceback)
    if isinstance(error, errors.InvalidArgumentsError) and error.path and not error.faults:
        error.faults = (errors.Fault(error.path, error.message),)
    return error


def _hint(details: str, *, sent: bool) -> str:
    words = details.lower()
    if "permission denied" in words:
        return "the host's knobs socket, socket_group and socket_mode say who can open the socket"
    if any(word in words for word in ("ssl", "tls", "certificate", "verification")):
        return "the host must serve TLS under this name, and ca_file or tls_dir name its authority"
    if sent:
        return (
            "the connection broke during the call, as when the host stops, is upgraded or crashes; "
            "`snakepit status` tells whether it runs"
        )
    if any(word in words for word in ("connection refused", "no such file")):
        return "is the host running? `snakepit status` tells"
    return "a port with TLS needs https:// or tls_dir, and a proxy must pass gRPC"
