"""No caller's data appears in another caller's chart."""

import asyncio
import contextlib
import io
import queue
import threading
from concurrent.futures import ThreadPoolExecutor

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
    assert not plt.get_fignums()


def test_calls_at_the_same_time_draw_apart():
    with Harness(Charts) as tools:
        calls = [tools.start("together") for _ in range(2)]
        assert [call.result() for call in calls] == [2, 2]


def line():
    plt.plot([0, 1])
    return len(plt.gca().lines)


class Threads(Adapter):
    slots = 2

    def setup(self):
        self.pool, self.meet = ThreadPoolExecutor(1), threading.Barrier(1)
        self.asked, self.answers = queue.Queue(), queue.Queue()
        self.server = threading.Thread(target=self.serve)
        self.server.start()

    def serve(self):
        for work in iter(self.asked.get, None):
            try:
                self.answers.put(work())
            except RuntimeError as e:
                self.answers.put(str(e))

    def close(self):
        self.asked.put(None)
        self.server.join()
        self.pool.shutdown()

    @tool
    async def in_loop(self) -> list:
        return [await asyncio.get_running_loop().run_in_executor(None, line), line()]

    @tool
    def draw(self, way: str) -> list:
        plt.figure()
        self.meet.wait(30)
        if way == "pool":
            first = self.pool.submit(line).result()
        else:
            if way == "thread":
                thread = threading.Thread(target=lambda: self.answers.put(line()))
                thread.start()
                thread.join()
            else:
                self.asked.put(line)
            first = self.answers.get(timeout=30)
        self.meet.wait(30)
        return [first, line()]


@pytest.mark.parametrize("way", ["pool", "thread", "queue"])
def test_thread_without_a_context_draws_for_the_call(way):
    with Harness(Threads) as tools:
        assert [tools.call("draw", way=way) for _ in range(3)] == [[1, 2]] * 3
        assert [tools.call("in_loop") for _ in range(2)] == [[1, 2]] * 2


@pytest.mark.parametrize("way", ["pool", "thread", "queue"])
def test_thread_draws_for_its_own_of_several_calls_or_is_refused(way):
    with Harness(Threads) as tools:
        tools.adapter.meet = threading.Barrier(2)
        for first, second in [c.result() for c in [tools.start("draw", way=way) for _ in "ab"]]:
            if way == "queue":
                assert ("several calls run" in first, second) == (True, 1)
            else:
                assert (first, second) == (1, 2)


def test_thread_that_outlives_its_call_does_not_draw_for_the_next():
    go, threads = threading.Event(), []

    class Late(Adapter):
        @tool
        def start(self) -> None:
            threads.append(threading.Thread(target=lambda: go.wait(30) and line()))
            threads[0].start()

        @tool
        def draw(self) -> int:
            go.set()
            threads[0].join()
            return line()

    with Harness(Late) as tools:
        tools.call("start")
        assert tools.call("draw") == 1


def test_figure_of_the_author_is_the_current_one_until_a_call_closes_it():
    figure, axes = plt.subplots()

    @tool
    def draw(close: bool = False) -> list:
        axes.plot([0, 1])
        seen = [plt.gcf() is figure, len(plt.gca().lines)]
        if close:
            plt.close()
        return seen

    with Harness(draw) as tools:
        seen = [tools.call("draw", close=close) for close in (False, True, False)]
    assert seen == [[True, 1], [True, 2], [False, 0]]


@pytest.mark.parametrize("places", [[0], ["Ann"]])
def test_what_pyplot_draws_into_a_figure_of_the_author_goes_with_the_call(places):
    figure, axes = plt.subplots()
    axes.set_xlabel("day")

    @tool
    def draw() -> int:
        plt.bar(places, [1], label="Ann")
        plt.xticks([0], ["Ann"])
        for write in (plt.title, plt.suptitle, plt.ylabel):
            write("Ann")
        plt.legend()
        return len(axes.patches)

    with Harness(draw) as tools:
        assert [tools.call("draw") for _ in "ab"] == [1, 1]
    picture = io.StringIO()
    figure.savefig(picture, format="svg")
    assert "Ann" not in picture.getvalue()


def test_two_calls_cannot_draw_into_a_figure_of_the_author_at_once():
    plt.figure()
    drawn, done = threading.Event(), threading.Event()

    class Shared(Adapter):
        slots = 2

        @tool
        def draw(self) -> int:
            line()
            drawn.set()
            done.wait(30)
            return line()

    with Harness(Shared) as tools:
        first = tools.start("draw")
        drawn.wait(30)
        with pytest.raises(errors.ToolFailedError, match=r"begin with plt\.figure"):
            tools.call("draw")
        done.set()
        assert first.result() == 2


LATE_IMPORT = """
import queue, threading
from snakepit import tool

asked, answers = queue.Queue(), queue.Queue()
serve = lambda: [answers.put(work()) for work in iter(asked.get, None)]
threading.Thread(target=serve, daemon=True).start()

@tool
def draw() -> int:
    import matplotlib.pyplot as plt
    plt.plot([0, 1])
    return len(plt.gca().lines)

@tool
def in_thread() -> int:
    asked.put(draw)
    return answers.get()
"""


def test_worker_whose_tool_imports_pyplot_has_the_same_rule(tmp_path):
    with WorkerProcess(tmp_path, LATE_IMPORT, MPLBACKEND="agg") as worker:
        worker.attach()
        assert [worker.call("draw") for _ in range(3)] == [1, 1, 1]
        assert [worker.call("in_thread") for _ in range(3)] == [1, 1, 1]


def test_bars_and_limits_of_one_call_leave_the_figure_of_setup():
    class Charts(Adapter):
        def setup(self) -> None:
            plt.plot([0, 1])

        def close(self) -> None:
            plt.close("all")

        @tool
        def bar(self, who: str, top: float, *, zooms: bool) -> list[object]:
            plt.bar([1], [top], label=who)
            if zooms:
                plt.ylim(0, 5)
                plt.yscale("symlog")
            names = [text.get_text() for text in plt.legend().get_texts()]
            return [names, bool(plt.ylim()[1] >= top), plt.gca().get_yscale()]

    with Harness(Charts) as tools:
        tools.call("bar", who="ann", top=3, zooms=True)
        assert tools.call("bar", who="bob", top=5000, zooms=False) == [["bob"], True, "linear"]
