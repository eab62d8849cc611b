"""Hand-written wrappers, above all caches, that depend on how they get their arguments."""

import functools
import json
import logging

import cachetools
import pytest
import tenacity
import wrapt

from snakepit import Adapter, Context, errors, tool
from snakepit.testing import Harness


def by_tuple(f):
    seen = {}

    @functools.wraps(f)
    def wrapper(*args, **kwargs):
        if args not in seen:
            seen[args] = f(*args, **kwargs)
        return seen[args]

    return wrapper


def by_text(f):
    seen = {}

    @functools.wraps(f)
    async def wrapper(*args, **kwargs):
        logging.getLogger(__name__).debug("%s %s", kwargs.get("trace"), args)
        key = f"{f.__name__}:{args}"
        if key not in seen:
            result = f(*args, **kwargs)
            seen.setdefault(key, (result, "time"))
        return seen[key][0]

    return wrapper


def guarded(f):
    @functools.wraps(f)
    def wrapper(*args, **kwargs):
        return "refused" if kwargs.get("n") == 13 else f(*args, **kwargs)

    return wrapper


def retried(f):
    return tenacity.retry(by_tuple(f))


@pytest.mark.parametrize("memoized", [by_tuple, by_text, retried])
@pytest.mark.parametrize("name", ["below", "above"])
def test_calls_are_told_apart_and_still_cached(memoized, name, caplog) -> None:
    runs = []

    class Tools(Adapter):
        @tool
        @memoized
        def below(self, n: int, m: int = 2):
            runs.append(n)
            return n * m

        @memoized
        @tool
        def above(self, n: int, m: int = 2, ctx: Context | None = None):
            assert ctx is not None
            runs.append(n)
            return n * m

    with Harness(Tools) as tools:
        calls = [{"n": 2}, {"n": 3}, {"m": 1, "n": 3}, {"n": 2}]
        assert [tools.call(name, **given) for given in calls] == [4, 6, 3, 4]
    assert runs == [2, 3, 3]
    assert "ERROR" not in caplog.text


def test_cache_in_files_tells_calls_apart(tmp_path) -> None:
    def in_files(f):
        @functools.wraps(f)
        def wrapper(*args, **kwargs):
            path = tmp_path / repr(args)
            if path.exists():
                with path.open() as file:
                    return json.load(file)
            result = f(*args, **kwargs)
            with path.open("w") as file:
                json.dump(result, file)
            return result

        return wrapper

    with Harness(tool(name="f")(in_files(lambda n: -n))) as tools:
        assert [tools.call("f", n=n) for n in (1, 2, 1)] == [-1, -2, -1]
    assert len(list(tmp_path.iterdir())) == 2


def test_a_wrapper_that_pops_an_optional_argument_sees_it_missing() -> None:
    def with_old_name(f):
        @functools.wraps(f)
        def wrapper(*args, **kwargs):
            if "size" in kwargs:
                kwargs["limit"] = kwargs.pop("size")
            return [kwargs.pop("unit", "rows"), f(*args, **kwargs)]

        return wrapper

    @tool
    @with_old_name
    def f(limit: int = 10, size: int | None = None, unit: str | None = None):
        return size or unit or limit

    with Harness(f) as tools:
        assert tools.call("f", limit=3) == ["rows", 3]
        assert tools.call("f", size=4, unit="pages") == ["pages", 4]


def by_wrapt(f):
    seen = {}

    @wrapt.decorator
    def memoized(wrapped, _instance, args, kwargs):
        if args not in seen:
            seen[args] = wrapped(*args, **kwargs)
        return seen[args]

    return memoized(f)


@pytest.mark.parametrize("cached", [by_wrapt, cachetools.cached({}, key=lambda *a, **_: a)])
def test_caches_of_libraries_that_read_only_args_tell_calls_apart(cached) -> None:
    @tool
    @tenacity.retry(stop=tenacity.stop_after_attempt(1))
    @cached
    def f(user: str):
        return user

    with Harness(f) as tools:
        assert [tools.call("f", user=user) for user in "aba"] == list("aba")


def test_cached_method_whose_key_reads_only_args_tells_calls_apart() -> None:
    seen = {}

    class Tools(Adapter):
        @tool
        @cachetools.cachedmethod(lambda _: seen, key=lambda _, *a, **_named: a)
        def f(self, user: str):
            return user

    with Harness(Tools) as tools:
        assert [tools.call("f", user=user) for user in "aba"] == list("aba")


def refuse(user):
    raise PermissionError(user)


def by_variable(f):
    def wrapper(*args, **kwargs):
        user = args[0] if args else None
        if user == "bob":
            raise PermissionError
        return f(*args, **kwargs)

    return functools.wraps(f)(wrapper)


def by_helper(f):
    def wrapper(*args, **kwargs):
        if args:
            refuse(args[0])
        return f(*args, **kwargs)

    return functools.wraps(f)(wrapper)


def by_map(f):
    def wrapper(*args, **kwargs):
        return f(*map(str.upper, args), **kwargs)

    return functools.wraps(f)(wrapper)


@pytest.mark.parametrize("guard", [by_variable, by_helper])
def test_a_guard_that_reads_args_finds_an_optional_argument(guard) -> None:
    with Harness(tool(name="f")(guard(lambda user="ann": user))) as tools:  # noqa: SIM117
        with pytest.raises(errors.ToolFailedError, match="PermissionError"):
            tools.call("f", user="bob")


def test_a_wrapper_that_changes_args_changes_each_argument() -> None:
    with Harness(tool(name="f")(by_map(lambda a, b="y": a + b))) as tools:
        assert (tools.call("f", a="x"), tools.call("f", a="x", b="z")) == ("XY", "XZ")
