"""Exceptions and classes that go from one real worker to the next, and on to a third."""

import base64
import contextlib
import pickle
import tempfile

import pytest

from snakepit._sessions.memory import names
from test_memory_worker import Host
from worker_host import WorkerProcess

SOURCE = """
import asyncio, collections, dataclasses, enum, json, os, ssl, sys, threading
from snakepit import Context, tool

if os.environ.get("NO_CLOUDPICKLE"):
    sys.modules["cloudpickle"] = None

class Coded(Exception):
    def __init__(self, code):
        super().__init__(f"code {code}")
        self.code = code

class Setting(Coded):
    def __setstate__(self, state):
        vars(self).update(state, was_set=True)

class Dropping(Coded):
    __slots__ = ("lock",)
    def __init__(self, code):
        super().__init__(code)
        self.lock = threading.Lock()
    def __getstate__(self):
        return {"code": self.code}

class Relocking(Dropping):
    def __getstate__(self):
        return [self.code]
    def __setstate__(self, state):
        self.code, self.lock = state[0], threading.Lock()

class Reducing(Dropping):
    def __reduce__(self):
        return Reducing, (self.code,)

class Newing(Exception):
    def __new__(cls, a, b):
        made = super().__new__(cls)
        made.code = a + b
        return made
    def __init__(self, a, b):
        super().__init__(f"{a}+{b}")

class Group(ExceptionGroup):
    def __new__(cls, errors, code):
        made = super().__new__(cls, f"exit {code}", errors)
        made.code = code
        return made

class Both(ValueError, OSError):
    pass

def changed(e, **fields):
    e.add_note("noted")
    for name, value in fields.items():
        setattr(e, name, value)
    return e

def errors():
    member = Coded(1)
    member.group = Group([member], 3)
    return [changed(e) for e in (
        Setting(1), Dropping(1), Relocking(1), Reducing(1), Newing(1, 2), member.group, Both("x"),
        changed(OSError("x"), errno=5), OSError(None, "x"), OSError(2, "gone", "a", None, "b"),
        BlockingIOError(11, "later", 7), AttributeError("no", name="zz", obj=threading.Lock()),
        NameError("no", name="zz"), changed(json.JSONDecodeError("bad", "{", 1), code=4),
        UnicodeDecodeError("utf8", b"abc", 0, 2, "bad"), SyntaxError("bad", ("f", 1, 2, "text")),
        asyncio.IncompleteReadError(b"a", 2), ssl.SSLError(1, "bad"), StopIteration(3),
        ImportError("no", name="zz"), KeyError(), BaseExceptionGroup("g", [SystemExit(3)]),
    )]

def described(errors):
    fields = "code errno filename2 name characters_written lineno end partial value __notes__"
    return [repr([e, str(e), *(getattr(e, f, None) for f in fields.split())]) for e in errors]

Row = collections.namedtuple("Row", "a b")
Late = None
Record = dataclasses.make_dataclass("Record", ["a"]); Pair = collections.namedtuple("Point", "x y")
if True:
    Alias = enum.Enum("Other", "A B")

class Marker(enum.Enum):
    A = object()
    B = float("nan")

class Shape:
    def size(self):
        return "first"
    class Inner:
        pass

def scale():
    return "first"

def rebind():
    global Row, Late, Shape, scale
    Row = collections.namedtuple("Row", "b a")
    Late = collections.namedtuple("Late", "a b")
    class Shape:
        def size(self):
            return "second"
    def scale():
        return "second"

@tool
def run(ctx: Context, code: str):
    return eval(code, globals(), {"m": ctx.session.memory})
"""

IMPORTED_BY_A_CALL = """
import collections, dataclasses
# a global cache of Record objects
Record = dataclasses.make_dataclass("Record", ["a"])
Row = collections.namedtuple("Row", "a b")

def rebind():
    global Row
    Row = collections.namedtuple("Row", "b a")
    return Row
"""


@contextlib.contextmanager
def worker_after(last, folder, source=SOURCE, **environment):
    """Starts a worker whose session has the checkpoint of the host last."""
    with (
        tempfile.TemporaryDirectory() as sockets,
        WorkerProcess(folder, source, **environment) as worker,
        worker.lane() as lane,
    ):
        host = Host(worker, lane, sockets)
        if last is not None:
            host.chunks, host.checkpoint = last.chunks, last.checkpoint
        with host.listener:
            yield host


def check_values(host, errors):
    assert host.run("described(m['errors'])") == errors
    assert host.run("m['errors'][0].was_set")
    assert host.run("[hasattr(e, 'lock') for e in m['errors'][1:4]]") == [False, True, True]
    assert host.run("m['errors'][5].exceptions[0].group is m['errors'][5]")
    assert host.run("m['named'] == [Record(1), Alias.B, Marker.A, Marker.B]")
    assert host.run("type(m['pair']) is Pair")
    assert host.run("m['helped'][0] == __import__('helper').Record(1)")
    assert host.run("m['helped'][1].a") == 2
    for key, a in ("first", 1), ("second", 2):
        got = host.run(f"[m['{key}'][0].a, m['{key}'][1].size(), m['{key}'][2]()]")
        assert got == [a, key, key]
    assert host.run("m['late'].b") == 2


@pytest.mark.slow
def test_values_stay_as_they_were_from_worker_to_worker(tmp_path):
    (tmp_path / "helper.py").write_text(IMPORTED_BY_A_CALL)
    with worker_after(None, tmp_path) as first:
        first.run("m.update(errors=errors(), first=[Row(1, 2), Shape(), scale, Shape.Inner()])")
        first.run("m.update(named=[Record(1), Alias.B, Marker.A, Marker.B], pair=Pair(1, 2))")
        first.run("m.update(helped=[(h := __import__('helper')).Record(1), h.rebind()(1, 2)])")
        first.run("rebind()")
        first.run("m.update(second=[Row(1, 2), Shape(), scale], late=Late(1, 2))")
        errors = first.run("described(m['errors'])")
        assert first.save().left_out == {}
    with worker_after(first, tmp_path) as second:
        check_values(second, errors)
        assert second.run("[type(v) for v in m['first'][::3]] == [Row, Shape.Inner]")
        second.run("rebind()")
        assert second.save().left_out == {}
        second.drop()
        second.stay = 0
        check_values(second, errors)  # loaded while the names have other values
        assert second.save().left_out == {}
    with worker_after(second, tmp_path) as third:
        check_values(third, errors)


def test_without_cloudpickle_a_class_that_a_call_has_made_is_refused(tmp_path):
    with worker_after(None, tmp_path, NO_CLOUDPICKLE="1") as first:
        first.run("m.update(kept=[Record(1), Alias.B, Row(1, 2)], errors=errors())")
        first.run("rebind()")
        end = first.end(first.start("run", code="m.update(row=Row(1, 2))"))
        assert "a call has made" in str(end.error)
        assert first.save().left_out == {}
    with worker_after(first, tmp_path, NO_CLOUDPICKLE="1") as second:
        assert second.run("m['kept'] == [Record(1), Alias.B, Row(1, 2)]")


def test_name_that_new_code_gives_to_another_class_is_an_error():
    assert names.find("base64", "b64encode", "b64encode") is base64.b64encode
    with pytest.raises(pickle.UnpicklingError, match="was Point when the checkpoint was taken"):
        names.find("os", "error", "Point")


PRICES = """
import collections, functools, threading, typing
import pydantic
from snakepit import Context, tool

RATE, LOCK, T = 1, threading.Lock(), typing.TypeVar("T")

def bare(function):
    def wrapper(*arguments):
        return function(*arguments)
    return wrapper

class Order:
    @classmethod
    def new(cls):
        with LOCK:
            return RATE
    @classmethod
    @bare
    def wrapped(cls):
        return RATE
    @bare
    def price(self):
        return RATE
    class Line:
        @classmethod
        def new(cls):
            return RATE

class Rush(Order):
    pass

class Page(pydantic.BaseModel, typing.Generic[T]):
    item: T

@bare
def step():
    return RATE

class Counted:
    def __init__(self, function):
        functools.update_wrapper(self, function)
    def __call__(self):
        return self.__wrapped__()

@Counted
def named():
    return RATE

def scaled(factor):
    class Scaled:
        def size(self):
            return factor
    return Scaled, lambda: factor

default = None
default = step
SCALES = {}
for factor in (3, RATE + 10):
    Scale, scale = SCALES[factor] = scaled(factor)

def account():
    total = 0
    def add():
        nonlocal total
        total += 1
    return add, lambda: total

@tool
def run(ctx: Context, code: str):
    return eval(code, globals(), {"m": ctx.session.memory})
"""


@pytest.mark.slow
def test_functions_of_a_module_come_back_with_its_new_code(tmp_path):
    functions = "[Order.new, Rush.new, Order.wrapped, Order().price, Order.Line.new, step, named]"
    with worker_after(None, tmp_path, PRICES) as first:
        first.run(f"m.update(functions={functions}, page=Page[str](item='a'))")
        first.run("m.update(last=[Scale(), scale], account=account())")
        assert first.save().left_out == {}
    changed = PRICES.replace("= 1,", "= 22,").replace("default = step", "default = bare(int)")
    with worker_after(first, tmp_path, changed) as second:
        assert second.run("[m['last'][0].size(), m['last'][1]()]") == [11, 11]
        assert second.run("[function() for function in m['account']]") == [None, 1]
        assert second.run("[function() for function in m['functions']]") == [22] * 7
        assert second.run("m['functions'][1] == Rush.new and m['functions'][5] is step")
        assert second.run("type(m['page']) is Page[str]")
