"""Each call gets its own copy of the data in a default, and shares every other object."""

import argparse
import asyncio
import collections
import dataclasses
import functools
import logging
import random
import threading
import types
from decimal import Decimal
from typing import Any, NamedTuple

import attrs
import msgspec
import numpy as np
import pandas as pd
import pydantic
import pytest

from snakepit import Adapter, DefinitionError, tool
from snakepit.testing import Harness


class Client:
    def __init__(self):
        self.connection = threading.Lock()


@dataclasses.dataclass
class Unset:
    pass


@dataclasses.dataclass
class Box:
    item: Any


@dataclasses.dataclass(frozen=True, slots=True)
class FrozenBox:
    item: Any


@attrs.frozen
class AttrsBox:
    item: Any


class StructBox(msgspec.Struct, frozen=True):
    item: Any


class ModelBox(pydantic.BaseModel, extra="allow"):
    item: Any = None


class TupleBox(NamedTuple):
    item: Any


def received(default):
    """Gives what two calls get for a default."""
    seen = []

    @tool
    def take(value=default) -> None:
        seen.append(value)

    with Harness(take) as tools:
        tools.call("take")
        tools.call("take")
    return seen


@pytest.mark.parametrize(
    "default",
    [
        random.Random(),  # noqa: S311
        np.random.default_rng(),
        Client(),
        Unset(),
        FrozenBox(1),
        AttrsBox((1, Unset())),
        StructBox(1),
        (1, Client()),
        np.broadcast_to(1, 3),
    ],
    ids=lambda default: type(default).__name__,
)
def test_what_is_no_data_or_cannot_change_is_shared(default):
    assert [value is default for value in received(default)] == [True, True]


@pytest.mark.parametrize(
    ("pack", "unpack"),
    [
        (lambda v: [v], lambda d: d[0]),
        (lambda v: (v,), lambda d: d[0]),
        (lambda v: collections.deque([v]), lambda d: d[0]),
        (lambda v: collections.UserList([v]), lambda d: d[0]),
        (lambda v: collections.OrderedDict(a=v), lambda d: d["a"]),
        (lambda v: collections.defaultdict(list, a=v), lambda d: d["a"]),
        (lambda v: collections.ChainMap({}, {"a": v}), lambda d: d["a"]),
        (lambda v: np.array([None, v], dtype=object), lambda d: d[1]),
        (lambda v: ModelBox(more=v), lambda d: d.more),
        *(
            (lambda v, kind=kind: kind(item=v), lambda d: d.item)
            for kind in (Box, FrozenBox, AttrsBox, StructBox, ModelBox, TupleBox)
        ),
        (lambda v: types.SimpleNamespace(item=v), lambda d: d.item),
    ],
)
def test_data_is_copied_at_any_depth_and_the_objects_in_it_are_shared(pack, unpack):
    client = Client()
    default = pack([client])
    first, second = received(default)
    unpack(first).append("Ann's")
    assert type(second) is type(default)
    assert unpack(second) == unpack(default) == [client]


def test_data_that_contains_itself_is_copied():
    ring = []
    ring.append(ring)
    first, _ = received(ring)
    assert first[0] is first is not ring


def test_copy_has_what_setup_has_put_in():
    stop = {}

    class Words(Adapter):
        def setup(self):
            stop["a"] = 1

        @tool
        def count(self, word: str, words: dict = stop) -> int:
            words[word] = 1
            return len(words)

    with Harness(Words) as tools:
        assert [tools.call("count", word=word) for word in "bc"] == [2, 2]


def test_arrays_and_frames_are_copied_and_a_frame_only_when_it_is_written():
    frame = pd.DataFrame({"a": [0.0]})
    first, second = received((np.zeros(1), frame))
    first[0][0] = first[1].loc[0, "a"] = 1.0
    assert (second[0][0], second[1].loc[0, "a"], frame.loc[0, "a"]) == (0, 0, 0)
    is_lazy = int(pd.__version__.partition(".")[0]) >= 3
    assert np.shares_memory(second[1]["a"].to_numpy(), frame["a"].to_numpy()) == is_lazy


def cached(function):
    results = {}

    @functools.wraps(function)
    def wrapper(*args, **kwargs):
        key = (function, function.__code__.co_name, args, tuple(sorted(kwargs.items())))
        if key not in results:
            results[key] = function(*args, **kwargs)
        return results[key]

    return wrapper


def cached_by_args(function):
    results = {}

    @functools.wraps(function)
    def wrapper(*args, **kwargs):
        if args not in results:
            results[args] = function(*args, **kwargs)
        return results[args]

    return wrapper


class Cached:
    def __init__(self, function):
        functools.update_wrapper(self, function)
        self.function, self.results = function, {}

    def __call__(self, *args, **kwargs):
        key = (args, frozenset(kwargs.items()))
        if key not in self.results:
            self.results[key] = self.function(*args, **kwargs)
        return self.results[key]


@pytest.mark.parametrize("decorate", [cached, cached_by_args, Cached, lambda f: Cached(cached(f))])
def test_cache_does_not_get_the_default_and_the_function_gets_a_copy(decorate):
    runs = []

    def chat(text: str, history: list[str] = []) -> list[str]:  # noqa: B006
        runs.append(text)
        history.append(text)
        return history

    with Harness(tool(decorate(chat))) as tools:
        assert [tools.call("chat", text=text) for text in "aba"] == [["a"], ["b"], ["a"]]
    assert runs == ["a", "b"]


def test_so_does_an_async_method():
    def logged(function):
        @functools.wraps(function)
        async def wrapper(*args, **kwargs):
            hash((args, *kwargs.values()))
            return await function(*args, **kwargs)

        return wrapper

    class Chat(Adapter):
        @tool
        @logged
        async def chat(self, text: str, *, history: list[str] = []) -> list[str]:  # noqa: B006
            history.append(text)
            return history

    with Harness(Chat) as tools:
        assert [tools.call("chat", text=text) for text in "ab"] == [["a"], ["b"]]


def counted(function):
    calls = {function: 0}

    @functools.wraps(function)
    def wrapper(*args, **kwargs):
        calls[function] += len(kwargs)
        return function(*args, **kwargs)

    return wrapper


def passed_on(function):
    def again(*args, **kwargs):
        return function(*args, **kwargs)

    @functools.wraps(function)
    def wrapper(*args, **kwargs):
        repr((function.__name__, sorted(kwargs)))
        return again(*args, **kwargs)

    return wrapper


@pytest.mark.parametrize("decorate", [counted, passed_on])
def test_default_is_copied_however_a_wrapper_holds_the_function(decorate):
    def chat(text: str, history: list[str] = []) -> list[str]:  # noqa: B006
        history.append(text)
        return history

    with Harness(tool(decorate(chat))) as tools:
        assert [tools.call("chat", text=text) for text in "ab"] == [["a"], ["b"]]


class Cart:
    def __init__(self, item=None):
        self.item = item


class SlottedCart:
    __slots__ = ("__item", "unset")

    def __init__(self, item):
        self.__item = item

    @property
    def item(self):
        return self.__item


class Delegating(Cart):
    def __getattr__(self, name):
        return getattr(self.item, name)


class LoggingCart(Cart):
    def __init__(self, item):
        super().__init__(item)
        self.log, self.price, self.itself = logging.getLogger("cart"), Decimal(1), self


class Closing(Cart):
    def __del__(self):
        self.item.clear()


class Holder:
    UNSET = Cart("unset")


MISSING = Cart("missing")
STORE = Cart([])
APP = Cart(Cart({}))


@pytest.mark.parametrize(
    "default",
    [
        Cart([]),
        SlottedCart([]),
        Delegating([]),
        LoggingCart([]),
        argparse.Namespace(item=[]),
    ],
    ids=lambda default: type(default).__name__,
)
def test_object_of_an_own_class_that_holds_only_data_is_copied(default):
    first, second = received(default)
    first.item.append("Ann's")
    assert (type(second), second.item, default.item) == (type(default), [], [])


def test_so_is_one_without_a_container_and_one_inside_another():
    first, second = received(Cart())
    first.item = "Ann's"
    assert second.item is None
    first, second = received([Cart(Cart({}))])
    first[0].item.item["Ann"] = 1
    assert second[0].item.item == {}


@pytest.mark.parametrize(
    "default",
    [
        object(),
        MISSING,
        STORE,
        APP.item,
        Holder.UNSET,
        logging.getLogger("shop"),
        asyncio.Semaphore(),
        Cart([threading.Lock()]),
        Cart({"limit": asyncio.Lock()}),
        Cart(np.zeros(100_000)),
        Cart(dict.fromkeys(range(100_000))),
        Closing([]),
    ],
)
def test_global_sentinel_client_or_large_model_is_shared(default):
    assert [value is default for value in received(default)] == [True, True]


def test_validate_call_gets_the_copy_that_it_would_not_make():
    @tool
    @pydantic.validate_call(config={"arbitrary_types_allowed": True})
    def add(text: str, cart: Cart = Cart([])) -> list[str]:  # noqa: B008
        cart.item.append(text)
        return cart.item

    with Harness(add) as tools:
        assert [tools.call("add", text=text) for text in "ab"] == [["a"], ["b"]]


@pytest.mark.parametrize("by_name", [None, False, True])
@pytest.mark.parametrize("default", [[], Cart([])])
def test_default_that_cannot_be_copied_below_a_cache_is_refused(default, by_name):
    @functools.lru_cache
    def chat(text: str, history=default) -> None: ...

    with pytest.raises(DefinitionError, match=r"default of 'history'.*None.*@resource"):
        Harness(tool(by_name=by_name)(chat))


def test_global_store_gets_what_calls_write_also_below_a_cache():
    @tool
    @functools.lru_cache
    def put(key: str, store=APP.item) -> None:
        store.item[key] = 1

    with Harness(put) as tools:
        tools.call("put", key="a")
    assert APP.item.item.pop("a") == 1


def test_default_that_pydantic_would_share_is_refused():
    class Order(pydantic.BaseModel, arbitrary_types_allowed=True):
        mark: Cart = MISSING
        own: Cart = pydantic.Field(default_factory=Cart)
        cart: Cart = Cart([])

    def buy(orders: list[Order]) -> None: ...

    with pytest.raises(DefinitionError, match=r"default of Order\.cart.*default_factory"):
        Harness(tool(buy))
