"""The variables and files of builtin:interpreter in the session's checkpoints."""

import os
import sys

import pytest

from interpreter_host import LANDLOCK, SEGFAULT, notebook

pytestmark = pytest.mark.skipif(sys.platform != "linux", reason="only Linux has standbys")

DEFINITIONS = """
import abc, collections, dataclasses, enum, functools, typing, xml.dom.minidom
rate = 2
def scaled(n, *, plus=0): return n * rate + plus
triple = lambda n: scaled(n) + n
@functools.cache
def fib(n): return n if n < 2 else fib(n - 1) + fib(n - 2)
def counter():
    n = 0
    def up():
        nonlocal n
        n += 1
    return up, lambda: n
up, count = counter()
class Base(abc.ABC):
    @property
    def rate(self): return rate
@dataclasses.dataclass
class Item(Base):
    name: str
    tags: list = dataclasses.field(default_factory=list)
    def twice(self): return super().rate * 2
class Color(enum.Enum):
    RED = 1
class Oops(Exception):
    def __init__(self, a, b): self.a = a
class Row(typing.NamedTuple):
    n: int
item, red, oops, row = Item('a'), Color.RED, Oops(1, 2), Row(3)
holder, everything, search, h = {'tags': item.tags}, globals(), host.search, host
"""
USES = """
rate = 10; up(); item.tags.append(1)
[triple(1), fib(20), count(), item.twice(), isinstance(item, Item), red is Color.RED, oops.a, row.n,
 holder, everything is globals(), repr(item), xml.dom.minidom.__name__, search(q=1), h is host]
"""
USED = [11, 6765, 1, 20, True, True, 1, 3, {"tags": [1]}, True]
USED += ["Item(name='a', tags=[1])", "xml.dom.minidom", [1], True]

AWKWARD = """
import os, time
from snakepit._interpreter.confined import blame
blame.STALL = 0.5
class Loads:
    def __init__(self, *call): self.call = call
    def __reduce__(self): return self.call[0], self.call[1:]
class Saves(Loads):
    def __reduce__(self): self.call[0](*self.call[1:])
first = [1]
"""


@pytest.fixture(scope="module")
def shared():
    with notebook(LANDLOCK) as made:
        made.tools["search"] = lambda q: [q]
        yield made


@pytest.fixture
def nb(shared):
    shared.call("reset", files=True)
    return shared


def test_session_wakes_in_another_worker_with_all_it_had(nb):
    nb.call("put_file", name="lib/mine.py", text="n = 4")
    nb.value(DEFINITIONS + "import os, sys; sys.path.append('lib'); import mine; os.chdir('lib')")
    nb.save()
    with notebook(LANDLOCK) as other:
        other.chunks, other.checkpoint, other.tools = nb.chunks, nb.checkpoint, nb.tools
        result = other.run(USES)
        assert (result.data, result.state, result.not_kept, result.files) == (
            USED,
            "restored",
            [],
            [],
        )
        assert other.value("mine.n, os.listdir()") == [4, ["mine.py"]]
        assert "return n * rate + plus" in other.run("scaled(None)").error["traceback"]
        assert other.run("1").state == "kept"


def test_definitions_survive_two_sleeps_beside_a_damaged_variable(nb):
    nb.value(AWKWARD + "bad = Loads(int, 'x')" + DEFINITIONS)
    nb.sleep()
    nb.sleep()
    result = nb.run(USES)
    assert (result.data, result.not_kept) == (USED, ["bad"])


def test_arrays_come_back_writable_and_only_changes_are_written(nb):
    nb.value(
        "import numpy as np\na = np.random.rand(1 << 20); b = a; s = np.arange(3); t = 'é' * 2**21"
    )
    assert nb.save().sent > 8 << 20
    total = nb.value("a[0] = 2; a.sum()")
    assert nb.save().sent < 2 << 20
    nb.load()
    assert nb.value("r = a.sum(); a[1] = s[0] = 5; r, b[1], s, len(t)") == [
        total,
        5,
        [5, 1, 2],
        2**21,
    ]


def test_variable_that_cannot_be_saved_costs_only_itself(nb):
    nb.value(
        AWKWARD + "file = open('f', 'w'); dies = Saves(os._exit, 1); exits = Saves(exit)\n"
        "hangs = [first, Saves(time.sleep, 600)]; last = [first]"
    )
    assert nb.save().left_out == {}  # the host would keep the session awake
    assert nb.run("file.closed").not_kept == []
    nb.load()
    result = nb.run("last[0] is first")
    assert (result.data, result.not_kept) == (True, ["file", "dies", "exits", "hangs"])


def test_variable_that_cannot_be_loaded_costs_only_itself_and_what_holds_it(nb):
    nb.value(
        AWKWARD
        + """
class Node: pass
shared = [2]
fails = Node(); fails.child = child = Node(); child.parent = fails
fails.shared = shared; fails.bad = Loads(int, 'x')
dies = Loads(os._exit, 1)
holds = {'a': (dies,)}
def default(n=dies): pass
method = [default]
hangs = Loads(eval, '__import__("signal").raise_signal(14)')
last = [first, shared]
"""
    )
    nb.sleep()
    result = nb.run("last[0] is first and last[1] is shared")
    assert result.data is True
    assert result.not_kept == ["fails", "child", "dies", "holds", "default", "method", "hangs"]


def test_many_objects_of_a_class_that_crashes_cost_only_their_variable(nb):
    nb.value(AWKWARD + "bad = [Loads(os._exit, 1) for _ in range(50)]; last = [first]")
    nb.sleep()
    result = nb.run("last[0] is first")
    assert (result.data, result.not_kept) == (True, ["bad"])


def test_function_of_another_python_is_named_and_not_run(nb):
    nb.value("import importlib.util as u; u.MAGIC_NUMBER = b'else'\ndef f(): pass\nx = 1")
    nb.sleep()
    result = nb.run("x")
    assert (result.data, result.not_kept) == (1, ["f"])


def test_lost_calls_show_in_the_next_result_also_after_a_further_sleep(nb):
    nb.value("x = 1")
    nb.save()
    nb.value("x = 2; open('later', 'w').close()")
    nb.lost_calls = 1
    nb.load()
    assert nb.refusal("list_files").reason == "conflict"
    nb.sleep()
    result = nb.run("x")
    assert (result.data, result.state, result.lost_calls) == (1, "lost", 1)


def test_cells_and_a_rollback_go_on_beside_a_checkpoint(nb):
    os.mkfifo(nb.files / "gate")
    nb.value(
        "class Waits:\n  def __reduce__(self): return str, (open('gate').read(),)\n"
        "waits = Waits(); x = 1"
    )
    upload = nb.begin_save()
    assert upload.is_taken
    nb.value("x = 2")
    assert nb.run(SEGFAULT).state == "rolled_back"
    (nb.files / "gate").write_text("opened")
    assert upload.finish() == ""
    nb.load()
    assert nb.value("x, waits") == [1, "opened"]


def test_large_file_that_changes_beside_a_checkpoint_holds_the_calls_of_the_next(nb):
    os.mkfifo(nb.files / "gate")
    nb.value(
        "class Waits:\n  def __reduce__(self): return str, (open('gate').read(),)\n"
        "waits = Waits(); open('large', 'wb').write(bytes(9 << 20))"
    )
    upload = nb.begin_save()
    nb.value("del waits; open('large', 'ab').write(b'x')")
    (nb.files / "gate").write_text("")
    assert upload.finish() == "worker_busy"
    assert not nb.save().is_taken
    assert nb.save().is_taken


def test_session_without_a_checkpoint_begins_empty(nb):
    nb.value("x = 1; open('f', 'w').close()")
    nb.checkpoint = None
    nb.load()
    assert (nb.call("variables"), nb.call("list_files")) == ([], [])


def test_worker_unpickles_nothing(nb):
    nb.value(AWKWARD + "where = Loads(os.getpid)")
    nb.sleep()
    assert nb.value("where") in nb.descendants()
