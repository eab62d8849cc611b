"""What a job prints names the job, and all other output stays as it is."""

import json

import pytest

from snakepit._telemetry import log, printed

OF_JOB = {"job": "import", "call": "(job)/1-A-0"}


def test_each_whole_line_of_a_job_is_a_record(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(log, "_call_fields", lambda: OF_JOB)
    *lines, rest = printed.JobLines(lambda: OF_JOB)("100% é\ntwo\nthr".encode()).split(b"\n")
    records = [json.loads(line) for line in lines]
    assert [(r["@message"], r["call"]) for r in records] == [
        ("100% é", OF_JOB["call"]),
        ("two", OF_JOB["call"]),
    ]
    assert rest == b"thr"


def test_other_output_stays_as_it_is() -> None:
    assert printed.JobLines(lambda: {"call": "c1"})(b"plain\n") == b"plain\n"
    rewrite = printed.JobLines(lambda: OF_JOB)
    for data in (b"begun", b" and ended\n", b"x" * 3000 + b"\n", b'{"@message": "own"}\n'):
        assert rewrite(data) == data
