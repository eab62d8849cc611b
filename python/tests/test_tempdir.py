"""ctx.tempdir in the harness. host/assembly tests it in real workers."""

import os
import threading
from collections.abc import Iterator
from pathlib import Path

import pytest

from snakepit import Adapter, Context, current, errors, tool
from snakepit._calls import scratch
from snakepit.testing import Harness

PATIENCE = 60


@pytest.fixture(autouse=True)
def temporary(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Iterator[Path]:
    """Holds that no test leaves a folder."""
    monkeypatch.setattr("tempfile.tempdir", str(tmp_path))
    yield tmp_path
    assert not list(tmp_path.glob("call-*"))


class Tools(Adapter):
    slots = 2

    def setup(self) -> None:
        self.both = threading.Barrier(2, timeout=PATIENCE)

    @tool
    def swap(self, ctx: Context, text: str) -> str:
        (ctx.tempdir / "scratch.txt").write_text(text)
        self.both.wait()
        return (current().tempdir / "scratch.txt").read_text()

    @tool
    def lock_up(self, ctx: Context, outside: Path) -> None:
        (ctx.tempdir / "link").symlink_to(outside)
        (ctx.tempdir / "locked" / "inner").mkdir(parents=True)
        (ctx.tempdir / "locked").chmod(0)


def test_calls_at_once_do_not_see_each_others_files() -> None:
    with Harness(Tools) as tools:
        calls = [tools.start("swap", text=text) for text in "ab"]
        assert [call.result() for call in calls] == ["a", "b"]


def test_locked_folder_is_removed_and_a_link_is_not_followed(temporary: Path) -> None:
    (temporary / "outside" / "kept").mkdir(parents=True)
    with Harness(Tools) as tools:
        tools.call("lock_up", outside=str(temporary / "outside"))
    assert (temporary / "outside" / "kept").exists()


def test_very_deep_tree_is_removed() -> None:
    @tool
    def nest(ctx: Context) -> str:
        folder = os.open(ctx.tempdir, os.O_RDONLY)
        for _ in range(1500):
            os.mkdir("below", dir_fd=folder)
            above, folder = folder, os.open("below", os.O_RDONLY, dir_fd=folder)
            os.close(above)
        os.close(folder)
        return str(ctx.tempdir)

    with Harness(nest) as tools:
        assert not Path(tools.call("nest")).exists()


def test_link_in_the_folders_place_is_removed_and_not_followed(temporary: Path) -> None:
    (temporary / "outside" / "kept").mkdir(parents=True)

    @tool
    def replace(ctx: Context) -> str:
        ctx.tempdir.rmdir()
        ctx.tempdir.symlink_to(temporary / "outside")
        return str(ctx.tempdir)

    with Harness(replace) as tools:
        assert not Path(tools.call("replace")).is_symlink()
    assert (temporary / "outside" / "kept").exists()


@pytest.mark.parametrize("used", [False, True])
def test_context_that_outlives_its_call_makes_no_folder(*, used: bool) -> None:
    kept: list[Context] = []

    @tool
    def keep(ctx: Context) -> bool:
        kept.append(ctx)
        return used and ctx.tempdir.is_dir()

    with Harness(keep) as tools:
        assert tools.call("keep") == used
    with pytest.raises(errors.CallCancelledError, match="the call has ended"):
        _ = kept[0].tempdir


def test_batch_keeps_its_folder_when_its_first_call_leaves() -> None:
    began, left = threading.Event(), threading.Event()

    @tool(batch=2, wait=PATIENCE)
    def read(ctx: Context, text: list[str]) -> list[str]:
        (ctx.tempdir / "all").write_text("".join(text))
        began.set()
        assert left.wait(PATIENCE)
        return [(current().tempdir / "all").read_text()] * len(text)

    with Harness(read) as tools:
        first, second = (tools.start("read", text=text) for text in "ab")
        assert began.wait(PATIENCE)
        first.cancel()
        with pytest.raises(errors.CallCancelledError):
            first.result()
        left.set()
        assert second.result() == "ab"


def test_batch_runs_programs_and_calls_no_host_tool() -> None:
    @tool(batch=2, wait=0)
    def ask(ctx: Context, n: list[int]) -> list[int]:
        ctx.run(["touch", "made"], cwd=ctx.tempdir, check=True)
        assert (ctx.tempdir / "made").exists()
        return ctx.host.double(n=n)

    with Harness(ask) as tools, pytest.raises(errors.ToolFailedError, match="several callers"):
        tools.call("ask", n=1)


def test_worker_goes_back_from_the_folders_of_overlapping_calls(
    temporary: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.chdir(temporary)
    entered = {name: threading.Event() for name in "ab"}
    may_end = {name: threading.Event() for name in "ab"}

    class Movers(Adapter):
        slots = 2

        @tool
        def enter(self, ctx: Context, name: str) -> None:
            (ctx.tempdir / "inner").mkdir()
            os.chdir(ctx.tempdir / "inner")
            entered[name].set()
            assert may_end[name].wait(PATIENCE)

    with Harness(Movers) as tools:
        calls = {}
        for name in "ab":
            calls[name] = tools.start("enter", name=name)
            assert entered[name].wait(PATIENCE)
        for name in "ab":
            may_end[name].set()
            calls[name].result()
    assert Path.cwd() == temporary.resolve()


def test_change_to_another_folder_stays(temporary: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(temporary.parent)

    @tool
    def move(ctx: Context) -> None:
        os.chdir(ctx.tempdir.parent)

    with Harness(move) as tools:
        tools.call("move")
    assert Path.cwd() == temporary.resolve()


def test_other_async_calls_run_while_a_folder_is_removed(monkeypatch: pytest.MonkeyPatch) -> None:
    removing, may_remove = threading.Event(), threading.Event()
    remove_tree = scratch._remove_tree

    def slowly(folder: Path) -> None:
        removing.set()
        assert may_remove.wait(PATIENCE)
        remove_tree(folder)

    monkeypatch.setattr(scratch, "_remove_tree", slowly)
    shared: list[str] = []

    class Async(Adapter):
        slots = 2

        @tool
        async def fill(self, ctx: Context) -> list[str]:
            shared.append(str(ctx.tempdir))
            return shared

        @tool
        async def clear(self) -> None:
            shared.clear()

    with Harness(Async) as tools:
        filling = tools.start("fill")
        assert removing.wait(PATIENCE)
        tools.call("clear")
        may_remove.set()
        (folder,) = filling.result()
        assert not Path(folder).exists()
