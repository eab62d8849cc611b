"""A worker that has missed the end of a session, whose id then arrives again."""

from collections.abc import Iterator
from typing import NewType

import pytest

from snakepit import Session, errors, resource, tool
from snakepit._adapter import collect
from snakepit.testing import Harness

closed = []


class Cart(list): ...


Store = NewType("Store", Session)


@resource(scope="session")
def store(session: Session) -> Store:
    return session


@resource(scope="session")
def cart(session: Store) -> Iterator[Cart]:
    items = Cart(session.state.get("cart", []))
    yield items
    if "old" in items:
        session.state["cart"] = list(items)
        closed.append(items)


@tool
def add(items: Cart, item: str) -> list[str]:
    items.append(item)
    return items


@pytest.mark.parametrize("arrive", [Harness.open_session, Harness.restore_session])
def test_old_resources_end_without_writing_into_the_new_state(arrive, caplog) -> None:
    closed.clear()
    with Harness(add, session="s") as tools:
        tools.call("add", item="old")
        arrive(tools)
        assert (tools.call("add", item="new"), tools.state()) == (["new"], {})
    assert closed == [["old"]]
    assert "its write is dropped" in caplog.text


def test_a_write_that_another_owner_fences_is_logged(caplog) -> None:
    def fenced(**_):
        raise errors.FencedError("the session has a newer owner")

    with Harness(add, session="s") as tools:
        tools.call("add", item="old")
        tools.host_tool("snakepit.state.set", fenced)
        with pytest.raises(errors.FencedError):
            tools.close_session(moved=True)
    assert "the resource cart has failed" in caplog.text


def test_the_host_is_told_of_a_resource_that_may_write_at_its_end() -> None:
    assert "session_end_writes" in collect(add).capabilities
