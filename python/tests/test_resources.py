"""Objects that tools get by their types."""

import json
import sys
import textwrap
from types import ModuleType

import pytest

from snakepit import DefinitionError, errors
from snakepit._adapter import collect
from snakepit.testing import Harness

HEAD = """
from collections.abc import AsyncIterator, Iterator
from snakepit import Session, preload, resource, tool

log = []
class Model: ...
class Pool: ...
class Cart(list): ...
"""

SHOP = """
@resource(scope="session")
def cart(session: Session, pool: Pool) -> Iterator[Cart]:
    log.append(f"open {session.id}")
    yield Cart()
    log.append(f"close {session.id}")

@resource
async def pool(model: Model) -> AsyncIterator[Pool]:
    log.append("open pool")
    yield Pool()
    log.append("close pool")

@preload
def model() -> Model:
    log.append("load")
    return Model()

@tool
def add(cart: Cart, item: str) -> int:
    cart.append(item)
    return len(cart)

@tool
async def size(cart: Cart) -> int:
    return len(cart)

@tool
async def items(cart: Cart) -> AsyncIterator[str]:
    for item in cart:
        yield item
"""


@pytest.fixture
def load(monkeypatch):
    def module_of(text):
        module = ModuleType("shop")
        monkeypatch.setitem(sys.modules, "shop", module)
        exec(HEAD + textwrap.dedent(text), vars(module))  # noqa: S102
        return module

    return module_of


def test_resources_open_as_they_need_each_other_and_close_in_reverse(load):
    shop = load(SHOP)
    with Harness(shop, session="ann") as tools:
        assert shop.log == ["load", "open pool"]
        tools.call("add", item="tea")
    assert shop.log == ["load", "open pool", "open ann", "close ann", "close pool"]


def test_each_session_has_its_object_until_it_ends(load):
    shop = load(SHOP)
    with Harness(shop, session="ann") as tools:
        assert [tools.call("add", item=item) for item in ("tea", "cake")] == [1, 2]
        assert tools.call("items") == ["tea", "cake"]
        tools.session = "bob"
        assert tools.call("size") == 0
        tools.close_session("ann")
        assert shop.log[2:] == ["open ann", "open bob", "close ann"]


def test_resource_uses_the_state_in_later_calls(load):
    shop = load("""
        @resource(scope="session")
        def cart(session: Session) -> Cart:
            return Cart([session])

        @tool
        def count(cart: Cart) -> int:
            return cart[0].state.modify("n", lambda n: n + 1, 0)
    """)
    with Harness(shop, session="ann") as tools:
        assert [tools.call("count"), tools.call("count")] == [1, 2]


def test_resource_is_no_argument(load):
    schema = json.loads(collect(load(SHOP)).tools["add"].signature.input_schema)
    assert list(schema["properties"]) == ["item"]
    with Harness(load(SHOP), session="ann") as tools, pytest.raises(errors.InvalidArgumentsError):
        tools.call("add", item="tea", cart=[])


def test_object_of_a_session_needs_the_session_and_its_home(load):
    with Harness(load(SHOP)) as tools:
        with pytest.raises(errors.InvalidArgumentsError, match="needs a session"):
            tools.call("size")
        tools.session, tools.home = "ann", False
        with pytest.raises(errors.ConflictError, match="another worker"):
            tools.call("size")


def test_failed_start_closes_what_is_open(load):
    shop = load(f"{SHOP}\n@resource\ndef last(pool: Pool) -> None:\n    raise OSError('no')")
    with pytest.raises(OSError, match="no"):
        Harness(shop)
    assert shop.log == ["load", "open pool", "close pool"]


def test_failed_close_keeps_no_other_one_open(load):
    last = "@resource\ndef last(pool: Pool) -> Iterator[None]:\n    yield\n    raise OSError('no')"
    tools = Harness(shop := load(f"{SHOP}\n{last}"))
    with pytest.raises(OSError, match="no"):
        tools.close()
    assert shop.log[-1] == "close pool"


@pytest.mark.parametrize(
    ("text", "message"),
    [
        ("@resource\ndef a() -> int: ...", "NewType"),
        ("@resource\ndef a() -> Pool: ...\n@resource\ndef b() -> Pool: ...", "its type alone"),
        ("@resource\ndef a(b: Cart) -> Pool: ...\n@resource\ndef b(a: Pool) -> Cart: ...", "each"),
        ("@resource\ndef a(session: Session) -> Pool: ...", "lives as long"),
        ("@preload\ndef a() -> Iterator[Pool]: yield", "plain def"),
        ("@resource(scope='day')\ndef a() -> Pool: ...", "'worker', 'session' or 'call'"),
    ],
)
def test_wrong_resource_is_refused_at_the_start(load, text, message):
    with pytest.raises(DefinitionError, match=message):
        collect(load(f"{text}\n@tool\ndef f() -> None: ..."))


FAILING = """
from snakepit import Adapter, errors

@resource(scope="session")
def cart() -> Iterator[Cart]:
    yield Cart()
    raise {failure}

class Shop(Adapter):
    @tool
    def size(self, cart: Cart) -> int:
        return len(cart)

    {define} on_session_close(self, session, moved):
        log.append("hook")
        {then}
"""
DEFINES = pytest.mark.parametrize("define", ["def", "async def"])


@DEFINES
@pytest.mark.parametrize(
    ("failure", "raised"),
    [("OSError('no')", errors.ToolFailedError), ("errors.FencedError('no')", errors.FencedError)],
)
def test_close_hook_runs_after_a_resource_has_failed(load, define, failure, raised):
    shop = load(FAILING.format(define=define, failure=failure, then=""))
    with Harness(shop, session="ann") as tools:
        tools.call("size")
        with pytest.raises(raised, match=r"resource cart has failed after its yield: .*no") as e:
            tools.close_session()
        assert shop.log == ["hook"]
    if raised is errors.ToolFailedError:
        assert type(e.value.__cause__.__cause__) is OSError
        assert "in cart" in e.value.exception.traceback


@DEFINES
def test_failures_of_a_resource_and_of_the_close_hook_are_both_seen(load, define, caplog):
    shop = load(
        FAILING.format(define=define, failure="OSError('no')", then="assert 'done' in log, 'own'")
    )
    with Harness(shop, session="ann") as tools:
        tools.call("size")
        with pytest.raises(errors.ToolFailedError, match="own"):
            tools.close_session()
        assert "the resource cart has failed after its yield: OSError: no" in caplog.text
        shop.log.append("done")


CHAIN = """
class Weights: ...
class Index(list): ...

@preload
def weights(path: str) -> Weights:
    log.append("read")
    return Weights()

@preload
def model(weights: Weights) -> Model:
    log.append("load")
    return Model()

@preload
def index(model: Model) -> Index:
    return Index([type(model).__name__])

@tool
def kinds(model: Model, index: Index) -> list[str]:
    return [type(model).__name__, *index]

@tool
def weigh(weights: Weights) -> None: ...
"""


@pytest.mark.parametrize("key", ["Model", "model"])
def test_a_replaced_resource_is_not_made_nor_is_what_only_it_needs(load, key):
    shop = load(CHAIN)
    with Harness(shop, resources={getattr(shop, key): len}) as tools:  # it needs no adapter_args
        tools.kill_worker()
        assert tools.call("kinds") == [type(len).__name__] * 2
    assert shop.log == []


def test_a_tool_gets_the_real_resource_that_a_replaced_one_needs(load):
    shop = load(CHAIN)
    with Harness(shop, adapter_args={"path": "a"}, resources={shop.Model: 1}) as tools:
        tools.call("weigh")
    assert shop.log == ["read"]


def test_harnesses_share_no_preloaded_object_that_was_made_of_a_replacement(load):
    shop = load(CHAIN)
    for resources, kind in ({shop.Model: 1}, "int"), ({}, "Model"), ({shop.Model: ""}, "str"):
        with Harness(shop, adapter_args={"path": "a"}, resources=resources) as tools:
            assert tools.call("kinds") == [kind, kind]


def test_sessions_share_the_replacement_of_their_resource(load):
    shop, cart = load(SHOP), []
    with Harness(shop, session="ann", resources={shop.Cart: cart}) as tools:
        tools.call("add", item="tea")
        tools.close_session()
        tools.session = "bob"
        assert tools.call("size") == 1
    assert (cart, shop.log) == (["tea"], [])


def test_only_a_resource_can_be_replaced(load):
    with pytest.raises(DefinitionError, match=r"'model' can't be replaced.*: model, pool, cart"):
        Harness(load(SHOP), resources={"model": None})
