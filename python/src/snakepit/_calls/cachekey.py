"""The keys of a cached tool's results."""

from __future__ import annotations

import hashlib
from typing import TYPE_CHECKING, Any, Final

import msgspec

from snakepit._values.codec import JSON

if TYPE_CHECKING:
    from collections.abc import Container, Mapping

    from snakepit._calls.request import Request
    from snakepit._tools.signature import Signature

# These differ from call to call with the trace, and with whether it is sampled.
_TRACE_CONTEXT: Final = ("traceparent", "tracestate", "snakepit-spans")
_SIMPLE: Final = (bool, int, float, str, type(None))
_split_msgpack: Final = msgspec.msgpack.Decoder(dict[str, msgspec.Raw]).decode
_split_json: Final = msgspec.json.Decoder(dict[str, msgspec.Raw]).decode
_encode: Final = msgspec.msgpack.encode


class CacheKeys:
    """The keys under which a call's result can be: they differ in what the run has read."""

    def __init__(self, request: Request, arguments: bytes, *, strict: bool) -> None:
        """Takes what the keys need, before the tool can change it.

        Args:
            request: the call.
            arguments: the result of arguments_digest.
            strict: results that can't be encoded are errors.
        """
        self._always = arguments, id(request.codec), strict  # codecs are constants
        # The host gives a new epoch to a session that is opened under the id of one that has ended.
        self._session = request.session, request.epoch, request.away
        self._metadata = sorted(e for e in request.metadata.items() if e[0] not in _TRACE_CONTEXT)

    def after(self, reads: Container[str]) -> bytes:
        """Gives the key for a run that has read "session", "metadata", both or neither."""
        session = self._session if "session" in reads else None
        metadata = self._metadata if "metadata" in reads else None
        return hashlib.sha256(_encode((self._always, session, metadata))).digest()


def arguments_digest(
    request: Request, payload: bytes | memoryview, signature: Signature, named: Mapping[str, Any]
) -> bytes:
    """Hashes the arguments as they arrived.

    The order of the parameters doesn't count, and neither does an argument that gives its parameter
    the default. The order of the arguments of ``**kwargs`` counts, since the tool sees it.

    Args:
        request: the call.
        payload: its encoded arguments, which fit the signature.
        signature: the tool's signature.
        named: what the tool gets for its named parameters.
    """
    split = _split_json if request.codec is JSON else _split_msgpack
    try:
        given = split(payload) if payload else {}
    except (msgspec.DecodeError, UnicodeDecodeError):  # a name isn't UTF-8
        return hashlib.sha256(b"whole" + payload).digest()
    defaults = _simple_defaults(signature)
    names = [name for name in signature.checkers if name in given]
    names += [name for name in given if name not in signature.checkers]
    digest = hashlib.sha256()
    for name in names:
        if name in defaults and name in named and _is_same(named[name], defaults[name]):
            continue
        digest.update(_encode((name, len(given[name]))))
        digest.update(given[name])
    return digest.digest()


def _simple_defaults(signature: Signature) -> dict[str, object]:
    fields, defaults = signature.struct.__struct_fields__, signature.struct.__struct_defaults__
    by_name = zip(reversed(fields), reversed(defaults), strict=False)  # the first fields lack one
    return {name: default for name, default in by_name if type(default) in _SIMPLE}


def _is_same(value: object, default: object) -> bool:
    if type(value) is not type(default) or value != default:
        return False
    return repr(value) == repr(default)  # 0.0 equals -0.0
