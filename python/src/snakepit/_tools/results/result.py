"""A tool's declared result: its schema, and what each caller gets of a value."""

from __future__ import annotations

import functools
import types
from collections.abc import AsyncIterable, Iterable
from typing import TYPE_CHECKING, Annotated, Any, Final, Union, get_args, get_origin

import msgspec

from snakepit import errors
from snakepit._tools.hints import Definitions, Misfit, has_items, unaliased
from snakepit._tools.results import dropped, dumper, way
from snakepit._tools.results.declared import ResultReader
from snakepit._tools.results.fitting import Fitting
from snakepit._tools.results.shaping import Plan, Shaping
from snakepit._values import figures
from snakepit._values.libraries import imported
from snakepit._values.pictures import Wish, wish

if TYPE_CHECKING:
    from snakepit._values import Parts
    from snakepit._values.codec import Codec


class Knobs(msgspec.Struct, frozen=True):
    """The pool's knobs for results."""

    aliases: bool = False
    check: bool = False
    whole: bool = False
    """The knob filter_results is off."""


DEFAULT_KNOBS: Final = Knobs()

# Only a hint with fields, containers or a serializer may change these. A float may become None.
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
        self.node = ResultReader(local_names).read(hint)
        self._written = written
        self._local_names = local_names

    @functools.cached_property
    def of_chunks(self) -> Result:
        """The Result for each chunk, also of a generator that the hint doesn't speak of."""
        if self._written is None:
            return self
        return Result(self._tool, _item_hint(self._written), self._local_names)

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
                With this or declared, figures are files.
            sent_figures: gets the figures, to be closed later. Without it they are closed at once.

        Raises:
            InvalidResultError: the value doesn't fit.
        """
        if declared and not knobs.check and self._stays(value, aliases=knobs.aliases):
            return codec.encode_parts(value, strict=strict)
        filters = declared and not knobs.whole
        dump_model = None
        if filters:
            self._refuse_response(value)
        if filters or knobs.aliases:
            dump = dumper.by_own_class if filters else dumper.as_python
            dump_model = functools.partial(dump, aliases=knobs.aliases)
        sent = [] if sent_figures is None else sent_figures
        as_files = pictures is not None
        media_type = self.media_type or pictures or ""
        before = wish.set(Wish(as_files, media_type, sent) if declared or as_files else None)
        try:
            if knobs.check:
                self._check(value)
            if filters and knobs.check:
                value = self._shaped_without_doubt(value, aliases=knobs.aliases, strict=strict)
            elif filters:
                value = self._shaped(value, aliases=knobs.aliases, strict=strict)
            return codec.encode_parts(value, strict=strict, dump_model=dump_model)
        except Misfit as e:
            path = f"${e.path}"
            text = f"the result of {self._tool} doesn't fit its hint: {e.text()} at {path}"
            hint = "the tool has run; correct what it returns, or its return hint"
            raise errors.InvalidResultError(text, path=path, hint=hint) from e.__cause__
        finally:
            wish.reset(before)
            if sent and sent_figures is None:
                figures.close(sent)

    def _stays(self, value: object, *, aliases: bool) -> bool:
        """Reports quickly that the hint gives a value no other form."""
        if type(value) not in _FORMLESS:
            return False
        plan = self._plan(aliases=aliases)
        return not plan.declaring and not plan.forms.with_lists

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

    def _check(self, value: object) -> None:
        try:
            Fitting(is_check=True).distance(self.node, value)
        except RecursionError:
            raise Misfit("it contains itself, or is nested too deep") from None

    def _shaped_without_doubt(self, value: Any, *, aliases: bool, strict: bool) -> Any:
        before = way.refuses_doubt.set(True)
        try:
            return self._shaped(value, aliases=aliases, strict=strict)
        finally:
            way.refuses_doubt.reset(before)

    def _shaped(self, value: Any, *, aliases: bool, strict: bool) -> Any:
        plan = self._plan(aliases=aliases)
        if not plan.declaring:
            return plan.forms.as_hinted(self.node, value)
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
