"""What can't mean what its author expects is in the log at its default level."""

import textwrap
from collections.abc import Iterator

import pytest

from snakepit import DefinitionError, errors, tool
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
    "the alias dry_run of attrs": """
        @attrs.define
        class Options:
            dry: bool = attrs.field(default=False, alias="dry_run")
        @tool
        def f(options: Options): ...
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


@pytest.mark.parametrize(
    ("parameters", "words"),
    [
        ("n: list[int] = 1, dry=False", "in a batch 'dry' is a list"),
        ("tags: list[list[str]] = [], dry: list[bool] = [False]", "'dry' is each call's item"),
    ],
)
def test_a_default_for_the_whole_batch_is_refused(parameters, words, tmp_path, monkeypatch) -> None:
    monkeypatch.syspath_prepend(tmp_path)
    (tmp_path / "batched.py").write_text(f"{HEAD}@tool(batch=2)\ndef f({parameters}): ...")
    with pytest.raises(DefinitionError, match=words):
        Harness(str(tmp_path / "batched.py"))


def test_a_whole_value_in_the_place_of_chunks_is_refused() -> None:
    @tool
    def rows(value) -> Iterator[object]:
        return value

    with Harness(rows) as tools:
        assert tools.call("rows", value=[1]) == [1]
        with pytest.raises(errors.ToolFailedError, match="gave a dict instead of chunks"):
            tools.call("rows", value={"error": 1})


@pytest.mark.parametrize(
    "source",
    [
        "@tool\ndef f(n: v1.PositiveInt): ...",
        "@tool\ndef f(n: int = v1.Field(1, gt=0)): ...",
        "@functools.cache\n@tool\ndef f(n: v1.PositiveInt): ...\n@tool\ndef other(): ...",
    ],
)
def test_a_constraint_that_cannot_be_checked_keeps_the_adapter_from_starting(
    source, tmp_path, monkeypatch
) -> None:
    monkeypatch.syspath_prepend(tmp_path)
    (tmp_path / "refused.py").write_text(HEAD + source)
    with pytest.raises(DefinitionError, match="a constraint in the hint of 'n' can't be checked"):
        Harness(str(tmp_path / "refused.py"))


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
