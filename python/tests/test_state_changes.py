"""A session's state has what its calls have left, or a call fails."""

import collections
import dataclasses
import enum
import math
import pathlib
import threading

import numpy as np
import pydantic
import pytest

from snakepit import Adapter, Context, Session, errors, tool
from snakepit.testing import Harness


class Carts(Adapter):
    slots = 2

    @tool
    def add(self, ctx: Context, item: str):
        ctx.session.state.setdefault("cart", []).append(item)

    @tool
    async def add_async(self, ctx: Context, item: str):
        (await ctx.session.state.asetdefault("cart", [])).append(item)

    @tool
    def add_in_stream(self, ctx: Context, item: str):
        yield 1
        ctx.session.state.setdefault("cart", []).append(item)

    @tool(cache=8)
    def add_cached(self, ctx: Context, item: str):
        ctx.session.state.setdefault("cart", []).append(item)

    @tool
    def add_before_modify(self, ctx: Context, item: str):
        ctx.session.state.setdefault("cart", []).append(item)
        ctx.session.state.modify("cart", list)


def run(function, state=None):
    """Calls a function of the state as a tool, and gives its result and the stored state."""

    @tool
    def work(ctx: Context):
        return function(ctx.session.state)

    with Harness(work, session="s") as tools:
        tools.set_state(state or {})
        try:
            result = tools.call("work")
        except errors.Error as e:
            result = e
        return result, tools.state()


@pytest.mark.parametrize(
    "add", ["add", "add_async", "add_in_stream", "add_cached", "add_before_modify"]
)
def test_a_change_in_place_is_stored(add):
    with Harness(Carts, session="s") as tools:
        for item in ("tea", "tea", "milk"):
            tools.call(add, item=item)
        assert tools.state() == {"cart": ["tea", "tea", "milk"]}


def test_a_hook_stores_its_change_in_place():
    class Opening(Carts):
        def on_session_open(self, session: Session):
            session.state.setdefault("cart", []).append("bag")

    with Harness(Opening, session="s") as tools:
        tools.call("add", item="tea")
        assert tools.state() == {"cart": ["bag", "tea"]}


def test_a_key_gives_one_object_until_it_is_assigned():
    def work(state):
        old = state["a"]
        old["deep"].add(2)
        seen = state["a"]["deep"] == {1, 2}
        state["a"] = new = {"other": []}
        old["deep"].add(3)
        new["other"].append(4)
        state.pop("b").append(5)
        return seen

    assert run(work, {"a": {"deep": {1}}, "b": []}) == (True, {"a": {"other": [4]}})


@pytest.mark.parametrize("wrap", [lambda cart: cart, lambda cart: {"cart": cart}])
def test_a_value_that_is_assigned_to_a_second_key_is_a_copy_there(wrap):
    def work(state):
        state["undo"] = wrap(state["cart"])
        cart = state["cart"]
        cart.append(2)
        state["cart"] = cart
        state["cart"].append(3)
        cart.append(4)

    assert run(work, {"cart": [1]}) == (None, {"undo": wrap([1]), "cart": [1, 2, 3, 4]})


@pytest.mark.parametrize("state", [{}, {"cart": []}], ids=["first call", "later call"])
def test_an_assigned_object_with_a_part_of_another_key_is_still_followed(state):
    def work(state):
        cart = state.get("cart", [])
        cart.append(state["catalog"][0])
        state["cart"] = cart
        cart.append({"id": 2})
        state["catalog"][0]["sold"] = True
        return len(state["cart"])

    assert run(work, {"catalog": [{"id": 1}], **state}) == (
        2,
        {"catalog": [{"id": 1, "sold": True}], "cart": [{"id": 1}, {"id": 2}]},
    )


def test_assigning_an_object_again_does_not_drop_a_change_of_its_copy():
    def work(state):
        state["cart"] = cart = state.get("cart", [])
        state["cart"].append("tea")
        state["cart"] = cart

    error, stored = run(work)
    assert "changed both" in error.message
    assert stored == {"cart": []}
    assert run(work, {"cart": []}) == (None, {"cart": ["tea"]})


def test_a_default_that_sessions_share_is_not_changed():
    default = {"items": []}
    assert run(lambda state: state.setdefault("cart", default)["items"].append("tea")) == (
        None,
        {"cart": {"items": ["tea"]}},
    )
    assert default == {"items": []}


def test_changes_of_an_assigned_object_and_of_its_copy_fail_the_call():
    def work(state):
        state["cart"] = cart = []
        state["cart"].append("tea")
        cart.append("milk")

    error, stored = run(work)
    assert "changed both" in error.message
    assert stored == {"cart": []}


def test_a_thread_that_outlasts_its_tool_stores_its_change():
    @tool
    def add(ctx: Context):
        cart, has_returned = ctx.session.state.setdefault("cart", []), threading.Event()
        ctx.thread(lambda: has_returned.wait(0.02) or cart.append("tea"))

    with Harness(add, session="s") as tools:
        tools.call("add")
        assert tools.state() == {"cart": ["tea"]}


def test_a_call_that_only_reads_writes_nothing():
    @tool
    def read(ctx: Context):
        return [ctx.session.state.version(key) for key in dict(ctx.session.state)]

    with Harness(read, session="s") as tools:
        tools.set_state({"list": [math.nan], "set": {"a", "b", 9, 1}, "array": np.arange(3)})
        assert tools.call("read") == tools.call("read")


def test_a_tool_that_raises_stores_no_change_in_place():
    def work(state):
        state["cart"].append("tea")
        raise ValueError

    error, stored = run(work, {"cart": []})
    assert isinstance(error, errors.Error)
    assert stored == {"cart": []}


@pytest.mark.parametrize(
    ("item", "kind"),
    [("x" * 5000, errors.PayloadTooLargeError), (object(), errors.InvalidArgumentsError)],
    ids=["large", "no encoding"],
)
def test_a_change_that_cannot_be_stored_fails_the_call(item, kind):
    error, stored = run(lambda state: state["cart"].append(item), {"cart": []})
    assert isinstance(error, kind)
    assert "changed in place" in error.message
    assert error.ran
    assert stored == {"cart": []}


def test_a_refused_assignment_that_the_tool_catches_is_not_repeated():
    def work(state):
        cart = state["cart"]
        cart.append("x" * 5000)
        try:
            state["cart"] = cart
        except errors.PayloadTooLargeError:
            return state["cart"]

    assert run(work, {"cart": ["tea"]}) == (["tea"], {"cart": ["tea"]})


def race(first_call, state):
    """Has another call add milk after a call's first read, and gives its error and the cart."""
    has_read, may_go_on = threading.Event(), threading.Event()

    def pause():
        has_read.set()
        assert may_go_on.wait(10)

    class Racing(Carts):
        @tool
        def slow(self, ctx: Context):
            first_call(ctx.session.state, pause)

    with Harness(Racing, session="s") as tools:
        tools.set_state(state)
        slow = tools.start("slow")
        assert has_read.wait(10)
        tools.call("add", item="milk")
        may_go_on.set()
        try:
            slow.result()
        except errors.ConflictError as e:
            return e, tools.state()["cart"]
        return None, tools.state()["cart"]


def in_place(state, pause):
    state["cart"].append("tea")
    pause()


def assigned(state, pause):
    cart = state.get("cart", [])
    pause()
    state["cart"] = [*cart, "tea"]


@pytest.mark.parametrize(
    ("call", "state"), [(in_place, {"cart": []}), (assigned, {"cart": []}), (assigned, {})]
)
def test_a_write_that_would_lose_another_calls_write_is_a_conflict(call, state):
    error, cart = race(call, state)
    assert "another call has written 'cart'" in error.message
    assert cart == ["milk"]


def test_modify_keeps_both_writes():
    def call(state, pause):
        def change(cart):
            cart.append("tea")
            pause()
            return cart

        state.modify("cart", change)

    assert race(call, {"cart": []}) == (None, ["milk", "tea"])


def test_a_key_that_the_call_has_not_read_is_overwritten():
    def call(state, pause):
        state.get("other")
        pause()
        state["cart"] = ["tea"]

    assert race(call, {"cart": []}) == (None, ["tea"])


class Status(enum.Enum):
    PAID = "paid"


class Size(enum.StrEnum):
    SMALL = "small"


class User(pydantic.BaseModel):
    name: str = "ann"
    password: str = pydantic.Field("secret", exclude=True)


@dataclasses.dataclass
class Point:
    x: int = 1


@pytest.mark.parametrize(
    "value",
    [
        Status.PAID,
        {"deep": [(Status.PAID,)]},
        {Status.PAID: 1},
        {Status.PAID},
        User(),
        Point(),
        collections.namedtuple("Pair", "a b")(1, 2),
        collections.deque([1]),
        pathlib.PurePath("a"),
        np.array([None], dtype=object),
    ],
    ids=repr,
)
def test_a_value_that_would_not_come_back_equal_is_refused(value):
    error, stored = run(lambda state: state.set("k", value))
    assert isinstance(error, errors.InvalidArgumentsError)
    assert "the state can't keep" in error.message
    assert stored == {}


@pytest.mark.parametrize(
    "value", [collections.Counter("aab"), [collections.defaultdict(list)]], ids=repr
)
def test_a_container_that_would_lose_its_methods_is_refused(value):
    error, stored = run(lambda state: state.set("k", value))
    assert "would come back as a dict" in error.message
    assert stored == {}


@pytest.mark.parametrize(
    "value",
    [
        Size.SMALL,
        {(1, 2): [math.nan, np.arange(3), np.float64(1.5)]},
        frozenset({1, "a"}),
    ],
    ids=["enum", "nested", "frozenset"],
)
def test_a_value_that_comes_back_equal_is_stored(value):
    _, stored = run(lambda state: state.set("k", value))
    np.testing.assert_equal(stored["k"], "small" if value is Size.SMALL else value)
