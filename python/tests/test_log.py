from __future__ import annotations

import json
import logging
import os
from datetime import datetime

import pytest

from snakepit._telemetry import log


def record(
    message: str, level: int = logging.INFO, extra: dict[str, object] | None = None
) -> logging.LogRecord:
    made = logging.LogRecord("snakepit.tool", level, "f.py", 1, message, None, None)
    made.snakepit = extra
    return made


@pytest.mark.parametrize(
    ("level", "name"),
    [
        (logging.CRITICAL, "error"),
        (logging.ERROR, "error"),
        (logging.WARNING, "warn"),
        (logging.INFO, "info"),
        (logging.DEBUG, "debug"),
        (1, "trace"),
    ],
)
def test_levels_are_hclogs(level: int, name: str) -> None:
    assert json.loads(log.format_line(record("x", level)))["@level"] == name


def test_line_holds_nothing_but_strings() -> None:
    fields = json.loads(log.format_line(record("hello", extra={"call": 7, "tool": None})))
    assert all(isinstance(v, str) for v in fields.values())
    assert fields["@message"] == "hello"
    assert fields["@module"] == "snakepit.tool"
    assert (fields["call"], fields["tool"]) == ("7", "None")
    assert datetime.fromisoformat(fields["@timestamp"]).utcoffset() is not None
    assert len(fields["@timestamp"]) == len("2026-11-24T01:54:49.293132+00:00")


@pytest.mark.parametrize("text", ["x" * 200_000, "\U0001f600" * 100_000, "\n" * 100_000])
def test_line_stays_below_what_a_host_reads(text: str) -> None:
    line = log.format_line(record(text, extra={f"k{i}": text for i in range(50)}))
    assert len(line) < 64 << 10
    assert line.count(b"\n") == 1
    json.loads(line)


def test_exception_is_part_of_the_message() -> None:
    e = ValueError("inner")
    made = logging.LogRecord("m", logging.ERROR, "f", 1, "outer", None, (type(e), e, None))
    assert "ValueError: inner" in json.loads(log.format_line(made))["@message"]


def test_reader_that_is_gone_bothers_nobody() -> None:
    reading, writing = os.pipe()
    os.close(reading)
    log.LineHandler(writing).emit(record("x"))
    os.close(writing)


def test_call_logger_adds_the_call() -> None:
    reading, writing = os.pipe()
    handler = log.LineHandler(writing)
    logger = logging.getLogger("snakepit.tool")
    logger.addHandler(handler)
    try:
        log.for_call("predict", "c-1", "").warning("slow: %d", 3)
    finally:
        logger.removeHandler(handler)
    os.close(writing)
    with os.fdopen(reading) as lines:
        fields = json.loads(lines.read())
    assert fields["@message"] == "slow: 3"
    assert (fields["tool"], fields["call"]) == ("predict", "c-1")
    assert "session" not in fields


@pytest.fixture
def lines():
    """The lines that the host would get, as dicts."""
    written = []

    class Collector(logging.Handler):
        def emit(self, record):
            written.append(json.loads(log.format_line(record)))

    handler = Collector()
    logging.getLogger().addHandler(handler)
    yield written
    logging.getLogger().removeHandler(handler)


@pytest.fixture(params=["plain", "of a call"])
def logger(request):
    is_plain = request.param == "plain"
    return logging.getLogger("shop") if is_plain else log.for_call("index", "c1", "ann")


def test_extra_arrives_as_fields(logger, lines):
    logger.error("x", extra={"document": "a.pdf", "pages": 3, "_private": 1})
    own = {name for name in lines[0] if name[0] != "@"} - {"tool", "call", "session"}
    assert own == {"document", "pages"}
    assert (lines[0]["document"], lines[0]["pages"]) == ("a.pdf", "3")


def test_extra_replaces_no_field_of_the_host(logger, lines):
    taken = ["tool", "session", "trace_id", "worker", "pool", "level"]
    logger.error("x", extra=dict.fromkeys([*taken, "@level", "a b=c"], "mine"))
    mine = {name for name, value in lines[0].items() if value == "mine"}
    assert mine == {*(f"extra_{name}" for name in taken), "_level", "a_b_c"}
    assert lines[0]["@level"] == "error"


def test_extra_is_bounded_as_labels_are(logger, lines):
    logger.error("x", extra={f"{i:02}{'k' * 1000}": "é" * 1000 for i in range(50)})
    kept = {name: value for name, value in lines[0].items() if name[0].isdigit()}
    assert [len(name) for name in kept] == [64] * 8
    assert set(kept.values()) == {"é" * 64}
    assert lines[0]["extra_dropped"] == "42"


def test_value_without_a_text_costs_no_record(logger, lines):
    class Broken:
        def __str__(self):
            raise RuntimeError

    logger.error("x", extra={"value": Broken()})
    assert lines[0]["value"] == "<Broken>"


def test_call_logger_takes_what_logging_or_a_handler_would_refuse(lines, caplog):
    logger = log.for_call("index", "c1", "ann")
    fields = {"name": "a.pdf", "snakepit": {"tool": "t"}, "at": datetime.max}
    logger.error("x", extra=fields)
    logger.error("y", extra="no mapping")
    assert (lines[0]["name"], lines[0]["tool"], lines[1]["@message"]) == ("a.pdf", "index", "y")
    assert "a.pdf" in json.dumps(vars(caplog.records[0]))


def test_only_the_beginning_of_a_long_list_is_read(logger, lines):
    class Unread:
        def __repr__(self):
            raise AssertionError

    logger.error("x", extra={"ids": [*range(1000), Unread()]})
    assert lines[0]["ids"] == str(list(range(1000)))[:128]


@pytest.mark.parametrize("is_own", [False, True])
def test_formatter_of_the_adapters_own_class_decides_on_the_fields(capfd, monkeypatch, is_own):
    class Masking(logging.Formatter):
        pass

    monkeypatch.setattr(log, "_writes_to_console", lambda _: True)
    handler = logging.StreamHandler()
    handler.setFormatter(Masking() if is_own else logging.Formatter())
    made = record("login")
    made.pin = "1234"
    assert log.write_for(handler, made)
    assert ("1234" in capfd.readouterr().err) != is_own
