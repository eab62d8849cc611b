"""What can't mean what its author expects is in the log at its default level."""

import textwrap
from collections.abc import Iterator

import pytest

from snakepit import tool
from snakepit.testing import Harness

HEAD = """
import functools, typing, attrs
from pydantic import v1
from snakepit import Adapter, tool
"""

CASES = {
    "closed and extra_items of Open": """
        from typing_extensions import TypedDict
        class Plain(TypedDict): a: int
        class Open(TypedDict, extra_items=int): a: int
        @tool
        def f(x: Open, y: Plain): ...
    """,
    "its decorator no_root goes through *args": """
        import wrapt
        @wrapt.decorator
        def no_root(wrapped, instance, args, kwargs):
            if args and args[0] == "root":
                raise PermissionError
            return wrapped(*args, **kwargs)
        class A(Adapter):
            @tool
            @no_root
            def f(self, user: str): ...
    """,
    "'old' isn't served: f: a later @tool": """
        @tool(name="new")
        @tool(name="old")
        def f(): ...
    """,
    "'old' isn't served: A.f: a later @tool": """
        class A(Adapter):
            @tool(name="new")
            @tool(name="old")
            def f(self): ...
    """,
    "'health' isn't served: it's outside the class": """
        class A(Adapter):
            @tool
            def f(self): ...
        @tool
        def health(): ...
    """,
    "it's a method of self.part": """
        class Part:
            @tool
            def g(self): ...
        class A(Adapter):
            def __init__(self): vars(self).update({"part": Part(), "_own": Part(), 404: ""})
            @tool
            def f(self): ...
    """,
    "a TypeVar without a bound": """
        T = typing.TypeVar("T")
        class Base(Adapter, typing.Generic[T]):
            @tool
            def f(self, items: list[T], n: int) -> T: ...
        class A(Base[int]): ...
    """,
    "the alias dry_run of attrs": """
        @attrs.define
        class Options:
            dry: bool = attrs.field(default=False, alias="dry_run")
        @tool
        def f(options: Options): ...
    """,
    "PositiveInt, which are for pydantic 1": """
        @tool
        def f(n: v1.PositiveInt): ...
    """,
    "in a batch 'dry' is a list": """
        @tool(batch=2)
        def f(n: list[int] = 1, dry=False): ...
    """,
    "the default of 'dry' is each call's item": """
        @tool(batch=2)
        def f(tags: list[list[str]] = [], dry: list[bool] = [False]): ...
    """,
    "tool 'f': its decorator positive goes through *args": """
        def positive(f):
            @functools.wraps(f)
            def wrapper(*args, **kwargs):
                assert all(n > 0 for n in args)
                return f(*args, **kwargs)
            return wrapper
        def relayed(f):
            @functools.wraps(f)
            def wrapper(*args, **kwargs):
                return [item for item in f(*args, **kwargs)]
            return wrapper
        @tool
        @positive
        def f(n: int): ...
        @tool
        @positive
        def by_place(n: int, /): ...
        @tool
        @relayed
        def other(n: int): ...
    """,
}


@pytest.mark.parametrize("words", CASES)
def test_the_start_logs_one_error(words, tmp_path, caplog, monkeypatch) -> None:
    monkeypatch.syspath_prepend(tmp_path)
    file = tmp_path / "reported.py"
    file.write_text(HEAD + textwrap.dedent(CASES[words]))
    Harness(f"{file}:A" if "class A" in CASES[words] else str(file)).close()
    (error,) = (r.message for r in caplog.records if r.levelname == "ERROR")
    assert words in error


def test_a_whole_value_in_the_place_of_chunks_is_reported(caplog) -> None:
    @tool
    def rows(value) -> Iterator[object]:
        return value

    with Harness(rows) as tools:
        assert (tools.call("rows", value=[1]), caplog.text) == ([1], "")
        assert tools.call("rows", value={"error": 1}) == ["error"]
    assert "has returned a dict" in caplog.text


def test_an_inherited_key_is_resolved_in_its_own_module(tmp_path, caplog, monkeypatch) -> None:
    monkeypatch.syspath_prepend(tmp_path)
    base = "import typing\nif typing.TYPE_CHECKING: from decimal import Decimal\n"
    (tmp_path / "lines.py").write_text(base + "class Line(typing.TypedDict): price: 'Decimal'")
    own = "import lines\nclass Order(lines.Line): ...\n"
    own += "@tool\ndef f(o: Order): return o['price'] * 2"
    (tmp_path / "orders.py").write_text(HEAD + own)
    with Harness(str(tmp_path / "orders.py")) as tools:
        assert (tools.call("f", o={"price": "1.5"}), caplog.text) == (3, "")


def test_a_named_class_starts_beside_a_proxy_without_an_object(tmp_path, monkeypatch) -> None:
    source = """
        class Lazy:
            def __call__(self): ...
            @property
            def __class__(self): raise RuntimeError("not configured")
        class Other: settings = Lazy()
        class A(Adapter):
            @tool
            def f(self): return 1
    """
    monkeypatch.syspath_prepend(tmp_path)
    file = tmp_path / "proxied.py"
    file.write_text(HEAD + textwrap.dedent(source))
    with Harness(f"{file}:A") as tools:
        assert tools.call("f") == 1
