"""Reads and writes a pool's lock file: a heading, and a line name==version for each package.

A lock is named after its pool, so two configurations in one folder need different names for pools
with different packages. A pin moves only if the installer names it in a conflict, or if uv.lock has
another version.
"""

import contextlib
from collections.abc import Iterator
from dataclasses import dataclass, replace
from pathlib import Path

from .formats import lines_of, name_of, text_of, with_lone_cr
from .request import Request
from .store import Record
from .wanted import Needs

HEADING = "# Written by `snakepit setup`, for the requirements "


@dataclass
class Pins:
    """The versions that a build starts from."""

    lines: list[str]
    current: bool
    """Whether the lock was written for just these requirements. If not, a pin may have to move."""


def pins_of(r: Request, needs: Needs) -> Pins:
    """Reads the lock's pins. There are none without a lock, or if the lock is to be replaced."""
    if r.upgrade or not Path(r.lock).exists():
        return Pins([], current=False)
    first, _, rest = text_of(Path(r.lock)).partition("\n")
    if first == HEADING + needs.digest():
        return Pins(rest.split(), current=True)
    if not r.setup and first not in former_headings(r, needs):
        msg = f"the requirements have changed since {r.lock} was written: run `snakepit setup`"
        msg += ". If another configuration in that folder has a pool of this name, rename one"
        raise ValueError(msg)
    # uv's lock decides the versions that it has. A merge can leave lines that aren't pins.
    # Earlier versions read no lock of a workspace or a script, and only `setup` moves their pins.
    decided = {p["name"] for d in needs.documents for p in d.locked if r.setup}
    lines = [line for line in rest.split() if "==" in line.strip("=")]
    return Pins([line for line in lines if name_of(line) not in decided], current=False)


def former_headings(r: Request, needs: Needs) -> Iterator[str]:
    """Gives the first lines that earlier versions have written for the same requirements."""
    yield HEADING + needs.former_digest()
    if r.requirements:
        with contextlib.suppress(OSError):  # then an earlier version has failed too
            lines = list(lines_of(Path(r.requirements), set(), with_lone_cr))
            misread = replace(needs, lines=lines)
            yield from (HEADING + misread.digest(), HEADING + misread.former_digest())


def update_lock(r: Request, needs: Needs, record: Record) -> None:
    """Writes the lock, unless it has the record's versions for these requirements."""
    path, heading = Path(r.lock), HEADING + needs.digest()
    first, _, rest = (text_of(path) if path.exists() and not r.upgrade else "").partition("\n")
    lines = rest.split()
    if lines and not moved(lines, record.packages):
        if first == heading:
            return
        # An earlier version has to go on reading its lock, in case of a rollback.
        if first == HEADING + needs.former_digest():
            if set(record.pins) <= set(lines):
                return
            heading = first
    path.write_text("".join(f"{line}\n" for line in [heading, *record.pins]))


def moved(pins: list[str], installed: list[str]) -> list[str]:
    """Lists the pins whose packages are installed in other versions."""
    names = set(map(name_of, installed))
    return [pin for pin in pins if name_of(pin) in names and pin not in installed]
