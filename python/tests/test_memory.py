"""A session's memory as tools and tests see it, in the harness."""

import asyncio
import collections
import copy
import dataclasses
import datetime
import enum
import functools
import io
import pickle
import socket
import sqlite3
import sys
import threading
import types
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor

import numpy as np
import pandas as pd
import pytest

import snakepit
from snakepit import Adapter, Context, MemoryLoss, Session, errors, tool
from snakepit._sessions.memory import snapshot
from snakepit._sessions.memory.stay import Stay
from snakepit.testing import Harness


class Notes(Adapter):
    slots = 4

    def setup(self):
        self.kept = None

    @tool
    def add(self, ctx: Context, text: str) -> list[str]:
        notes = ctx.session.memory.setdefault("notes", [])
        notes.append(text)
        return notes

    @tool
    async def add_async(self, ctx: Context, text: str) -> list[str]:
        return self.add(ctx, text)

    @tool
    def run(self, ctx: Context):
        return self.work(ctx)

    @tool(cache=8)
    def count(self) -> int:
        return len(self.kept.memory.get("notes", ()))

    @tool(batch=2)
    def batched(self, n: list[int]) -> list[int]:
        return [len(self.kept.memory) for _ in n]


@pytest.fixture
def notes():
    with Harness(Notes, session="ann", timeout=30) as harness:
        yield harness


@pytest.fixture
def async_notes():
    with Harness(Notes, session="ann", session_durability="async", timeout=30) as harness:
        yield harness


def run(harness, work):
    """Runs a function in a call, and gives its result without encoding it."""
    results = []
    harness.adapter.work = lambda ctx: results.append(work(ctx))
    harness.call("run")
    return results[0]


def loss_of(harness):
    return run(harness, lambda ctx: ctx.session.take_loss())


@pytest.mark.parametrize("name", ["add", "add_async"])
def test_changes_in_place_survive_a_sleep(notes, name):
    notes.call(name, text="a")
    before = notes.memory()
    assert notes.sleep() == {}
    assert notes.call(name, text="b") == ["a", "b"]
    assert notes.memory() is not before
    assert loss_of(notes) is None
    notes.session = "bob"
    assert notes.call(name, text="c") == ["c"]


def test_closed_session_begins_empty(notes):
    notes.call("add", text="a")
    notes.checkpoint()
    notes.close_session()
    assert notes.call("add", text="b") == ["b"]


def test_first_calls_and_their_threads_share_one_dict(notes):
    together = threading.Barrier(8, timeout=30)

    def look(session):
        together.wait()
        session.memory.setdefault("notes", []).append("x")

    def work(ctx):
        with ThreadPoolExecutor(2) as pool:
            list(pool.map(look, [ctx.session] * 2))

    notes.adapter.work = work
    for call in [notes.start("run") for _ in range(4)]:
        call.result()
    assert notes.memory() == {"notes": ["x"] * 8}


def test_kept_session_gives_the_current_dict_and_is_never_cached(notes):
    notes.adapter.kept = run(notes, lambda ctx: ctx.session)
    assert notes.call("count") == 0
    notes.call("add", text="a")
    notes.sleep()
    with pytest.raises(errors.CallCancelledError, match="use it during its calls"):
        _ = notes.adapter.kept.memory
    assert notes.call("count") == 1
    with pytest.raises(errors.CallCancelledError):  # the id could be a later session's by now
        _ = notes.adapter.kept.memory
    notes.session = "bob"
    with pytest.raises(errors.ToolFailedError, match="a batch serves several callers"):
        notes.call("batched", n=1)


def test_hooks_have_the_memory():
    class Hooked(Notes):
        def on_session_open(self, session):
            self.kept = session
            session.memory["notes"] = ["open"]

        async def on_session_restore(self, session, _saved):
            session.memory["notes"].append("restore")

    with Harness(Hooked, session="ann") as first, Harness(Hooked, session="ann") as second:
        assert first.call("count") == 1
        second.take_over(first, planned=True)
        assert second.call("add", text="a") == ["open", "restore", "a"]
        assert loss_of(second) is None
        with pytest.raises(errors.FencedError):
            first.call("add", text="late")


def test_sleep_runs_the_hooks_and_ends_the_resources():
    @snakepit.resource(scope="session")
    def diary(session: Session) -> Iterator[Point]:
        yield Point()
        session.memory.setdefault("notes", []).append("ended")

    class Sleeper(Notes):
        @tool
        def use(self, _point: Point) -> None: ...

        def on_session_save(self, _session):
            return b"saved"

        def on_session_restore(self, session, saved):
            session.memory["notes"].append(saved.decode())

    module = types.ModuleType(__name__)
    module.diary, module.Sleeper = diary, Sleeper
    with Harness(module, session="ann") as harness:
        harness.call("add", text="a")
        harness.call("use")
        harness.sleep()
        harness.sleep()
        assert harness.call("add", text="b") == ["a", "ended", "saved", "b"]
        harness.call("use")
        harness.restore_session(b"again")  # the resource ends late, and must change nothing
        assert harness.memory() == {"notes": ["a", "ended", "saved", "b", "again"]}


@pytest.mark.parametrize(
    ("saves", "loss"),
    [([b"tea"], MemoryLoss(is_exact=False)), ([None], None), ([b"tea", None], None)],
)
def test_restore_without_the_data_that_hooks_have_kept_is_a_loss(saves, loss):
    class Cart(Adapter):
        def on_session_save(self, _session):
            return self.kept

        def on_session_restore(self, session, saved): ...

        @tool
        def take_loss(self, ctx: Context) -> str:
            return repr(ctx.session.take_loss())

    with Harness(Cart, session="ann") as harness:
        assert harness.call("take_loss") == "None"
        for kept in saves:
            harness.adapter.kept = kept
            harness.sleep()
            assert harness.call("take_loss") == "None"
        for _ in range(2):
            harness.kill_worker()
            assert harness.call("take_loss") == repr(loss)
            assert harness.call("take_loss") == "None"


def test_running_call_fails_with_its_killed_worker(notes):
    notes.adapter.work = lambda ctx: [ctx.check() for _ in iter(int, 1)]
    running = notes.start("run")
    notes.kill_worker()
    with pytest.raises(errors.UnavailableError, match="worker_crashed"):
        running.result()


def test_killed_worker_loses_no_answered_call(notes):
    notes.call("add", text="a")
    notes.call("add_async", text="b")
    notes.kill_worker()
    assert loss_of(notes) is None
    assert notes.memory() == {"notes": ["a", "b"]}


def test_call_fails_for_a_value_that_cannot_be_pickled_and_earlier_calls_are_kept(notes):
    notes.call("add", text="a")
    with pytest.raises(errors.Error, match=r"invalid_result.*notes") as raised:
        run(notes, lambda ctx: ctx.session.memory["notes"].append(threading.Lock()))
    assert raised.value.may_have_run
    run(notes, lambda _: None)  # it hasn't asked for the memory
    notes.kill_worker()
    assert notes.memory() == {"notes": ["a"]}


def test_killed_worker_loses_the_calls_since_the_checkpoint(async_notes):
    notes = async_notes
    notes.call("add", text="a")
    notes.checkpoint()
    notes.kill_worker()
    assert loss_of(notes) is None
    notes.call("add", text="b")
    run(notes, lambda ctx: ctx.session.state.update(n=1))
    notes.kill_worker()
    loss = loss_of(notes)
    assert (loss.calls, loss.is_exact, loss.state_is_newer, loss.keys) == (3, True, True, ())
    assert loss.checkpoint_at.tzinfo is datetime.UTC
    assert loss_of(notes) is None
    assert notes.memory() == {"notes": ["a"]}


def test_loss_that_nobody_took_is_kept_and_grows(async_notes):
    notes = async_notes
    notes.call("add", text="a")
    notes.kill_worker()
    notes.call("add", text="b")
    notes.memory()["notes"].append(threading.Lock())
    notes.checkpoint()
    run(notes, lambda _: None)
    notes.kill_worker()
    assert loss_of(notes) == MemoryLoss(calls=2, keys=("notes",), checkpoint_at=None)


def test_objects_stay_shared_and_arrays_keep_their_flags(notes):
    large, fixed = np.arange(300_000), np.arange(20_000)
    fixed.flags.writeable = False
    frame = pd.DataFrame({"n": np.arange(20_000), "text": ["x"] * 20_000})
    plain = {"bytes": b"b" * 70_000, "text": "é" * 70_000, "array": bytearray(70_000), 3: None}
    memory = notes.memory()
    memory.update(plain, a=[large], b=large, fixed=fixed, frame=frame, me=[memory], f=lambda: 7)
    assert notes.sleep() == {}
    got = notes.memory()
    assert got["a"][0] is got["b"]
    assert got["me"][0] is got
    assert np.array_equal(got["b"], large)
    assert (got["b"].flags.writeable, got["fixed"].flags.writeable) == (True, False)
    pd.testing.assert_frame_equal(got["frame"], frame)
    got["frame"].iloc[0, 0] = 5
    assert {key: got[key] for key in plain} == plain
    assert got["f"]() == 7


def chunks_of(**items):
    stay = Stay()
    stay.memory.update(items)
    cut = stay.tracker.cut(snapshot.take(stay, lambda: None), lambda: None)
    return cut.layout, [chunk.read() for chunk in cut.chunks]


def test_shift_before_large_values_rewrites_one_chunk():
    noise = np.random.default_rng(1).bytes(3 << 19)
    large = {"a": noise, "b": noise.hex(), "c": np.frombuffer(noise[::-1], np.uint8).copy()}
    before = chunks_of(first="x", **large)
    assert before == chunks_of(first="x", **copy.deepcopy(large))
    _, after = chunks_of(first="xyz", **large)
    assert [len(chunk) < 1000 for chunk in after if chunk not in before[1]] == [True]


def test_stored_names_stay_and_a_later_format_is_refused(notes):
    """The pickle names the class of the memory, so stored ones need it to keep its place."""
    assert b"snakepit._sessions.memory.memory\x94\x8c\x06Memory" in chunks_of()[1][0]
    assert b"snakepit\nMemoryLoss" in pickle.dumps(MemoryLoss, 0)
    notes.memory()["a"] = 1
    notes.sleep()
    record = notes._held("ann").record.memory
    record.data = record.data.replace(b"format\x01", b"format\x03")
    with pytest.raises(errors.InvalidError, match="it has format 3"):
        notes.call("add", text="a")


def test_keys_at_fault_are_left_out_and_named(async_notes):
    notes = async_notes
    memory = notes.memory()
    memory.update({"good": [memory], "bad": [], (1, "x"): []})
    memory["bad"].append(threading.Lock())
    memory[1, "x"].append(n for n in ())
    left_out = notes.sleep()
    assert notes.memory() is memory  # it stays awake
    notes.kill_worker()
    assert list(left_out) == ["bad", "(1, 'x')"]
    assert "_thread.lock" in left_out["bad"]
    assert loss_of(notes) == MemoryLoss(keys=("bad", "(1, 'x')"))
    assert list(notes.memory()) == ["good"]


class Failing:
    def __init__(self, *failures):
        self.failures = list(failures)

    def __reduce__(self):
        if self.failures:
            raise self.failures.pop()
        return Failing, ()


@pytest.mark.parametrize(
    "failures",
    [
        [MemoryError()] * 3,
        [RuntimeError("dictionary changed size during iteration")] * 3,
        [ValueError("only once")],
    ],
)
def test_passing_failure_fails_the_checkpoint_and_costs_no_key(notes, failures):
    notes.memory().setdefault("value", []).append(Failing(*failures))
    with pytest.raises(type(failures[0])):
        notes.checkpoint()


def test_known_types_are_refused_also_without_trials(notes, tmp_path):
    memory = notes.memory()
    memory.update({n: [] for n in range(100)})
    coroutine, database = asyncio.sleep(0), sqlite3.connect(":memory:")
    (tmp_path / "f").touch()
    with socket.socket(socket.AF_UNIX) as s, (tmp_path / "f").open() as file:
        for bad in ((n for n in ()), threading.RLock(), s, file, database, coroutine):
            with pytest.raises(TypeError, match="can't keep the key 'k'"):
                memory["k"] = bad
    coroutine.close()
    database.close()
    memory["k"] = io.BytesIO(b"fine")


@pytest.mark.parametrize(
    "assign",
    [
        lambda m, v: m.__setitem__("k", v),
        lambda m, v: m.update(other=1, k=v),
        lambda m, v: m.setdefault("k", v),
        lambda m, v: m.__ior__({"k": v}),
    ],
)
def test_each_assignment_names_its_key(notes, assign):
    with pytest.raises(TypeError, match=r"the key 'k'.*_thread\.lock"):
        assign(notes.memory(), {"deep": [threading.Lock()]})
    assert notes.memory() == {}


def test_trials_are_few_and_short(notes):
    class Counted:
        count = 0

        def __reduce__(self):
            Counted.count += 1
            return bytes, (bytes(1000),)

    memory = notes.memory()
    memory["long"] = [Counted() for _ in range(1000)]
    assert 0 < Counted.count < 250
    Counted.count = 0
    for _ in range(100):
        memory["same"] = Counted()
    assert Counted.count == 2  # for the pickle, and for its load
    memory.update({n: Counted() for n in range(100)})
    assert Counted.count < 40
    notes.checkpoint()
    with pytest.raises(TypeError):
        memory["new"] = [threading.Lock()]


def test_memory_is_a_plain_dict_to_copies_and_callers(notes):
    def work(ctx):
        ctx.session.memory |= {"a": [1]}
        with pytest.raises(AttributeError, match="can't be replaced"):
            ctx.session.memory = {}
        return ctx.session.memory

    notes.adapter.work = work
    assert notes.call("run") == {"a": [1]}
    assert type(copy.deepcopy(notes.memory())) is dict


def test_subclass_of_session_keeps_its_own_attribute():
    class Own(Session):
        pass

    own = Own(None, "ann")
    own.memory = [1]
    assert own.memory == [1]
    assert pickle.loads(pickle.dumps(Session(None, "ann"))).id == "ann"  # noqa: S301


class Point:
    pass


def sleep_with_a_lost_class(harness, monkeypatch):
    old = types.ModuleType("old_shapes")
    old.Point = type("Point", (), {"__module__": "old_shapes"})
    monkeypatch.setitem(sys.modules, "old_shapes", old)
    point = old.Point()
    point.memory, point.array = harness.memory(), np.zeros(20_000)
    harness.memory()["point"] = point
    harness.sleep()
    monkeypatch.delitem(sys.modules, "old_shapes")
    return old


def test_checkpoint_that_cannot_be_unpickled_is_kept(notes, monkeypatch):
    old = sleep_with_a_lost_class(notes, monkeypatch)
    with pytest.raises(errors.ToolFailedError, match="No module named 'old_shapes'") as raised:
        notes.call("add", text="a")
    assert "the checkpoint is kept" in raised.value.hint
    monkeypatch.setitem(sys.modules, "old_shapes", old)
    assert list(notes.memory()) == ["point"]


class Migrating(Notes):
    def on_memory_migrate(self, session, checkpoint):
        assert isinstance(checkpoint, snakepit.Checkpoint)
        assert isinstance(checkpoint.error, ModuleNotFoundError)
        with pytest.raises(RuntimeError, match="doesn't exist while"):
            _ = session.memory
        checkpoint.load({"old_shapes": __name__})["point"].array += 1
        return checkpoint.load(renamed={"old_shapes.Point": Point}) | {"notes": ["migrated"]}


class MigratingAsync(Migrating):
    async def on_memory_migrate(self, session, checkpoint):
        await session.state.aload()
        return super().on_memory_migrate(session, checkpoint)


@pytest.mark.parametrize("adapter", [Migrating, MigratingAsync])
def test_hook_migrates_a_checkpoint(adapter, monkeypatch):
    with Harness(adapter, session="ann", timeout=30) as harness:
        sleep_with_a_lost_class(harness, monkeypatch)
        assert harness.call("add", text="a") == ["migrated", "a"]
        point = harness.memory()["point"]
        assert type(point) is Point
        assert point.memory is harness.memory()
        assert not point.array.any()
        sleep_with_a_lost_class(harness, monkeypatch)
        harness.home = False  # no hook loads the memory, so the tool does, and blocks the loop
        assert harness.call("add_async", text="b") == ["migrated", "b"]


def test_hook_that_returns_nothing_loses_nothing(monkeypatch):
    class Forgetful(Notes):
        def on_memory_migrate(self, _session, checkpoint):
            checkpoint.load({"old_shapes.Point": Point})

    with Harness(Forgetful, session="ann") as harness:
        sleep_with_a_lost_class(harness, monkeypatch)
        with pytest.raises(errors.ToolFailedError, match="as a dict, not NoneType"):
            harness.call("add", text="a")


@pytest.mark.parametrize(
    "derive",
    [
        lambda f: f.dropna(),
        lambda f: f.assign(other=1),
        lambda f: f.reset_index(drop=True),
        lambda f: f.copy(deep=False),
        lambda f: f[list(f.columns)],
        lambda f: f["when"].copy(deep=False),
    ],
)
def test_frames_that_share_arrays_stay_independent(notes, derive):
    pd = pytest.importorskip("pandas", minversion="3")

    def make():
        columns = {
            "when": pd.to_datetime(["2020", "2021"]),
            "kind": pd.Categorical(["a", "b"]),
            "text": pd.array(["a", "b"], dtype="string[python]"),
            "arrow": pd.array(["a", "b"], dtype="str"),
            "count": pd.array([1, 2], dtype="Int64"),
        }
        frame = pd.DataFrame(columns, index=pd.date_range("2020", periods=2, name="day"))
        frame.attrs["unit"] = "m"
        return frame

    raw = make()
    run(notes, lambda ctx: ctx.session.memory.update(raw=raw, same=raw, work=derive(raw)))
    notes.sleep()
    memory = run(notes, lambda ctx: ctx.session.memory)
    work = memory["work"]
    if work.ndim == 1:
        work.iloc[0] = work.iloc[1]
    else:
        for column in range(work.shape[1]):
            work.iloc[0, column] = work.iloc[1, column]
    pd.testing.assert_frame_equal(memory["raw"], make())
    assert memory["raw"].attrs == {"unit": "m"}
    assert memory["same"] is memory["raw"]


class Table(pd.DataFrame):
    @property
    def _constructor(self):
        return Table


class BareTable(pd.DataFrame):
    pass


@pytest.mark.parametrize("kind", [Table, BareTable])
def test_frames_of_a_subclass_stay_independent_and_keep_their_class(notes, kind):
    first = kind({"text": ["a", "b"], "group": pd.Categorical(["a", "z"]), "n": [1, 2]})
    notes.memory().update(first=first, second=kind(first))
    notes.sleep()
    memory = notes.memory()
    memory["second"].iloc[0] = ["z", "z", 9]
    assert type(memory["first"]) is type(memory["second"]) is kind
    assert memory["first"].iloc[0].tolist() == ["a", "a", 1]


class StatusError(Exception):
    def __init__(self, *, code):
        super().__init__(f"status {code}")
        self.code = code


class PrefixedError(ValueError):
    __slots__ = ("code",)

    def __init__(self, code):
        super().__init__(f"status {code}")
        self.code = code


class MissingError(FileNotFoundError):
    def __init__(self, code):
        super().__init__(2, "not there", "a.txt")
        self.code = code


class OwnError(StatusError):
    def __reduce__(self):
        return functools.partial(OwnError, code=self.code), ()


class FieldsError(OSError):
    def __init__(self, code):
        self.errno, self.strerror, self.filename, self.code = 2, "not there", "a.txt", code


class LineError(SyntaxError):
    def __init__(self, code):
        self.msg, self.lineno, self.code = "bad", 3, code


class ExitError(SystemExit):
    def __init__(self, *, code):
        super().__init__(code)


@dataclasses.dataclass(frozen=True)
class FrozenError(Exception):
    code: int


@dataclasses.dataclass(frozen=True, slots=True)
class SlottedError(Exception):
    code: int
    text: str | None = None


@pytest.mark.parametrize(
    "kind",
    [
        *(StatusError, PrefixedError, MissingError, OwnError, FieldsError),
        *(LineError, ExitError, FrozenError, SlottedError),
    ],
)
def test_exception_with_its_own_parameters_comes_back_as_it_was(notes, kind):
    error = kind(code=5)
    notes.memory()["errors"] = [error, KeyError("plain"), kind]
    notes.sleep()
    back, plain, same = notes.memory()["errors"]
    assert back is not error
    assert (type(back), str(back), back.args, back.code) == (kind, str(error), error.args, 5)
    assert repr(back) == repr(error)
    assert (repr(plain), same) == ("KeyError('plain')", kind)


class RebuildingError(Exception):
    def __init__(self, code):
        super().__init__(code)
        self.code = code

    def __setstate__(self, state):
        vars(self).update(state, is_rebuilt=True)


def test_exception_with_its_own_setstate_gets_its_state_through_that(notes):
    notes.memory()["error"] = RebuildingError(5)
    notes.sleep()
    assert vars(notes.memory()["error"]) == {"code": 5, "is_rebuilt": True}


def test_session_that_is_closed_asleep_is_restored_for_its_close_hook():
    closed = []

    class Closing(Notes):
        def on_session_close(self, session, moved):
            closed.append((moved, list(session.memory["notes"])))

    with Harness(Closing, session="ann") as harness:
        harness.call("add", text="a")
        harness.sleep()
        harness.close_session()
    assert closed == [(True, ["a"]), (False, ["a"])]


Role = enum.Enum("UserRole", "ADMIN GUEST")
Pair = collections.namedtuple("NamedPair", "x y")


def test_class_with_another_name_in_its_module_stays_that_class(notes):
    notes.memory().update(role=Role.ADMIN, pair=Pair(1, 2))
    taken = snapshot.take(Stay(memory=notes.memory()), lambda: None)
    assert b"cloudpickle" not in taken.parts[0]  # it would find its copy in this process alone
    notes.sleep()
    assert notes.memory()["role"] is Role.ADMIN
    assert type(notes.memory()["pair"]) is Pair


latest_class = None


def test_class_in_a_variable_that_calls_set_is_kept_by_its_value(notes):
    global latest_class  # noqa: PLW0603  as an adapter may do
    latest_class = collections.namedtuple("Made", "x")
    notes.memory()["made"] = latest_class(1)
    notes.sleep()
    latest_class = None
    assert notes.memory()["made"].x == 1


def test_harness_gives_each_session_a_folder_that_outlasts_its_sleep():
    @tool
    def append(ctx: Context) -> str:
        with (ctx.session.folder / "log").open("a+") as log:
            log.write(ctx.session.id)
            log.seek(0)
            return log.read()

    with Harness(append, session="ann") as harness:
        harness.call("append")
        harness.sleep()
        assert harness.call("append") == "annann"
        harness.close_session()
        assert harness.call("append") == "ann"
