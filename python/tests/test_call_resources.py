"""Resources that last for one call."""

import itertools
import sys
import textwrap
from types import ModuleType

import pytest

from snakepit import DefinitionError, errors
from snakepit._adapter import collect
from snakepit.testing import Harness
from worker_host import WorkerProcess

HEAD = """
import asyncio, contextlib, contextvars, threading, time
from collections.abc import AsyncIterator, Iterator
from snakepit import Context, errors, resource, tool

log = []
class Engine: ...
class Db:
    is_open = True
    def __init__(self):
        self.rows = []
"""

# TRANSACTION and TOOL become "def" or "async def".
LEDGER = """
@resource
def engine() -> Engine:
    return Engine()

@resource(scope="call")
TRANSACTION transaction(engine: Engine, ctx: Context) -> Iterator[Db]:
    db = Db()
    try:
        yield db
        if "refused" in db.rows:
            raise ValueError("no commit")
        log.append(["commit", ctx.tool, *db.rows])
    except BaseException as e:
        log.append(["rollback", type(e).__name__ if isinstance(e, Exception) else "stop"])
        raise
    finally:
        db.is_open = False
        db.rows.clear()

@tool
TOOL add(row: str, db: Db):
    db.rows.append(row)
    if row == "bad":
        raise KeyError(row)
    return {"object": object(), "large": bytes(3 << 20)}.get(row, db.rows)

@tool
TOOL count(db: Db) -> Iterator[bool]:
    for _ in range(2):
        yield db.is_open

@tool
TOOL hang(db: Db, ctx: Context) -> None:
    ctx.progress(1)
    SLEEP(60)

@tool(cancel="cooperative")
TOOL give_up(db: Db, ctx: Context) -> str:
    ctx.progress(1)
    while not ctx.cancelled:
        SLEEP(0.005)
    return "half"

@tool
def take_log() -> list:
    taken, log[:] = log[:], []
    return taken
"""
KINDS = list(itertools.product(["def", "async def"], repeat=2))
_incarnations = itertools.count(1)


def ledger(transaction, tool):
    sleep = "time.sleep" if tool == "def" else "await asyncio.sleep"
    return LEDGER.replace("TRANSACTION", transaction).replace("TOOL", tool).replace("SLEEP", sleep)


@pytest.fixture
def load(monkeypatch):
    def module_of(text):
        module = ModuleType("shop")
        monkeypatch.setitem(sys.modules, "shop", module)
        exec(HEAD + textwrap.dedent(text), vars(module))  # noqa: S102
        return module

    return module_of


@pytest.fixture(scope="module", params=KINDS, ids="/".join)
def worker(request, tmp_path_factory):
    with WorkerProcess(tmp_path_factory.mktemp("w"), HEAD + ledger(*request.param)) as started:
        yield started


@pytest.fixture(params=["long way", "fast path"])
def host(request, worker):
    with worker.lane(next(_incarnations), max_payload=1 << 20) as lane:
        lane.compact = request.param == "fast path"
        lane.call("take_log")
        yield lane


def test_result_is_serialized_before_the_resource_ends(host):
    assert host.call("add", row="tea") == ["tea"]
    assert host.call("add", row="cake") == ["cake"]
    assert host.call("take_log") == [["commit", "add", "tea"], ["commit", "add", "cake"]]


@pytest.mark.parametrize(
    ("row", "reason", "raised"),
    [
        ("bad", "python_exception", "KeyError"),
        ("refused", "python_exception", "ValueError"),
        ("object", "invalid_result", "InvalidResultError"),
        ("large", "payload_too_large", "PayloadTooLargeError"),
    ],
)
def test_failed_call_commits_nothing(host, row, reason, raised):
    assert host.error("add", row=row).reason == reason
    assert host.call("take_log") == [["rollback", raised]]


def test_wrong_arguments_make_no_resource(host):
    assert host.error("add", row=[]).reason == "invalid_arguments"
    assert host.call("take_log") == []


@pytest.mark.parametrize("tool", ["hang", "give_up"])
def test_stopped_call_commits_nothing(host, tool):
    number = host.open(tool, {})
    while host.receive().WhichOneof("kind") != "progress":
        pass
    host.cancel(number)
    assert host.end(number).error.reason == "cancelled"
    assert host.call("take_log") == [["rollback", "stop"]]


@pytest.mark.parametrize("kinds", KINDS, ids="/".join)
def test_resource_lasts_for_a_whole_stream(load, kinds):
    with Harness(shop := load(ledger(*kinds))) as tools:
        assert list(tools.stream("count")) == [True, True]
    assert shop.log == [["commit", "count"]]


def test_resources_end_in_reverse_and_none_undoes_a_failure(load):
    shop = load("""
    @resource(scope="call", autouse=True)
    @contextlib.contextmanager
    def outer() -> Iterator[None]:
        try:
            yield
        except Exception as e:
            log.append(f"outer {e!r}")

    @resource(scope="call")
    def inner() -> Iterator[Db]:
        try:
            yield Db()
        except KeyError:
            raise errors.NotFoundError("no such order") from None

    @tool
    def find(db: Db) -> None:
        raise KeyError("order")

    @tool
    def plain() -> None:
        raise ValueError("own")
    """)
    with Harness(shop) as tools:
        with pytest.raises(errors.NotFoundError):
            tools.call("find")
        with pytest.raises(errors.Error, match="own"):
            tools.call("plain")
    assert [line.split("(")[0] for line in shop.log] == ["outer NotFoundError", "outer ValueError"]


def test_failed_resource_ends_those_before_it_and_runs_no_tool(load):
    shop = load("""
    @resource(scope="call")
    def first() -> Iterator[Engine]:
        try:
            yield Engine()
        finally:
            log.append("ended")

    @resource(scope="call")
    def second(engine: Engine) -> Db:
        raise errors.ConflictError("not you")

    @tool
    def run(db: Db) -> None:
        log.append("ran")
    """)
    with Harness(shop) as tools, pytest.raises(errors.ConflictError):
        tools.call("run")
    assert shop.log == ["ended"]


@pytest.mark.parametrize("kinds", KINDS, ids="/".join)
def test_tool_sees_the_context_variables_of_its_resources(load, kinds):
    shop = load(f"""
    user = contextvars.ContextVar("user", default="nobody")

    @resource(scope="call")
    {kinds[0]} sign_in() -> Iterator[Db]:
        token = user.set("ann")
        yield Db()
        user.reset(token)

    @tool
    {kinds[1]} inside(db: Db) -> str:
        return user.get()

    @tool
    def outside() -> str:
        return user.get()
    """)
    with Harness(shop) as tools:
        assert (tools.call("inside"), tools.call("outside")) == ("ann", "nobody")


@pytest.mark.parametrize("kind", ["def", "async def"])
def test_cancel_does_not_interrupt_the_end_of_a_resource(load, kind):
    pause = "time.sleep" if kind == "def" else "await asyncio.sleep"
    shop = load(f"""
    ending, cancelled = threading.Event(), threading.Event()

    @resource(scope="call")
    {kind} transaction() -> Iterator[Db]:
        yield Db()
        ending.set()
        while not cancelled.is_set():
            {pause}(0.001)
        {pause}(0.05)
        log.append("commit")

    @tool
    {kind} run(db: Db) -> int:
        return 1
    """)
    with Harness(shop) as tools:
        running = tools.start("run")
        assert shop.ending.wait(10)
        running.cancel()
        shop.cancelled.set()
        assert running.result() == 1
    assert shop.log == ["commit"]


def test_batch_has_one_resource_for_all_its_calls(load):
    shop = load("""
    @resource(scope="call")
    def transaction() -> Iterator[Db]:
        yield (db := Db())
        log.append(sorted(db.rows))
        db.rows.clear()

    @tool(batch=3, wait="5s")
    def add(row: list[int], db: Db) -> list[list[int]]:
        db.rows += row
        return [db.rows for _ in row]
    """)
    with Harness(shop) as tools:
        calls = [tools.start("add", row=n) for n in range(3)]
        assert [sorted(call.result()) for call in calls] == [[0, 1, 2]] * 3
    assert shop.log == [[0, 1, 2]]


@pytest.mark.parametrize("kind", ["def", "async def"])
def test_batch_commits_in_its_tools_thread_unless_all_its_calls_fail(load, kind):
    shop = load(f"""
    @resource(scope="call")
    def transaction() -> Iterator[Db]:
        db = Db()
        db.thread = threading.get_ident()
        yield db
        log.append(sorted(db.rows))

    @tool(batch=2, wait="5s")
    {kind} add(row: list[int], db: Db) -> list[bool | Exception]:
        db.rows += row
        return [ValueError(n) if n < 0 else db.thread == threading.get_ident() for n in row]
    """)
    with Harness(shop) as tools:
        for call, n in [(tools.start("add", row=n), n) for n in (-1, -2)]:
            with pytest.raises(errors.Error, match=f"ValueError: {n}"):
                call.result()
        good, bad = [tools.start("add", row=n) for n in (1, -3)]
        assert good.result() is True
        with pytest.raises(errors.Error, match="-3"):
            bad.result()
    assert shop.log == [[-3, 1]]


def test_stop_iteration_of_a_tool_keeps_its_type(load):
    text = "@resource(scope='call', autouse=True)\ndef a() -> Iterator[None]:\n    yield"
    shop = load(f"{text}\n@tool\ndef f() -> None:\n    next(iter([]))")
    with Harness(shop) as tools, pytest.raises(errors.Error) as raised:
        tools.call("f")
    assert raised.value.exception.type == "StopIteration"


def test_result_is_cached_only_after_the_resource_has_ended_well(load):
    shop = load("""
    @resource(scope="call")
    def transaction() -> Iterator[Db]:
        yield Db()
        log.append("end")
        if len(log) == 1:
            raise ValueError("no commit")

    @tool(cache=4)
    def read(db: Db) -> int:
        return len(log)
    """)
    with Harness(shop) as tools:
        with pytest.raises(errors.Error, match="no commit"):
            tools.call("read")
        assert [tools.call("read"), tools.call("read")] == [1, 1]
    assert shop.log == ["end"] * 3


@pytest.mark.parametrize("kind", ["def", "async def"])
def test_cache_skips_no_guard(load, kind):
    shop = load(f"""
    @resource(scope="call", autouse=True)
    def guard() -> None:
        if log:
            raise errors.ConflictError("banned")

    @tool(cache=4)
    {kind} read() -> int:
        return 1
    """)
    with Harness(shop) as tools:
        assert tools.call("read") == 1
        shop.log.append("ban")
        with pytest.raises(errors.ConflictError):
            tools.call("read")


def test_threads_of_a_failed_tool_end_before_its_resources(load):
    shop = load("""
    @resource(scope="call")
    def transaction() -> Iterator[Db]:
        try:
            yield Db()
        finally:
            log.append("ended")

    @tool
    def run(db: Db, ctx: Context) -> None:
        begun = threading.Event()
        def work():
            try:
                begun.set()
                time.sleep(0.05)
            finally:
                log.append("thread")
        ctx.thread(work)
        begun.wait()
        raise ValueError("own")
    """)
    with Harness(shop) as tools, pytest.raises(errors.Error, match="own"):
        tools.call("run")
    assert shop.log == ["thread", "ended"]


@pytest.mark.parametrize(
    ("body", "message"), [("return\n    yield", "before its yield"), ("yield\n    yield", "second")]
)
@pytest.mark.parametrize("kind", ["def", "async def"])
def test_resource_yields_once(load, kind, body, message):
    text = f"@resource(scope='call', autouse=True)\n{kind} odd() -> Iterator[None]:\n    {body}"
    with Harness(load(f"{text}\n@tool\ndef f() -> None: ...")) as tools:  # noqa: SIM117
        with pytest.raises(errors.Error, match=message):
            tools.call("f")


PAGING = """
from typing import Annotated
import msgspec

class Page(tuple): ...

@resource(scope="call")
def paging(page: Annotated[int, msgspec.Meta(ge=1)] = 1, size: int = 2) -> Page:
    return Page(range((page - 1) * size, page * size))

@tool
KIND items(rows: Page, size: int = 3, **more: str) -> list:
    return [*rows, size, *more]

@tool(cache=4)
KIND only(rows: Page) -> list[int]:
    return list(rows)
"""


@pytest.mark.parametrize("kind", ["def", "async def"])
def test_other_parameters_of_a_resource_are_arguments_of_its_tools(load, kind):
    with Harness(load(PAGING.replace("KIND", kind))) as tools:
        assert tools.call("items") == [0, 1, 2, 3]
        assert tools.call("items", page=2, size=1, x="y") == [1, 1, "x"]
        assert [tools.call("only", page=n) for n in (1, 2, 1)] == [[0, 1], [2, 3], [0, 1]]
        with pytest.raises(errors.InvalidArgumentsError, match="page"):
            tools.call("only", page=0)


USER = """
from dataclasses import dataclass
from typing import Annotated, Optional

@dataclass
class User:
    name: str
"""


@pytest.mark.parametrize("kind", ["Iterator[User]", "User", "Iterator[User | None]"])
@pytest.mark.parametrize(
    "hint", ["User", "User | None = None", "Optional[User]", "Annotated[User | None, 'doc']"]
)
def test_no_caller_fills_a_parameter_with_the_type_of_a_resource(load, kind, hint):
    source = f"@resource(scope='call')\ndef user() -> {kind}:\n    yield User('ann')\n"
    shop = load(f"{USER}{source}@tool\ndef me(user: {hint}) -> str:\n    return user.name")
    with Harness(shop) as tools:
        assert tools.call("me") == "ann"
        with pytest.raises(errors.InvalidArgumentsError):
            tools.call("me", user={"name": "root"})


def test_optional_resource_may_stand_beside_a_required_one(load):
    shop = load(f"""{USER}
@resource(scope="call")
def required(user: User | None) -> User:
    return user or User("guest")

@resource(scope="call")
def optional() -> User | None:
    return None

@tool
def both(a: User, b: Annotated[User | None, "doc"]) -> list:
    return [a.name, b]
""")
    with Harness(shop) as tools:
        assert tools.call("both") == ["guest", None]


@pytest.mark.parametrize(
    ("declared", "imports", "parameters", "outcome"),
    [
        ("scope='call'", "from deps import User", "user: User", "would send 'user'"),
        ("scope='call', autouse=True", "import deps", "", "would run without it"),
        ("scope='call', autouse=True", "from deps import User", "", "would run without it"),
        ("scope='worker'", "from deps import User", "user: User", "would send 'user'"),
        ("scope='worker'", "from deps import me", None, "would send 'user'"),
    ],
)
def test_resource_that_the_adapter_has_not_imported_stops_the_start(
    declared, imports, parameters, outcome, *, load, monkeypatch
):
    monkeypatch.setitem(sys.modules, "deps", deps := ModuleType("deps"))
    source = f"@resource({declared})\ndef signed_in() -> User: ...\n"
    if parameters is None:
        source += "@tool\ndef me(user: User) -> None: ..."
    exec(f"{HEAD}{USER}{source}", vars(deps))  # noqa: S102
    own = "" if parameters is None else f"@tool\ndef f({parameters}) -> None: ..."
    with pytest.raises(DefinitionError, match=f"{outcome}.*from deps import signed_in"):
        collect(load(f"{imports}\n{own}"))
    assert collect(load(f"{imports}\nfrom deps import signed_in\n{own}")).tools


def test_resource_of_another_adapter_in_the_process_refuses_no_tool(load, monkeypatch):
    monkeypatch.setitem(sys.modules, "other", other := ModuleType("other"))
    source = "@resource(scope='call', autouse=True)\ndef user() -> User: ...\n@tool\ndef f(): ..."
    exec(f"{HEAD}{USER}{source}", vars(other))  # noqa: S102
    shop = load("import other\n@tool\ndef add(user: other.User) -> str:\n    return user.name")
    with Harness(shop) as tools:
        assert tools.call("add", user={"name": "ann"}) == "ann"


def test_hint_gets_the_closest_resource_whatever_the_order_of_definitions(load):
    shop = load("""
    from typing import Annotated
    class Name(str): ...
    class Repo(str): ...
    Replica = Annotated[Name, "replica"]

    @resource
    def primary() -> Name:
        return Name("primary")

    @resource
    def repo(db: Replica) -> Repo:
        return Repo(db)

    @resource
    def replica() -> Replica:
        return Name("replica")

    @tool
    def f(a: Repo, b: Replica | None, c: Annotated[Replica, "doc"], d: Name | None) -> str:
        return " ".join([a, b, c, d])
    """)
    with Harness(shop) as tools:
        assert tools.call("f") == "replica replica replica primary"


def test_replaced_resource_makes_none_of_its_needs(load):
    shop = load("""
    @resource(scope="call")
    def engine() -> Engine:
        raise OSError("no database")

    @resource(scope="call")
    def transaction(engine: Engine) -> Iterator[Db]:
        yield Db()

    @tool
    def read(db: Db) -> str:
        return db
    """)
    with Harness(shop, resources={shop.Db: "fake"}) as tools:
        assert tools.call("read") == "fake"


def test_no_call_commits_the_row_of_a_failed_one_with_sqlalchemy(load, tmp_path):
    shop = load(f"""
    import sqlalchemy as sa
    from sqlalchemy import orm

    @resource
    def engine() -> Iterator[sa.Engine]:
        engine = sa.create_engine("sqlite:///{tmp_path}/shop.db")
        with engine.begin() as connection:
            connection.execute(sa.text("create table item (name text)"))
        yield engine
        log.append(engine.pool.checkedout())
        engine.dispose()

    @resource(scope="call")
    def transaction(engine: sa.Engine) -> Iterator[orm.Session]:
        with orm.Session(engine) as db, db.begin():
            yield db

    @tool
    def add(name: str, db: orm.Session) -> list[str]:
        db.execute(sa.text("insert into item values (:name)"), {{"name": name}})
        if name == "bad":
            raise ValueError(name)
        return db.scalars(sa.text("select name from item")).all()
    """)  # noqa: S608
    with Harness(shop) as tools:
        with pytest.raises(errors.Error, match="bad"):
            tools.call("add", name="bad")
        assert [tools.call("add", name=name) for name in "ab"] == [["a"], ["a", "b"]]
    assert shop.log == [0]


@pytest.mark.parametrize(
    ("text", "message"),
    [
        ("@resource(scope='call')\ndef a() -> str | None: ...", "NewType"),
        (
            "from typing import *\n@resource(scope='call')\ndef a() -> Annotated[Db, 1]: ...",
            "NewType",
        ),
        ("@resource(scope='call')\ndef a(**more) -> Db: ...", "named arguments"),
        (
            (
                "@resource(scope='call', autouse=True)\ndef a(n: int = 1) -> None: ...\n"
                "@resource(scope='call', autouse=True)\ndef b(n: int = 2) -> None: ..."
            ),
            "different hints or defaults",
        ),
        ("@resource(autouse=True)\ndef a() -> Db: ...", "scope='call'"),
        ("@resource\ndef a(ctx: Context) -> Db: ...", "only a call's resource"),
        (
            "@resource(scope='call')\ndef a() -> Db: ...\n@resource\ndef b(a: Db) -> Engine: ...",
            "lives as long",
        ),
    ],
)
def test_wrong_resource_is_refused_at_the_start(load, text, message):
    with pytest.raises(DefinitionError, match=message):
        collect(load(f"{text}\n@tool\ndef f() -> None: ..."))
