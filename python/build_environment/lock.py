"""Reads and writes a pool's lock file: a heading, and a line name==version for each package.

A lock is named after its pool, so two configurations in one folder need different names for pools
with different packages. A pin moves only if the installer names it in a conflict, or if uv.lock has
another version. A host follows a changed uv.lock without a new lock of its own.
"""

import contextlib
from collections.abc import Iterator
from dataclasses import dataclass, replace
from pathlib import Path

from .formats import lines_of, name_of, text_of, with_lone_cr
from .request import Request
from .store import Record
from .versions import applies, fits
from .wanted import Needs, needs_of, without_sdk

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
    # A merge can leave lines that aren't pins.
    lines = [line for line in rest.split() if "==" in line.strip("=")]
    # Earlier versions read no lock of a workspace or a script, and only `setup` moves their pins.
    if not r.setup and first in former_headings(r, needs):
        return Pins(lines, current=False)
    if not r.setup and not is_locked_by_uv(needs, lines):
        msg = f"the requirements have changed since {r.lock} was written: run `snakepit setup`"
        msg += ". If another configuration in that folder has a pool of this name, rename one"
        raise ValueError(msg)
    decided = {p["name"] for d in needs.documents for p in d.locked}
    return Pins([line for line in lines if name_of(line) not in decided], current=False)


def is_locked_by_uv(needs: Needs, pins: list[str]) -> bool:
    """Tells whether the pool has a lock of uv, and that or the pins meet each requirement."""
    by_uv = [(p["name"], p.get("version", "")) for d in needs.documents for p in d.all_locked]
    decided = {name for name, _ in by_uv}
    pinned = [(name_of(pin), pin.partition("==")[2]) for pin in pins if name_of(pin) not in decided]
    listed = [line.partition(" --")[0] for line in needs.files if line[:1].isalnum()]

    def is_met(requirement: str) -> bool:
        versions = (version for name, version in by_uv + pinned if name == name_of(requirement))
        return any(
            not version or "@" in requirement or fits(version, requirement) for version in versions
        )

    return bool(by_uv) and all(
        map(is_met, filter(applies, needs.plain().packages + without_sdk(listed)))
    )


def former_headings(r: Request, needs: Needs) -> Iterator[str]:
    """Gives the first lines that earlier versions have written for the same requirements."""
    yield HEADING + needs.former_digest()
    if r.implied:
        yield HEADING + needs_of(replace(r, implied=None)).digest()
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
    if lines and first == heading and not moved(lines, record.packages):
        return
    path.write_text("".join(f"{line}\n" for line in [heading, *record.pins]))


def moved(pins: list[str], installed: list[str]) -> list[str]:
    """Lists the pins whose packages are installed in other versions."""
    names = set(map(name_of, installed))
    return [pin for pin in pins if name_of(pin) in names and pin not in installed]
