"""A decorator finds every argument where it looks, or the adapter is refused.

This file needs no package beyond wrapt, so that it runs on each Python: their bytecode differs.
"""

import asyncio
import functools
import inspect
import textwrap

import pytest
import wrapt

from snakepit import Context, DefinitionError, errors, tool
from snakepit.testing import Harness

FORWARD = "return f(*args, **kwargs)"
LOOKUP = f'kwargs.get("project")\n{FORWARD}'


def decorator(body, head="def wrapper(*args, **kwargs)"):
    source = f"def decorate(f):\n @functools.wraps(f)\n {head}:\n{textwrap.indent(body, '  ')}"
    names = {"functools": functools, "asyncio": asyncio, "other": lambda *_, **__: "", "D": {}}
    exec(f"{source}\n return wrapper", names)  # noqa: S102
    return names["decorate"]


def passing(*decorators, **options):
    """Calls a tool below decorators; says how its wrappers get the arguments."""

    def read(project: str, lang: str = "en", n: int = 0) -> str:  # noqa: ARG001
        return project

    for decorate in reversed(decorators):
        read = decorate(read)
    try:
        harness = Harness(tool(name="read", **options)(read))
    except DefinitionError as e:
        if options or "by_name=True" not in str(e):
            raise
        return "refused"
    with harness as tools:
        (made,) = tools._toolbox.tools.values()
        _, named = made.signature.bind({"project": "wiki", "n": 1})
        placed = made.function is not read and inspect.getclosurevars(made.function)[0]["by_place"]
        assert tools.call("read", project="wiki") == "wiki"
    if placed == ("project", "lang", "n"):
        return "all by place"
    return ("by place" if placed else "by name") + (", defaults" if named["lang"] == "en" else "")


BODIES = {
    "by name": [
        LOOKUP,
        f'if kwargs.get("project", None) == "payroll":\n raise PermissionError\n{FORWARD}',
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
        f'kwargs["lang"] = kwargs.get("lang") or "de"\n{LOOKUP}',
        f'kwargs["project"] = "wiki"\n{FORWARD}',
        f"other(kwargs)\n{LOOKUP}",
        f"other(args, kwargs)\n{LOOKUP}",
        f"other(sorted(kwargs.items()))\n{LOOKUP}",
        'p = kwargs.pop("project")\nreturn f(*args, project=p, **kwargs)',
        'kwargs["project"]\nreturn f(*args, lang="de" if D else other(1), **kwargs)',
        'kwargs["project"]\nreturn f(*args, **kwargs, lang="de")',
        'kwargs["project"]\nreturn f(*args, **{**D, **kwargs})',
        f"other(kwargs)\n{FORWARD}",
        f"other(**kwargs)\n{FORWARD}",
        f"tuple(sorted(kwargs.items()))\n{FORWARD}",
        f'kwargs.get(other(), "project")\n{FORWARD}',
        f'kwargs.get("lang" if D else other())\n{FORWARD}',
        f'kwargs.get(other() if D else "lang")\n{FORWARD}',
        f"(lambda: len(kwargs))()\n{FORWARD}",
        "return f(*args, **{k: v for k, v in kwargs.items() if v})",
        "return f(**kwargs)",
        f'kwargs.get("project") or args[0]\n{FORWARD}',
        f'args[0] if args else kwargs["project"]\nother(args, kwargs)\n{FORWARD}',
        f'kwargs["project"] if "project" in kwargs else args[0]\n{FORWARD}',
        f"other(args[1:], kwargs)\n{LOOKUP}",
        f'other("call", args, kwargs)\nkey = other(kwargs)\n{FORWARD}',
        f'for v in kwargs.values():\n if D:\n  raise KeyError(f"{{args}} {{kwargs}}")\n{FORWARD}',
        'other(kwargs)\nreturn f(*args, **kwargs, lang="de" if D else "en")',
        "other(kwargs)\nreturn f(*args, **kwargs, n=1 if D else 2 if other() else 3)",
        f'other(kwargs)\nif not D:\n {FORWARD}\nreturn kwargs.get("n", 1 if D else 2)',
    ],
    "by name, defaults": [f'other(kwargs["project"].lower(), kwargs.get("lang"))\n{FORWARD}'],
    "by place": [
        FORWARD,
        f"args[0]\n{FORWARD}",
        f"other(args[0] if args else None, len(args))\n{FORWARD}",
        f"other(args[0], kwargs)\n{FORWARD}",
        f"other(args, kwargs)\n{FORWARD}",
        f"other(*args, **kwargs)\n{FORWARD}",
        f'other("call", args, kwargs.get("project"))\n{FORWARD}',
        f'other(kwargs.get("project", "?"), *args)\n{FORWARD}',
        f"other(f\"{{args[:2]}} {{kwargs.get('project')}}\")\n{FORWARD}",
        f'other(args, "project" in kwargs)\n{FORWARD}',
        f"other(args)\nother(kwargs)\n{FORWARD}",
        f'kwargs.setdefault("lang", "de")\n{FORWARD}',
        f'kwargs.pop("retries", 3), kwargs.get("lang", "de")\n{FORWARD}',
        f'kwargs["lang"] = "de"\n{FORWARD}',
        'other(args)\nreturn f(*args, lang="de", n=2, **kwargs)',
        "return f(*args, **{**D, **kwargs})",
        "return (lambda: f(*args, **kwargs))()",
        f'D.get("project")\n(lambda **kwargs: kwargs.get("project"))()\n{FORWARD}',
    ],
    "by place, defaults": [
        f'kwargs["lang"]\n{FORWARD}',
        f"args[1]\n{FORWARD}",
        f'other(args, kwargs.get("lang"))\n{FORWARD}',
    ],
    "all by place": [
        f"D[args] = 1\n{FORWARD}",
        f"other(*args)\n{FORWARD}",
        f"args[-1]\n{FORWARD}",
        f"args[2]\n{FORWARD}",
        f'other(args, kwargs.pop("retries", 3))\n{FORWARD}',
        "first, *rest = args\nreturn f(first, *rest, **kwargs)",
        "return f(*args)",
        f"other(args, kwargs)\nD.get(args)\n{FORWARD}",
    ],
    "refused": [
        f'kwargs.get("project"), args[1]\n{FORWARD}',
        f"other(*args)\n{LOOKUP}",
        f"first, *_ = args\nother(kwargs)\n{LOOKUP}",
        f'other(args, kwargs["project"])\n{FORWARD}',
        'kwargs.get("project")\nreturn f(*args)',
        'kwargs.get("project")\nreturn f(*args, **kwargs) if D else f(*args, **D)',
        f"(lambda: args)()\n{LOOKUP}",
        'kwargs.get("project")\nreturn f(*args[:1], **kwargs)',
        'kwargs.get("project")\nreturn f(args[0], *(), **kwargs)',
    ],
}


@pytest.mark.parametrize(
    ("body", "want"),
    [(body, want) for want, bodies in BODIES.items() for body in bodies],
    ids=lambda text: text[-70:],
)
def test_code_of_a_wrapper_decides_by_the_stated_rule(body, want):
    assert passing(decorator(body)) == want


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


NAMING = "def wrapper(project, **kwargs)"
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
        ([decorator(LOOKUP), decorator("return f(*args)")], "refused"),
        ([decorator(LOOKUP), decorator(f"args[0]\n{FORWARD}")], "refused"),
        ([decorator(f"args[0]\n{FORWARD}"), Checked], "refused"),
        ([decorator("other(*args, **kwargs)\n" + FORWARD), decorator(LOOKUP)], "by name"),
        ([decorator("return f(project, **kwargs)", NAMING), decorator(LOOKUP)], "refused"),
        ([decorator("return f(project=project, **kwargs)", NAMING), Checked], "by place"),
        (
            [decorator("return f(project=project)", NAMING), decorator(f"args[0]\n{FORWARD}")],
            "refused",
        ),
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
def test_rule_holds_for_each_kind_of_wrapper_and_for_stacks(decorators, want):
    assert passing(*decorators) == want


@pytest.mark.parametrize(
    "body", [FORWARD, f"other(args, kwargs)\n{LOOKUP}", f"len(kwargs)\n{FORWARD}"]
)
def test_option_gives_every_argument_by_name(body):
    assert passing(decorator(body), by_name=True) == "by name, defaults"


@pytest.mark.parametrize("body", [LOOKUP, f"other(kwargs)\n{FORWARD}"])
def test_option_that_is_false_keeps_the_places(body):
    assert passing(decorator(body), by_name=False) == "by place"


def test_option_is_refused_where_an_argument_has_only_a_place():
    with pytest.raises(DefinitionError, match="'project' only by position"):
        passing(decorator("return f(*args)", "def wrapper(*args)"), by_name=True)


def test_rule_passes_no_default_that_the_caller_has_left_out():
    @tool
    @decorator('kwargs.get("project")\nreturn f(*args, **kwargs)[: kwargs.get("limit", 3)]')
    @functools.cache
    def read(project: str, limit: int = 0, tags: tuple[str, ...] = ()) -> str:  # noqa: ARG001
        return project

    with Harness(read) as tools:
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

    with Harness(Tools) as tools:
        assert tools.call("read", project="wiki") == "read wiki"
        assert tools.call("newest", project="wiki") == "wiki"
        for name, arguments in ("read", {"project": "payroll"}), ("newest", {}):
            with pytest.raises(errors.Error, match="locked"):
                tools.call(name, **arguments)


def test_override_that_passes_arguments_on_to_a_check_is_named():
    class Base:
        @tool
        @decorator(LOOKUP)
        def read(self, project: str) -> str: ...

    class Tools(Base):
        @decorator(FORWARD)
        def read(self, project, *args, **kwargs):
            return super().read(project, *args, **kwargs)

    with pytest.raises(DefinitionError, match="looks for 'project' in kwargs"):
        Harness(Tools)


def cached_by_args(function):
    known = {}

    @functools.wraps(function)
    def wrapper(*args, **kwargs):
        if args not in known:
            known[args] = function(*args, **kwargs)
        return known[args]

    return wrapper


def test_cache_under_args_tells_optional_arguments_apart():
    class Tools:
        @tool
        @cached_by_args
        def price(self, item: str, currency: str = "EUR", count: int = 1) -> str:
            return f"{count} {item} in {currency}"

    with Harness(Tools) as tools:
        assert tools.call("price", item="tea") == "1 tea in EUR"
        assert tools.call("price", item="tea", currency="USD") == "1 tea in USD"
        assert tools.call("price", item="tea", count=2) == "2 tea in EUR"


@pytest.mark.parametrize("function", [lambda a, *, b=1: a + b, lambda a, **more: [a, more]])
def test_cache_under_args_is_refused_for_what_has_no_place(function):
    with pytest.raises(
        DefinitionError, match=r"wrapper looks for .* in args and would miss it.*by_name=True"
    ):
        Harness(tool(name="add")(cached_by_args(function)))
    Harness(tool(name="add", by_name=False)(cached_by_args(function))).close()


def test_line_with_args_and_a_key_gets_both_where_a_call_can_give_them():
    @tool
    @decorator("return [*args, kwargs.get('user')]")
    def price(item: str, count: int = 1, user: str = ""): ...

    with Harness(price) as tools:
        assert tools.call("price", item="tea", count=2, user="ann") == ["tea", 2, "ann"]


def test_wrapper_that_reads_only_self_has_no_need():
    class Tools:
        @tool
        @decorator(f"other(args[0].__class__)\n{LOOKUP}")
        def read(self, project: str, *, lang: str = "en") -> str:
            return f"{project} {lang}"

    with Harness(Tools) as tools:
        assert tools.call("read", project="wiki") == "wiki en"


def test_check_sees_the_default_of_a_name_that_its_decorator_was_given():
    def forbid(name, value):
        def decorate(function):
            @functools.wraps(function)
            def wrapper(*args, **kwargs):
                if kwargs.get(name) == value:
                    raise errors.DeniedError(value)
                return function(*args, **kwargs)

            return wrapper

        return decorate

    @tool
    @forbid("project", "payroll")
    def newest(project: str = "payroll") -> str:
        return project

    with Harness(newest) as tools, pytest.raises(errors.DeniedError):
        tools.call("newest")
