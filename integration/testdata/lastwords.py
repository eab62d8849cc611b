"""An adapter whose checkpoints note the order in which they begin while the host stops."""

import time
from collections.abc import Iterator
from pathlib import Path

from snakepit import Context, resource, tool

STOPPING = Path(__file__).with_name("stopping")


class Note:
    """The checkpoint of a saved session waits until those of all unsaved ones have begun."""

    def __init__(self, session, unsaved):
        self.session, self.unsaved = session, unsaved

    def __reduce__(self):
        if STOPPING.exists():
            (STOPPING / self.session).touch()
            while self.session not in self.unsaved and not self.have_begun():
                time.sleep(0.05)
        return Note, (self.session, self.unsaved)

    def have_begun(self):
        return all((STOPPING / name).exists() for name in self.unsaved)


class Pen:
    """With a resource in the adapter, a stop runs a hook for each session."""


@resource(scope="session")
def pen() -> Iterator[Pen]:
    yield Pen()


@tool
def write(pen: Pen) -> bool:
    return isinstance(pen, Pen)


@tool
def note(ctx: Context, unsaved: list[str]) -> None:
    ctx.session.memory["note"] = Note(ctx.session.id, unsaved)
