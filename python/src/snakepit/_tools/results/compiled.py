"""A return hint as one validator, and one serializer for each form of its results."""

from __future__ import annotations

import copy
import functools
import types
from typing import TYPE_CHECKING, Any, ClassVar

from snakepit import errors
from snakepit._tools.hints import Misfit, Node, engine
from snakepit._tools.hints.coreschema import has_own_dump, is_pydantics, with_result_names
from snakepit._tools.hints.misfits import misfits_of
from snakepit._tools.results import masks, mending, serializer
from snakepit._tools.results.compiler import ResultCompiler
from snakepit._tools.results.declared import ResultReader
from snakepit._tools.results.serializer import Form, Rewriter, Traits
from snakepit._tools.results.validator import validation_of
from snakepit._values import expired
from snakepit._values.libraries import MAX_CLASSES
from snakepit._values.plainjson import plain_json
from snakepit._values.snapshot import Origin

if TYPE_CHECKING:
    from collections.abc import Callable

    from snakepit._tools.hints.coreschema import Core


class Compiled:
    """One hint, for one setting of the knobs."""

    has_met_json_code: ClassVar[bool] = False
    """Some class in this process has a serializer for JSON, so two forms may differ."""

    def __init__(self, node: Node, schema: Core, *, aliases: bool) -> None:
        self._node = node
        self._schema = schema
        self._aliases = aliases
        self._serializers: dict[tuple[Form, type[Rewriter]], Any] = {}
        self.traits = self._built(Form.OWN, Rewriter)[1]
        Compiled.has_met_json_code |= self.traits.has_json_code

    @classmethod
    def of(cls, node: Node, *, checks: bool, aliases: bool) -> Compiled:
        """Compiles a hint."""
        return cls(node, ResultCompiler(checks=checks).whole(node), aliases=aliases)

    @property
    def origin(self) -> Origin:
        """What is known of that which dump gives. Validation copies all but the open parts."""
        if self.traits.has_plain_keys:
            return Origin.COPY_WITH_PLAIN_KEYS
        return Origin.COPY if self.traits.needs_dump else Origin.SHARED

    def validate(self, value: Any, form: Form) -> Any:
        """Gives a value the hint's types.

        Raises:
            Misfit: it doesn't fit.
        """
        before = masks.own_dump.set(dump_model_for(form, False))
        try:
            return self._validation(value)
        except engine.library().ValidationError as e:
            raise next(misfits_of(e, self._node, value)) from None
        except (errors.Error, RecursionError, Misfit):
            raise
        except Exception as e:  # the author's validators and iterators raise anything
            msg = f"its validation has raised {type(e).__name__}: {str(e)[:500]}"
            raise Misfit(msg) from e
        finally:
            masks.own_dump.reset(before)

    @functools.cached_property
    def _validation(self) -> Callable[[Any], Any]:
        return validation_of(self._schema)

    def json(self, valid: Any) -> bytes | None:
        """Writes a validated value as JSON; None if it takes dump and the host to do that."""
        traits = self.traits
        if traits.is_open and not traits.needs_dump and traits.fits_json:
            return plain_json(valid)
        if traits.is_open or not traits.fits_json or traits.needs_mending:
            return None
        try:
            text: bytes = self._serializer(Form.JSON).to_json(
                valid, by_alias=True, warnings="error"
            )
        except engine.library().PydanticSerializationError:
            return None
        return text

    def dump(self, valid: Any, form: Form, options: dict[str, Any] | None = None) -> Any:
        """Gives the lists, dicts and scalars of a validated value. options are model_dump's.

        Raises:
            Misfit: a field holds what its hint doesn't allow, or a serializer has failed.
        """
        if not self.traits.needs_dump:
            return valid
        failure = engine.library().PydanticSerializationError
        try:
            if options is not None or self.traits.needs_mending:
                return self._mended(valid, form, options or {})
            try:
                return self._serializer(form).to_python(valid, by_alias=True, warnings="error")
            except failure as e:
                if not mending.is_mismatch(e):
                    raise
            return self._mended(valid, form, {})
        except (failure, ValueError, TypeError) as e:
            cause = _first_cause(e)
        if isinstance(cause, errors.Error):
            raise cause
        if isinstance(cause, Misfit):
            raise mending.located(cause, valid)
        msg = f"its serialization has raised {type(cause).__name__}: {str(cause)[:500]}"
        raise Misfit(msg) from cause

    def _mended(self, valid: Any, form: Form, options: dict[str, Any]) -> Any:
        mends = self._serializer(form, mending.MendingRewriter)
        before = masks.own_dump.set(dump_model_for(form, False))
        try:
            return mends.to_python(valid, **options | {"by_alias": True, "warnings": "error"})
        finally:
            masks.own_dump.reset(before)

    def _serializer(self, form: Form, rewriter: type[Rewriter] = Rewriter) -> Any:
        if any(map(type.__subclasses__, self.traits.leaves)):
            self._serializers.clear()
            self.traits = self._built(Form.OWN, Rewriter)[1]
        return self._serializers.get((form, rewriter)) or self._built(form, rewriter)[0]

    def _built(self, form: Form, kind: type[Rewriter]) -> tuple[Any, Traits]:
        schema = with_result_names(self._schema, aliases=self._aliases)
        typed = Form.OWN if form is Form.OWN else Form.DECLARED
        dumps = dump_model_for(typed, self._aliases), dump_model_for(typed, False)
        rewriter = kind(form, schema, *dumps)
        made = engine.serializer_of(rewriter.rewritten(), serializer.CONFIG)
        self._serializers[form, kind] = made
        return made, rewriter.traits


def _first_cause(failure: BaseException) -> BaseException:
    wrapper = engine.library().PydanticSerializationError
    while isinstance(failure, wrapper) and failure.__cause__ is not None:
        failure = failure.__cause__
    return failure


@functools.cache
def dump_model_for(form: Form, aliases: bool) -> Callable[..., Any]:
    """Gives what serializes an object of pydantic, by its own class or by a declared one."""

    def dump_model(model: Any, declared: Any = None) -> Any:
        kind: Any = declared or type(model)
        return _dumper_of(kind, form, aliases)(model)

    return dump_model


@functools.lru_cache(maxsize=MAX_CLASSES)
def _dumper_of(kind: Any, form: Form, aliases: bool) -> Callable[[Any], Any]:
    if not is_pydantics(kind):
        return serializer.mask_of
    if has_own_dump(kind):
        return functools.partial(_by_own_dump, kind, form, aliases)
    return functools.partial(_of_class(kind, aliases).dump, form=form)


@functools.lru_cache(maxsize=MAX_CLASSES)
def _of_class(kind: Any, aliases: bool) -> Compiled:
    node = ResultReader().read(kind)
    return Compiled(node, ResultCompiler(checks=True, own_class=kind).whole(node), aliases=aliases)


def _by_own_dump(declared: Any, form: Form, aliases: bool, model: Any) -> Any:
    """Calls the author's model_dump on a copy, for which pydantic's method runs our serializer."""

    def to_python(_model: Any, *, by_alias: bool | None = None, **options: Any) -> Any:
        options.pop("serialize_as_any", None)  # it would send the fields of subclasses
        asked = Form.DECLARED if options.get("mode") == "json" else form
        return _of_class(declared, bool(by_alias)).dump(model, asked, options)

    def to_json(_model: Any, **options: Any) -> Any:
        options.pop("serialize_as_any", None)
        return declared.__pydantic_serializer__.to_json(model, **options)

    if model is None:
        return None
    expired.reload_all(model)
    twin = copy.copy(model)
    ours = types.SimpleNamespace(to_python=to_python, to_json=to_json)
    vars(twin)["__pydantic_serializer__"] = ours
    try:
        dumped = twin.model_dump(**{"by_alias": True} if aliases else {})
    except (Misfit, errors.Error):
        raise
    except Exception as e:  # the author's code raises anything
        msg = f"its model_dump has raised {type(e).__name__}: {str(e)[:500]}"
        raise Misfit(msg) from e
    if type(dumped) is dict:  # it may have been made of vars(self)
        return {key: item for key, item in dumped.items() if item is not ours}
    return dumped
