"""A dict in a model's place: a row for the model to validate, or else the model's own dump.

The author's validators and serializers must run on a row, and must not run again on a dump. Most
dicts show which they are, and for most code a second run changes nothing. Where neither holds, the
value is sent as it is, and the log says so.
"""

from __future__ import annotations

import functools
import logging
import sys
from collections.abc import Mapping
from typing import TYPE_CHECKING, Any, Final

from snakepit._tools.hints.coreschema import is_root_model
from snakepit._tools.results import sources
from snakepit._tools.results.traits import MAX_CLASSES, Traits, traits_of

if TYPE_CHECKING:
    from collections.abc import Callable, Collection

_logger: Final = logging.getLogger("snakepit")
_BY_NAME: Final = {"by_alias": False, "warnings": False}


def fitted(
    value: Mapping[Any, Any], kinds: Collection[Any], dump_as: Callable[[Any, Any], Any]
) -> Any:
    """Gives an instance of one of the classes, or else the dict that is to be sent.

    Args:
        value: what the tool has given.
        kinds: the classes that the hint allows.
        dump_as: serializes its second argument by the hint in its first.

    Raises:
        Misfit: the value is another thing.
    """
    for kind in kinds:
        traits = traits_of(kind)
        if traits.has_code and _is_dump(value, kind, traits):
            return _of_dump(value, kind, traits, dump_as)
    made = sources.first_valid(value, kinds)
    if made is None:
        return sources.unchecked(value, kinds)
    chosen: Any = type(made)
    traits = traits_of(chosen)
    if not traits.has_code or traits.has_own_form or is_root_model(chosen):
        return made
    _, doubtful = _changes(value, made, traits)
    _leave_parts_open(value, made, traits)
    if not doubtful:
        return made
    sent = dump_as(chosen, made)
    for key in [key for key in sent if traits.sent.get(key) in doubtful]:
        name = traits.sent[key]
        _report(chosen, name)
        sent[key] = _as_it_is(value[name], name, traits, dump_as)
    return sent


def _is_dump(value: Mapping[Any, Any], kind: Any, traits: Traits) -> bool:
    """Reports whether a dict has something that only serializing the class gives."""
    if not value or not value.keys() <= traits.sent.keys() or traits.has_own_form:
        return False
    if traits.unsent or not traits.only_sent.isdisjoint(value):
        return True
    if not traits.serialized:
        return False
    try:
        sources.validated(value, kind)
    except sys.modules["pydantic"].ValidationError as e:
        return all(_is_serializers_work(error, traits) for error in e.errors())
    return False


def _is_serializers_work(error: dict[str, Any], traits: Traits) -> bool:
    key = error["loc"][0] if error["loc"] else None
    is_given = error["type"] != "missing" and error["input"] is not None
    return is_given and traits.sent.get(key) in traits.serialized


def _of_dump(
    value: Mapping[Any, Any], kind: Any, traits: Traits, dump_as: Callable[[Any, Any], Any]
) -> dict[Any, Any]:
    """Gives a dump as it is, but masked: it may be that of another class with the same fields."""
    named = {traits.sent[key]: item for key, item in value.items()}
    made = sources.first_valid(named, [kind])
    if made is not None:
        named |= _changes(named, made, traits)[0]
    return {k: _as_it_is(named[traits.sent[k]], traits.sent[k], traits, dump_as) for k in value}


def _changes(
    value: Mapping[Any, Any], made: Any, traits: Traits
) -> tuple[dict[str, Any], set[str]]:
    """Finds the fields that the author's code changes, if the dict may be a dump.

    It gives the new values of those that a second run leaves alone, and the names of the others.
    """
    coded = (traits.validated | traits.serialized) & value.keys()
    if not coded or not value.keys() <= traits.sent.keys():
        return {}, set()
    dump = functools.partial(type(made).__pydantic_serializer__.to_python, **_BY_NAME)
    try:
        once = dump(made, include=coded)
        changed = {name for name in once if name in coded and once[name] != value[name]}
        if not changed:
            return {}, set()
        twice = dump(sources.validated({**value, **once}, type(made))[0], include=changed)
        doubtful = {name for name in changed if twice[name] != once[name]}
    except Exception:  # noqa: BLE001  a dump wouldn't be valid, or can't be compared, as an array
        return {}, set()
    return {name: once[name] for name in changed - doubtful}, doubtful


def _leave_parts_open(value: Mapping[Any, Any], made: Any, traits: Traits) -> None:
    """Puts the dicts inside a dict back, so that each is judged by its own class."""
    if traits.computed:  # they read the instances
        return
    for name in (traits.nested & value.keys()) - traits.validated - traits.serialized:
        is_by_name = traits.fields[name].validation_alias in (None, name)
        if is_by_name and _has_records(value[name]) and name in getattr(made, "__dict__", ()):
            vars(made)[name] = value[name]


def _has_records(item: Any) -> bool:
    if isinstance(item, list | tuple):
        return any(map(_has_records, item))
    return isinstance(item, Mapping)


def _as_it_is(item: Any, name: str, traits: Traits, dump_as: Callable[[Any, Any], Any]) -> Any:
    """Gives a dump's field. The records inside it still get only their declared fields."""
    if name in traits.serialized or name in traits.computed:
        return item
    return dump_as(traits.fields[name].annotation, item)


@functools.lru_cache(maxsize=MAX_CLASSES)
def _report(kind: Any, name: str) -> None:
    _logger.error(
        "a result has a dict in the place of %s, and its field %r is sent as it is: the dict may "
        "come from model_dump, and the field's validator or serializer would change it again; "
        "return an instance of %s",
        kind.__name__,
        name,
        kind.__name__,
    )
