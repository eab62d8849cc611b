"""Tests of an adapter on a real host. pytest finds this plugin by itself.

::

    def test_add(snakepit_serve: Serve) -> None:
        host = snakepit_serve("tools.py", pool_size=2)
        assert host.call("add", a=1, b=2) == 3
"""

from __future__ import annotations

import contextlib
import json
import os
import shutil
import sys
from pathlib import Path
from typing import TYPE_CHECKING, Protocol

import pytest

from snakepit.pytest_plugin._realhost import RealHost, serving

if TYPE_CHECKING:
    from collections.abc import Iterator

__all__ = ["RealHost", "Serve"]


class Serve(Protocol):
    """The type of the fixture snakepit_serve."""

    def __call__(self, adapter: str | Path, /, **knobs: object) -> RealHost:
        """Starts a host, or gives the one that an earlier test has started with these arguments."""
        ...


def pytest_addoption(parser: pytest.Parser) -> None:
    """Adds --snakepit."""
    parser.addoption("--snakepit", default="snakepit", help="the program that serves adapters")


@pytest.fixture(scope="session")
def snakepit_serve(pytestconfig: pytest.Config) -> Iterator[Serve]:
    """Starts hosts with this Python, in pytest's root folder, and stops them at the end."""
    folders = os.pathsep.join([str(Path(sys.executable).parent), *os.get_exec_path()])
    program = shutil.which(pytestconfig.getoption("snakepit"), path=folders)
    if program is None:
        pytest.fail("the program snakepit isn't on PATH: name it with --snakepit", pytrace=False)
    hosts: dict[tuple[str, ...], RealHost] = {}
    with contextlib.ExitStack() as running:

        def serve(adapter: str | Path, /, **knobs: object) -> RealHost:
            knobs = {"python": sys.executable, "pool_size": 1, "orphan_grace": 0} | knobs
            flags = (f"--set={name}={_text(value)}" for name, value in knobs.items())
            arguments = "serve", str(adapter), "--skip-schedules", *flags
            command = str(Path(program).absolute()), *arguments
            if command not in hosts:
                hosts[command] = running.enter_context(serving(command, pytestconfig.rootpath))
            return hosts[command]

        yield serve


def _text(value: object) -> str:
    if isinstance(value, list):
        return ",".join(map(str, value))
    return json.dumps(value) if isinstance(value, dict | bool) else str(value)
