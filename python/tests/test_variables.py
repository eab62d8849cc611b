"""Each call of a real worker has context variables of its own, on every path."""

import asyncio
import contextvars
import sys
from types import ModuleType

import pytest

from snakepit import Adapter, tool
from snakepit.testing import Harness
from worker_host import WorkerProcess

TOOLS = """
import decimal
from contextvars import ContextVar
from typing import Annotated
import pydantic
from snakepit import Adapter, current, tool

user, model = ContextVar("user", default="nobody"), ContextVar("model", default="none")

def look(login):
    if login:
        user.set(login)
        decimal.getcontext().prec = 2
    return [user.get(), model.get(), str(decimal.Decimal(1) / 3)]

class Shown(pydantic.BaseModel):
    text: Annotated[
        str,
        pydantic.AfterValidator(lambda text: text + current().tool),
        pydantic.PlainSerializer(lambda text: text + user.get() + current().tool),
    ]

class Tools(Adapter):
    slots = SLOTS

    DEF setup(self):
        model.set("loaded")
        decimal.getcontext().prec = 4

    @tool
    def plain(self, login: str = "") -> list:
        return look(login)

    @tool
    async def later(self, login: str = "") -> list:
        return look(login)

    @tool(cache=8)
    def cached(self, login: str = "") -> list:
        return look(login)

    @tool(batch=2, wait=0)
    def batch(self, login: list[str] = "") -> list:
        return [look(one) for one in login]

    @tool(batch=2, wait=0)
    async def batch_later(self, login: list[str] = "") -> list:
        return [look(one) for one in login]

    @tool
    def show(self, shown: Shown) -> Shown:
        user.set("-ann-")
        return shown
"""


@pytest.mark.parametrize(("slots", "setup"), [(1, "def"), (4, "def"), (1, "async def")])
def test_call_starts_with_what_setup_has_set_and_leaves_nothing(tmp_path, slots, setup):
    source = TOOLS.replace("SLOTS", str(slots)).replace("DEF", setup)
    with WorkerProcess(tmp_path, source) as worker, worker.lane(1) as host:
        for host.compact in (False, slots == 1):  # only one slot has a fast path
            for tool in ("plain", "later", "cached", "batch", "batch_later"):
                assert host.call(tool, login="ann") == ["ann", "loaded", "0.33"], tool
                assert host.call(tool) == ["nobody", "loaded", "0.3333"], tool
            assert host.call("show", shown={"text": ""}) == {"text": "show-ann-show"}


RESOURCE = """
from collections.abc import Iterator
from contextvars import ContextVar
from snakepit import Session, resource, tool

user, log = ContextVar("user", default="nobody"), []
class Cart(list): ...

@resource(scope="session")
DEF cart(session: Session) -> Iterator[Cart]:
    token = user.set(session.id)
    yield Cart()
    log.append(user.get())
    user.reset(token)

@tool
def with_cart(cart: Cart) -> str:
    return user.get()

@tool
def without() -> str:
    return user.get()
"""


def module_of(monkeypatch, source):
    module = ModuleType("shop")
    monkeypatch.setitem(sys.modules, "shop", module)
    exec(source, vars(module))  # noqa: S102
    return module


@pytest.mark.parametrize("kind", ["def", "async def"])
def test_variable_of_a_sessions_resource_is_set_in_the_calls_that_take_it(monkeypatch, kind):
    module = module_of(monkeypatch, RESOURCE.replace("DEF", kind))
    with Harness(module) as tools:
        for tools.session in ("ann", "bob", "ann"):
            assert tools.call("with_cart") == tools.session
            assert tools.call("without") == "nobody"
        tools.close_session()
    assert module.log == ["ann", "bob"]


PRECISION = """
import decimal
from snakepit import resource, tool

decimal.getcontext().prec = 20
class Money: ...

@resource(scope="session")
def money() -> Money:
    SET
    return Money()

class Tax: ...

@resource(scope="session")
def tax() -> Tax:
    SET
    return Tax()

@tool
def with_both(tax: Tax, money: Money) -> int:
    return decimal.getcontext().prec

@tool
def with_money(money: Money) -> int:
    before, decimal.getcontext().prec = decimal.getcontext().prec, 9
    return before

@tool
def without() -> int:
    return decimal.getcontext().prec
"""


@pytest.mark.parametrize(
    "line", ["decimal.getcontext().prec = 5", "decimal.setcontext(decimal.Context(prec=5))"]
)
def test_precision_of_a_sessions_resource_is_that_of_each_call_that_takes_it(monkeypatch, line):
    def precisions():
        with Harness(module_of(monkeypatch, PRECISION.replace("SET", line)), session="s") as tools:
            return [
                tools.call(name) for name in ("with_both", "with_money", "with_money", "without")
            ]

    assert contextvars.Context().run(precisions) == [5, 5, 5, 20]


def test_default_precision_returns_with_each_call_and_no_resource_imposes_it(monkeypatch):
    source = PRECISION.replace("decimal.getcontext().prec = 20", "decimal.Decimal(1) / 3")
    source = source.replace("SET\n    return Money", "decimal.Decimal(1) / 3\n    return Money")
    source = source.replace("SET", "decimal.getcontext().prec = 5")

    def precisions():
        with Harness(module_of(monkeypatch, source), session="s") as tools:
            return [tools.call(name) for name in ("with_money", "with_money", "with_both")]

    assert contextvars.Context().run(precisions) == [28, 28, 5]


def test_async_close_resets_what_async_setup_has_set():
    model = contextvars.ContextVar("model", default="none")

    class Tools(Adapter):
        async def setup(self):
            self.token = model.set("loaded")

        async def close(self):
            model.reset(self.token)
            self.at_close = model.get()

        @tool
        def look(self) -> str:
            return model.get()

    with Harness(Tools) as tools:
        assert tools.call("look") == "loaded"
    assert tools.adapter.at_close == "none"


def test_work_in_the_default_executor_leaves_no_variable():
    user = contextvars.ContextVar("user")

    @tool
    async def finds_a_user():
        token = await asyncio.get_running_loop().run_in_executor(None, user.set, "ann")
        return token.old_value is not token.MISSING

    with Harness(finds_a_user) as tools:
        assert not any(tools.call("finds_a_user") for _ in range(40))
