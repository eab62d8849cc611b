"""Reads from a wrapper's code what its signature doesn't tell.

Each test looks for a few usual forms. A wrapper in which it finds none is called like any function.
"""

from __future__ import annotations

import dis
import inspect
import itertools
from typing import TYPE_CHECKING, Any, Final

if TYPE_CHECKING:
    from collections.abc import Iterable, Mapping

_BEFORE_A_JUMP: Final = ("PRECALL", "CALL", "COPY", "TO_BOOL")
_BOUND_ARGUMENTS: Final = ("LOAD_ATTR", "arguments")
_HAVE_RUN: Final = frozenset({"asyncio", "anyio", "trio", "uvloop", "Runner"})
_RUN_A_LOOP: Final = frozenset({"run_until_complete", "async_to_sync", "AsyncToSync"})
_ASK_FOR_THE_LOOP: Final = frozenset(
    {"get_running_loop", "is_running", "nest_asyncio", "to_thread", "run_in_executor"}
)


class KeywordUse:
    """What a wrapper does with its ``**kwargs``."""

    def __init__(self, function: Any, parameters: Mapping[str, inspect.Parameter]) -> None:
        """Reads the code of a wrapper, which passes these parameters on."""
        self._all = frozenset(parameters)
        self._none_by_default = {name for name, p in parameters.items() if p.default is None}
        self._steps = list(dis.get_instructions(function.__code__))
        own = inspect.getargs(function.__code__)
        self._name = own.varkw or "".join(own.args[-1:])  # wrapt passes a dict, as the last one
        self._uses = [i for i, step in enumerate(self._steps) if _loads(step, self._name)]
        self._is_rebound = any(_stores(step, self._name) for step in self._steps)

    def filled(self) -> set[str]:
        """Gives the parameters that it fills where ``**kwargs`` lack them.

        The forms are ``kwargs.setdefault(…)``, ``"x" in kwargs`` unless it goes on to read x,
        ``kwargs["x"] = …`` after a get with a fallback or a test, ``f(x=…, **kwargs)``, and
        a map of defaults into which it merges ``**kwargs``, passed on. It may also fill the
        arguments that ``Signature.bind_partial`` gives.
        """
        tested = self._keys(self._tests())
        by_name = self._keys(self._calls_of("setdefault")) | self._given_beside()
        by_name |= (tested - self._keys(self._value_reads())) | (tested & self._written())
        by_name |= self._only_read_for_absence() & self._keys(self._stores_by_key())
        by_name |= self._popped_if_given() & self._none_by_default
        keyed = self._calls_of("setdefault") + (self._tests() if self._written() else [])
        fills_any = self._merges() or not all(self._keys([place]) for place in keyed)
        by_name |= self._filled_when_bound()
        return by_name | (self._all - self._looked_at() if fills_any else set())

    def needed(self) -> set[str]:
        """Gives the parameters whose defaults it counts on: it reads and doesn't fill them."""
        following = (step for i in self._uses for step in self._steps[i + 1 : i + 3])
        if any(map(_subscripts, following)):
            return set(self._all)
        return (self._looked_at() - self.filled()) | self._read_after_merge()

    def _filled_when_bound(self) -> set[str]:
        """Gives the keys that it puts into ``bound.arguments`` if they are absent."""
        steps = self._steps
        uses = [i for i, s in enumerate(steps[:-2]) if (s.opname, s.argval) == _BOUND_ARGUMENTS]
        places = [i + 2 for i in uses if steps[i + 1].argval == "setdefault"]
        if any(steps[i + 2].opname == "STORE_SUBSCR" for i in uses):
            places += [i - 2 for i in uses if steps[i + 1].opname == "CONTAINS_OP"]
        if any(_subscripts(steps[i + 2]) or steps[i + 1].argval == "get" for i in uses):
            return set()  # it may count on a default
        return {key for place in places for key in self._keys([place]) or self._all}

    def _popped_if_given(self) -> set[str]:
        """Gives the keys that it pops only with a fallback, or after a test."""
        pops = self._calls_of("pop")
        bare = self._keys(i for i in pops if "CALL" in self._steps[i + 1].opname)
        return self._keys(pops) - (bare - self._keys(self._tests()))

    def _read_after_merge(self) -> set[str]:
        """Gives the keys that it reads from a map and names nowhere else, if it merges maps."""
        places = range(1, len(self._steps) - 1) if self._merges() else ()
        reads = {i for i in places if self._is_key_of_a_read(i)}
        return self._keys(reads) - self._keys(set(places) - reads)

    def _is_key_of_a_read(self, place: int) -> bool:
        before, after = self._steps[place - 1], self._steps[place + 1]
        return before.argval in ("get", "pop") or _subscripts(after)

    def _followed_by(self, opname: str) -> list[int]:
        return [i for i in self._uses if self._steps[i + 1].opname == opname]

    def _calls_of(self, method: str) -> list[int]:
        """Gives the places of the first arguments of ``kwargs.method(…)``."""
        return [i + 2 for i in self._uses if self._steps[i + 1].argval == method]

    def _tests(self) -> list[int]:
        """Gives the places of the keys in ``key in kwargs``."""
        return [i - 1 for i in self._followed_by("CONTAINS_OP")]

    def _value_reads(self) -> list[int]:
        return self._calls_of("get") + self._calls_of("pop")

    def _only_read_for_absence(self) -> set[str]:
        """Gives the keys whose every get or pop has a fallback, or a branch for a missing value."""
        reads = set(self._value_reads())
        careful = set(filter(self._expects_absence, reads))
        return self._keys(careful) - self._keys(reads - careful)

    def _expects_absence(self, key: int) -> bool:
        stores = [self._steps[i - 1].offset for i in self._stores_by_key()]
        following = self._steps[key + 1 :]
        if "CALL" not in following[0].opname:  # `get(key, fallback)` must be stored as it is
            start = _start_of(self._steps[key])
            pairs = itertools.pairwise(following)
            ends = (b for a, b in pairs if a.opname == "CALL" and _start_of(a) < start)
            return next(ends, following[-1]).offset in stores
        jump = next(step for step in following if step.opname not in _BEFORE_A_JUMP)
        is_kept = any(step.opname == "COPY" for step in following[: following.index(jump)])
        if jump.opname == "JUMP_IF_TRUE_OR_POP" or is_kept:
            return jump.argval in stores  # and so must `get(key) or fallback`
        if not jump.opname.startswith("POP_JUMP") or not jump.opname.endswith(("NOT_NONE", "TRUE")):
            return False
        return any(jump.offset < store < jump.argval for store in stores)

    def _reads(self) -> list[int]:
        return self._tests() + self._value_reads()

    def _looked_at(self) -> set[str]:
        return self._keys(self._reads())

    def _keys(self, places: Iterable[int]) -> set[str]:
        """Gives the constant texts that the steps at these places load."""
        loaded = [self._steps[i].argval for i in places if self._steps[i].opname == "LOAD_CONST"]
        flat = (part for one in loaded for part in (one if type(one) is tuple else (one,)))
        return {part for part in flat if type(part) is str}

    def _written(self) -> set[str]:
        """Gives the keys that it may put into ``**kwargs``."""
        if self._is_rebound or self._calls_of("update") or self._followed_by("STORE_SUBSCR"):
            return set(self._all)
        written: set[str] = set()
        for place in self._stores_by_key():
            written |= self._keys([place]) or self._all
        return written

    def _stores_by_key(self) -> list[int]:
        """Gives the places of the keys in ``kwargs[key] = …``."""
        stores = {i for i, step in enumerate(self._steps) if step.opname == "STORE_SUBSCR"}
        return [i + 1 for i in self._uses if i + 2 in stores]

    def _given_beside(self) -> set[str]:
        """Gives the names that may be x in ``f(x=…, **kwargs)``, which fails if both have it."""
        before = (self._steps[i - 1] for i in self._followed_by("DICT_MERGE"))
        if not any(step.opname.endswith("_MAP") and step.arg for step in before):
            return set()
        return self._keys(set(range(len(self._steps))) - set(self._reads()))

    def _merges(self) -> bool:
        """Reports whether it passes on another map with ``**kwargs`` in it, in their place."""
        by_operator = any(self._steps[i + 1].argrepr == "|" for i in self._uses)
        by_method = any(self._steps[i - 1].argval == "update" for i in self._uses)
        is_merged = by_operator or by_method or bool(self._followed_by("DICT_UPDATE"))
        return is_merged and (self._is_rebound or not self._followed_by("DICT_MERGE"))


def _start_of(step: dis.Instruction) -> tuple[int, int]:
    """Gives the line and the column at which a step's expression begins."""
    place = step.positions or dis.Positions()
    return place.lineno or 0, place.col_offset or 0


def uses_variable(function: Any, name: str) -> bool:
    """Reports whether a function, or one inside it, reads one of the function's variables."""
    is_shared = name in function.__code__.co_cellvars
    return is_shared or any(_loads(step, name) for step in dis.get_instructions(function))


def _loads(step: dis.Instruction, name: str) -> bool:
    loaded = step.argval if type(step.argval) is tuple else (step.argval,)
    return ("LOAD_FAST" in step.opname or step.opname == "LOAD_DEREF") and name in loaded


def _subscripts(step: dis.Instruction) -> bool:
    return step.opname == "BINARY_SUBSCR" or step.argrepr == "[]"


def _stores(step: dis.Instruction, name: str) -> bool:
    stored = step.argval[0] if type(step.argval) is tuple and step.argval else step.argval
    return step.opname.startswith(("STORE_FAST", "STORE_DEREF")) and stored == name


def runs_a_loop(function: Any, depth: int = 2) -> bool:
    """Reports whether a wrapper runs an event loop itself, which it can't do on a running one."""
    used = {*function.__code__.co_names, *function.__code__.co_freevars}
    if used & _ASK_FOR_THE_LOOP:
        return False
    if used & _RUN_A_LOOP or ("run" in used and used & _HAVE_RUN):
        return True
    helpers = [function.__globals__.get(name) for name in used] if depth else []
    return any(inspect.isfunction(f) and _helper_runs_a_loop(f, depth - 1) for f in helpers)


def _helper_runs_a_loop(function: Any, depth: int) -> bool:
    if function.__name__ == "run" and str(function.__module__).partition(".")[0] in _HAVE_RUN:
        return True
    return not inspect.iscoroutinefunction(function) and runs_a_loop(function, depth)
