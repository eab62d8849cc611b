"""A checkpoint means the same to code that has changed, and holds nothing of its worker."""

import pytest

from snakepit import Adapter, Context, tool
from snakepit.testing import Harness
from test_memory_restores import worker_after

SOURCE = """
import collections, dataclasses, enum, functools, typing, weakref
import msgspec, numpy
from snakepit import Adapter, Context, tool

MISSING = object()

@dataclasses.dataclass(slots=True, frozen=True)
class Slim:
    debit: int; credit: int
class Pair(typing.NamedTuple):
    debit: int; credit: int
class Struct(msgspec.Struct):
    debit: int; credit: int
class Colour(enum.Enum):
    RED = enum.auto(); GREEN = enum.auto()
class Mode(enum.IntFlag):
    RED = enum.auto(); GREEN = enum.auto(); BLUE = 64
class Size(enum.Enum):
    SMALL = "s"
class Metres(numpy.ndarray):
    pass
class Mapped(numpy.memmap):
    pass

@dataclasses.dataclass(slots=True, frozen=True)
class Hooked:
    is_restored: bool = False
    def __setstate__(self, _state):
        object.__setattr__(self, "is_restored", True)
@dataclasses.dataclass(slots=True, frozen=True)
class Symbol:
    text: str
    def __new__(cls, text):
        return object.__new__(cls)
    def __getnewargs__(self):
        return (self.text,)
class Money(collections.namedtuple("Money", "cents")):
    def __new__(cls, amount):
        return super().__new__(cls, round(amount * 100))
    def __getnewargs__(self):
        return (self.cents / 100,)
class Widths(collections.defaultdict):
    def __init__(self, sheet):
        super().__init__(list)
        self.sheet = sheet
class Votes(collections.Counter, collections.OrderedDict):
    pass
class One(tuple):
    _fields = ("x",)

@functools.cache
class Unit:
    pass
class Users:
    @classmethod
    @functools.cache
    def find(cls):
        return 1

class Books(Adapter):
    def setup(self):
        self.secrets = []

    @tool
    def run(self, ctx: Context, code: str):
        try:
            return eval(code, globals(), {"m": ctx.session.memory, "self": self})
        except Exception as e:
            return f"{type(e).__name__}: {e}"
"""
REORDERED = (
    SOURCE.replace("debit: int; credit: int", "credit: int; debit: int")
    .replace("RED = enum.auto(); GREEN", "GREEN = enum.auto(); RED")
    .replace("SMALL =", "LITTLE =")
)


def after(tmp_path, values, source):
    with worker_after(None, tmp_path, SOURCE) as first:
        assert first.run(f"m.update(v=[{values}])") is None
        assert first.save().left_out == {}
    return worker_after(first, tmp_path, source)


def test_fields_and_members_keep_their_meaning(tmp_path):
    records = "Slim(debit=1, credit=2), Pair(debit=1, credit=2), Struct(debit=1, credit=2)"
    members = "Colour.RED, Mode.RED | Mode.BLUE | 128, Mode(0)"
    with after(tmp_path, f"{records}, {members}, Size.SMALL", REORDERED) as host:
        assert host.run(f"m['v'] == [{records}, {members}, Size.LITTLE]") is True


@pytest.mark.slow
def test_records_with_hooks_of_their_own_come_back_through_them(tmp_path):
    with after(tmp_path, "Hooked(), Symbol('a'), Money(12.5), One((1,))", SOURCE) as host:
        assert host.run("m['v'] == [Hooked(True), Symbol('a'), (1250,), (1,)]") is True


@pytest.mark.parametrize(
    ("added", "claim"),
    [
        ("fee: int = 3", "m['v'] == [Slim(1, 2, 3)]"),
        ("tags: list = dataclasses.field(default_factory=list)", "m['v'] == [Slim(1, 2, [])]"),
        ("__setstate__ = lambda self, old: self.__init__(sum(old), 0)", "m['v'] == [Slim(3, 0)]"),
    ],
)
@pytest.mark.slow
def test_frozen_dataclass_takes_a_new_default_or_a_new_hook(tmp_path, added, claim):
    source = SOURCE.replace("class Pair(", f"    {added}\nclass Pair(")
    with after(tmp_path, "Slim(1, 2)", source) as host:
        assert host.run(claim) is True


@pytest.mark.slow
def test_caches_of_the_module_come_back_as_themselves(tmp_path):
    with after(tmp_path, "Unit, Users.find", SOURCE) as host:
        assert host.run("m['v'] == [Unit, Users.find]") is True


def test_marker_that_is_gone_is_an_error(tmp_path):
    with after(tmp_path, "MISSING", SOURCE.replace("MISSING =", "ABSENT =")) as host:
        assert "MISSING; an alias can keep that name" in host.run("m")


@pytest.mark.slow
def test_mapped_array_of_a_subclass_comes_back_as_a_copy(tmp_path):
    (tmp_path / "f").write_bytes(bytes(2))
    with after(tmp_path, f"Mapped({str(tmp_path / 'f')!r}, mode='c')", SOURCE) as host:
        assert host.run("[m['v'][0].filename, m['v'][0].tolist()]") == [None, [0, 0]]


def test_each_harness_restores_a_reference_to_its_own_adapter():
    class Named(Adapter):
        def __init__(self, name):
            self.name = name

        @tool
        def who(self, ctx: Context) -> str:
            return ctx.session.memory.setdefault("adapter", self).name

    with Harness(Named("one"), session="s") as one, Harness(Named("two"), session="s") as two:
        for _ in range(2):
            assert (one.call("who"), two.call("who")) == ("one", "two")
            one.sleep()
            two.sleep()


@pytest.mark.slow
def test_member_that_is_gone_is_an_error(tmp_path):
    without_red = SOURCE.replace("RED = enum.auto(); ", "")
    with after(tmp_path, "Colour.RED", without_red) as host:
        assert "Colour has no member RED" in host.run("m")


def test_adapter_and_markers_are_those_of_the_next_worker(tmp_path):
    values = "self.secrets.append('bob') or self, self.setup, MISSING, object()"
    with after(tmp_path, values, SOURCE) as host:
        assert not any(b"bob" in chunk for chunk in host.chunks.values())
        assert host.run("m['v'][:3] == [self, self.setup, MISSING] and self.secrets == []") is True
        assert host.run("m['v'][3] is not MISSING") is True


@pytest.mark.slow
def test_array_of_a_subclass_keeps_its_attributes(tmp_path):
    value = "setattr(a := numpy.arange(3).view(Metres), 'unit', 'm') or a"
    with after(tmp_path, value, SOURCE) as host:
        assert host.run("[m['v'][0].unit, m['v'][0].tolist()]") == ["m", [0, 1, 2]]


def test_class_whose_module_is_not_imported_comes_back_as_itself(tmp_path):
    with after(tmp_path, "numpy.recarray(1, dtype=[('a', 'i4')])", SOURCE) as host:
        assert host.run("type(m['v'][0]) is numpy.recarray") is True


@pytest.mark.slow
def test_dicts_of_subclasses_keep_their_attributes(tmp_path):
    values = "(w := Widths('s'))['a'].append(1) or w, setattr(v := Votes('aa'), 'poll', 2) or v"
    with after(tmp_path, values, SOURCE) as host:
        assert host.run("[m['v'][0].sheet, m['v'][0]['b'], m['v'][1].poll]") == ["s", [], 2]
        assert host.run("m['v'] == [{'a': [1], 'b': []}, {'a': 2}]") is True
        assert host.run("m['v'][1].most_common()") == [("a", 2)]


def test_path_follows_the_folder_of_its_session(tmp_path):
    def in_folder(last, name):
        (tmp_path / name).mkdir()
        own = {"SNAKEPIT_WORKER_FOLDER": str(tmp_path / name), "SNAKEPIT_WORKER_PER_SESSION": "1"}
        return worker_after(last, tmp_path, SOURCE, **own)

    with in_folder(None, "one") as first:
        first.run(f"m.update(top=__import__('pathlib').Path({str(tmp_path)!r}))")
        first.run("m.update(file=m['top'] / 'one' / 'f')")
        assert first.save().left_out == {}
    with in_folder(first, "two") as second:
        assert second.run("list(map(str, m.values()))") == [str(tmp_path), f"{tmp_path}/two/f"]


def test_mask_stays_hard(tmp_path):
    value = "numpy.ma.array([1, 2], mask=[0, 1], hard_mask=True), numpy.ma.masked"
    with after(tmp_path, value, SOURCE) as host:
        assert host.run("[m['v'][0].hardmask, m['v'][0].tolist()]") == [True, [1, None]]
        assert host.run("m['v'][1] is numpy.ma.masked") is True


@pytest.mark.slow
def test_function_of_sympy_is_made_in_its_own_way(tmp_path):
    pytest.importorskip("sympy")
    value = "__import__('sympy').Function('f')(1)"
    with after(tmp_path, value, SOURCE) as host:
        assert host.run(f"m['v'] == [{value}]") is True


def test_weak_proxy_is_refused(tmp_path):
    with worker_after(None, tmp_path, SOURCE) as host:
        assert "weakref.proxy" in host.run("m.update(v=[weakref.proxy(self)])")
