"""What of ``logging`` reaches the host's log, at which of its levels."""

from __future__ import annotations

import json
import textwrap
from typing import TYPE_CHECKING, Any

import pytest

from snakepit.v1 import lane_pb2
from worker_host import WorkerProcess

if TYPE_CHECKING:
    from pathlib import Path

SOURCE = """
import logging, logging.config, os, sys
from snakepit import Context, tool

own = logging.getLogger(__name__)
library = logging.getLogger("asyncio.events")  # a module of Python's own
SET_UP

@tool
def work(ctx: Context) -> None:
    for log in (own, library, ctx.logger):
        log.debug("details")
        log.info("news")
        log.warning("careful")
"""


def logged(worker: WorkerProcess) -> list[str]:
    """Gives the level, the logger and the message of each line in the log."""
    lines = worker.stderr().splitlines()
    assert all(line.startswith("{") for line in lines), lines
    found: list[dict[str, Any]] = [json.loads(line) for line in lines]
    return [f"{x['@level']} {x['@module']} {x['@message']}" for x in found]


def start(tmp_path: Path, level: str, set_up: str = "") -> WorkerProcess:
    source = textwrap.dedent(SOURCE).replace("SET_UP", set_up)
    return WorkerProcess(tmp_path, source, SNAKEPIT_WORKER_LOG_LEVEL=level)


WARNINGS = ["warn tools careful", "warn asyncio.events careful", "warn snakepit.tool careful"]


@pytest.mark.parametrize(
    ("level", "more"),
    [
        ("error", ["info snakepit.tool news"]),
        ("info", ["info tools news", "info asyncio.events news", "info snakepit.tool news"]),
        (
            "debug",
            [
                "info tools news", "info asyncio.events news", "info snakepit.tool news",
                "debug tools details", "debug snakepit.tool details",
            ],
        ),
    ],
)  # fmt: skip
@pytest.mark.slow
def test_records_arrive_that_the_host_shows(tmp_path: Path, level: str, more: list[str]) -> None:
    with start(tmp_path, level) as worker:
        worker.call("work")
        assert sorted(logged(worker)) == sorted(WARNINGS + more)


def test_trace_shows_what_libraries_say_of_themselves(tmp_path: Path) -> None:
    with start(tmp_path, "trace") as worker:
        worker.call("work")
        assert "debug asyncio.events details" in logged(worker)


def test_level_that_the_adapter_sets_for_a_library_counts(tmp_path: Path) -> None:
    with start(tmp_path, "debug", "library.parent.setLevel(logging.DEBUG)") as worker:
        worker.call("work")
        assert "debug asyncio.events details" in logged(worker)


@pytest.mark.parametrize("before", ["", "library.debug('early'); "])
@pytest.mark.parametrize(
    "configure",
    [
        "logging.basicConfig(level=logging.DEBUG, filename=FILE)",
        """logging.config.dictConfig({
            "version": 1, "disable_existing_loggers": False,
            "handlers": {"h": {"class": "logging.FileHandler", "filename": FILE}},
            "root": {"level": "DEBUG", "handlers": ["h"]},
        })""",
    ],
    ids=["basicConfig", "dictConfig"],
)
@pytest.mark.slow
def test_debug_level_that_the_adapter_sets_counts_for_libraries_too(
    tmp_path: Path, configure: str, before: str
) -> None:
    file = tmp_path / "own.log"
    set_up = before + configure.replace("FILE", repr(str(file)))
    with start(tmp_path, "debug", set_up) as worker:
        worker.call("work")
        worker.call("work")
    assert file.read_text().count("details") == 6


def test_level_changes_while_the_worker_runs(tmp_path: Path) -> None:
    with start(tmp_path, "error") as worker, worker.lane() as host:
        shown = lane_pb2.Frame(optional=True, log_level=lane_pb2.LogLevel(level="info"))
        host.send(shown)
        host.call("work")
        assert "info tools news" in logged(worker)


@pytest.mark.parametrize(
    "set_up",
    [
        "logging.basicConfig(level=logging.INFO, format='own %(message)s')",
        "logging.basicConfig(level='INFO', format='own %(message)s', stream=sys.stdout)",
        """logging.config.dictConfig({
            "version": 1, "disable_existing_loggers": False,
            "formatters": {"f": {"format": "own %(message)s"}},
            "handlers": {"h": {"class": "logging.StreamHandler", "formatter": "f"}},
            "root": {"level": "INFO", "handlers": ["h"]},
        })""",
        """logging.config.dictConfig({
            "version": 1, "disable_existing_loggers": False,
            "formatters": {"f": {"format": "own %(message)s"}},
            "handlers": {"h": {"class": "logging.StreamHandler", "formatter": "f"}},
            "loggers": {"tools": {"level": "INFO", "handlers": ["h"]}},
        })""",
    ],
    ids=["basicConfig", "basicConfig to stdout", "dictConfig", "dictConfig of one logger"],
)
@pytest.mark.slow
def test_adapters_own_configuration_keeps_levels_and_doubles_nothing(
    tmp_path: Path, set_up: str
) -> None:
    with start(tmp_path, "error", set_up) as worker:
        worker.call("work")
        lines = [line for line in logged(worker) if " tools " in line]
        assert lines == ["info tools own news", "warn tools own careful"]


def test_log_file_gets_the_lines_as_well(tmp_path: Path) -> None:
    file = tmp_path / "own.log"
    with start(tmp_path, "info", f"logging.basicConfig(filename={str(file)!r})") as worker:
        worker.call("work")
        assert "info tools news" in logged(worker)
    assert "INFO:tools:news" in file.read_text()
