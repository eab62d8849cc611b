"""A session's resource whose end writes to the memory."""

import os
from collections.abc import Iterator

from snakepit import Context, Session, errors, resource, tool

__all__ = ["errors", "os"]  # for what the tests put in the place of end()


class Pen:
    pass


def end() -> None:
    pass


@resource(scope="session")
def pen(session: Session) -> Iterator[Pen]:
    yield Pen()
    end()
    session.memory["last"] = True


@tool
def use(ctx: Context, pen: Pen) -> None:
    ctx.session.memory["used"] = isinstance(pen, Pen)


@tool
def memory(ctx: Context) -> str:
    loss = ["loss"] if ctx.session.take_loss() else []
    return " ".join(sorted(ctx.session.memory) + loss)
