"""Decorators around @tool, overrides, and hints that are resolved late."""

import itertools
import json
import sys
import textwrap
from collections.abc import Callable, Iterator
from pathlib import Path

import pytest

from snakepit import DefinitionError, _adapter, _target, errors
from snakepit.testing import Harness

HEAD = """
from __future__ import annotations
import asyncio, contextlib, dataclasses, functools, inspect
from typing import TYPE_CHECKING, Annotated
import backoff, pydantic, stamina, tenacity, wrapt
from snakepit import Adapter, tool

ran = []

def wraps(f):
    @functools.wraps(f)
    def wrapper(*args, **kwargs):
        ran.append(1)
        return f(*args, **kwargs)
    return wrapper

def bare(f):
    def wrapper(*args, **kwargs):
        ran.append(1)
        return f(*args, **kwargs)
    return wrapper

def by_place(f):
    @functools.wraps(f)
    def wrapper(*args):
        ran.append(1)
        return f(*args)
    return wrapper

def awaiting(f):
    @functools.wraps(f)
    async def wrapper(*args, **kwargs):
        ran.append(1)
        value = f(*args, **kwargs)
        return await value if inspect.isawaitable(value) else value
    return wrapper

def running(f):
    @functools.wraps(f)
    def wrapper(*args, **kwargs):
        ran.append(1)
        return asyncio.run(f(*args, **kwargs))
    return wrapper

class Unbound:
    def __init__(self, f):
        self.f = f
    def __call__(self, *args, **kwargs):
        ran.append(1)
        return self.f(*args, **kwargs)

class Bound(Unbound):
    def __get__(self, instance, owner):
        return functools.partial(self, instance)

class Updated(Bound):
    def __init__(self, f):
        self.f = f
        functools.update_wrapper(self, f)

@wrapt.decorator
def proxied(wrapped, instance, args, kwargs):
    ran.append(1)
    return wrapped(*args, **kwargs)

@contextlib.contextmanager
def managed():
    ran.append(1)
    yield
"""
OWN = ["wraps", "bare", "by_place", "awaiting", "Bound", "Updated", "proxied", "managed()"]
RETRIES = [
    "tenacity.retry(stop=tenacity.stop_after_attempt(2))",
    "backoff.on_exception(backoff.constant, KeyError, max_tries=2, interval=0, logger=None)",
    "stamina.retry(on=KeyError, attempts=2, wait_initial=0, wait_jitter=0, wait_max=0)",
]
OTHERS = ["functools.cache", "functools.lru_cache(maxsize=2)", "pydantic.validate_call", *RETRIES]
ORDERS = pytest.mark.parametrize("order", ["@tool\n@{}", "@{}\n@tool"], ids=["below", "above"])

Load = Callable[..., Harness]
numbers = itertools.count()


@pytest.fixture
def load(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Iterator[Load]:
    monkeypatch.syspath_prepend(tmp_path)
    harnesses = []

    def load(source: str, name: str = "") -> Harness:
        path = tmp_path / f"idiom_{next(numbers)}.py"
        ran_tool = "\n@tool\ndef runs() -> int:\n    return len(ran)\n"
        path.write_text(HEAD + textwrap.dedent(source) + ran_tool)
        harnesses.append(Harness(f"{path}:{name}" if name else str(path)))
        return harnesses[-1]

    yield load
    for harness in harnesses:
        harness.close()


def described(tools: Harness, name: str) -> tuple[str, list[str]]:
    found = tools._toolbox.tools[name]
    return found.description, list(json.loads(found.signature.input_schema)["properties"])


def names(tools: Harness) -> set[str]:
    return tools._toolbox.tools.keys() - {"runs"}


def in_class(source: str) -> str:
    return "class A(Adapter):\n" + textwrap.indent(source, "    ")


@ORDERS
@pytest.mark.parametrize("method", [False, True], ids=["function", "method"])
@pytest.mark.parametrize("decorator", OWN + OTHERS)
def test_decorator_runs(load: Load, decorator: str, order: str, method: bool) -> None:
    first = "self, " if method else ""
    function = f'def f({first}n: int, m: int = 2) -> int:\n "Doc."\n return n * m'
    source = f"{order.format(decorator)}\n{function}"
    tools = load(in_class(source) if method else source)
    assert tools.call("f", n=3) == 6
    assert tools.call("runs") == (decorator in OWN)
    assert (names(tools), described(tools, "f")) == ({"f"}, ("Doc.", ["n", "m"]))
    with pytest.raises(errors.InvalidArgumentsError):
        tools.call("f", n="3")


@ORDERS
@pytest.mark.parametrize("decorator", [*OWN, "Unbound", "pydantic.validate_call"])
def test_decorator_of_an_async_def(load: Load, decorator: str, order: str) -> None:
    body = "async def f(n: int) -> int:\n await asyncio.sleep(0)\n return n"
    assert load(f"{order.format(decorator)}\n{body}").call("f", n=3) == 3


@ORDERS
@pytest.mark.parametrize("kind", ["def", "async def"])
@pytest.mark.parametrize("decorator", RETRIES)
def test_retry_library_retries(load: Load, decorator: str, kind: str, order: str) -> None:
    body = f"{kind} f() -> int:\n ran.append(1)\n return {{2: 7}}[len(ran)]"
    assert load(f"{order.format(decorator)}\n{body}").call("f") == 7


@ORDERS
@pytest.mark.parametrize("kind", ["def", "async def"])
@pytest.mark.parametrize("decorator", ["wraps", "bare", "awaiting", "Unbound", "proxied"])
def test_decorator_of_a_generator(load: Load, decorator: str, kind: str, order: str) -> None:
    tools = load(f"{order.format(decorator)}\n{kind} f(n: int):\n yield n\n yield n + 1")
    assert list(tools.stream("f", n=1)) == [1, 2]


def test_wrapper_that_joins_the_chunks_is_named(load: Load) -> None:
    tools = load("""
        def joined(f):
            return functools.wraps(f)(lambda: "".join(f()))
        @tool
        @joined
        def f():
            yield "ab"
    """)
    with pytest.raises(errors.Error, match="decorator gave a str"):
        tools.call("f")


@ORDERS
def test_descriptors_and_dispatch(load: Load, order: str) -> None:
    parts = [
        f"{order.format('staticmethod')}\ndef static(n: int): return n",
        f"{order.format('classmethod')}\ndef of_class(cls, n: int): return n",
        f"{order.format('functools.singledispatchmethod')}\ndef method(self, n: object): ...",
        "@method.register(int)\ndef _(self, n): return n",
        "def scaled(self, by: int, n: int): return by * n",
        "part = tool(name='part')(functools.partialmethod(scaled, 1))",
    ]
    functions = [
        f"{order.format('functools.singledispatch')}\ndef function(n: object): ...",
        "function.register(int, lambda n: n)",
        "def scaled(by: int, n: int, plus: int): return by * n + plus",
        "partial = tool(name='partial')(functools.partial(scaled, 1, plus=0))",
    ]
    tools = load("\n".join([in_class("\n".join(parts)), *functions]))
    assert names(tools) == {"static", "of_class", "method", "part", "function", "partial"}
    for name in names(tools):
        assert tools.call(name, n=3) == 3


def test_wrappers_that_change_the_parameters(load: Load) -> None:
    tools = load("""
        def with_user(f):
            @functools.wraps(f)
            def wrapper(token, n, skip_check=False):
                return f({"t": "ann"}[token], n)
            return wrapper

        def with_timeout(f):
            @functools.wraps(f)
            def wrapper(*args, **kwargs):
                kwargs.setdefault("timeout", 5)
                return f(*args, **kwargs)
            return wrapper

        def reading(f):
            @functools.wraps(f)
            def wrapper(**kwargs):
                return kwargs["n"] + f(**kwargs)
            return wrapper

        @tool
        @with_user
        def greet(user: str, n: int): return user * n

        @tool(cache=4)
        @with_timeout
        def wait(timeout: int = 1): return timeout

        @tool
        @reading
        def twice(n: int = 1): return n
    """)
    assert sorted(described(tools, "greet")[1]) == ["n", "token"]
    assert tools.call("greet", token="t", n=2) == "annann"  # noqa: S106
    assert (tools.call("wait"), tools.call("wait", timeout=1)) == (5, 1)
    assert tools.call("twice") == 2


NEXT_LINE = "\n" + 16 * " "
PASSING_ON = NEXT_LINE + "return f(**kwargs)"


@pytest.mark.parametrize(
    ("body", "result"),
    [
        ("kwargs.setdefault('db', 'own'); return f(*args, **kwargs)", "own"),
        ("return f(*args, db='own', **kwargs)", "own"),
        ("return f(**{'db': 'own', **kwargs})", "own"),
        ("return f(**({'db': 'own'} | kwargs))", "own"),
        ("return f(**kwargs) if 'db' in kwargs else f('own')", "own"),
        ("kwargs.setdefault('other', 1); return kwargs['db']", "default"),
        ("kwargs.setdefault('other', 1); return kwargs.get('db')", "default"),
        ("'debug' in kwargs and print(); return kwargs.get('db')", "default"),
        ("return f(**kwargs) if 'db' in kwargs else f(db='filled', **kwargs)", "filled"),
        ("kwargs = {'db': 'filled', **kwargs}; return f(**kwargs)", "filled"),
        ("kwargs['db'] = kwargs.get('db', 'filled'); return f(**kwargs)", "filled"),
        ("given = {'db': 'filled'}; given.update(kwargs); return f(**given)", "filled"),
        ("given = {'db': 'filled', **kwargs}; given['db']; return f(**given)", "filled"),
        ("kwargs['db'] = kwargs.get('db') or 'filled'; return f(**kwargs)", "filled"),
        ("if kwargs.get('db') is None: kwargs['db'] = 'filled'" + PASSING_ON, "filled"),
        ("if not kwargs.get('db'): kwargs['db'] = 'filled'" + PASSING_ON, "filled"),
        ("return dict(db=kwargs.get('db'))['db']", "default"),
        ("kwargs['db'] = kwargs.get('db', str(1)); return f(**kwargs)", "1"),
        ("kwargs['db'] = kwargs.get('db', str(1) * 2); return f(**kwargs)", "11"),
        ("name = 'db'; kwargs.setdefault(name, 'filled'); return f(**kwargs)", "filled"),
        ("n = 'db'; n in kwargs or kwargs.update({n: 'filled'}); return f(**kwargs)", "filled"),
    ],
)
def test_wrapper_gets_a_default_only_for_a_plain_lookup(load: Load, body: str, result: str) -> None:
    tools = load(f"""
        def decorator(f):
            @functools.wraps(f)
            def wrapper(*args, **kwargs):
                {body}
            return wrapper
        @tool
        @decorator
        def f(db: str = "default"): return db
    """)
    assert tools.call("f") == result


def test_wrapped_constructor_gets_its_defaults(tmp_path: Path) -> None:
    path = tmp_path / "idiom_constructor.py"
    path.write_text(
        textwrap.dedent("""
            import functools
            from snakepit import tool
            def filling(f):
                return functools.wraps(f)(lambda *args, **kwargs: f(*args, **{"a": 0} | kwargs))
            class A:
                @filling
                def __init__(self, a: int, b: int = 2): self.sum = a + b
                @tool
                def f(self): return self.sum
        """)
    )
    with Harness(str(path), adapter_args={"a": "1"}) as tools:
        assert tools.call("f") == 3


def test_wrappers_of_what_is_no_python_function(load: Load) -> None:
    tools = load("""
        import math
        @dataclasses.dataclass
        class Point:
            x: int
        class Model:
            def __call__(self, n: int): return n
        root, point = tool(wraps(math.sqrt)), tool(wraps(Point))
        model = tool(name="model")(Model())

        def renaming(f):
            return functools.wraps(f)(lambda first: f(first))
        @tool
        @renaming
        def placed(n: int, /): return n
    """)
    assert (tools.call("sqrt", x=4), tools.call("Point", x=1)) == (2, {"x": 1})
    assert (tools.call("model", n=1), tools.call("placed", n=1)) == (1, 1)


@pytest.mark.parametrize("order", ["@resource\n@{}", "@{}\n@resource"])
def test_cached_resource(load: Load, order: str) -> None:
    source = f"{order.format('functools.cache')}\ndef n() -> N: return N(3)"
    head = "from snakepit import resource\nclass N(int): ..."
    assert load(f"{head}\n{source}\n@tool\ndef f(n: N): return n + 1").call("f") == 4


def test_plain_class_with_only_wrapped_tools_is_the_adapter(tmp_path: Path) -> None:
    path = tmp_path / "idiom_plain_class.py"
    path.write_text(f"{HEAD}\nclass A:\n @bare\n @tool\n def f(self): return 1")
    with Harness(str(path)) as tools:
        assert tools.call("f") == 1


def test_validate_call_counts_once(load: Load) -> None:
    tools = load("""
        Doubled = Annotated[int, pydantic.AfterValidator(lambda n: 2 * n)]
        @tool
        @pydantic.validate_call
        def f(a: Doubled, b: list[Doubled], c: int = pydantic.Field(1, alias="d")):
            return [a, b, c]
    """)
    assert tools.call("f", a=1, b=[2], d=3) == [2, [4], 3]


def test_other_names_for_a_tool_are_no_tools(load: Load, caplog: pytest.LogCaptureFixture) -> None:
    tools = load("""
        from unittest.mock import Mock
        @tool
        def f(n: int): return n
        fast, three, logged, mock = functools.cache(f), functools.partial(f, 3), bare(f), Mock()

        @tool
        def g(n: int): return n
        unguarded = g
        g = bare(g)
    """)
    assert names(tools) == {"f", "g"}
    assert (tools.call("f", n=1), tools.call("runs")) == (1, 0)
    assert (tools.call("g", n=1), tools.call("runs")) == (1, 1)
    assert not caplog.records


@pytest.mark.parametrize("decorator", ["bare", "functools.cache", "Unbound"])
def test_wrapped_function_is_an_adapter_by_itself(load: Load, decorator: str) -> None:
    assert load(f"@{decorator}\n@tool\ndef f(n: int): return n", "f").call("f", n=1) == 1


@pytest.mark.parametrize(
    ("source", "says"),
    [
        ("@(lambda f: None)\n@tool\ndef f(): ...", "decorator"),
        ("@bare\n@tool\ndef f(*numbers): ...", "use a list"),
        ("class A(Adapter):\n @(lambda f: 1)\n @tool\n def f(self): ...", "decorator"),
        ("class A(Adapter):\n @property\n @tool\n def f(self): ...", "property"),
        ("class A(Adapter):\n @Unbound\n @tool\n def f(self): ...", "__get__"),
        ("class A(Adapter):\n @tool\n def f(self): ...\nclass B(A):\n f = None", "None"),
        ("class A(Adapter): ...\nclass B:\n @bare\n @tool\n def f(self): ...", "B.f"),
    ],
)
def test_tool_that_is_not_served_is_named(
    load: Load, caplog: pytest.LogCaptureFixture, source: str, says: str
) -> None:
    assert names(load(source)) == set()
    (record,) = caplog.records
    assert "tool 'f' isn't served" in record.message
    assert says in record.message


def test_override_is_the_tool(load: Load, caplog: pytest.LogCaptureFixture) -> None:
    tools = load("""
        @dataclasses.dataclass
        class Point:
            x: int

        class Base:
            @tool(name="first")
            def f(self, p: Point) -> int:
                "Base."
            @tool
            async def g(self, n: int = 1) -> int:
                return n
            @tool
            def h(self) -> int: ...

        class Derived(Base):
            def f(self, p, more: int = 1):
                return p.x + more
            def g(self, *args, **kwargs):
                return super().g(*args, **kwargs)
            @functools.cache
            async def h(self) -> int:
                "Derived."
                return 3
    """)
    assert [tools.call("first", p={"x": 1}), tools.call("g", n=5), tools.call("h")] == [2, 5, 3]
    assert described(tools, "first") == ("Base.", ["p", "more"])
    assert described(tools, "h")[0] == "Derived."
    assert not caplog.records


def test_method_that_init_has_wrapped(load: Load) -> None:
    tools = load("""
        class A:
            def __init__(self):
                self.f = bare(self.f)
            @tool
            def f(self, n: int): return n
    """)
    assert (tools.call("f", n=2), tools.call("runs")) == (2, 1)


def test_names_for_type_checkers(load: Load, caplog: pytest.LogCaptureFixture) -> None:
    tools = load("""
        if TYPE_CHECKING:
            import absent.part
            from collections.abc import Iterator
            from pathlib import Path
            from _typeshed import StrPath
            from snakepit import Context
            Paths = list[Path]

        @dataclasses.dataclass
        class Job:
            path: Path

        @tool
        def f(ctx: Context, paths: Paths, job: Job, a: list[StrPath], b: absent.part.B[int] | None):
            return [ctx.tool, paths[0].name, job.path.name, a, b]

        @tool
        def g() -> Iterator[Nowhere]:
            return iter([1])
    """)
    given = {"paths": ["a/b"], "job": {"path": "c/d"}, "b": 2}
    assert tools.call("f", a=[1], **given) == ["f", "b", "d", [1], 2]
    with pytest.raises(errors.InvalidArgumentsError, match="Expected `array`"):
        tools.call("f", a=1, **given)
    assert list(tools.stream("g")) == [1]
    for name in ("StrPath", "absent", "Nowhere"):
        assert name in caplog.text


def test_classes_of_a_function(load: Load) -> None:
    tools = load("""
        Point = str
        def make():
            @dataclasses.dataclass
            class Part:
                x: int
            @dataclasses.dataclass
            class Point:
                part: Part
            @tool
            @wraps
            def f(p: Point): return p.part.x
            return f
        f = make()
    """)
    assert tools.call("f", p={"part": {"x": 1}}) == 1


@pytest.mark.skipif(sys.version_info < (3, 12), reason="the syntax is Python 3.12's")
def test_type_statements_and_generics(load: Load) -> None:
    tools = load("""
        from collections.abc import Iterator
        from snakepit import Context
        type Call = Context
        type Many[T] = list[T]
        type Chunks = Iterator[int]

        @dataclasses.dataclass
        class Box[T]:
            item: T

        class A[K: str]:
            @tool
            def f[T: int](self, ctx: Call, a: Many[T], b: Box[int], k: K) -> Chunks:
                return iter([*a, b.item])
            @tool(batch=2, wait=0)
            def g(self, n: Many[int]) -> Many[int]:
                return n
    """)
    assert list(tools.stream("f", a=[1], b={"item": 2}, k="")) == [1, 2]
    assert tools.call("g", n=1) == 1
    with pytest.raises(errors.InvalidArgumentsError):
        tools.call("f", a=["1"], b={"item": 2}, k="")


def test_adapter_whose_only_tool_is_lost_says_why(tmp_path: Path) -> None:
    path = tmp_path / "idiom_lost.py"
    path.write_text("from snakepit import tool\n@(lambda f: None)\n@tool\ndef f(): ...")
    with pytest.raises(DefinitionError, match=r"has no tools.*'f'.*decorator"):
        _adapter.collect(_target.find(str(path)))


KEEPING = """
class Keeping:
    def __init__(self, f):
        functools.update_wrapper(self, f)
    def __set_name__(self, owner, name):
        self.name = name
    def __get__(self, instance, owner):
        @functools.wraps(self.__wrapped__)
        def bound(*args, **kwargs):
            ran.append(1)
            return self.__wrapped__(instance, *args, **kwargs)
        return vars(instance).setdefault(self.name, bound)
"""


@ORDERS
@pytest.mark.parametrize("init", ["pass", "self.f", "self.f = functools.cache(self.f)"])
def test_descriptor_may_keep_its_wrapper_on_the_instance(load: Load, order: str, init: str) -> None:
    method = 'def f(this, n: int, m: int = 2) -> int:\n "Doc."\n return n * m'
    source = f"def __init__(self):\n {init}\n{order.format('Keeping')}\n{method}"
    tools = load(KEEPING + in_class(source))
    assert described(tools, "f") == ("Doc.", ["n", "m"])
    assert tools.call("f", n=3) == 6
    assert tools.call("runs") == 1


def test_wrapper_of_wrapt_fills_arguments(load: Load) -> None:
    tools = load("""
        @wrapt.decorator
        def careful(f, instance, args, named):
            named.setdefault("dry_run", True)
            return f(*args, **named)

        class Tools(Adapter):
            @tool
            @careful
            def f(self, n: int, dry_run: bool = False):
                return [n, dry_run]
    """)
    assert tools.call("f", n=1) == [1, True]
    assert tools.call("f", n=1, dry_run=False) == [1, False]


@pytest.mark.parametrize(
    ("value", "result"),
    [
        ("functools.wraps(inner)(lambda **named: -inner(**named))", -2),
        ("lambda *args, **named: -inner(*args, **named)", -2),
        ("lambda n: 7", 2),
        ("'a model'", 2),
    ],
)
def test_wrapper_that_setup_puts_around_a_tool_runs(load: Load, value: str, result: int) -> None:
    tools = load(f"""
        class Tools(Adapter):
            def setup(self):
                inner = self.f
                self.f = {value}

            @tool
            def f(self, n: int) -> int:
                return n
    """)
    assert tools.call("f", n=2) == result


def test_tool_that_a_function_has_kept_to_itself_is_reported(load: Load, caplog) -> None:
    tools = load("""
        def make(table):
            @tool(name=f"list_{table}")
            def rows():
                return table
            return rows

        users = make("users")
        make("orders")
    """)
    assert tools.call("list_users") == "users"
    assert [r.message[:31] for r in caplog.records] == ["tool 'list_orders' isn't served"]


def test_tools_of_a_module_that_is_only_imported_are_reported(load: Load, caplog) -> None:
    load("""
        import types
        lib = types.ModuleType("lib")
        exec("from snakepit import tool\\n@tool\\ndef search(): pass", vars(lib))

        @tool
        def own(): pass
    """)
    assert "`from lib import search`" in caplog.text


def test_wrapper_from_setup_that_cannot_run_is_refused(load: Load) -> None:
    with pytest.raises(DefinitionError, match="can't run in the wrapper that setup"):
        load("""
            class Tools(Adapter):
                def setup(self):
                    inner = self.f
                    self.f = lambda key: -inner(key)

                @tool
                def f(self, n: int) -> int: ...
        """)


def test_serializer_of_a_batchs_list_is_refused(load: Load) -> None:
    with pytest.raises(DefinitionError, match="the serializer of a batch's list can't run"):
        load("""
            from typing import Annotated

            @tool(batch=2)
            def f(n: list[int]) -> Annotated[list[int], pydantic.PlainSerializer(sorted)]:
                return n
        """)


def test_validate_call_validates_no_default(load: Load) -> None:
    tools = load("""
        from typing import Annotated

        @tool
        @pydantic.validate_call
        def f(cents: Annotated[int, pydantic.AfterValidator(lambda n: n * 100)] = 5, q: str = None):
            return [cents, q]
    """)
    assert tools.call("f") == [5, None]
    assert tools.call("f", cents=2) == [200, None]


def test_name_that_an_override_takes_away_is_reported(load: Load, caplog) -> None:
    load("""
        class Base(Adapter):
            @tool(name="text.search")
            def search(self): pass

        class Tools(Base):
            @tool(cache=10)
            def search(self): pass
    """)
    assert "'text.search' isn't served: its override is the tool 'search'" in caplog.text


@pytest.mark.parametrize(
    ("base", "override"),
    [
        ("def f(self) -> User: ...", "async def f(self): return ROW"),
        ("async def f(self) -> User: ...", "def f(self): return ROW"),
        ("def f(self) -> Iterator[User]: yield", "async def f(self): yield ROW"),
        ("async def f(self) -> AsyncIterator[User]: yield", "def f(self): yield ROW"),
        ("def f(self) -> list[User]: ...", "def f(self): yield ROW"),
        ("def f(self) -> Iterator[User]: yield ROW", "def f(self): return super().f()"),
        ("async def f(self) -> AsyncIterator[User]: yield ROW", "def f(self): return super().f()"),
    ],
)
def test_override_of_another_kind_keeps_the_return_hint(base: str, override: str) -> None:
    names = {}
    source = f"""
        from collections.abc import AsyncIterator, Iterator
        from pydantic import BaseModel
        from snakepit import Adapter, tool

        ROW = dict(name="ann", password="secret")

        class User(BaseModel):
            name: str

        class Base(Adapter):
            @tool
            {base}

        class Tools(Base):
            {override}
    """
    exec(textwrap.dedent(source), names)  # noqa: S102
    with Harness(names["Tools"], declared=True) as tools:
        streams = "yield" in base + override
        assert (list(tools.stream("f")) if streams else [tools.call("f")]) == [{"name": "ann"}]


def test_override_under_a_wrapper_without_wraps_has_its_own_defaults(load: Load) -> None:
    tools = load("""
        def logged(f):
            return lambda *args, **kwargs: f(*args, **kwargs)

        class Base(Adapter):
            @tool
            def f(self, dry_run: bool = False):
                return dry_run

        class Tools(Base):
            @logged
            def f(self, dry_run: bool = True):
                return dry_run
    """)
    assert tools.call("f") is True


def test_override_of_a_stream_cannot_return_a_text(load: Load) -> None:
    tools = load("""
        from collections.abc import Iterator

        class Base(Adapter):
            @tool
            def f(self) -> Iterator[str]:
                yield "a"

        class Tools(Base):
            def f(self):
                return "hello"
    """)
    with pytest.raises(errors.ToolFailedError, match="instead of chunks"):
        list(tools.stream("f"))


@pytest.mark.parametrize("order", ["@resource\n@{}", "@{}\n@resource"])
@pytest.mark.parametrize(
    ("decorator", "head"),
    [
        ("contextlib.contextmanager", "def opened() -> Iterator[Rows]"),
        ("contextlib.asynccontextmanager", "async def opened() -> AsyncIterator[Rows]"),
        ("wraps", "def opened() -> Iterator[Rows]"),
    ],
)
def test_resource_yields_below_a_decorator(load: Load, order, decorator, head, *, capsys):
    lines = [
        "from collections.abc import AsyncIterator, Iterator",
        "from snakepit import resource",
        "class Rows(list): ...",
        f"{order.format(decorator)}\n{head}:\n yield Rows([1])\n print('closed')",
        "@tool\ndef f(rows: Rows, maybe: Rows | None = None): return rows + maybe",
    ]
    with load("\n".join(lines)) as tools:
        assert tools.call("f") == [1, 1]
    assert capsys.readouterr().out == "closed\n"


def test_resource_whose_decorator_makes_a_list_is_that_list(load: Load) -> None:
    tools = load("""
        from collections.abc import Iterator
        from snakepit import resource
        @resource
        @(lambda f: functools.wraps(f)(lambda: list(f())))
        def words() -> Iterator[str]: yield "a"
        @tool
        def f(given: Iterator[str]): return given
    """)
    assert tools.call("f") == ["a"]
