"""A checkpoint means the same to code that has changed, and holds nothing of its worker."""

import pytest

from test_memory_restores import worker_after

SOURCE = """
import dataclasses, enum, typing, weakref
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


def test_array_of_a_subclass_keeps_its_attributes(tmp_path):
    value = "setattr(a := numpy.arange(3).view(Metres), 'unit', 'm') or a"
    with after(tmp_path, value, SOURCE) as host:
        assert host.run("[m['v'][0].unit, m['v'][0].tolist()]") == ["m", [0, 1, 2]]


def test_function_of_sympy_is_made_in_its_own_way(tmp_path):
    pytest.importorskip("sympy")
    value = "__import__('sympy').Function('f')(1)"
    with after(tmp_path, value, SOURCE) as host:
        assert host.run(f"m['v'] == [{value}]") is True


def test_weak_proxy_is_refused(tmp_path):
    with worker_after(None, tmp_path, SOURCE) as host:
        assert "weakref.proxy" in host.run("m.update(v=[weakref.proxy(self)])")
