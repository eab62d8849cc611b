"""A pytest plugin that runs the selected tests, and writes a line of JSON for each result."""

from __future__ import annotations

import json
from pathlib import Path
from typing import TYPE_CHECKING

import pytest

if TYPE_CHECKING:
    from collections.abc import Generator


def pytest_addoption(parser: pytest.Parser) -> None:
    parser.addoption("--selection", help="a file with FILE::FUNCTION in each line")
    parser.addoption("--reports", help="the file to which results are appended")


def pytest_collection_modifyitems(config: pytest.Config, items: list[pytest.Function]) -> None:
    selected = set(Path(config.getoption("selection")).read_text(encoding="utf-8").split())
    items[:] = [item for item in items if f"{item.path.name}::{item.originalname}" in selected]


@pytest.hookimpl(wrapper=True, tryfirst=True)
def pytest_runtest_makereport(
    item: pytest.Function,
) -> Generator[None, pytest.TestReport, pytest.TestReport]:
    report = yield
    if report.when == "call" or not report.passed:
        line = {
            "file": item.path.name,
            "name": item.originalname,
            "part": item.name.removeprefix(item.originalname),
            "outcome": report.outcome,
            "seconds": report.duration,
            "output": "" if report.passed else report.longreprtext + report.capstderr,
        }
        with Path(item.config.getoption("reports")).open("a", encoding="utf-8") as reports:
            print(json.dumps(line), file=reports)
    return report
