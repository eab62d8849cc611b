"""Stored jobs in memory, as a host keeps them; for the test harness."""

from __future__ import annotations

import contextlib
import threading
from dataclasses import dataclass, field
from typing import TYPE_CHECKING, Any

import msgspec

from snakepit import _values, errors
from snakepit._api import jobs

if TYPE_CHECKING:
    import datetime as dt
    from collections.abc import Iterator


@dataclass(slots=True)
class SubmittedJob:
    """A job that a tool has submitted, with the options that it gave to ``ctx.submit``."""

    id: str
    """As ``ctx.submit`` returns it: with the tool's session in front, as in ``ann/nudge``."""
    tool: str
    arguments: dict[str, Any]
    session: str | None
    pool: str | None
    at: dt.datetime | None
    after: dt.timedelta | None
    every: dt.timedelta | None
    cron: str | None
    zone: str | None
    attempts: int | None
    timeout: dt.timedelta | None
    idempotent: bool
    metadata: dict[str, str]
    state: jobs.State = "queued"
    """``queued``, ``running``, ``done``, ``failed`` or ``cancelled``."""


@dataclass(frozen=True, slots=True)
class JobRecord:
    """A job, and what its run needs."""

    job: SubmittedJob
    submission: jobs.Submission
    identity: str


@dataclass(slots=True)
class JobStore:
    """The jobs of one harness by their ids, oldest first."""

    records: dict[str, JobRecord] = field(default_factory=dict[str, JobRecord])
    lock: threading.Lock = field(default_factory=threading.Lock)

    def serve(self, session: str, /, **request: Any) -> dict[str, str]:
        """Answers a tool of a session as the host's tool snakepit.jobs does."""
        job_id = f"{session}/{request['id']}" if session else request["id"]
        with self.lock:
            if request["op"] == "submit":
                submission = msgspec.convert(request["job"], jobs.Submission)
                self._submit(job_id, submission, request["identity"])
            elif request["op"] == "cancel":
                _cancel(self._find(job_id).job)
        return {"id": job_id}

    @contextlib.contextmanager
    def running(self, job_id: str) -> Iterator[JobRecord]:
        """Gives a queued job, and notes how its run has ended."""
        with self.lock:
            record = self._find(job_id)
            job = record.job
            if job.state != "queued":
                text = f"the job {job_id!r} is {job.state}, and only a queued job can run"
                raise errors.ConflictError(text)
            job.state = "running"
        end: jobs.State = "failed"
        try:
            yield record
            end = "done"
        finally:
            if job.state == "running":  # its own tool may have cancelled it
                job.state = "queued" if job.every or job.cron else end

    def end_session(self, session: str) -> None:
        with self.lock:
            for record in self.records.values():
                if record.job.session == session:
                    _cancel(record.job)

    def _find(self, job_id: str) -> JobRecord:
        if job_id not in self.records:
            text = f"no job has the id {job_id!r}; the ids are {list(self.records)}"
            raise errors.NotFoundError(text, reason="call_not_found")
        return self.records[job_id]

    def _submit(self, job_id: str, submission: jobs.Submission, identity: str) -> None:
        earlier = self.records.get(job_id)
        if earlier is not None and not submission.replace:
            if not _is_repeat(earlier.submission, submission):
                text = f"the job {job_id!r} has another call or repetition"
                raise errors.ConflictError(text, hint="pass replace=True, or use another id")
            return
        self.records.pop(job_id, None)
        self.records[job_id] = JobRecord(_described(job_id, submission), submission, identity)


def _cancel(job: SubmittedJob) -> None:
    if job.state in ("queued", "running"):
        job.state = "cancelled"


def _is_repeat(one: jobs.Submission, other: jobs.Submission) -> bool:
    compared = ("tool", "pool", "session", "every_us", "cron", "zone")
    if any(getattr(one, name) != getattr(other, name) for name in compared):
        return False
    decode = msgspec.msgpack.decode  # the order of keys doesn't count, and arrays stay bytes
    return one.args == other.args or bool(decode(one.args) == decode(other.args))


def _described(job_id: str, submission: jobs.Submission) -> SubmittedJob:
    return SubmittedJob(
        id=job_id,
        tool=submission.tool,
        arguments=_values.decode(submission.args),
        session=submission.session or None,
        pool=submission.pool or None,
        at=jobs.time_of(submission.at_us),
        after=jobs.duration_of(submission.after_us),
        every=jobs.duration_of(submission.every_us),
        cron=submission.cron or None,
        zone=submission.zone or None,
        attempts=submission.attempts or None,
        timeout=jobs.duration_of(submission.timeout_us),
        idempotent=submission.idempotent,
        metadata=submission.metadata,
    )
