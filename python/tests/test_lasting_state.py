"""A resource that keeps session.state itself, not the session."""

from collections.abc import Iterator
from dataclasses import dataclass

import pytest

from snakepit import Adapter, Context, Session, errors, resource, tool
from snakepit.testing import Harness


@dataclass
class Profile:
    state: object


@resource(scope="session")
def profile(session: Session) -> Iterator[Profile]:
    state = session.state
    yield Profile(state)
    state["last"] = state.get("name")


class Names(Adapter):
    @tool
    def rename(self, ctx: Context, to: str) -> None:
        ctx.session.state["name"] = to

    @tool
    def plain(self, p: Profile):
        return dict(p.state).get("name")

    @tool
    async def awaited(self, p: Profile):
        await p.state.amodify("reads", lambda n: n + 1, 0)
        return await p.state.aget("name")

    @tool
    async def unloaded(self, p: Profile):
        return p.state.get("name")


@pytest.mark.parametrize("read", ["plain", "awaited"])
def test_it_sees_later_writes_and_writes_at_its_end(read, caplog) -> None:
    with Harness(Names, session="s") as tools:
        assert tools.call(read) is None
        for name in ("ann", "bob"):
            tools.call("rename", to=name)
            assert tools.call(read) == name
        tools.close_session(moved=True)
        assert tools.state()["last"] == "bob"
    assert not caplog.text


def test_the_loop_gets_no_copy_of_an_earlier_call() -> None:
    with Harness(Names, session="s") as tools:
        tools.call("rename", to="ann")
        assert tools.call("plain") == "ann"
        with pytest.raises(errors.Error, match=r"await state\.aget"):
            tools.call("unloaded")
        tools.close_session()


def test_a_state_that_outlives_its_call_cannot_be_read() -> None:
    kept = []

    class Keeping(Names):
        def on_session_open(self, session):
            kept.append(session.state)
            session.state.get("name")

        @tool
        def keep(self, ctx: Context):
            kept.append(ctx.session.state)
            return ctx.session.state.get("name")

    with Harness(Keeping, session="s") as tools:
        tools.call("keep")
        tools.call("rename", to="ann")
        assert len(kept) == 2
        for state in kept:
            with pytest.raises(errors.CallCancelledError, match="out of date"):
                state.get("name")


def test_a_session_that_a_hook_keeps_sees_later_writes() -> None:
    class Keeping(Names):
        def on_session_open(self, session):
            self.session = session
            session.state.setdefault("name", "nobody")

        @tool(cache=8)
        def kept(self):
            return self.session.state["name"]

    with Harness(Keeping, session="s") as tools:
        assert tools.call("kept") == "nobody"
        tools.call("rename", to="ann")
        assert tools.call("kept") == "ann"
