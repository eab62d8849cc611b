"""A dict in the place of a model that overrides ``model_dump``. It may be that method's result."""

from __future__ import annotations

import contextlib
from dataclasses import dataclass
from typing import TYPE_CHECKING, Any

from snakepit._tools.inferred import dicts, doubts
from snakepit._tools.results import owndump, sources
from snakepit._tools.results.traits import traits_of
from snakepit._tools.results.way import Way, differ, refuses_doubt
from snakepit._values.annotations import read_signature

if TYPE_CHECKING:
    from collections.abc import Callable


@dataclass(frozen=True, slots=True)
class Override:
    """Serializes dicts by such a model."""

    kind: Any
    way: Way
    declared: Callable[[Any], Any]
    """Serializes a value without the override."""
    by_own_dump: Callable[[Any, dict[Any, Any] | None], Any]
    """Serializes an instance with it, given the dict that may be a dump."""

    def dump(self, given: dict[Any, Any]) -> Any:
        """Keeps the numbers of a possible dump, if each run of the override changes them."""
        once = self._run(given)
        if type(once) is not dict or once.keys() != given.keys():
            return once
        numbers = (k for k, v in given.items() if type(once[k]) is type(v) in (int, float))
        changed = {key: once[key] for key in numbers if once[key] != given[key]}
        twice = once
        with contextlib.suppress(Exception):  # then the dict was no dump
            twice = self._run(given | changed) if changed else once
        for key in [key for key in changed if differ(twice.get(key), once[key])]:
            doubts.report(self.kind, key)
            once[key] = given[key]
        return once

    def _run(self, given: dict[Any, Any]) -> Any:
        """Runs the override on a dict too, since it may mask; but no serializer a second time."""
        traits = traits_of(self.kind)
        has_code = bool(traits.serialized or traits.validated)
        may_be_dump = has_code and given.keys() <= traits.aliases.keys()
        try:
            made = sources.as_model(given, [self.kind])
            if may_be_dump and refuses_doubt.get():
                dicts.fitted(given, [self.kind], self.way)  # for its refusal
            return self.by_own_dump(made, given if may_be_dump else None)
        except Exception:  # the author's serializers raise anything for their own output
            part = dicts.valid_part(given, self.kind)
            if part is None:
                raise
        return self._run_on_part(part, given)

    def _run_on_part(self, part: Any, given: dict[Any, Any]) -> Any:
        """Runs the override on the valid part of a dump, and adds the dump's other fields."""
        options = {"by_alias": True} if self.way.aliases else {}
        plain = type(part).__pydantic_serializer__.to_python(part, warnings=False, **options)
        declared = self.declared(given)
        names = traits_of(self.kind).sent
        lacking = [key for key in declared if key not in plain and names[key] not in vars(part)]
        rest = {key: declared.pop(key) for key in lacking}
        if read_signature(part.model_dump).parameters:
            options["warnings"] = False
        try:
            own = part.model_dump(**options)
        except (KeyError, AttributeError):  # it reads a field that the part lacks
            doubts.log_without_override(self.kind)
            return declared | rest
        return owndump.merged(own, plain, declared) | rest
