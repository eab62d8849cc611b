"""The one pickler, and what a memory does about values that don't load."""

import ast
import dataclasses
import gc
import io
import pickle
import sys
import tomllib
import types

import cloudpickle
import numpy as np
import pytest
from packaging.requirements import Requirement

from snakepit import errors
from snakepit._sessions.memory import copies, faults, snapshot
from snakepit._sessions.memory.stay import Stay
from snakepit.testing import Harness
from test_layout import SOURCE, modules, named
from test_memory import Notes


@pytest.fixture
def notes():
    with Harness(Notes, session="ann", timeout=30) as harness:
        yield harness


def test_one_module_imports_cloudpickle():
    def reaches(path):
        source = path.read_text(encoding="utf-8")
        if "cloudpickle" not in source:
            return False
        nodes = ast.walk(ast.parse(source))
        texts = [node.value for node in nodes if isinstance(node, ast.Constant)]  # for sys.modules
        names = [*named(path, "snakepit"), *(text for text in texts if isinstance(text, str))]
        return any(name.partition(".")[0] == "cloudpickle" for name in names)

    users = [module for module, path in modules(SOURCE).items() if reaches(path)]
    assert users == ["snakepit._sessions.pickling.cloud"]


def test_no_later_cloudpickle_than_the_tested_one_is_allowed():
    project = tomllib.loads((SOURCE.parent / "pyproject.toml").read_text("utf-8"))["project"]
    (allowed,) = (r for r in map(Requirement, project["dependencies"]) if r.name == "cloudpickle")
    assert cloudpickle.__version__ in allowed.specifier
    assert "3.2" not in allowed.specifier  # read its changes before you allow it


# Cycles.


class ByName:
    __slots__ = ()

    def __hash__(self):
        return hash(self.name)

    def __eq__(self, other):
        return self.name == other.name


class Node(ByName):
    def __init__(self, name):
        self.neighbours, self.name = set(), name


class WithDefault(Node):
    name = ""  # an empty object has a hash, and it's the wrong one


class Slotted(ByName):
    __slots__ = ("name", "neighbours")
    __init__ = Node.__init__


@dataclasses.dataclass(frozen=True)
class Frozen:
    name: object
    neighbours: set = dataclasses.field(default_factory=set, compare=False)


@dataclasses.dataclass(frozen=True, slots=True)
class FrozenSlotted:
    name: object
    neighbours: set = dataclasses.field(default_factory=set, compare=False)


@dataclasses.dataclass(frozen=True)
class FrozenWithHash:
    name: object
    neighbours: set = dataclasses.field(default_factory=set)
    __eq__ = ByName.__eq__

    def __hash__(self):
        return hash(self.name)


def local_node(name):
    class Local(Node):
        pass

    return Local(name)


@pytest.mark.parametrize(
    "make", [Node, WithDefault, Slotted, Frozen, FrozenSlotted, FrozenWithHash, local_node]
)
@pytest.mark.parametrize("name", ["hub", (1, Frozen(np.int64(2)))], ids=["text", "record"])
def test_nodes_that_hash_by_name_and_know_each_other_are_restored(notes, make, name):
    hub, other = make(name), make("other")
    hub.neighbours.update([other, hub])
    other.neighbours.add(hub)
    notes.memory()["hub"] = hub
    assert notes.sleep() == {}
    back = notes.memory()["hub"]
    assert back is not hub
    assert back.name == name
    assert all(back in node.neighbours for node in back.neighbours)
    assert len(back.neighbours) == 2
    assert list(getattr(back, "__dict__", ())) == list(getattr(hub, "__dict__", ()))


@pytest.mark.parametrize(
    "holding",
    [lambda n: {(n, n): 1}, lambda n: frozenset([n]), lambda n: np.array([{n}, None])],
    ids=["tuple", "frozenset", "array"],
)
def test_cycle_may_go_through_other_values(notes, holding):
    node = Node("a")
    node.neighbours = holding(node)
    notes.memory()["node"] = node
    notes.sleep()
    back = notes.memory()["node"]
    assert list(back.neighbours) == list(holding(back))


def pickle_of(value):
    stay = Stay()
    stay.memory["value"] = value
    return bytes(snapshot.take(stay, lambda: None).parts[0])


def test_objects_outside_cycles_are_pickled_as_any_others():
    assert b"make_class" not in pickle_of([Node("a"), Frozen(Frozen("b"), {Node("c")})])


def family():
    """Is a cycle that every SDK has loaded, since no object is a key in it."""
    parent, child = Node("parent"), Node("child")
    parent.neighbours, child.neighbours = [child], [parent]
    return parent


def test_earlier_sdk_loads_the_cycles_that_it_could(monkeypatch):
    stored = pickle_of(family())
    assert b"make_class" in stored
    monkeypatch.setattr(copies, "make_class", lambda _first, make, arguments: make(*arguments))
    parent = pickle.loads(stored)[1]["value"]  # noqa: S301
    assert parent.neighbours[0].neighbours[0] is parent
    assert list(vars(parent)) == ["neighbours", "name"]


def test_hook_that_new_code_adds_gets_the_whole_state_once(notes, monkeypatch):
    def set_state(self, state):
        assert vars(self) == {}
        self.title, self.neighbours = state["name"], state["neighbours"]

    notes.memory()["parent"] = family()
    notes.sleep()
    monkeypatch.setattr(Node, "__setstate__", set_state, raising=False)
    assert list(vars(notes.memory()["parent"])) == ["title", "neighbours"]


# The keys of values that don't load.


class Unloadable:
    def __reduce__(self):
        return int, ("x",)


def failure_of(harness):
    with pytest.raises(errors.ToolFailedError) as raised:
        harness.call("add", text="a")
    return raised.value.message


def sleep_with(harness, items):
    dict.update(harness.memory(), items)  # without trials
    assert harness.sleep() == {}


def test_each_key_whose_value_does_not_load_is_named(notes):
    bad = Unloadable()
    good = [notes.memory(), notes.adapter, np.zeros(20_000), b"b" * 70_000, family(), lambda: 1]
    sleep_with(notes, {"good": good, "bad": {"deep": [bad]}, 7: 1, (1, "x"): (bad,), "last": []})
    assert failure_of(notes).endswith(""": 'x' (in the keys 'bad', "(1, 'x')")""")


def test_many_keys_are_counted(notes):
    sleep_with(notes, {f"k{n}": Unloadable() for n in range(20)})
    assert failure_of(notes).endswith("'k7' and 12 more)")


def with_old_classes(harness, monkeypatch):
    old = types.ModuleType("old_shapes")
    monkeypatch.setitem(sys.modules, "old_shapes", old)
    for name in "Point", "Line":
        setattr(old, name, dataclasses.make_dataclass(name, ["x"]))
        getattr(old, name).__module__ = "old_shapes"
    sleep_with(harness, {"points": [old.Point(1)], "line": old.Line(1), "n": 1})
    return old


def test_key_of_a_lost_class_is_named(notes, monkeypatch):
    del with_old_classes(notes, monkeypatch).Point
    assert failure_of(notes).endswith("(in the key 'points')")


def test_key_of_a_changed_class_is_named(notes, monkeypatch):
    with_old_classes(notes, monkeypatch).Line = dataclasses.make_dataclass("Line", ["y"])
    assert failure_of(notes).endswith("(in the key 'line')")


def test_key_that_a_migration_has_forgotten_is_named(monkeypatch):
    class Migrating(Notes):
        def on_memory_migrate(self, _session, checkpoint):
            return checkpoint.load({"old_shapes.Point": types.SimpleNamespace})

    with Harness(Migrating, session="ann") as harness:
        old = with_old_classes(harness, monkeypatch)
        del old.Point, old.Line
        assert failure_of(harness).endswith("(in the key 'line')")


def test_search_for_the_key_gives_up(notes, monkeypatch):
    monkeypatch.setattr(faults, "_BUDGET", -1)
    sleep_with(notes, {"bad": Unloadable()})
    assert failure_of(notes).endswith("with base 10: 'x'")


# The trial of a load.


@pytest.mark.parametrize(
    "make",
    [
        Unloadable,
        lambda: [io.BytesIO(bytes(3 << 20)), "é" * 70_000, bytearray(70_000), Unloadable()],
        lambda: [Unloadable(), np.zeros(3)],
        lambda: [Unloadable(), bytes(17 << 20), *map(str, range(100_000))],
        lambda: [Unloadable(), *map(str, range(100_000))],
    ],
    ids=["alone", "after payloads", "before an array", "before a huge payload", "long"],
)
def test_memory_refuses_a_value_that_would_not_load(notes, make):
    for _ in range(2):  # in a new memory, and in a restored one
        with pytest.raises(TypeError, match="the key 'k', because it can't be unpickled"):
            notes.memory()["k"] = make()
        assert notes.memory() == {}
        notes.sleep()


class Summing:
    def __init__(self, array):
        self.array = array

    def __setstate__(self, state):
        self.array, self.total = state["array"], state["array"].sum()


class Buffered:
    def __reduce__(self):
        return bytes, (pickle.PickleBuffer(bytes(70_000)),)


def test_memory_takes_what_it_loads_only_in_part(notes):
    notes.memory().update(
        array=Summing(np.zeros(3)),
        buffer=Buffered(),
        adapter=[notes.adapter],
        huge=[bytes(17 << 20)],
        texts=["a" * 70_000] + [str(n) * 70_000 for n in range(3)],
        long=list(map(str, range(100_000))),
        numbers=list(range(100_000)),
        code=[lambda: 1, local_node("a"), sys, notes.memory()],
    )
    assert notes.sleep() == {}


class Counted:
    loads = 0

    def __init__(self):
        self.data = bytes(1000)

    def __setstate__(self, state):
        Counted.loads += 1


def test_trial_loads_only_the_beginning(notes, monkeypatch):
    monkeypatch.setattr(Counted, "loads", 0)
    notes.memory()["long"] = [Counted() for _ in range(1000)]
    assert 0 < Counted.loads < 100


def test_trial_does_not_harm_the_original(notes, tmp_path):
    class Owner:
        def __del__(self):
            self.file.unlink(missing_ok=True)

    owner, single, items = Owner(), Single(), []
    owner.file, single.items = tmp_path / "file", items
    owner.file.touch()
    notes.memory().update(owner=owner, single=single)
    gc.collect()
    assert owner.file.exists()
    assert single.items is items


class Single:
    made = None

    def __new__(cls):
        cls.made = cls.made or super().__new__(cls)
        return cls.made
