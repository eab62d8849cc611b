"""Stored jobs, as both clients see them."""

from __future__ import annotations

import dataclasses
from typing import TYPE_CHECKING, Any, Final, TypedDict, cast

from typing_extensions import override

from snakepit import errors
from snakepit._api import jobs
from snakepit.client._attempts import RESULT_TOOL
from snakepit.client._call import Call, Settings
from snakepit.client._options import Options, Progress, invocation_of
from snakepit.client._payloads import Decoder
from snakepit.client._waiting import finish

if TYPE_CHECKING:
    import datetime as dt
    from collections.abc import Mapping

# The options of a client that its jobs get too. Its timeout bounds only the submission.
_INHERITED: Final = (jobs.JobOptions.__optional_keys__ & Options.__optional_keys__) - {"timeout"}


class JobFilter(TypedDict, total=False):
    """The keywords that select jobs. Only an operator sees the jobs of other callers."""

    state: jobs.State | None
    session: str | None
    """The default is the client's."""
    caller: str | None
    """The token or JWT subject that has submitted them."""
    tool: str | None
    prefix: str | None
    """The start of their ids."""
    since: dt.datetime | None
    """They have ended, or else are due, from this time on. It needs a time zone."""
    until: dt.datetime | None
    """As ``since``, before this time."""


@dataclasses.dataclass(frozen=True, slots=True)
class JobAttempt:
    """One run of a job's tool."""

    began: dt.datetime
    """When a node took the job."""
    ended: dt.datetime
    node: str
    worker: str
    error: errors.Error | None
    """The reason and the message of its failure."""
    traceback: str
    """Its end. A token with the role ``call`` doesn't get it."""


@dataclasses.dataclass(frozen=True, slots=True)
class JobRecord:
    """What a job was asked, and how it went."""

    arguments: dict[str, Any] | None
    """None for a token with the role ``call``, if a tool has submitted the job."""
    result: Any
    """None if it has none, or if the reader may not have it."""
    attempts: list[JobAttempt]
    """The last 100 that have ended, the oldest first."""
    needs: list[str]
    """The ids of the jobs that it needs, as far as they are still stored."""


async def submit(
    settings: Settings, tool: str, arguments: Mapping[str, object] | None, options: jobs.JobOptions
) -> dict[str, Any]:
    """Stores a job, and gives the host's description of it."""
    if settings.options.get("availability") == "local":
        raise errors.InvalidArgumentsError("a job can't open a local session: open it by a call")
    merged = {name: value for name, value in settings.options.items() if name in _INHERITED}
    merged |= {"id": settings.options.get("call_id"), **options}
    request = jobs.submit_request(tool, arguments, cast("jobs.JobOptions", merged))
    return await _ask(settings, request)


async def find(settings: Settings, job_id: str) -> dict[str, Any]:
    """Gives the host's description of a job."""
    return await _ask(settings, {"op": "get", "id": jobs.checked_id(job_id)})


async def change_all(settings: Settings, op: str, filters: JobFilter) -> int:
    """Cancels or retries the jobs that fit a filter, and counts them."""
    for name, value in filters.items():
        if not value:  # it would widen the filter
            msg = f"the filter {name} can't be {value!r}; leave it out to mean any"
            raise ValueError(msg)
    answer = await _ask(settings, _filtered(settings, op, filters), may_repeat=False)
    return int(answer["jobs"])


def _filtered(settings: Settings, op: str, filters: JobFilter) -> dict[str, object]:
    for name in filters.keys() - JobFilter.__optional_keys__:
        msg = f"jobs have no filter {name!r}"
        raise TypeError(msg)
    request: dict[str, object] = {"op": op, "session": settings.invocation.session}
    request |= {name: value for name, value in filters.items() if value is not None}
    for name in request.keys() & {"since", "until"}:
        request[f"{name}_us"] = jobs.since_epoch(name, request.pop(name))
    return request


class Pages:
    """Reads the list of jobs."""

    def __init__(self, settings: Settings, filters: JobFilter) -> None:
        self.has_more = True
        self._settings = settings
        self._request = _filtered(settings, "list", filters)

    async def next(self) -> list[dict[str, Any]]:
        page = await _ask(self._settings, self._request)
        self._request["after"] = page.get("next", "")
        self.has_more = bool(self._request["after"])
        return page.get("jobs") or []


class StoredJob:
    """What Job and AsyncJob share."""

    id: str
    state: jobs.State
    """``queued``, ``running``, ``done``, ``failed`` or ``cancelled``."""
    tool: str
    pool: str
    """Empty for a host tool."""
    session: str
    caller: str
    """The token or JWT subject that has submitted the job; may be empty."""
    created: dt.datetime
    due: dt.datetime | None
    """The time of the present or next run; None once the job has ended."""
    ended: dt.datetime | None
    attempt: int
    """How many attempts of this repetition have ended."""
    attempts: int
    every: dt.timedelta | None
    cron: str
    zone: str
    run_of: str
    """The repeating job of which it's a run that has ended; may be empty."""
    needs: int
    """How many jobs it needs."""
    blocked_by: str
    """One of them, which has failed or was cancelled; may be empty."""
    waits_for: str
    """The limit that holds it back although it's due, and the cure; may be empty."""
    stopping: bool
    """The job is cancelled, and its tool hasn't stopped yet."""
    progress: Progress | None
    """The latest report of a running job, or how many of the jobs that it needs have ended."""
    error: errors.Error | None
    """The reason and message of the latest failure or refusal. ``result`` raises all of it."""

    def __init__(self, settings: Settings, described: dict[str, Any]) -> None:
        """Made by the SDK."""
        self._settings = settings
        self._update(described)

    @override
    def __repr__(self) -> str:
        return f"<snakepit.{type(self).__name__} {self.id!r} of {self.tool}, {self.state}>"

    def _update(self, job: dict[str, Any]) -> None:
        self.id, self.state, self.tool = job["id"], job["state"], job["tool"]
        self.pool = job.get("pool", "")
        self.session = job.get("session", "")
        self.caller = job.get("caller", "")
        self.created = jobs.time_of(job["created_us"]) or jobs.EPOCH
        self.due = jobs.time_of(job.get("due_us", 0))
        self.ended = jobs.time_of(job.get("ended_us", 0))
        self.attempt, self.attempts = job.get("attempt", 0), job.get("attempts", 0)
        self.every = jobs.duration_of(job.get("every_us", 0))
        self.cron, self.zone = job.get("cron", ""), job.get("zone", "")
        self.run_of, self.needs = job.get("run_of", ""), job.get("needs", 0)
        self.blocked_by = job.get("blocked_by", "")
        self.waits_for = job.get("waits_for", "")
        self.stopping = job.get("stopping", False)
        self.progress = _progress(job["progress"]) if job.get("progress") else None
        self.error = jobs.error_of(job.get("error"))

    async def _do(self, op: str, *, with_needs: bool = False) -> None:
        request: dict[str, object] = {"op": op, "id": self.id}
        if with_needs:
            request["with_needs"] = True
        self._update(await _ask(self._settings, request, may_repeat=op != "retry"))

    async def _record(self) -> JobRecord:
        record = await _ask(self._settings, {"op": "record", "id": self.id})
        self._update(record["job"])
        return JobRecord(
            arguments=Decoder(None).decode(record.get("args", b"")),
            result=Decoder(None).decode(record.get("result", b"")),
            attempts=[_attempt(attempt) for attempt in record["attempts"]],
            needs=record.get("needs", []),
        )

    async def _result(self, wait: float | dt.timedelta | None) -> Any:
        seconds = None if wait is None else jobs.microseconds_of("timeout", wait) / 1e6
        options: Options = {"call_id": self.id, "timeout": seconds}
        options["on_progress"] = self._settings.options.get("on_progress")
        options["declared"] = self._settings.invocation.declared
        settings = _with_only(self._settings, options)
        while True:
            try:
                return await Call(settings, RESULT_TOOL, {"stored": True}, gather=True).next()
            except errors.DeadlineError as e:
                is_outcome = e.ran or e.where.tool not in ("", RESULT_TOOL)
                if is_outcome or wait is not None:
                    raise


class Job(StoredJob):
    """A stored job, as the host last described it. ``refresh``, ``cancel`` and ``retry`` update it.

    Its methods raise NotFoundError once the host has forgotten the job.
    """

    def result(self, timeout: float | dt.timedelta | None = None) -> Any:
        """Waits for the job's end, and gives its result or raises its error.

        A repeating job gives its latest run's outcome. The client's ``returns`` and ``on_progress``
        apply, and its ``timeout`` doesn't.

        Args:
            timeout: raise DeadlineError after so many seconds, while the job goes on. None waits
                for as long as the job takes.
        """
        return finish(self._result(timeout))

    def refresh(self) -> None:
        """Asks the host for the job's state."""
        finish(self._do("get"))

    def record(self) -> JobRecord:
        """Gives the job's arguments, result and attempts, and updates the job."""
        return finish(self._record())

    def cancel(self, *, with_needs: bool = False) -> None:
        """Ends the job and its repetitions, without waiting for a running tool to stop.

        A job that has ended stays as it is. ``with_needs`` also cancels the jobs that it needs.
        """
        finish(self._do("cancel", with_needs=with_needs))

    def retry(self) -> None:
        """Runs a failed or cancelled job again. Any other job raises ConflictError."""
        finish(self._do("retry"))


class AsyncJob(StoredJob):
    """A Job of an AsyncClient."""

    async def result(self, timeout: float | dt.timedelta | None = None) -> Any:  # noqa: ASYNC109  as Job's
        """Does what Job.result does. If the task is cancelled, the job goes on."""
        return await self._result(timeout)

    async def refresh(self) -> None:
        """Does what Job.refresh does."""
        await self._do("get")

    async def record(self) -> JobRecord:
        """Does what Job.record does."""
        return await self._record()

    async def cancel(self, *, with_needs: bool = False) -> None:
        """Does what Job.cancel does."""
        await self._do("cancel", with_needs=with_needs)

    async def retry(self) -> None:
        """Does what Job.retry does."""
        await self._do("retry")


async def _ask(
    settings: Settings, request: Mapping[str, object], *, may_repeat: bool = True
) -> dict[str, Any]:
    options: Options = {"timeout": settings.options.get("timeout"), "idempotent": may_repeat}
    options["declared"] = settings.invocation.declared  # for a worker that gives only one form
    plain = dataclasses.replace(_with_only(settings, options), decoder=Decoder(None))
    answer: dict[str, Any] = await Call(plain, jobs.TOOL, dict(request), gather=True).next()
    return answer


def _with_only(settings: Settings, options: Options) -> Settings:
    """Replaces a client's options: its session, pool and id are the job's, not the request's."""
    return dataclasses.replace(settings, options=options, invocation=invocation_of(options))


def _progress(report: dict[str, Any]) -> Progress:
    return Progress(report["done"], report.get("total", 0.0), report.get("message", ""))


def _attempt(attempt: dict[str, Any]) -> JobAttempt:
    return JobAttempt(
        began=jobs.time_of(attempt["began_us"]) or jobs.EPOCH,
        ended=jobs.time_of(attempt["ended_us"]) or jobs.EPOCH,
        node=attempt.get("node", ""),
        worker=attempt.get("worker", ""),
        error=jobs.error_of(attempt.get("error")),
        traceback=attempt.get("traceback", ""),
    )
