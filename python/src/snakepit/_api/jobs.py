"""The requests for stored jobs, which tools and clients share. Go has them in internal/jobwire."""

from __future__ import annotations

import contextlib
import datetime as dt
import itertools
import numbers
import os
from collections.abc import AsyncIterable, Iterable, Iterator, Mapping
from dataclasses import dataclass
from typing import Any, Final, Literal, Protocol, TypedDict

import msgspec

from snakepit import _values, errors
from snakepit._values import arguments as _arguments

TOOL: Final = "snakepit.jobs"
MAX_ARGUMENTS: Final = 16 << 20
MAX_RESULT: Final = 16 << 20
EPOCH: Final = dt.datetime(1970, 1, 1, tzinfo=dt.UTC)
MICROSECOND: Final = dt.timedelta(microseconds=1)
PRIORITIES: Final = {"low": -1, "normal": 0, "high": 1}

_MAX_SECONDS: Final = 100 * 365 * 24 * 3600
# A host stores about this much of one request.
_MAX_PARTS: Final = 1000
_MAX_PART_BYTES: Final = 4 << 20

State = Literal["queued", "running", "done", "failed", "cancelled"]


class _HasId(Protocol):
    id: str


@dataclass(frozen=True, slots=True)
class NeededJob:
    """A job that the running job needs."""

    id: str
    state: State
    """``done``; with ``any_end`` also ``failed`` or ``cancelled``."""
    result: Any
    """None unless it's done."""
    error: errors.Error | None
    """The reason and the message of its failure."""


class JobOptions(TypedDict, total=False):
    """The keywords of ``submit``. A duration is a number of seconds or a timedelta."""

    id: str | None
    """Names the job. A repeat finds it, and one with another call or repetition is a conflict."""
    replace: bool
    """The job takes the place of an earlier job with its id."""
    at: dt.datetime | None
    """The time of the first run, with a time zone."""
    after: float | dt.timedelta | None
    """The delay of the first run, in place of ``at``."""
    every: float | dt.timedelta | None
    """Repeats the job at an interval of at least a second."""
    cron: str | None
    """Repeats the job by a line such as ``0 3 * * *``, in place of ``every``."""
    zone: str | None
    """The time zone of ``cron``, such as ``Europe/Berlin``; the default is UTC."""
    attempts: int | None
    """How often an idempotent job is tried; the default is 5. Any other job has one attempt."""
    timeout: float | dt.timedelta | None
    """Bounds each attempt; the default is the knob ``stream_timeout``."""
    needs: Iterable[str | _HasId] | None
    """The job is due when these jobs are done: up to 10,000, as ``submit`` has returned them."""
    any_end: bool
    """It's due when they have ended in any way."""
    session: str | None
    """None for no session. This and the following options are those of ``Client.using``."""
    pool: str
    idempotent: bool
    priority: Literal["low", "normal", "high"]
    metadata: Mapping[str, str]
    caller: str
    must_exist: bool
    affinity: Literal["hint", "strict_queue", "strict_fail_fast"]
    concurrent: bool


class Submission(msgspec.Struct, omit_defaults=True):
    """A call and its plan, as the host takes them."""

    tool: str
    args: bytes
    pool: str = ""
    session: str = ""
    must_exist: bool = False
    idempotent: bool = False
    metadata: dict[str, str] = {}
    caller: str = ""
    priority: int = 0
    affinity: str = ""
    concurrent: bool = False
    at_us: int = 0
    after_us: int = 0
    every_us: int = 0
    cron: str = ""
    zone: str = ""
    attempts: int = 0
    timeout_us: int = 0
    replace: bool = False
    needs: list[str] = []
    any_end: bool = False
    nonce: str = ""


def submit_request(
    tool: str, arguments: Mapping[str, object] | None, options: JobOptions
) -> dict[str, Any]:
    """Checks a job, and gives the request that submits it.

    The request has an id and a nonce, so that it can be sent again without making a second job.
    """
    for name in options.keys() - JobOptions.__optional_keys__:
        msg = f"submit has no option {name!r}; pass the tool's arguments as one dict"
        raise TypeError(msg)
    given: dict[str, Any] = {name: value for name, value in options.items() if value is not None}
    job_id = checked_id(given.pop("id", os.urandom(12).hex()))
    _check_values(given)
    _convert_values(given)
    given.update(tool=tool, args=_encoded({} if arguments is None else arguments))
    given["nonce"] = os.urandom(12).hex()
    try:
        job = msgspec.convert(given, Submission)
    except msgspec.ValidationError as e:
        msg = f"an option of the job has a wrong type: {e}"
        raise TypeError(msg) from None
    return {"op": "submit", "id": job_id, "job": msgspec.to_builtins(job, builtin_types=[bytes])}


class ManyJobs:
    """The requests that submit a job for each of some arguments."""

    def __init__(
        self, tool: str, arguments: Iterable[Mapping[str, object]], options: JobOptions
    ) -> None:
        if isinstance(arguments, Mapping):
            raise TypeError("submit_many takes a list with a dict for each job, not one dict")
        self.ids: list[str] = []
        """Of the jobs that are stored."""
        self._request = submit_request(tool, None, options) | {"op": "submit_many"}
        self._arguments = iter(arguments)
        self._parts: list[bytes] = []

    def next_request(self) -> dict[str, Any] | None:
        """Gives the request for the first jobs that aren't stored; None if all are."""
        size = sum(map(len, self._parts))
        room = _MAX_PARTS - len(self._parts) if size < _MAX_PART_BYTES else 0
        for arguments in itertools.islice(self._arguments, room):
            self._parts.append(_encoded(arguments))
            size += len(self._parts[-1])
            if size >= _MAX_PART_BYTES:
                break
        if not self._parts:
            return None
        # The last part may be as large as a request can be, so it then goes by itself.
        parts = self._parts[:-1] if size > _MAX_PART_BYTES else self._parts
        return self._request | {"parts": parts or self._parts, "first": len(self.ids)}

    def note(self, answer: dict[str, Any]) -> None:
        """Takes the host's answer, which has the ids of the request's first jobs."""
        self.ids += answer["ids"]
        self._parts = self._parts[len(answer["ids"]) :]

    @contextlib.contextmanager
    def counting(self) -> Iterator[None]:
        """Adds to an error how many jobs are stored."""
        try:
            yield
        except Exception as e:
            e.add_note(f"submit_many had stored its first {len(self.ids)} jobs, and they stay")
            raise


def checked_id(job_id: object) -> str:
    if not isinstance(job_id, str):
        msg = f"the id of a job is a string, not {type(job_id).__name__}"
        raise TypeError(msg)
    if not job_id:
        raise ValueError("the id of a job can't be empty")
    return job_id


def from_tool(request: dict[str, Any], session: str, identity: str) -> dict[str, Any]:
    """Completes a tool's request. The host puts the tool's session in front of the id.

    An id that ``ctx.submit`` has returned begins with the session already, as its caller names it.
    """
    job_id: str = request["id"]
    for name in (session, session.partition("/")[2]):  # with and without the token's prefix
        if name and job_id.startswith(f"{name}/") and job_id != f"{name}/":
            job_id = job_id.removeprefix(f"{name}/")
            break
    return request | {"id": job_id, "identity": identity}


@contextlib.contextmanager
def unless_host_lost() -> Iterator[None]:
    """Suppresses the loss of a tool's host, after which the next host can be asked again."""
    try:
        yield
    except errors.UnavailableError as e:
        if not isinstance(e, errors.CallCancelledError):  # only that loss is of both classes
            raise


def read_needed(
    page: dict[str, Any], request: dict[str, str]
) -> tuple[list[NeededJob], dict[str, str]]:
    """Gives the jobs of a page, and the request for the next one, which is empty after the last."""
    found = [
        NeededJob(
            job["id"],
            job["state"],
            _values.decode(job["result"]) if job.get("result") else None,
            error_of(job.get("error")),
        )
        for job in page.get("jobs") or []
    ]
    return found, (request | {"after": page["next"]}) if page.get("next") else {}


def error_of(failure: dict[str, str] | None) -> errors.Error | None:
    if not failure:
        return None
    kind, _ = errors.REASONS.get(failure["reason"], (errors.Error, ""))
    return kind(failure["message"], reason=failure["reason"])


def time_of(microseconds: int) -> dt.datetime | None:
    return EPOCH + microseconds * MICROSECOND if microseconds else None


def duration_of(microseconds: int) -> dt.timedelta | None:
    return microseconds * MICROSECOND if microseconds else None


def microseconds_of(name: str, duration: object) -> int:
    """Converts the duration that an option has."""
    seconds = duration.total_seconds() if isinstance(duration, dt.timedelta) else duration
    if isinstance(seconds, bool) or not isinstance(seconds, numbers.Real):
        msg = f"{name} is a number of seconds or a timedelta, not {type(duration).__name__}"
        raise TypeError(msg)
    if not 0 <= float(seconds) <= _MAX_SECONDS:
        msg = f"{name} can't be negative or more than 100 years, and is {duration!r}"
        raise ValueError(msg)
    return max(round(float(seconds) * 1e6), 1) if seconds else 0  # zero would be no duration


def _check_values(given: dict[str, Any]) -> None:
    for one, other in (("at", "after"), ("every", "cron")):
        if one in given and other in given:
            msg = f"a job has either {one} or {other}, not both"
            raise ValueError(msg)
    for name in ("session", "cron", "every", "timeout", "attempts"):
        if name in given and not given[name]:  # the host would take it for an absent option
            msg = f"the option {name} can't be {given[name]!r}; pass None for a job without it"
            raise ValueError(msg)
    if given.get("priority", "normal") not in PRIORITIES:
        raise ValueError("priority is low, normal or high")


def _convert_values(given: dict[str, Any]) -> None:
    given["priority"] = PRIORITIES[given.get("priority", "normal")]
    for name in given.keys() & {"after", "every", "timeout"}:
        given[f"{name}_us"] = microseconds_of(name, given.pop(name))
    if isinstance(given.get("needs"), str):
        raise TypeError("needs is a list of jobs or of their ids, not one string")
    given["needs"] = [checked_id(getattr(job, "id", job)) for job in given.get("needs", ())]
    if "at" in given:
        given["at_us"] = since_epoch("at", given.pop("at"))


def since_epoch(name: str, at: object) -> int:
    """Converts the time that an option has."""
    if not isinstance(at, dt.datetime):
        msg = f"{name} is a datetime with a time zone, not {type(at).__name__}"
        raise TypeError(msg)
    if at.utcoffset() is None:
        msg = f"{name} has no time zone: give it a tzinfo, or call its astimezone()"
        raise ValueError(msg)
    return max((at - EPOCH) // MICROSECOND, 1)  # zero would be no time


def _encoded(arguments: object) -> bytes:
    if not isinstance(arguments, Mapping):
        msg = f"the arguments of a job are a dict, not {type(arguments).__name__}"
        raise TypeError(msg)
    try:
        encoded = _arguments.encode(dict(arguments))
    except errors.InvalidArgumentsError as e:
        if any(isinstance(value, Iterator | AsyncIterable) for value in arguments.values()):
            e.hint = "a job can't have a stream as its input, since chunks aren't stored"
        raise
    if len(encoded) > MAX_ARGUMENTS:
        text = f"the job's arguments have {len(encoded)} bytes; at most {MAX_ARGUMENTS} are stored"
        hint = "keep the data in a file or a bucket, and pass its name"
        raise errors.PayloadTooLargeError(text, hint=hint)
    return encoded
