"""The hidden error of a host tool in the harness. host/assembly tests it with a real host."""

import pytest

from snakepit import Context, errors, tool
from snakepit._calls import origins
from snakepit.testing import Harness


@tool
def ask(ctx: Context) -> tuple[bool, str]:
    try:
        return ctx.host.lookup()
    except errors.InternalError as e:
        return isinstance(e, errors.ToolFailedError), e.reason


@pytest.mark.parametrize(("origin", "both"), [("host_tool", True), ("", False)])
def test_only_a_hidden_error_is_of_both_classes(origin: str, *, both: bool) -> None:
    def lookup() -> None:
        error = errors.InternalError("host tool lookup failed: internal error 0123456789ab")
        vars(error)[origins.ATTRIBUTE] = origin
        raise error

    with Harness(ask) as tools:
        tools.host_tool("lookup", lookup)
        assert tools.call("ask") == (both, "internal")
