"""What the worker does with signals, and what the programs that its tools start do."""

from __future__ import annotations

from typing import TYPE_CHECKING

import pytest

from worker_host import WorkerProcess

if TYPE_CHECKING:
    from pathlib import Path

SOURCE = """
import multiprocessing, os, signal, subprocess, time
from snakepit import Context, tool

def end():
    os.kill(os.getpid(), signal.SIGINT)
    time.sleep(600)

@tool
def run() -> int:
    child = subprocess.Popen(["sleep", "600"])
    child.send_signal(signal.SIGINT)
    return child.wait()

@tool
def call(ctx: Context) -> int:
    return ctx.run(["sh", "-c", "kill -INT $$; exit 7"], check=False).returncode

@tool
def fork() -> int:
    child = multiprocessing.get_context("fork").Process(target=end)
    child.start()
    child.join()
    return child.exitcode

@tool
def itself() -> str:
    os.kill(os.getpid(), signal.SIGINT)
    return "goes on"
"""


@pytest.mark.parametrize(("tool", "end"), [("run", -2), ("call", -2), ("fork", 1)])
def test_programs_that_a_tool_starts_can_be_ended_by_sigint(
    tmp_path: Path, tool: str, end: int
) -> None:
    with WorkerProcess(tmp_path, SOURCE) as worker:
        assert worker.call(tool) == end


def test_worker_itself_ignores_sigint(tmp_path: Path) -> None:
    with WorkerProcess(tmp_path, SOURCE) as worker:
        assert worker.call("itself") == "goes on"
