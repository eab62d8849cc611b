"""A tool's declared result: its schema, and what each caller gets of a value."""

from __future__ import annotations

import functools
import types
from collections.abc import AsyncIterable, Iterable
from typing import TYPE_CHECKING, Annotated, Any, Final, Union, get_args, get_origin

import msgspec

from snakepit import _values, errors
from snakepit._tools.hints import Definitions, Misfit, has_items, unaliased
from snakepit._tools.hints.containers import Sequence
from snakepit._tools.hints.models import Validated
from snakepit._tools.hints.node import reachable
from snakepit._tools.hints.scalars import Anything
from snakepit._tools.results import columns, dropped, dumper, flat, sources, unfiltered
from snakepit._tools.results.conforming import conformed
from snakepit._tools.results.containers import is_query
from snakepit._tools.results.declared import ResultReader
from snakepit._tools.results.fitting import Fitting
from snakepit._tools.results.shaping import Plan, Shaping
from snakepit._values import figures
from snakepit._values.codec import JSON, TABLES, both_forms
from snakepit._values.libraries import imported
from snakepit._values.pictures import Wish, wish

if TYPE_CHECKING:
    from collections.abc import Callable

    from snakepit._values import Parts
    from snakepit._values.codec import Codec


class Knobs(msgspec.Struct, frozen=True):
    """The pool's knobs for results."""

    aliases: bool = False
    check: bool = True
    whole: bool = False
    """The knob filter_results is off."""


DEFAULT_KNOBS: Final = Knobs()

# Only a hint with fields or a serializer may change these, once they fit.
_FORMLESS: Final = frozenset({str, bytes, int, bool, type(None)})


def knobs_of(*, aliases: bool, check: bool, whole: bool = False) -> Knobs:
    """Gives DEFAULT_KNOBS itself where it can, since the fast path compares by identity."""
    knobs = Knobs(aliases=aliases, check=check, whole=whole)
    return DEFAULT_KNOBS if knobs == DEFAULT_KNOBS else knobs


class Result:
    """The hint of a tool's result, or of each of its chunks."""

    def __init__(
        self,
        tool: str,
        hint: Any,
        local_names: dict[str, Any],
        written: Any = None,
    ) -> None:
        """Reads the hint.

        Args:
            tool: the tool's name, for errors.
            hint: the hint of the result, or of each chunk.
            local_names: the names that Reader takes.
            written: the tool's return hint, unless it's that of an iterator.
        """
        self.media_type = ""
        """The type that a resource declares, in which its pictures are written."""
        self._tool = tool
        self._dropped = dropped.DroppedFields(tool)
        self._plans: dict[bool, Plan] = {}  # by Knobs.aliases
        reader = ResultReader(local_names)
        self.node = reader.read(hint)
        self.idle_validator = reader.idle_validator(self.node)
        """The name of a validator in the hint that wouldn't run; empty if there is none."""
        self._unfiltered = next(iter(reader.unfiltered), "")
        self.takes_any = isinstance(self.node, Anything)
        self.exact_types = flat.fitting_classes(self.node)
        """A value of one of these types fits the hint."""
        self.plain_types = flat.plain_types(self.node)
        """Such a value also needs nothing but msgspec to be encoded."""
        self._glance = flat.glance_of(self.node)
        self._unresolved = ""
        self._written = written
        self._local_names = local_names

    def note_unresolved(self, why: str) -> None:
        """Takes note that a part of the hint is Any only because its name is unknown."""
        self._unresolved = why
        self._unfiltered = self._unfiltered or unfiltered.of_unresolved(why)

    @functools.cached_property
    def of_chunks(self) -> Result:
        """The Result for each chunk, also of a generator that the hint doesn't speak of."""
        if self._written is None:
            return self
        made = Result(self._tool, _item_hint(self._written), self._local_names)
        if self._unresolved:
            made.note_unresolved(self._unresolved)
        return made

    def schema(self, *, aliases: bool) -> str:
        """Gives the JSON Schema of what a caller gets who asks for the declared result."""
        defs = Definitions(output=True, aliases=aliases)
        try:
            schema = self.node.schema(defs)
        except Exception:  # noqa: BLE001  the libraries that hints come from have many
            return ""
        return defs.written(schema) if schema else ""

    def encode(
        self,
        value: Any,
        codec: Codec,
        knobs: Knobs,
        *,
        strict: bool,
        declared: bool,
        pictures: str | None = None,
        sent_figures: list[Any] | None = None,
    ) -> Parts:
        """Encodes a result or a chunk.

        Args:
            value: what the tool has given.
            codec: the caller's codec.
            knobs: the pool's knobs.
            strict: a value that can't be encoded is an error, not a marker.
            declared: the caller asks for what the schema says.
            pictures: the media type of images as files; empty for any, and None for their pixels.
            sent_figures: gets the figures, to be closed later. Without it they are closed at once.

        Raises:
            InvalidResultError: the value doesn't fit.
        """
        if codec.keeps_both:
            return self._in_both_forms(value, knobs, strict, pictures, sent_figures)
        filters = declared and not knobs.whole
        is_settled = self.takes_any or type(value) in self.exact_types
        needs_check = (knobs.check or filters) and not is_settled  # the check also converts
        is_plain = self._glance(value) if needs_check else None
        if is_plain is not None and not (declared or knobs.aliases) and pictures is None:
            data = _values.encode_plain(value) if is_plain and codec is not JSON else None
            return data or codec.encode_parts(value, strict=strict)
        if declared and not needs_check and self._stays(value, aliases=knobs.aliases):
            return codec.encode_parts(value, strict=strict)
        if filters:
            self._refuse_response(value)
            self._refuse_unfiltered(value)
        if (
            filters
            and type(value) is not list
            and isinstance(self.node, Sequence)
            and is_query(value)
        ):
            value = tuple(value)  # the check and the filter would each run it
        # A model's validators may change the dicts that they get, and those are sent as they are.
        checks_last = needs_check and is_plain is None and not filters and self._has_validators
        if needs_check and not checks_last:
            if is_plain is None:
                value, is_plain = self._checked(value, codec, knobs, is_dumped=filters)
            is_plain = is_plain and codec is not JSON
            if is_plain and (not filters or self._plan(aliases=knobs.aliases).keeps_plain):
                data = _values.encode_plain(value)
                if data is not None:
                    return data

        def encoded(value: Any) -> Parts:
            if not (declared or knobs.aliases or pictures is not None or figures.may_exist()):
                return codec.encode_parts(value, strict=strict)
            return self._in_form(
                value,
                codec,
                knobs,
                strict=strict,
                declared=declared,
                pictures=pictures,
                sent_figures=sent_figures,
            )

        if not checks_last:
            return encoded(value)
        try:
            parts = encoded(value)
        except errors.InvalidResultError:  # the check may convert what has no encoding
            converted = self._checked(value, codec, knobs, is_dumped=False)[0]
            if converted is value:
                raise
            return encoded(converted)
        converted = self._checked(value, codec, knobs, is_dumped=False)[0]
        return parts if converted is value else encoded(converted)

    def _in_both_forms(
        self, value: Any, knobs: Knobs, strict: bool, pictures: str | None, later: list[Any] | None
    ) -> Parts:
        sent = [] if later is None else later
        encode = functools.partial(
            self.encode, value, TABLES, knobs, strict=strict, pictures=pictures, sent_figures=sent
        )
        try:
            own = _values.joined(encode(declared=False))
            declared = _values.joined(encode(declared=True))
        finally:
            if sent and later is None:
                figures.close(sent)
        return own if own == declared else both_forms(own, declared)

    def _in_form(
        self,
        value: Any,
        codec: Codec,
        knobs: Knobs,
        *,
        strict: bool,
        declared: bool,
        pictures: str | None,
        sent_figures: list[Any] | None,
    ) -> Parts:
        """Does what encode does, for a caller or knobs that ask for more than the value itself."""
        filters = declared and not knobs.whole
        dump_model = None
        if filters or knobs.aliases:
            dump = dumper.by_own_class if filters else dumper.as_python
            dump_model = functools.partial(dump, aliases=knobs.aliases)
        sent = [] if sent_figures is None else sent_figures
        as_files = pictures is not None
        media_type = self.media_type or pictures or ""
        before = wish.set(Wish(as_files, media_type, sent))
        try:
            if filters:
                value = self._shaped(value, aliases=knobs.aliases, strict=strict)
            return codec.encode_parts(value, strict=strict, dump_model=dump_model)
        except Misfit as e:
            raise self._refusal(e) from e.__cause__
        finally:
            wish.reset(before)
            if sent and sent_figures is None:
                figures.close(sent)

    def _stays(self, value: object, *, aliases: bool) -> bool:
        """Reports quickly that the hint gives a value no other form."""
        return type(value) in _FORMLESS and not self._plan(aliases=aliases).declaring

    def _plan(self, *, aliases: bool) -> Plan:
        plan = self._plans.get(aliases)
        if plan is None:
            plan = self._plans[aliases] = Plan(self.node, aliases=aliases)
        return plan

    def _refuse_response(self, value: object) -> None:
        """Keeps a refusal that was written for FastAPI from reaching its caller as a success."""
        if isinstance(value, getattr(imported("starlette.responses"), "Response", ())):
            text = f"{self._tool} has returned a {type(value).__name__}, which can't be sent"
            hint = (
                "the tool has run; return a value or a File, and raise HTTPException for a status"
            )
            raise errors.InvalidResultError(text, hint=hint)

    def _refuse_unfiltered(self, value: object) -> None:
        """Keeps undeclared fields from a caller who may get only declared ones."""
        if self._unfiltered and not sources.has_no_fields(value):
            text = f"the result of {self._tool} isn't sent: {self._unfiltered}"
            hint = "the tool has run; if callers may get all fields, use the hint Any"
            raise errors.InvalidResultError(text, hint=hint)

    @functools.cached_property
    def _test(self) -> columns.Test:
        return columns.test_of(self.node)

    @functools.cached_property
    def _with_defaults(self) -> Callable[[Any], Any]:
        return columns.filler_of(self.node)

    @functools.cached_property
    def _has_validators(self) -> bool:
        nodes = reachable(self.node, through_validators=True)
        return any(isinstance(n, Validated) and not columns.tests_only_types(n) for n in nodes)

    def _checked(
        self, value: object, codec: Codec, knobs: Knobs, *, is_dumped: bool
    ) -> tuple[Any, bool]:
        """Gives the value with the hint's types, and whether it's plain, as columns.Test does.

        Raises:
            InvalidResultError: the value doesn't fit. Without check_results it stays as it is.
        """
        if not (is_dumped or knobs.aliases):
            value = self._with_defaults(value)
        is_plain = False
        fitting = Fitting(
            is_check=True, is_dumped=is_dumped, has_tables=codec is TABLES, aliases=knobs.aliases
        )
        try:
            try:
                is_plain = self._test((value,), fitting)
            except (Misfit, RecursionError):  # only a walk through the value finds the path
                fitting.distance(self.node, value)
            if fitting.needs_conversion:
                return conformed(self.node, value, fitting), False
        except Misfit as e:
            if knobs.check:
                raise self._refusal(e) from e.__cause__
        except RecursionError:
            if knobs.check:
                raise self._refusal(Misfit("it contains itself, or is nested too deep")) from None
        return value, is_plain

    def _refusal(self, misfit: Misfit) -> errors.InvalidResultError:
        path = f"${misfit.path}"
        text = f"the result of {self._tool} doesn't fit its hint: {misfit.text()} at {path}"
        hint = "the tool has run; correct what it returns, or its return hint"
        return errors.InvalidResultError(text, path=path, hint=hint)

    def _shaped(self, value: Any, *, aliases: bool, strict: bool) -> Any:
        plan = self._plan(aliases=aliases)
        if not plan.declaring:
            return value
        dropped_before = dropped.current.set(self._dropped)
        try:
            return Shaping(plan, strict=strict).shape(self.node, value)
        finally:
            dropped.current.reset(dropped_before)


def _item_hint(hint: Any) -> Any:
    """Gives the hint of what a generator yields, from a hint that isn't an iterator's.

    Authors write the list that the items make, or else the type of one item, which may be a list.
    """
    hint = unaliased(hint)
    origin: Any = get_origin(hint)
    parts = [part for part in get_args(hint) if part not in (..., type(None))]
    if origin in (Union, types.UnionType):
        return Union[tuple(map(_item_hint, parts))]  # noqa: UP007
    if origin is Annotated:
        return _item_hint(parts[0])
    if has_items(hint) and parts:
        return Union[(*parts, list[Union[tuple(parts)]])]  # type: ignore[misc]  # noqa: UP007
    is_bare = hint in (type(None), list, tuple, set, Iterable, AsyncIterable)
    return Any if is_bare else hint
