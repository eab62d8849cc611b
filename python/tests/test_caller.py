"""A tool knows its caller."""

import pytest

from snakepit import Caller, Context, errors, tool
from snakepit._api import caller
from snakepit.testing import Harness


def test_a_cached_result_that_depends_on_its_caller_is_not_shared():
    runs = []

    @tool(cache=8)
    def who(ctx: Context) -> str:
        runs.append(1)
        return ctx.callers[0].id

    ann, other = Caller("token", "ann"), Caller("jwt", "ann", issuer="https://id.example")
    with Harness(who) as tools:
        seen = []
        for tools.caller in (None, ann, other, ann):
            seen.append(tools.call("who"))
    assert seen == ["local", "token:ann", "jwt:https://id.example#ann", "token:ann"]
    assert len(runs) == 3


def test_a_batch_has_a_caller_for_each_item_and_no_single_one():
    @tool(batch=4)
    def who(ctx: Context, single: list[bool]) -> list[str]:
        return [ctx.caller.name] if single[0] else [c.name for c in ctx.callers]

    with Harness(who, caller=Caller("token", "ann")) as tools:
        assert tools.call("who", single=False) == "ann"
        with pytest.raises(Exception, match=r"ctx\.callers"):
            tools.call("who", single=True)


def test_an_unknown_caller_is_not_taken_for_local():
    with pytest.raises(errors.UnimplementedError, match="isn't known"):
        caller.caller_of('{"kind":"unknown"}')


def test_a_cached_batch_that_reads_its_callers_is_not_shared():
    @tool(cache=8, batch=4)
    def who(ctx: Context, x: list[int]) -> list[str]:
        return [c.name * n for c, n in zip(ctx.callers, x, strict=True)]

    with Harness(who) as tools:
        for name in ("ann", "bob", "ann"):
            tools.caller = Caller("token", name)
            assert tools.call("who", x=1) == name
