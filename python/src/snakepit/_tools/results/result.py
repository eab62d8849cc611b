"""A tool's declared result: its schema, and what each caller gets of a value."""

from __future__ import annotations

import functools
import sys
import types
from collections.abc import AsyncIterable, Iterable
from typing import TYPE_CHECKING, Annotated, Any, Final, Union, get_args, get_origin

import msgspec

from snakepit import _values, errors
from snakepit._tools.hints import Definitions, Misfit, has_items, unaliased
from snakepit._tools.hints.node import has_fields
from snakepit._tools.results import dropped, settled, standins, unfiltered
from snakepit._tools.results.compiled import Compiled, dump_model_for
from snakepit._tools.results.declared import ResultReader
from snakepit._tools.results.serializer import Form
from snakepit._values import figures
from snakepit._values.codec import JSON_TEXT_HEAD, as_json_text, both_forms, for_every_reader
from snakepit._values.collector import uncollected
from snakepit._values.exact import SCALARS
from snakepit._values.libraries import imported
from snakepit._values.pictures import Wish, wish
from snakepit._values.plainjson import plain_json
from snakepit._values.snapshot import Origin

if TYPE_CHECKING:
    from snakepit._values import Parts
    from snakepit._values.codec import Codec


class Knobs(msgspec.Struct, frozen=True):
    """The pool's knobs for results."""

    aliases: bool = False
    check: bool = True
    whole: bool = False
    """The knob filter_results is off."""
    max_payload: int = sys.maxsize


DEFAULT_KNOBS: Final = Knobs()


class _Asked(msgspec.Struct, gc=False):
    """How one caller is to get one result. Result.encode describes the fields."""

    codec: Codec
    knobs: Knobs
    strict: bool
    declared: bool
    wants_files: bool

    @property
    def may_be_json(self) -> bool:
        """Whether the result may reach a reader of JSON."""
        return self.declared or self.codec.keeps_both

    def encoded(self, compiled: Compiled | None, given: Any, valid: Any) -> Parts:
        """Serializes and encodes what validation has made of a given value.

        compiled is None if the hint leaves the value as it is.
        """
        if self.codec.keeps_both:
            own = self._in_own_form(compiled, given, valid)
            if Compiled.has_met_json_code:
                own = _values.joined(own)
                declared = _values.joined(self._in_form(Form.DECLARED, compiled, given, valid))
                if own != declared:
                    return both_forms(own, declared)
            return for_every_reader(own)
        text = self._as_json(compiled, valid) if self.codec.takes_json else None
        if text is not None and len(text) + JSON_TEXT_HEAD.size <= self.knobs.max_payload:
            return as_json_text(text)  # a longer one may still fit as msgpack
        if self.declared:
            return self._in_form(Form.DECLARED, compiled, given, valid)
        return self._in_own_form(compiled, given, valid)

    def _as_json(self, compiled: Compiled | None, valid: Any) -> bytes | None:
        """The host finds no files in JSON, and a value without a hint may have some."""
        if compiled is None:
            return None if self.wants_files else plain_json(valid)
        if self.knobs.whole or (self.wants_files and compiled.traits.has_open_parts):
            return None
        return compiled.json(valid)

    def _in_own_form(self, compiled: Compiled | None, given: Any, valid: Any) -> Parts:
        """A value such as an ObjectId may have no other form than its serializer's for JSON."""
        try:
            return self._in_form(Form.OWN, compiled, given, valid)
        except errors.InvalidResultError:
            if not Compiled.has_met_json_code:
                raise
        return self._in_form(Form.DECLARED, compiled, given, valid)

    def _in_form(self, form: Form, compiled: Compiled | None, given: Any, valid: Any) -> Parts:
        dump_model = dump_model_for(form, self.knobs.aliases)
        dumped = valid if compiled is None else compiled.dump(valid, form)
        origin = Origin.SHARED if compiled is None else compiled.origin
        if compiled is not None and self.knobs.whole:
            dumped, origin = dropped.with_undeclared(given, dumped, dump_model), Origin.SHARED
        return self.codec.encode_parts(
            dumped, strict=self.strict, dump_model=dump_model, origin=origin
        )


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
        self._compiled: dict[Knobs, Compiled] = {}
        reader = ResultReader(local_names)
        self.node = reader.read(hint)
        self.idle_validator = reader.idle_validator
        """Says which validator in the hint can't run; empty if there is none."""
        self._unfiltered = next(iter(reader.unfiltered), "")
        self._is_settled = settled.test_of(self.node)
        self._exact_types = settled.exact_types(self.node)
        """A value of one of these types fits the hint, and is the same for every caller."""
        self.plain_types = self._exact_types & SCALARS
        """What encode_plain makes of a value of one of these types is right for every caller."""
        if not self._unfiltered:
            self.plain_types |= settled.open_types(self.node)
        self._dropped = dropped.DroppedFields(tool, self.node) if has_fields(self.node) else None
        self._unresolved = ""
        self._written = written
        self._local_names = local_names

    def note_unresolved(self, why: str) -> None:
        """Takes note that a part of the hint is Any only because its name is unknown."""
        self._unresolved = why
        self.plain_types &= SCALARS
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
            declared: the serializers that are only for JSON run too.
            pictures: the media type of images as files; empty for any, and None for their pixels.
            sent_figures: gets the figures, to be closed later. Without it they are closed at once.

        Raises:
            InvalidResultError: the value doesn't fit.
        """
        asked = _Asked(codec, knobs, strict, declared, wants_files=pictures is not None)
        if type(value) in self._exact_types:
            return asked.encoded(None, value, value)
        if pictures is None and not figures.may_exist():
            return uncollected(self._encoded, value, asked)
        sent = [] if sent_figures is None else sent_figures
        before = wish.set(Wish(pictures is not None, self.media_type or pictures or "", sent))
        try:
            return uncollected(self._encoded, value, asked)
        finally:
            wish.reset(before)
            if sent and sent_figures is None:
                figures.close(sent)

    def _encoded(self, value: Any, asked: _Asked) -> Parts:
        before = standins.drained.set({})
        try:
            self._refuse_unsendable(value, asked.knobs)
            if self._is_settled(value, asked.may_be_json):
                return asked.encoded(None, value, value)
            return self._validated_and_encoded(value, asked)
        except Misfit as e:
            raise self._refusal(e) from e.__cause__
        except RecursionError:
            raise self._refusal(Misfit("it contains itself, or is nested too deep")) from None
        finally:
            standins.drained.reset(before)

    def _validated_and_encoded(self, value: Any, asked: _Asked) -> Parts:
        knobs = asked.knobs
        compiled = self._compiled.get(knobs)
        if compiled is None:
            compiled = Compiled.of(self.node, checks=knobs.check, aliases=knobs.aliases)
            self._compiled[knobs] = compiled
        if self._dropped is not None and not knobs.whole:
            self._dropped.sample(value)
        valid = compiled.validate(value, Form.DECLARED if asked.may_be_json else Form.OWN)
        return asked.encoded(compiled, value, valid)

    def _refuse_unsendable(self, value: object, knobs: Knobs) -> None:
        # A refusal that was written for FastAPI mustn't reach its caller as a success.
        if isinstance(value, getattr(imported("starlette.responses"), "Response", ())):
            text = f"{self._tool} has returned a {type(value).__name__}, which can't be sent"
            hint = (
                "the tool has run; return a value or a File, and raise HTTPException for a status"
            )
            raise errors.InvalidResultError(text, hint=hint)
        if self._unfiltered and not knobs.whole and not standins.has_no_fields(value):
            text = f"the result of {self._tool} isn't sent: {self._unfiltered}"
            hint = "the tool has run; if callers may get all fields, use the hint Any"
            raise errors.InvalidResultError(text, hint=hint)

    def _refusal(self, misfit: Misfit) -> errors.InvalidResultError:
        path = f"${misfit.path}"
        text = f"the result of {self._tool} doesn't fit its hint: {misfit.text()} at {path}"
        hint = "the tool has run; correct what it returns, or its return hint"
        return errors.InvalidResultError(text, path=path, hint=hint)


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
