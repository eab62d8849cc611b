"""No caller's data appears in another caller's chart."""

import contextlib
import io
import threading

import matplotlib.pyplot as plt
import pytest

from snakepit import Adapter, Context, File, errors, tool
from snakepit.testing import Harness
from worker_host import WorkerProcess

WAYS = {
    "file": lambda: File.image(plt.gcf()),
    "bytes": lambda: plt.savefig(io.BytesIO()),
    "figure": plt.gcf,
    "failure": lambda: 1 / 0,
}


@pytest.fixture(autouse=True)
def _without_windows():
    plt.switch_backend("agg")
    yield
    plt.close("all")


class Charts(Adapter):
    slots = 2

    def setup(self):
        plt.plot([0, 0])  # a warm-up that stays open
        self.seen = []
        self.meet = threading.Barrier(2)

    @tool
    def draw(self, way: str, number: int | None = None):
        if number:
            plt.figure(number)
        plt.plot([0, 1])
        self.seen.append((len(plt.gca().lines), len(plt.get_fignums())))
        return WAYS[way]()

    @tool
    def together(self, ctx: Context) -> int:
        plt.plot([0, 1])
        self.meet.wait(30)
        ctx.thread(plt.plot, [1, 0]).join()
        self.meet.wait(30)
        return len(plt.gca().lines)


@pytest.mark.parametrize("declared", [False, True])
@pytest.mark.parametrize("number", [None, 1])
@pytest.mark.parametrize("way", WAYS)
def test_each_call_begins_without_a_figure(way, number, declared):
    with Harness(Charts, declared=declared) as tools:
        for _ in range(2):
            with contextlib.suppress(errors.ToolFailedError, errors.InvalidResultError):
                tools.call("draw", way=way, number=number)
        assert tools.adapter.seen == [(1, 1)] * 2
    assert len(plt.gca().lines) == 1  # that of setup


def test_calls_at_the_same_time_draw_apart():
    with Harness(Charts) as tools:
        calls = [tools.start("together") for _ in range(2)]
        assert [call.result() for call in calls] == [2, 2]


LATE_IMPORT = """
from snakepit import tool

@tool
def draw() -> int:
    import matplotlib.pyplot as plt
    plt.plot([0, 1])
    return len(plt.gca().lines)
"""


def test_worker_whose_tool_imports_pyplot_has_the_same_rule(tmp_path):
    with WorkerProcess(tmp_path, LATE_IMPORT, MPLBACKEND="agg") as worker:
        worker.attach()
        assert [worker.call("draw") for _ in range(3)] == [1, 1, 1]
