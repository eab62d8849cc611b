"""Hints give the same answers on every Python, also where Python 3.14 evaluates them late."""

import functools
import importlib.util
import re
import sys
from dataclasses import dataclass
from datetime import date
from decimal import Decimal
from pathlib import Path

import pytest

from snakepit import Adapter, errors, tool
from snakepit._tools import reading
from snakepit.testing import Harness

SOURCE = Path(__file__).parents[1] / "src"

# Each form runs with the __future__ import on every Python, and without it from 3.14 on.
BASES = """
from decimal import Decimal as Money
from typing import TYPE_CHECKING, TypedDict

if TYPE_CHECKING:
    from fractions import Fraction as Share

class Priced(TypedDict):
    price: Money
    share: Share
"""
FORMS = """
import dataclasses, functools, typing
from decimal import Decimal
from typing import TYPE_CHECKING, Annotated, NamedTuple
import attrs, msgspec
from lazy_bases import Priced
from snakepit import Adapter, Context, tool

if TYPE_CHECKING:
    from collections.abc import Sequence
    from msgspec import Meta
    from nowhere import Unknown

def logged(function):
    @functools.wraps(function)
    def wrapper(*args, **kwargs):
        return function(*args, **kwargs)
    return wrapper

class Tools(Adapter):
    def __init__(self, rate: Decimal = Decimal(2), tags: Sequence[str] = ()):
        self.rate = rate

    @tool
    def later(self, order: Order) -> str:
        return str(order.price * 2)

    @tool
    @logged
    def wrapped(self, order: Order | None) -> str:
        return str(order.price * self.rate)

    @tool
    def imported(self, order: Sequence[Order]) -> str:
        return str(order[0].price * 2)

    @tool
    def pair(self, order: Pair) -> str:
        return str(order.price * 2)

    @tool
    def defined(self, order: Defined) -> str:
        return str(order.price * 2)

    @tool
    def keys(self, order: Keys) -> str:
        return f"{order['price'] * 2} {order['share'] * 2}"

    @tool
    def generic(self, order: Box[Decimal]) -> str:
        return str(order.price * 2)

    @tool
    def bounded(self, count: Annotated[int, Meta(gt=0)], other: list[Unknown[int]]) -> int:
        return count

    @tool
    def declared(self) -> Order:
        return {"price": Decimal(1), "tags": [], "secret": 1}

    @tool
    def remember(self, ctx: Context) -> str:
        def double(values: Sequence[Decimal]) -> Unknown:
            return values[0] * 2
        @dataclasses.dataclass
        class Local:
            tags: Sequence[str]
        class Plain:
            size: int
        ctx.session.memory.setdefault("kept", (double, Local(["a"]), Plain))
        double, local, plain = ctx.session.memory["kept"]
        return f"{double([Decimal('2.50')])} {local.tags} {list(plain.__annotations__)}"

    def on_session_open(self, ctx: Context, *more: Unknown) -> None: ...

@dataclasses.dataclass
class Order:
    price: Decimal
    tags: Sequence[str] = ()

class Pair(NamedTuple):
    price: Decimal
    tags: Sequence[str] = ()

@attrs.define
class Defined:
    price: Decimal
    tags: Sequence[str] = ()

class Keys(Priced):
    tags: typing.NotRequired[Sequence[str]]

T = typing.TypeVar("T")

@dataclasses.dataclass
class Box(typing.Generic[T]):
    price: T
    tags: Sequence[T] = ()
"""
LAZY = [pytest.param("", id="lazy")] if sys.version_info >= (3, 14) else []


def load(folder, name, source, patch):
    path = folder / f"{name}.py"
    path.write_text(source)
    spec = importlib.util.spec_from_file_location(name, path)
    module = importlib.util.module_from_spec(spec)
    patch.setitem(sys.modules, name, module)
    spec.loader.exec_module(module)
    return module


@pytest.fixture(
    scope="module",
    params=[
        pytest.param("from __future__ import annotations", id="postponed"),
        *LAZY,
    ],
)
def tools(request, tmp_path_factory):
    folder = tmp_path_factory.mktemp("lazy")
    with pytest.MonkeyPatch.context() as patch:
        load(folder, "lazy_bases", request.param + BASES, patch)
        module = load(folder, "lazy_forms", request.param + FORMS, patch)
        with Harness(module.Tools, session="ann", declared=True) as harness:
            yield harness


@pytest.mark.parametrize("name", ["later", "wrapped", "pair", "defined", "generic"])
def test_fields_are_converted_beside_a_name_for_type_checkers(tools, name):
    assert tools.call(name, order={"price": "2.50"}) == "5.00"


def test_hint_may_name_an_import_for_type_checkers(tools):
    assert tools.call("imported", order=[{"price": "2.50"}]) == "5.00"


def test_inherited_keys_are_resolved_in_their_module(tools):
    assert tools.call("keys", order={"price": "2.50", "share": "1/3"}) == "5.00 2/3"


def test_constraint_that_only_type_checkers_import_holds(tools):
    assert tools.call("bounded", count=1, other=[None]) == 1
    for wrong in {"count": 0, "other": []}, {"count": 1, "other": 5}:
        with pytest.raises(errors.InvalidArgumentsError):
            tools.call("bounded", **wrong)


def test_declared_result_is_filtered(tools):
    assert tools.call("declared").keys() == {"price", "tags"}


def test_memory_keeps_functions_and_classes_with_such_hints(tools):
    assert tools.call("remember") == "5.00 ['a'] ['size']"
    assert tools.sleep() == {}
    assert tools.call("remember") == "5.00 ['a'] ['size']"


@dataclass
class Line:
    price: Decimal
    other: "Line | None" = None


def test_dataclass_without_a_docstring_has_no_description():
    @tool
    def total(line: Line) -> str:
        return str(line.price * 2)

    with Harness(total) as harness:
        assert harness.call("total", line={"price": "2.50"}) == "5.00"
    assert "description" not in reading.read("total", total).input_schema


def passing_on(function):
    @functools.wraps(function)
    def wrapper(*args, **kwargs):
        return function(*args, **kwargs)

    return wrapper


def test_hint_means_what_its_name_meant_at_the_def():
    class Calendar(Adapter):
        @tool
        @passing_on
        def date(self, day: date) -> int:
            return day.year

    with Harness(Calendar) as harness:
        assert harness.call("date", day="2020-02-03") == 2020


def test_assigned_hints_count_below_a_wrapper():
    def double(price):
        return str(price * 2)

    double.__annotations__ = {"price": Decimal}
    with Harness(tool(passing_on(double))) as harness:
        assert harness.call("double", price="2.50") == "5.00"


def test_one_module_reads_annotations_and_signatures():
    reads = re.compile(
        r"inspect\.(signature|get_annotations|getfullargspec)\("
        r"|\.__annotations__(?!(\[.*\])? = )"
        r'|(get\(|getattr\(.*)"__annotations__"'
    )
    found = {path.name for path in SOURCE.rglob("*.py") if reads.search(path.read_text("utf-8"))}
    assert found == {"annotations.py"}
