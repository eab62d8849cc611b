"""What can't mean what its author expects is in the log at its default level."""

import textwrap

import pytest

from snakepit.testing import Harness

HEAD = """
import functools, typing, attrs
from pydantic import v1
from snakepit import Adapter, tool
"""

CASES = {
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
