"""The hidden error of a host tool in the harness. host/embed tests it with a real host."""

from snakepit import Context, errors, tool
from snakepit.testing import Harness


@tool
def ask(ctx: Context) -> tuple[bool, str]:
    try:
        return ctx.host.lookup()
    except errors.ToolFailedError as e:
        return isinstance(e, errors.InternalError), e.reason


def lookup() -> None:
    raise errors.InternalError("no text")


def test_harness_gives_an_error_of_both_classes() -> None:
    with Harness(ask) as tools:
        tools.host_tool("lookup", lookup)
        assert tools.call("ask") == (True, "internal")
