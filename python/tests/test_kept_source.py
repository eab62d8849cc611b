"""A worker keeps its SDK when that changes on disk. integration/releases has earlier releases."""

import shutil
from pathlib import Path

import pytest

import snakepit
from test_memory_worker import Host
from worker_host import WorkerProcess

ADAPTER = """
import importlib, snakepit

@snakepit.tool
def run(ctx: snakepit.Context, code: str):
    return eval(code, globals() | dict(ctx=ctx))
"""
LATE = [
    "snakepit._api.run",
    "snakepit._tools.elixir.serving",
    "snakepit.mcp",
    "snakepit.subprocess",
    "snakepit.telemetry",
]


def overwrite(sdk):
    for file in sdk.rglob("*.py"):
        file.write_text("raise ImportError('another version')")


@pytest.mark.parametrize("update", [overwrite, shutil.rmtree])
def test_late_imports_get_the_sdk_of_the_start(tmp_path, update):
    sdk = tmp_path / "site" / "snakepit"
    shutil.copytree(Path(snakepit.__file__).parent, sdk)
    with WorkerProcess(tmp_path, ADAPTER, PYTHONPATH=str(sdk.parent)) as worker:
        worker.describe()
        update(sdk)
        with worker.lane() as lane:
            host = Host(worker, lane, tmp_path)
            with host.listener:
                assert host.run("ctx.session.memory.setdefault('n', 1)") == 1
                host.save()
                files = host.run(f"[importlib.import_module(name).__file__ for name in {LATE}]")
    assert all(Path(file).is_relative_to(sdk) for file in files)
