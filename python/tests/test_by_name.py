"""Under edition 2 a decorator can't miss an argument in silence.

This file needs no package beyond wrapt, so that it runs on each Python: their bytecode differs.
"""

import asyncio
import functools
import inspect
import logging
import textwrap

import pytest
import wrapt

from snakepit import Context, DefinitionError, errors, tool
from snakepit._process.service import _edition_notes
from snakepit.testing import Harness

FORWARD = "return f(*args, **kwargs)"
LOOKUP = f'kwargs.get("project")\n{FORWARD}'


def decorator(body, head="def wrapper(*args, **kwargs)"):
    source = f"def decorate(f):\n @functools.wraps(f)\n {head}:\n{textwrap.indent(body, '  ')}"
    names = {"functools": functools, "asyncio": asyncio, "other": lambda *_, **__: "", "D": {}}
    exec(f"{source}\n return wrapper", names)  # noqa: S102
    return names["decorate"]


def passing(caplog, *decorators, edition=2, **options):
    """Calls a tool below decorators; says how its wrappers get the arguments."""

    def read(project: str, lang: str = "en", n: int = 0) -> str:  # noqa: ARG001
        return project

    for decorate in reversed(decorators):
        read = decorate(read)
    with Harness(tool(name="read", **options)(read), edition=edition) as tools:
        (made,) = tools._toolbox.tools.values()
        positional, named = made.signature.bind({"project": "wiki", "n": 1})
        placed = made.function is not read and inspect.getclosurevars(made.function)[0]["by_place"]
        assert tools.call("read", project="wiki") == "wiki"
        notes = _edition_notes(tools._toolbox) if edition == 2 else []
    logged = [r.getMessage() for r in caplog.records if r.levelno >= logging.ERROR]
    assert len(logged) == len(notes)
    assert all("read" in text and "by_name=True" in text for text in logged + notes)
    how = "by place" if placed or positional else "by name"
    return how + (", defaults" if named["lang"] == "en" else "") + (", warned" if logged else "")


BODIES = {
    "by name": [
        LOOKUP,
        f'if kwargs.get("project", None) == "payroll":\n raise PermissionError\n{FORWARD}',
        f'other(kwargs["project"].lower(), kwargs.get("lang"))\n{FORWARD}',
        f'kwargs.get("project", other() if D else 1)\n{FORWARD}',
        'p = kwargs["project"]\nr = f(*args, **kwargs)\nreturn r',
        f'for _ in range(2):\n try:\n  {FORWARD}\n except OSError:\n  other(kwargs["project"])',
        f'with open("/dev/null"):\n  other(f"{{kwargs[\'project\']}}")\n  {FORWARD}',
        f'def check():\n return kwargs.get("project")\ncheck()\n{FORWARD}',
        'kwargs.get("project")\nreturn (lambda: f(*args, **kwargs))()',
        f'[p for p in "ab" if p == kwargs["project"]]\nany(kwargs.get("n") for _ in D)\n{FORWARD}',
        f"def own(*args, **kwargs):\n return args, kwargs\n{LOOKUP}",
        f'return f(*args, **kwargs) if kwargs["project"] else None\n{FORWARD}',
        "".join(f'other("{n}")\n' for n in range(300)) + LOOKUP,
        f'assert "project" in kwargs\n{FORWARD}',
        f'kwargs.pop("lang", None), kwargs.pop("retries", 3)\n{LOOKUP}',
        f'if "n" in kwargs:\n del kwargs["n"]\n{LOOKUP}',
        f'kwargs.setdefault("lang", "de")\n{LOOKUP}',
        f'kwargs["lang"] = "de"\n{LOOKUP}',
        f"other(kwargs)\n{LOOKUP}",
        f"other(sorted(kwargs.items()))\n{LOOKUP}",
        'p = kwargs.pop("project")\nreturn f(*args, project=p, **kwargs)',
        'kwargs["project"]\nreturn f(*args, lang="de" if D else other(1), **kwargs)',
        'kwargs["project"]\nreturn f(*args, **kwargs, lang="de")',
        'kwargs["project"]\nreturn f(*args, **{**D, **kwargs})',
    ],
    "by place": [
        FORWARD,
        f"args[0]\n{FORWARD}",
        f"other(args, kwargs)\n{FORWARD}",
        f"other(*args, **kwargs)\n{FORWARD}",
        f'kwargs.setdefault("lang", "de")\n{FORWARD}',
        f'kwargs.pop("retries", 3), kwargs.get("lang")\n{FORWARD}',
        f'kwargs["lang"] = "de"\n{FORWARD}',
        "return f(*args, **{**D, **kwargs})",
        "return (lambda: f(*args, **kwargs))()",
        f'D.get("project")\n(lambda **kwargs: kwargs.get("project"))()\n{FORWARD}',
    ],
    "by place, warned": [
        f"other(kwargs)\n{FORWARD}",
        f"other(**kwargs)\n{FORWARD}",
        f"tuple(sorted(kwargs.items()))\n{FORWARD}",
        f'kwargs.get(other(), "project")\n{FORWARD}',
        f'kwargs.get("lang" if D else other())\n{FORWARD}',
        f'kwargs.get(other() if D else "lang")\n{FORWARD}',
        f"(lambda: len(kwargs))()\n{FORWARD}",
        "return f(*args, **{k: v for k, v in kwargs.items() if v})",
        f'kwargs.get("project") or args[0]\n{FORWARD}',
        f"other(*args)\n{LOOKUP}",
        f"for k in list(kwargs):\n del kwargs[k]\n{LOOKUP}",
        f'kwargs.pop("project", 5)\n{FORWARD}',
        f'if "project" in kwargs:\n del kwargs["project"]\n{FORWARD}',
        f'if "project" in kwargs:\n kwargs.pop("project")\n{FORWARD}',
        f"kwargs.clear()\n{LOOKUP}",
        f"[kwargs.pop(k) for k in list(kwargs) if k != 'n']\n{LOOKUP}",
        f"kwargs = {{k: v for k, v in kwargs.items() if k == 'n'}}\n{LOOKUP}",
        f'kwargs.get("project")\nkwargs = {{}}\n{FORWARD}',
        'kwargs.get("project")\nreturn f(*args)',
        'kwargs.get("project")\nreturn f(*args, **kwargs) if D else f(*args, **D)',
        f"(lambda: args)()\n{LOOKUP}",
        'kwargs.get("project")\nreturn f(*args[:1], **kwargs)',
        'kwargs.get("project")\nreturn f(*args, "de", **kwargs) if not kwargs else f(*args)',
        'kwargs.get("project")\nreturn f(args[0], *(), **kwargs)',
    ],
}


@pytest.mark.parametrize(
    ("body", "want"),
    [(body, want) for want, bodies in BODIES.items() for body in bodies],
    ids=lambda text: text[-70:],
)
def test_code_of_a_wrapper_decides_by_the_stated_rule(caplog, body, want):
    assert passing(caplog, decorator(body)) == want


class Checked:
    def __init__(self, function):
        functools.update_wrapper(self, function)
        self.function = function

    def __call__(self, *args, **kwargs):
        kwargs.get("project")
        return self.function(*args, **kwargs)


@wrapt.decorator
def by_wrapt(wrapped, _instance, args, kwargs):
    kwargs.get("project")
    return wrapped(*args, **kwargs)


class ByWraptWithOptions:
    @wrapt.decorator
    def __call__(self, wrapped, _instance, args, kwargs):
        kwargs.get("project")
        return wrapped(*args, **kwargs)


@wrapt.decorator
class ByWraptClass:
    def __call__(self, wrapped, _instance, args, kwargs):
        kwargs.get("project")
        return wrapped(*args, **kwargs)


class Proxy(wrapt.ObjectProxy):
    def __call__(self, *args, **kwargs):
        kwargs.get("project")
        return self.__wrapped__(*args, **kwargs)


ON_LOOP = "async def wrapper(*a, **kw)"


@pytest.mark.parametrize(
    ("decorators", "want"),
    [
        ([Checked], "by name"),
        ([by_wrapt], "by name"),
        # These show the parameters of what they wrap, and so get the defaults in any case.
        ([ByWraptWithOptions()], "by name, defaults"),
        ([ByWraptClass()], "by name, defaults"),
        ([Proxy], "by name, defaults"),
        ([decorator(FORWARD), decorator(LOOKUP), functools.cache], "by name"),
        ([decorator(LOOKUP), decorator(f"other(kwargs)\n{FORWARD}")], "by name"),
        ([decorator(LOOKUP), decorator("return f(*args)")], "by place, warned"),
        ([decorator(LOOKUP), decorator(f"args[0]\n{FORWARD}")], "by place, warned"),
        ([decorator(f"args[0]\n{FORWARD}"), Checked], "by place, warned"),
        ([decorator('kw["project"]\nreturn f(*a, **kw)', ON_LOOP)], "by name"),
        (
            [
                decorator('kw["project"]\nreturn await f(*a, **kw)', ON_LOOP),
                decorator("return f(*a, lang=await asyncio.sleep(0, ''), **kw)", ON_LOOP),
            ],
            "by name",
        ),
    ],
)
def test_rule_holds_for_each_kind_of_wrapper_and_for_stacks(caplog, decorators, want):
    assert passing(caplog, *decorators) == want


@pytest.mark.parametrize("edition", [1, 2])
@pytest.mark.parametrize(
    "body", [FORWARD, f"other(args, kwargs)\n{LOOKUP}", f"len(kwargs)\n{FORWARD}"]
)
def test_option_gives_every_argument_by_name(caplog, body, edition):
    assert passing(caplog, decorator(body), edition=edition, by_name=True) == "by name, defaults"


@pytest.mark.parametrize("body", [LOOKUP, f"other(kwargs)\n{FORWARD}"])
def test_option_that_is_false_keeps_the_places_without_a_warning(caplog, body):
    assert passing(caplog, decorator(body), by_name=False) == "by place"


def test_option_is_refused_where_an_argument_has_only_a_place(caplog):
    with pytest.raises(DefinitionError, match="'project' only by position"):
        passing(caplog, decorator("return f(*args)", "def wrapper(*args)"), by_name=True)


def test_rule_passes_no_default_that_the_caller_has_left_out():
    @tool
    @decorator('kwargs.get("project")\nreturn f(*args, **kwargs)[: kwargs.get("limit", 3)]')
    @functools.cache
    def read(project: str, limit: int = 0, tags: list[str] = []) -> str:  # noqa: ARG001, B006
        return project

    with Harness(read, edition=2) as tools:
        assert tools.call("read", project="payroll") == "pay"


CHECK = 'if kwargs.get("project") == "payroll":\n raise PermissionError("locked")\n'


@pytest.mark.parametrize(
    "checked",
    [
        decorator(CHECK + FORWARD),
        decorator(CHECK + "return f(self, *args, **kwargs)", "def wrapper(self, *args, **kwargs)"),
    ],
)
def test_check_of_a_method_sees_a_given_argument_and_a_default(checked):
    class Tools:
        @tool
        @checked
        def read(self, ctx: Context, project: str) -> str:
            return f"{ctx.tool} {project}"

        @checked
        @tool(by_name=True)
        async def newest(self, project: str = "payroll") -> str:
            return project

    with Harness(Tools, edition=2) as tools:
        assert tools.call("read", project="wiki") == "read wiki"
        assert tools.call("newest", project="wiki") == "wiki"
        for name, arguments in ("read", {"project": "payroll"}), ("newest", {}):
            with pytest.raises(errors.Error, match="locked"):
                tools.call(name, **arguments)


def test_override_that_passes_arguments_on_to_a_check_is_named(caplog):
    class Base:
        @tool
        @decorator(LOOKUP)
        def read(self, project: str) -> str: ...

    class Tools(Base):
        @decorator(FORWARD)
        def read(self, project, *args, **kwargs):
            return super().read(project, *args, **kwargs)

    with Harness(Tools, edition=2):
        assert "looks for 'project' in kwargs" in caplog.text
