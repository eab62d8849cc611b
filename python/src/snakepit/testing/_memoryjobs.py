"""Stored jobs in memory, as a host keeps them; for the test harness."""

from __future__ import annotations

import threading
from collections import Counter
from dataclasses import dataclass, field
from typing import TYPE_CHECKING, Any, Final

import msgspec

from snakepit import _values, errors
from snakepit._api import jobs

if TYPE_CHECKING:
    import datetime as dt
    from collections.abc import Callable

_DEFAULT_ATTEMPTS: Final = 5
# Their advice is to correct the call, so another attempt would fail too.
_FINAL: Final = (errors.InvalidError, errors.NotFoundError, errors.ExistsError, errors.DeniedError)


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
    needs: list[str] = field(default_factory=list[str])
    attempt: int = 0
    """How many attempts of this repetition have ended."""
    result: Any = None
    """Of its latest attempt, as is ``error``."""
    error: errors.Error | None = None


@dataclass(slots=True)
class JobRecord:
    """A job, and what its run needs."""

    job: SubmittedJob
    submission: jobs.Submission
    identity: str
    needs: list[JobRecord]
    own_result: bytes = b""
    """The encoded result of its latest attempt, as the jobs that need it get it."""


@dataclass(slots=True)
class JobStore:
    """The jobs of one harness by their ids, oldest first."""

    check: Callable[[SubmittedJob], None]
    """Raises the error by which a host would refuse a job."""
    records: dict[str, JobRecord] = field(default_factory=dict[str, JobRecord])
    lock: threading.Condition = field(default_factory=threading.Condition)
    running: Counter[str] = field(default_factory=Counter[str])
    """By tool. It also counts a job that was cancelled or replaced while it runs."""

    def serve(self, session: str, running: str, /, **request: Any) -> dict[str, Any]:
        """Answers a tool as the host's tool snakepit.jobs does. running is its own job's id."""
        job_id = f"{session}/{request['id']}" if session else request["id"]
        with self.lock:
            if request["op"] == "submit_many":
                return {"ids": self._submit_many(job_id, _submission(session, request), request)}
            if request["op"] == "submit":
                self._submit(job_id, _submission(session, request), request["identity"])
            elif request["op"] == "cancel":
                _cancel(self._find(job_id).job)
            elif request["op"] == "needed":
                needs = self._find(running).needs if running else []
                return {"jobs": [_outcome(needed) for needed in needs]}
        return {"id": job_id}

    def run(
        self,
        job_id: str,
        attempt: Callable[[JobRecord], Any],
        is_idempotent: Callable[[str], bool],
        max_running: Callable[[str], int | None],
    ) -> Any:
        """Makes one attempt of a queued job once its tool has room, and notes how it has ended."""

        def may_go_on() -> bool:
            job = self._find(job_id).job
            most = max_running(job.tool)
            return job.state != "queued" or most is None or self.running[job.tool] < most

        with self.lock:
            self.lock.wait_for(may_go_on)
            record = self._find(job_id)
            job = record.job
            if job.state != "queued":
                text = f"the job {job_id!r} is {job.state}, and only a queued job can run"
                raise errors.ConflictError(text)
            self._check_needs(record)
            job.state, job.result, job.error = "running", None, None
            record.own_result = b""
            self.running[job.tool] += 1
        end: jobs.State = "failed"
        try:
            job.result, end = attempt(record), "done"
        except errors.Error as e:
            job.error = e
            may_retry = (job.idempotent or is_idempotent(job.tool)) and not isinstance(e, _FINAL)
            if may_retry and job.attempt + 1 < (job.attempts or _DEFAULT_ATTEMPTS):
                end = "queued"
            raise
        finally:
            with self.lock:
                _end_attempt(job, end)
                self.running[job.tool] -= 1
                self.lock.notify_all()
        return job.result

    def _check_needs(self, record: JobRecord) -> None:
        enough = ("done", "failed", "cancelled") if record.submission.any_end else ("done",)
        for needed in (r.job for r in record.needs):
            if needed.state in enough:
                continue
            state: str = needed.state
            if self.records[needed.id].job is not needed:
                record.job.state, state = "failed", "replaced"
            text = f"the job {record.job.id!r} needs {needed.id!r}, which is {state}"
            raise errors.ConflictError(text)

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

    def _submit_many(
        self, stem: str, shared: jobs.Submission, request: dict[str, Any]
    ) -> list[str]:
        """Stores the jobs before the first that is refused, and raises if there are none."""
        ids: list[str] = []
        for number, part in enumerate(request["parts"], request["first"]):
            job_id, submission = f"{stem}-{number}", msgspec.structs.replace(shared, args=part)
            try:
                self._submit(job_id, submission, request["identity"])
            except errors.Error:
                if not ids:
                    raise
                break
            ids.append(job_id)
        return ids

    def _submit(self, job_id: str, submission: jobs.Submission, identity: str) -> None:
        job = _described(job_id, submission)
        self.check(job)
        earlier = self.records.get(job_id)
        if earlier is not None and not submission.replace:
            if not _is_repeat(earlier.submission, submission):
                text = f"the job {job_id!r} has another call or repetition"
                raise errors.ConflictError(text, hint="pass replace=True, or use another id")
            return
        needed = {self._find(name).job.id for name in submission.needs}
        needs = [r for name, r in self.records.items() if name in needed] if needed else []
        repeats = job.every or job.cron or any(r.job.every or r.job.cron for r in needs)
        if needs and (job_id in needed or repeats):
            text = "a job that repeats neither needs nor is needed, and no job needs its own id"
            raise errors.InvalidArgumentsError(text)
        self.records.pop(job_id, None)
        self.records[job_id] = JobRecord(job, submission, identity, needs)


def _submission(session: str, request: dict[str, Any]) -> jobs.Submission:
    given = msgspec.convert(request["job"], jobs.Submission)
    return msgspec.structs.replace(given, needs=[_in_session(session, n) for n in given.needs])


def _in_session(session: str, job_id: str) -> str:
    """Gives the id by which callers know a job, for either form that a session's tool may use."""
    return f"{session}/{job_id.removeprefix(f'{session}/')}" if session else job_id


def _end_attempt(job: SubmittedJob, end: jobs.State) -> None:
    job.attempt += 1
    if job.state != "running":  # its own tool has cancelled it
        return
    job.state = end
    if end != "queued" and (job.every or job.cron):
        job.state, job.attempt = "queued", 0


def _outcome(record: JobRecord) -> dict[str, Any]:
    job, result = record.job, record.own_result or _values.encode(None)
    error = job.error and {"reason": job.error.reason, "message": job.error.message}
    return {"id": job.id, "state": job.state, "result": result, "error": error}


def _cancel(job: SubmittedJob) -> None:
    if job.state in ("queued", "running"):
        job.state = "cancelled"


def _is_repeat(one: jobs.Submission, other: jobs.Submission) -> bool:
    compared = ("tool", "pool", "session", "every_us", "cron", "zone", "needs")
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
        needs=submission.needs,
    )
