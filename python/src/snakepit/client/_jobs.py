"""Stored jobs, as both clients see them."""

from __future__ import annotations

import dataclasses
from typing import TYPE_CHECKING, Any, Final, cast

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


class Pages:
    """Reads the list of jobs."""

    def __init__(
        self, settings: Settings, state: str | None, session: str | None, caller: str | None
    ) -> None:
        session = settings.invocation.session if session is None else session
        filters = {"state": state, "session": session, "caller": caller}
        self.has_more = True
        self._settings = settings
        self._request = {"op": "list"} | {name: text for name, text in filters.items() if text}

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
    stopping: bool
    """The job is cancelled, and its tool hasn't stopped yet."""
    progress: Progress | None
    """The latest report of a running job."""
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
        self.stopping = job.get("stopping", False)
        self.progress = _progress(job["progress"]) if job.get("progress") else None
        self.error = _error(job["error"]) if job.get("error") else None

    async def _do(self, op: str) -> None:
        request = {"op": op, "id": self.id}
        self._update(await _ask(self._settings, request, may_repeat=op != "retry"))

    async def _result(self, wait: float | dt.timedelta | None) -> Any:
        seconds = None if wait is None else jobs.microseconds_of("timeout", wait) / 1e6
        options: Options = {"call_id": self.id, "timeout": seconds}
        options["on_progress"] = self._settings.options.get("on_progress")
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

    Its methods raise NotFoundError once the host has forgotten the job, ``job_ttl`` after its end.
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

    def cancel(self) -> None:
        """Ends the job and its repetitions, without waiting for a running tool to stop.

        A job that has ended stays as it is.
        """
        finish(self._do("cancel"))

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

    async def cancel(self) -> None:
        """Does what Job.cancel does."""
        await self._do("cancel")

    async def retry(self) -> None:
        """Does what Job.retry does."""
        await self._do("retry")


async def _ask(
    settings: Settings, request: Mapping[str, object], *, may_repeat: bool = True
) -> dict[str, Any]:
    options: Options = {"timeout": settings.options.get("timeout"), "idempotent": may_repeat}
    options["declared"] = settings.invocation.declared  # the form of a submitted job's result
    plain = dataclasses.replace(_with_only(settings, options), decoder=Decoder(None))
    with jobs.explaining_old_host():
        answer: dict[str, Any] = await Call(plain, jobs.TOOL, dict(request), gather=True).next()
    return answer


def _with_only(settings: Settings, options: Options) -> Settings:
    """Replaces a client's options: its session, pool and id are the job's, not the request's."""
    return dataclasses.replace(settings, options=options, invocation=invocation_of(options))


def _progress(report: dict[str, Any]) -> Progress:
    return Progress(report["done"], report.get("total", 0.0), report.get("message", ""))


def _error(failure: dict[str, str]) -> errors.Error:
    kind, _ = errors.REASONS.get(failure["reason"], (errors.Error, ""))
    return kind(failure["message"], reason=failure["reason"])
