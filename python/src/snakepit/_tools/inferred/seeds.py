"""Tells a seed that is the same in each process from one that isn't."""

from __future__ import annotations

import contextlib
import functools
import logging
import numbers
import os
import re
import time
from pathlib import Path
from typing import TYPE_CHECKING, Any, Final, Protocol

from snakepit._api import editions
from snakepit._tools.inferred import seedlines
from snakepit._tools.inferred.owncode import (
    is_function,
    literals_of,
    names_in_call,
    names_of,
    own_code,
)
from snakepit._tools.inferred.twisters import Twisters

if TYPE_CHECKING:
    from collections.abc import Iterable
    from types import CodeType

    from snakepit._tools.inferred.owncode import Stack

_MAX_DRAWN: Final = 1 << 18
_SMALLEST_DRAWN: Final = 1 << 16  # a smaller number may equal a constant seed by chance
_NUMPY_BYTES: Final = 16
_CLOCK_UNITS: Final = (1, 10**3, 10**6, 10**9)
_USUAL_SEEDS: Final = frozenset({0, 1, 42, 123, 1234, 1337, 12345})
_SMALL: Final = 100  # a smaller seed is likely a constant, also if it equals a container's pid
_SETTINGS: Final = (".json", ".yaml", ".yml", ".toml", ".ini", ".cfg", ".env")
_MAX_SETTINGS: Final = 1 << 20
_SEEDING: Final = re.compile(r"[sS]eed|SEED|Random|Generator|default_rng")
_VARYING: Final = re.compile(r"time_ns|(perf_counter|monotonic)(_ns)?|getpid|urandom")
_SOURCES: Final = re.compile(
    r"time|time_ns|(perf_counter|monotonic)(_ns)?|(utc)?now|today|getpid|urandom|secrets|uuid\d"
    r"|hash|rand(int|range|bytes)?|getrandbits|integers|choice|uniform|SeedSequence|pid"
    r"|random\.random"
)
_RENEWED: Final = (
    "the import gave {} a seed that may differ between processes, so each forked worker seeds it "
    "anew; edition 2 would keep its state, and all workers would draw the same numbers"
)
_KEPT: Final = (
    "the import gave {} no seed, and forked workers draw the same numbers; edition 2 would seed it "
    "anew in each worker"
)


class Facts(Protocol):
    """What a forkserver has noted during the import."""

    began: int
    drawn: dict[bytes | int, None]
    legacy: dict[tuple[int, str], None]

    @property
    def given(self) -> Iterable[tuple[Any, Stack]]:
        """Each number and text that was a seed, and where."""

    def is_missing(self, seed: object) -> bool:
        """Reports whether edition 2 would renew a generator with this seed."""


class ConstantSeedsHold:
    """Edition 1's rule: a generator keeps its state if its seed looks like a constant."""

    def __init__(self, facts: Facts, package: str, arguments: Iterable[str]) -> None:
        """Takes the adapter's package, and the values of its adapter_args, after the import."""
        self._facts = facts
        self._package = package
        self._written = {*map(str, _USUAL_SEEDS), *arguments}
        self._reported: set[str] = set()
        self._began = facts.began
        self._drawn: set[int | bytes] = set()
        self._places: dict[int, tuple[bool, set[str]]] = {}  # by the id of a stack
        for drawn in facts.drawn:
            self._note_drawn(drawn)
        for value, stack in facts.given:
            self._observed(value, stack)
        self._twisters = Twisters(facts.legacy, self.varies, self.is_constant)

    def varies(self, seed: Any) -> bool:
        """Reports whether a seed is missing, or is the system's, the clock's or the pid."""
        if isinstance(seed, list | tuple):
            return any(map(self.varies, seed))
        if isinstance(seed, bytes):
            return seed in self._drawn
        if not isinstance(seed, numbers.Real):
            return seed is None
        number: Any = seed
        pid, now = os.getpid(), time.time()
        is_time = any(self._began * unit <= number <= now * unit + pid for unit in _CLOCK_UNITS)
        is_rare_pid = pid >= _SMALL and pid not in _USUAL_SEEDS
        return is_time or number in self._drawn or (number == pid and is_rare_pid)

    def _observed(self, seed: object, stack: Stack) -> object:
        """Gives a seed, or None if its expression has read the clock or the pid.

        It also notes a seed that is written in the code that was running, such as a library's.
        """
        if id(stack) not in self._places:
            literals = {literal for _, code, _ in stack for literal in literals_of(code)}
            self._places[id(stack)] = _reads_clock_or_pid(stack), literals
        is_varying, literals = self._places[id(stack)]
        if is_varying:
            return None
        if literals and str(seed) in literals:
            self._written.add(str(seed))
        return seed

    def needs_renewal(self, seed: tuple[Any, Stack], name: str, *, is_global: bool = False) -> bool:
        """Decides whether each worker seeds a generator anew, and notes if edition 2 differs."""
        value, stack = seed
        renews = self._judge(self._observed(value, stack), name, is_global=is_global)
        if renews != self._facts.is_missing(value):
            note = (_RENEWED if renews else _KEPT).format(name)
            if note not in editions.notes:
                editions.notes.append(note)
        return renews

    def legacy_needs_renewal(self, bits: object) -> bool:
        """Decides for a RandomState that was given a seed."""
        return self.needs_renewal((self._twisters.seed_of(bits), ()), "a RandomState")

    def _judge(self, seed: Any, name: str, *, is_global: bool) -> bool:
        """Reports whether a seed calls for renewal.

        A computed seed may or may not differ between processes, so it's logged. The generator is
        then treated as in any forked process of Python: only a global one is seeded anew.
        """
        if self.varies(seed):
            return True
        if not self.is_constant(seed, is_global=is_global):
            self._report(name, "ignore it" if is_global else "draw the same numbers")
            return is_global
        if isinstance(seed, numbers.Integral) and seed < _SMALLEST_DRAWN and self._seeding_lines:
            self._report("a generator", "may draw the same numbers")  # a constant only by chance
        return False

    def _report(self, name: str, effect: str) -> None:
        if name not in self._reported:
            self._reported.add(name)
            logging.getLogger("snakepit").error(
                "the import of the adapter gave %s a computed seed, and forked workers %s; write "
                "the seed as a number, leave it out, or seed in setup, which runs in each worker%s",
                name,
                effect,
                "".join(f"; see {line}" for line in self._seeding_lines[:4]),
            )

    @functools.cached_property
    def _code(self) -> list[CodeType]:
        """The adapter's own code. It's read after the import."""
        return list(own_code(self._package))

    @functools.cached_property
    def _seeding_lines(self) -> list[str]:
        files = sorted({code.co_filename for code in self._code})
        return [line for file in files for line in dict.fromkeys(seedlines.lines_in(file))]

    def is_constant(self, seed: Any, *, is_global: bool = False) -> bool:
        """Reports whether a seed is written somewhere, or the adapter reads nothing that varies."""
        if self.varies(seed):
            return False
        parts = seed if isinstance(seed, list | tuple) else [seed]
        unknown = set(map(str, parts)) - self._written
        if not is_global:  # such as default_rng(i) in a loop
            unknown -= set(map(str, range(_SMALL)))
        if not unknown or unknown <= self._literals:
            return True
        if is_global and not (isinstance(seed, numbers.Integral) and seed < _SMALLEST_DRAWN):
            return False  # it may come from a source that _SOURCES lacks
        return not self._reads_sources and type(seed) is not float  # from a file or a hash

    def of_numpy(self) -> list[int]:
        """Gives the numbers that numpy may have taken for a missing seed."""
        return [
            int.from_bytes(d) for d in self._drawn if type(d) is bytes and len(d) == _NUMPY_BYTES
        ]

    @functools.cached_property
    def _reads_sources(self) -> bool:
        """Whether code that may compute a seed names something that differs between processes."""
        called = {name for code in self._code for name in names_of(code)}
        involved = (code for code in self._code if code.co_name in called or _may_seed(code))
        names = (name for code in involved for name in names_of(code))
        return any(map(_SOURCES.fullmatch, names))

    @functools.cached_property
    def _literals(self) -> set[str]:
        written = (literal for code in self._code for literal in literals_of(code))
        texts = {*written, *os.environ.values(), *self._written}
        folders = {Path(), *(Path(code.co_filename).parent for code in self._code)}
        names = [text for text in texts if text.lower().startswith(("conf", "cfg", "settings"))]
        folders |= {folder / name for folder in folders for name in names if name.isalpha()}
        files = (folder / text for text in texts if text.endswith(_SETTINGS) for folder in folders)
        return texts | {seed for file in files for seed in _seeds_in(file)}

    def _note_drawn(self, drawn: bytes | int) -> None:
        if isinstance(drawn, int):
            self._note_number(drawn)
        elif len(self._drawn) < _MAX_DRAWN:
            self._drawn.add(drawn)
            self._note_number(int.from_bytes(drawn, "little"))
            for unused_bits in range(8):
                self._note_number(int.from_bytes(drawn, "big") >> unused_bits)

    def _note_number(self, number: int) -> None:
        if number >= _SMALLEST_DRAWN and len(self._drawn) < _MAX_DRAWN:
            self._drawn.add(number)


def _reads_clock_or_pid(stack: Stack) -> bool:
    names = names_in_call(stack)
    reads_clock = names & {"now", "utcnow"} and names & {"second", "microsecond"}
    return bool(reads_clock) or any(map(_VARYING.fullmatch, names))


def _may_seed(code: CodeType) -> bool:
    """Reports whether code names a seed or a generator, or runs without being named."""
    runs_unnamed = not is_function(code) or code.co_name.endswith(("__", "comp>", "expr>"))
    return runs_unnamed or any(map(_SEEDING.search, code.co_names))


def _seeds_in(file: Path) -> list[str]:
    """Gives the seeds in a file of settings that the adapter names."""
    with contextlib.suppress(OSError, ValueError):
        if file.is_file() and file.stat().st_size <= _MAX_SETTINGS:
            return re.findall(r"(?i)(?:seed|random_state)\W{1,20}(\d+)", file.read_text("latin-1"))
    return []
