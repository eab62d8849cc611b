"""The statement of an edition, and its rules for results and decorators."""

import asyncio
import functools
import hashlib
import html
import inspect
import json
import logging
import math
import os
import py_compile
import re
import subprocess
import sys
import textwrap
from pathlib import Path
from types import SimpleNamespace

import fastapi
import pydantic
import pytest
from pydantic import BaseModel, Field, computed_field, field_serializer, field_validator

import snakepit
from snakepit import Context, DefinitionError, errors, tool
from snakepit._telemetry import log
from snakepit.testing import Harness


class Item(BaseModel):
    name: str
    address: str = ""
    price: float
    stock: int | None = None

    @field_validator("name")
    @classmethod
    def escape(cls, name):
        return html.escape(name)

    @field_serializer("price")
    def in_euros(self, price):
        return price / 100

    @field_serializer("address")
    def hashed(self, address):
        return hashlib.sha256(address.encode()).hexdigest()

    @computed_field
    def is_free(self) -> bool:
        return self.price == 0


class Order(BaseModel):
    items: list[Item]
    best: Item | None = None


class OwnDump(BaseModel):
    price: float

    def model_dump(self, **options):
        return {"price": super().model_dump(**options)["price"] / 100}


ROW = {"name": "<b>", "address": "ann@example.com", "price": 1250.0}


def sent(hint, value, **knobs):
    def give():
        return value

    give.__annotations__ = {"return": hint}
    with Harness(tool(give), declared=True, **knobs) as tools:
        return tools.call("give")


def by_fastapi(hint, value):
    """Sends a request to a route with that response model, as a server would."""
    app, messages = fastapi.FastAPI(), []
    app.get("/", response_model=hint)(lambda: value)

    async def send(message):
        messages.append(message)

    scope = {"type": "http", "method": "GET", "path": "/", "headers": [], "query_string": b""}
    asyncio.run(app(scope, None, send))
    return json.loads(messages[1]["body"])


@pytest.mark.parametrize(
    "row",
    [ROW, ROW | {"id": 7}, dict(reversed(ROW.items())), Item(**ROW).model_dump()],
    ids=["own keys", "further key", "other order", "dump"],
)
def test_dict_is_validated_once_and_serialized_once(row, caplog):
    for hint, value in [
        (Item, row),
        (Item | None, row),
        (list[Item], [row, row]),
        (list[Item], [row, Item(**ROW), SimpleNamespace(**row)]),
        (dict[str, Item], {"a": row}),
        (Order, {"items": [row], "best": row}),
        (list[Order], [{"items": [row]}]),
    ]:
        assert sent(hint, value) == by_fastapi(hint, value)
    assert [r for r in caplog.records if r.levelno >= logging.ERROR] == []


def test_validator_runs_once_for_each_dict_and_leaves_it_unchanged():
    runs = []

    class Cents(BaseModel):
        price: int

        @pydantic.model_validator(mode="before")
        @classmethod
        def convert(cls, data):
            runs.append(data["price"])
            data["price"] *= 100
            return data

    rows = [{"price": 1}, {"price": 2}]
    assert sent(list[Cents], rows) == [{"price": 100}, {"price": 200}]
    assert sent(Cents, rows[0]) == {"price": 100}
    assert runs == [1, 2, 1]


def test_model_that_revalidates_instances_validates_a_dict_once(caplog):
    runs = []

    class Out(BaseModel, revalidate_instances="always"):
        text: str
        note = field_validator("text")(lambda text: runs.append(text) or f"{text}!")

    assert sent(list[Out], [{"text": "a"}]) == [{"text": "a!"}]
    assert (runs, caplog.text) == (["a"], "")


def test_overridden_model_dump_runs_once_on_a_dict():
    assert sent(list[OwnDump], [{"price": 1250.0}]) == [{"price": 12.5}]


def test_dict_that_the_model_refuses_fails_with_its_place():
    with pytest.raises(errors.InvalidResultError) as refused:
        sent(list[Item], [ROW, ROW | {"price": "much"}])
    assert refused.value.path.startswith("$[1]")
    assert "number" in refused.value.message


def test_nan_of_a_data_frame_is_none_where_the_model_takes_no_float():
    assert [item["stock"] for item in sent(list[Item], [ROW | {"stock": math.nan}])] == [None]


def test_nan_in_one_row_has_no_other_row_validated_again():
    class Price(BaseModel):
        cents: int

        @pydantic.model_validator(mode="before")
        @classmethod
        def convert(cls, data):
            data["cents"] *= 100
            return data

    class Row(BaseModel):
        price: Price
        tags: list[str]
        count: int | None = None

    def row(**more):
        return {"price": {"cents": 1}, "tags": map(str, [1]), **more}

    want = {"price": {"cents": 100}, "tags": ["1"], "count": None}
    assert sent(list[Row], [row(), row(count=math.nan)]) == [want, want]
    assert sent(Row, row(count=math.nan)) == want


def test_many_dicts_tell_the_log_of_a_dropped_field(monkeypatch):
    lines = []
    monkeypatch.setattr(log, "report_dropped", lines.append)
    sent(list[Item], [ROW, ROW | {"secret": 1}])
    assert ["without its field 'secret'" in line for line in lines] == [True]


def spy(seen):
    def decorate(function):
        @functools.wraps(function)
        def wrapper(*args, **kwargs):
            seen.append((args, kwargs))
            return function(*args, **kwargs)

        return wrapper

    return decorate


def test_wrapper_gets_required_arguments_by_place_and_given_optional_ones_by_name():
    seen = []

    @tool
    @spy(seen)
    def greet(ctx: Context, name: str, lang: str = "en", *, loud: bool, n: int = Field(1)):
        return [ctx is not None, name, lang, loud, n]

    with Harness(greet) as tools:
        assert tools.call("greet", name="a", loud=True) == [True, "a", "en", True, 1]
        tools.call("greet", lang="en", loud=False, name="b", n=2)
    assert [(args[1:], kwargs) for args, kwargs in seen] == [
        (("a",), {"loud": True, "n": 1}),
        (("b",), {"lang": "en", "loud": False, "n": 2}),
    ]


def test_method_and_async_tool_follow_the_same_rule():
    seen = []

    class Tools:
        @tool
        @spy(seen)
        async def add(self, a: int, b: int = 1) -> int:
            await asyncio.sleep(0)
            return a + b

    with Harness(Tools) as tools:
        assert tools.call("add", a=2) == 3
        assert seen == [((tools.adapter, 2), {})]


@pytest.mark.parametrize(
    "wrap",
    [
        lambda f: lambda **kwargs: f(**kwargs),  # noqa: PLW0108
        lambda f: lambda *args: f(*args),  # noqa: PLW0108
        lambda f: lambda a, *args, **kwargs: f(a, *args, **kwargs),  # noqa: PLW0108
        lambda f: lambda b, *args, **kwargs: f(*args, b=b, **kwargs),
        lambda f: lambda b, a, c=3: f(a, b, c),
        functools.cache,
        pydantic.validate_call,
    ],
)
@pytest.mark.parametrize("is_covered", [False, True])
def test_wrapper_gets_by_place_only_what_its_signature_takes(wrap, is_covered):
    def digits(a: int, b: int, c: int = 3) -> int:
        return 100 * a + 10 * b + c

    wrapped = functools.wraps(digits)(wrap(digits))
    with Harness(tool(spy([])(wrapped) if is_covered else wrapped)) as tools:
        assert tools.call("digits", b=2, a=1) == 123
        assert tools.call("digits", b=2, a=1, c=4) == 124


def test_wrapper_with_a_signature_of_its_own_gets_no_argument_in_a_wrong_place():
    def pair(a: int, b: int = 2) -> list:
        return [a, b]

    @functools.wraps(pair)
    def with_token(*args, **kwargs):
        return [kwargs.pop("token"), *pair(*args, **kwargs)]

    with_token.__signature__ = inspect.signature(lambda token, a, b=2: (token, a, b))
    with Harness(tool(spy([])(with_token))) as tools:
        assert tools.call("pair", token="t", a=1) == ["t", 1, 2]  # noqa: S106


WRAPPERS = [
    "if args not in seen:\n    seen[args] = f(*args, **kwargs)\nreturn seen[args]",
    "if not known(args):\n    save(args, f(*args, **kwargs))\nreturn seen[args]",
    'kwargs.setdefault("lang", "de")\nreturn f(*args, **kwargs)',
    'kwargs.setdefault("lang", "de")\nstr(kwargs["lang"])\nreturn f(*args, **kwargs)',
    "return f(*args, **{**D, **kwargs})",
    "return f(*args, **dict(D, **kwargs))",
]

PROGRAM = """
import functools
import snakepit
from pydantic import BaseModel, field_validator

snakepit.edition(2)
D, seen = {"lang": "de"}, {}
known, save = seen.__contains__, seen.__setitem__

class Name(BaseModel):
    text: str
    twice = field_validator("text")(lambda text: 2 * text)

@snakepit.tool
def name() -> Name:
    return {"text": "a"}
"""

DECORATED = """
def decorate(f):
    @functools.wraps(f)
    def wrapper(*args, **kwargs):
{body}
    return wrapper

@snakepit.tool
@decorate
def square{number}(n: int, lang: str = "en") -> list:
    return [n * n, lang]
"""

CHECK = """
import program
from snakepit.testing import Harness

with Harness(program, declared=True) as tools:
    assert tools.call("name") == {"text": "aa"}
    for name in set(tools.tools) - {"name"}:
        program.seen.clear()
        plain = [getattr(program, name)(n) for n in (2, 3)]
        program.seen.clear()
        assert [tools.call(name, n=n) for n in (2, 3)] == plain, name
"""


@pytest.mark.parametrize("has_source", [True, False])
def test_each_spelling_gives_what_python_gives(tmp_path, has_source):
    bodies = (textwrap.indent(body, 8 * " ") for body in WRAPPERS)
    source = tmp_path / "program.py"
    source.write_text(
        PROGRAM + "".join(DECORATED.format(body=b, number=i) for i, b in enumerate(bodies))
    )
    if not has_source:
        py_compile.compile(str(source), str(source.with_suffix(".pyc")))
        source.unlink()
    subprocess.run([sys.executable, "-c", CHECK], cwd=tmp_path, check=True)  # noqa: S603


TOOL = "import snakepit\n@snakepit.tool\ndef one() -> int: ...\n"


@pytest.mark.parametrize(
    ("line", "knob", "refusal"),
    [
        ("snakepit.edition(2)", "", ""),
        ("snakepit.edition(2)", "2", ""),
        ("", "", ""),
        ("", "1", "no edition 1: run `snakepit doctor` of version 1.1"),
        ("snakepit.edition(1)", "", "no edition 1: run `snakepit doctor` of version 1.1"),
        ("snakepit.edition(3)", "", "has edition 2, and not 3"),
        ("", "3", "has edition 2, and not 3"),
    ],
)
def test_worker_has_one_edition_or_says_why_not(tmp_path, line, knob, refusal):
    (tmp_path / "tools.py").write_text(TOOL + line)
    done = subprocess.run(  # noqa: S603
        [sys.executable, "-m", "snakepit", "--describe", str(tmp_path / "tools.py")],
        env=os.environ | {"SNAKEPIT_WORKER_EDITION": knob},
        capture_output=True,
        text=True,
        check=False,
    )
    assert refusal in done.stderr
    assert bool(done.returncode) == bool(refusal)


def test_harness_takes_only_the_edition_that_the_sdk_has():
    one = tool(name="one")(lambda: 1)
    Harness(one, edition=2).close()
    with pytest.raises(DefinitionError, match="no edition 1"):
        Harness(one, edition=1)


@pytest.mark.parametrize("name", ["plain", "on_loop", "stream"])
def test_status_that_an_error_assigns_itself_counts(name):
    class UnpaidError(errors.DeniedError):
        def __init__(self):
            super().__init__("unpaid")
            self.http_status = 402

    class Tools:
        @tool
        def plain(self):
            raise UnpaidError

        @tool
        async def on_loop(self):
            raise UnpaidError

        @tool
        def stream(self):
            yield 1
            raise UnpaidError

    with Harness(Tools) as tools, pytest.raises(errors.DeniedError) as raised:
        list(tools.stream(name))
    assert raised.value.http_status == 402


# The modules that read source or bytecode, with the fact that each needs.
READERS = {
    "_interpreter/confined/storedmagics.py": "a stored line is source",
    "_interpreter/confined/notebook.py": "a cell is source",
    "_interpreter/confined/outline.py": "a cell is source",
    "_interpreter/confined/objects.py": "which base class has set an attribute",
    "_interpreter/heap.py": "which objects a code object holds",
    "_sessions/memory/bytecode.py": "what a stored function needs on another Python",
    "_sessions/memory/names.py": "which names a new worker binds alike",
    "_sessions/memory/needs.py": "which globals a stored function uses",
    "_tools/hints/names.py": "what a TYPE_CHECKING block imports",
    "_tools/parameters.py": "the signature in a native module's stub",
    "_tools/strayhooks.py": "whether a module uses a function that has a hook's name",
    "_tools/wrapperuse.py": "what a tool's wrapper does with args and kwargs",
    "_values/frames.py": "the categories in the name of a polars type",
}


def test_no_further_module_reads_source_or_bytecode():
    top = Path(snakepit.__file__).parent
    reading = re.compile(r"^ *(import|from) (ast|dis)\b|\.co_(names|consts|code)\b|getsource", re.M)
    paths = top.rglob("*.py")
    found = {str(path.relative_to(top)) for path in paths if reading.search(path.read_text())}
    assert found == READERS.keys(), "answer with a plain rule"
