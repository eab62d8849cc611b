"""The keys of a cached tool's results."""

from __future__ import annotations

import functools
import hashlib
import logging
import os
from typing import TYPE_CHECKING, Any, Final

import msgspec

from snakepit._api import hostmetadata, mcpclient
from snakepit._telemetry import baggage, spans
from snakepit._values.codec import JSON

if TYPE_CHECKING:
    from collections.abc import Container, Iterable, Mapping

    from snakepit._calls.request import Request
    from snakepit._tools.results.result import Knobs
    from snakepit._tools.signature import Signature

_split_msgpack: Final = msgspec.msgpack.Decoder(dict[str, msgspec.Raw]).decode
_split_json: Final = msgspec.json.Decoder(dict[str, msgspec.Raw]).decode
_encode: Final = msgspec.msgpack.encode


class CacheKeys:
    """The keys under which a call's result can be: they differ in what the run has read."""

    def __init__(self, request: Request, arguments: bytes, *, strict: bool, knobs: Knobs) -> None:
        """Takes what the keys need, before the tool can change it.

        Args:
            request: the call.
            arguments: the result of arguments_digest.
            strict: results that can't be encoded are errors.
            knobs: the pool's other knobs for results.
        """
        codec = id(request.codec)  # codecs are constants
        form = request.declared, request.pictures
        self._always = arguments, codec, form, strict, knobs.aliases, knobs.check, knobs.whole
        # The host gives a new epoch to a session that is opened under the id of one that has ended.
        self._session = request.session, request.epoch, request.away
        # The trace context, the way to an MCP client and a job's id differ from call to call.
        entries = request.metadata.items()
        self._metadata = sorted(
            e
            for e in entries
            if e[0]
            not in (*spans.METADATA_KEYS, mcpclient.KEY, hostmetadata.JOB, hostmetadata.CALL)
        )
        self._identity = request.identity
        # Nothing notices when a tool reads its baggage through OpenTelemetry.
        self._baggage = sorted(baggage.visible(request.metadata).split(","))

    def after(self, reads: Container[str]) -> bytes:
        """Gives the key for a run that has read some of "session", "metadata" and "caller"."""
        session = self._session if "session" in reads else None
        metadata = self._metadata if "metadata" in reads else None
        identity = self._identity if "caller" in reads else None
        parts = self._always, self._baggage, session, metadata, identity
        return hashlib.sha256(_encode(parts)).digest()


def arguments_digest(
    request: Request,
    payload: bytes | memoryview,
    signature: Signature,
    positional: list[Any],
    named: Mapping[str, Any],
) -> bytes:
    """Hashes the arguments as they arrived.

    The order of the parameters doesn't count, and neither does an argument that gives its parameter
    the default. The order of the arguments of ``**kwargs`` counts, since the tool sees it. So
    does a default that a factory has made for this call.

    Args:
        request: the call.
        payload: its encoded arguments, which fit the signature.
        signature: the tool's signature.
        positional: what the tool gets for its positional-only parameters.
        named: what the tool gets for its named parameters.
    """
    try:
        given = split_arguments(request, payload)
    except (msgspec.DecodeError, UnicodeDecodeError):  # a name isn't UTF-8
        return hashlib.sha256(b"whole" + payload).digest()
    defaults = signature.defaults
    keys = [key for key in signature.checkers if key in given]
    keys += [key for key in given if key not in signature.checkers]
    digest = hashlib.sha256()
    for key in keys:
        name = signature.renamed.get(key, key)
        if key in defaults and name in named and is_same(named[name], defaults[key]):
            continue
        digest.update(_encode((key, len(given[key]))))
        digest.update(given[key])
    if signature.factories or signature.made_inside or signature.extra_made_inside:
        digest.update(_made_defaults(signature, given, positional, named))
    return digest.digest()


def split_arguments(request: Request, payload: bytes | memoryview) -> dict[str, msgspec.Raw]:
    """Gives each argument's encoding by its name, or raises what msgspec raises."""
    split = _split_json if request.codec is JSON else _split_msgpack
    return split(payload) if payload else {}


def _made_defaults(
    signature: Signature, given: Iterable[str], positional: list[Any], named: Mapping[str, Any]
) -> bytes:
    """Encodes the defaults that factories have made, such as the time, also inside an argument."""
    import pickle  # noqa: PLC0415  other workers start without it

    keys = [signature.synonyms.get(key, key) for key in given]
    filled = {signature.renamed.get(key, key) for key in keys}
    values = {**dict(zip(signature.positional, positional, strict=True)), **named}
    made = [name for name in signature.factories if name not in filled]
    made += [signature.renamed.get(key, key) for key in signature.made_inside if key in keys]
    if signature.extra_made_inside:
        made += [key for key in keys if key not in signature.checkers]
    try:
        return pickle.dumps([values[name] for name in made])
    except Exception:  # noqa: BLE001  the values' own methods may raise
        _report_uncached(signature.name)
        return os.urandom(16)  # nothing shows that another call has the same values


@functools.lru_cache(maxsize=1024)
def _report_uncached(tool: str) -> None:
    logging.getLogger("snakepit").error(
        "a call of the tool %r isn't cached: a factory fills a part of its arguments, and pickle "
        "can't write them to compare them; make that value in the tool instead",
        tool,
    )


def is_same(value: object, default: object) -> bool:
    """Reports whether no tool can tell a value from a simple default."""
    if type(value) is not type(default) or value != default:
        return False
    return repr(value) == repr(default)  # 0.0 equals -0.0
