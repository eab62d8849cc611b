"""A dict in a model's place: a row for the model to validate, or else the model's own dump.

The author's validators and serializers must run on a row, and must not run again on a dump. Most
dicts show which they are, and for most code a second run changes nothing. Where neither holds, the
value is sent as it is, and the log says so; with check_results the call fails.

A dict is a dump if it has a computed field, a serialization alias or a value that only a serializer
makes, or if it lacks a required field that is excluded. A dict with a key that the model doesn't
send is a row, as in FastAPI; extendeddump has the exception. A dump keeps its computed fields, also
if the tool has changed its other keys.
"""

from __future__ import annotations

import contextlib
import math
import sys
from collections.abc import Mapping
from decimal import Decimal
from typing import TYPE_CHECKING, Any

from snakepit._tools.hints import Misfit
from snakepit._tools.hints.coreschema import is_pydantics, is_root_model
from snakepit._tools.hints.models import config_of, paths_of
from snakepit._tools.inferred import (
    doubts,
    dumpforms,
    dumping,
    extendeddump,
    fieldcode,
    labels,
    partialdump,
)
from snakepit._tools.results import sources
from snakepit._tools.results.held import FORMS
from snakepit._tools.results.owndump import without
from snakepit._tools.results.traits import Traits, traits_of, validates_whole_input
from snakepit._tools.results.way import Way, differ

if TYPE_CHECKING:
    from collections.abc import Collection


class _Chosen(dict[Any, Any]):
    """A dict inside a row, with the class that the row's validation has chosen for it."""

    def __init__(self, entries: Mapping[Any, Any], kind: type) -> None:
        super().__init__(entries)
        self.kind = kind


def fitted(value: Mapping[Any, Any], kinds: Collection[Any], way: Way) -> Any:
    """Gives an instance of one of the classes, or else the dict that is to be sent.

    Raises:
        Misfit: the value is another thing.
    """
    if isinstance(value, _Chosen):
        kinds = [value.kind] if value.kind in kinds else kinds
        value = dict(value)
    for kind in kinds:
        traits = traits_of(kind)
        if traits.has_code and _is_dump(value, kind, traits):
            return _of_dump(value, kind, traits, way)
        if len(kinds) > 1 and sources.first_valid(value, [kind]) is not None:
            break  # a later option may lack this one's masks
    made = sources.first_valid(value, kinds)
    if made is None:
        return _of_invalid(value, kinds, way)
    chosen: Any = type(made)
    traits = traits_of(chosen)
    if not traits.has_code or traits.has_own_form or is_root_model(chosen):
        return made
    settled = fieldcode.settled(value, made)
    unsettled = {key: item for key, item in value.items() if key not in settled}
    touched = fieldcode.touched(unsettled, made)
    doubtful = _doubtful(value, made, traits, touched)
    _leave_parts_open(unsettled, made, traits, touched)
    if not doubtful:
        return made
    sent = way.dump_as(chosen, made)
    for key in [key for key in sent if traits.sent.get(key) in doubtful]:
        name = traits.sent[key]
        doubts.report(chosen, name)
        sent[key] = _as_it_is(value[name], name, traits, way)
    return sent


def _of_invalid(value: Mapping[Any, Any], kinds: Collection[Any], way: Way) -> Any:
    for kind in kinds:
        dump = _dump_inside(value, kind)
        if dump is not None:
            traits = traits_of(kind)
            if len(dump) < len(traits.aliases):  # a row with a wrong value would get defaults
                doubts.report(kind, min(_serializers_work(dump, kind, traits)))
            return _of_dump(dump, kind, traits, way)
    return sources.unchecked(value, kinds)


def _dump_inside(value: Mapping[Any, Any], kind: Any) -> dict[Any, Any] | None:
    """Drops the keys that a tool has added to a dump. Gives None for any other dict."""
    traits = traits_of(kind)
    if not traits.serialized or traits.has_own_form or config_of(kind).get("extra") == "allow":
        return None
    dump = {key: item for key, item in value.items() if key in traits.sent}
    # A mask may depend on a key that isn't sent.
    read = {path[0] for field in traits.fields.values() for path in paths_of(field)}
    if (value.keys() - dump.keys()) & {*read, *traits.fields} or validates_whole_input(kind):
        return None
    names = _serializers_work(dump, kind, traits) if dump else set()
    return dump if names and not any(_is_text(name, traits) for name in names) else None


def valid_part(value: Mapping[Any, Any], kind: Any) -> Any:
    """Makes an instance of a dump, without the values that only a serializer makes.

    It gives None for a dict that is no dump, or has no such value.
    """
    traits = traits_of(kind)
    value = _dump_inside(value, kind) or value
    if not traits.serialized or not _is_dump(value, kind, traits):
        return None
    named = {traits.sent[key]: item for key, item in value.items()}
    made, invalid = fieldcode.instance_of(named, kind)
    serialized = invalid & traits.serialized
    for name in serialized:
        doubts.report(kind, name)  # an overridden model_dump doesn't get it
    return without(made, serialized) if serialized else None


def _is_dump(value: Mapping[Any, Any], kind: Any, traits: Traits) -> bool:
    """Reports whether a dict has something that only serializing the class gives."""
    if not value or not value.keys() <= traits.sent.keys() or traits.has_own_form:
        return False
    if partialdump.is_impossible(value, kind):
        return False
    if not traits.only_sent.isdisjoint(value):
        return True
    if traits.unsent:
        return traits.required <= {traits.sent[key] for key in value}
    return bool(traits.serialized and _serializers_work(value, kind, traits))


def _serializers_work(value: Mapping[Any, Any], kind: Any, traits: Traits) -> set[str]:
    """Names the invalid fields of a dict, if a serializer can have made each of them."""
    try:
        sources.validated(value, kind)
    except sys.modules["pydantic"].ValidationError as e:
        if all(_is_serializers_work(error, traits) for error in e.errors()):
            return {traits.sent[error["loc"][0]] for error in e.errors()}
    return set()


def _is_serializers_work(error: dict[str, Any], traits: Traits) -> bool:
    key = error["loc"][0] if error["loc"] else None
    is_given = error["type"] != "missing" and error["input"] is not None
    return is_given and traits.sent.get(key) in traits.serialized


def _of_dump(value: Mapping[Any, Any], kind: Any, traits: Traits, way: Way) -> dict[Any, Any]:
    """Gives a dump as it is, but masked: it may be a row after all, or another class's dump."""
    named = {traits.sent[key]: item for key, item in value.items()}
    made, invalid = fieldcode.instance_of(named, kind)
    once = _changed_by_code(named, made, fieldcode.touched(named, made))
    twice = fieldcode.outputs_of(fieldcode.instance_of(named | once, kind)[0], once) if once else {}
    doubtful = {name for name in twice if differ(twice[name], once[name])}
    doubtful |= _with_labels(named, once, made)
    for name in (once.keys() & invalid) - doubtful:
        if type(once[name]) is type(named[name]):
            doubts.log_repeated(kind, name, "doesn't fit the field")
    for name in doubtful | _skipped_by_code(value, made, invalid, changed=once.keys()):
        doubts.report(kind, name)
    named |= {name: item for name, item in once.items() if name not in doubtful}
    # Code that reads an excluded field raises there, and so reports nothing.
    only_excludes = not (
        traits.serialized or traits.nested or getattr(kind, "__private_attributes__", None)
    )
    if (traits.computes_from_sent or only_excludes) and not once and not invalid:
        _check_computed(named, made, traits)
    valid = (named.keys() & traits.fields.keys()) - invalid
    plain = {name: named[name] for name in valid - traits.serialized - doubtful - once.keys()}
    done = dumpforms.finished(plain, made, way.dump_as)
    done |= {name: named[name] for name in valid & traits.serialized}
    sent = {}
    for name, item in named.items():
        key = _key_of(name, value, kind, traits, way)
        sent[key] = done[name] if name in done else _as_it_is(item, name, traits, way)
    added = set() if invalid or doubtful else partialdump.to_add(named.keys(), kind)
    if added:
        with contextlib.suppress(Misfit):  # the author's code may need what the dump lacks
            whole = way.dump_as(kind, made)
            sent |= {key: item for key, item in whole.items() if traits.sent.get(key) in added}
    partialdump.report_missing(sent.keys(), kind)
    return sent


def _skipped_by_code(
    dump: Mapping[Any, Any], made: Any, invalid: set[str], changed: Collection[str]
) -> set[str]:
    """Names the fields on which a mask of the author may not have run."""
    kind: Any = type(made)
    traits = traits_of(kind)
    skipped = invalid & (traits.with_validators - traits.serialized)
    # A computed field may mask the raw value that a row has under the same key.
    raw = {f.validation_alias for f in traits.fields.values() if type(f.validation_alias) is str}
    skipped |= raw & traits.computed.keys() & dump.keys()
    odd = {n for n in invalid & traits.serialized if sources.has_no_fields(getattr(made, n, None))}
    if traits.only_sent.isdisjoint(dump) and not traits.unsent:
        # Only these values speak for a dump, and a row may have wrong ones.
        skipped |= (odd - fieldcode.outputs_of(made, odd).keys()) | (odd & traits.with_validators)
    # A mask for a text raises for a number, and few serializers make a number of a text.
    return skipped | {name for name in odd if _is_text(name, traits) and name not in changed}


def _is_text(name: str, traits: Traits) -> bool:
    return traits.fields[name].annotation in (str, str | None)


def _check_computed(dump: Mapping[str, Any], made: Any, traits: Traits) -> None:
    """Reports each computed field that doesn't follow from the other keys of a dump."""
    if not traits.required <= dump.keys():
        return
    made = without(made, traits.fields.keys() - dump.keys())  # they have only defaults
    now = fieldcode.outputs_of(made, traits.computed.keys() & dump.keys())
    plain = (n for n, item in now.items() if type(item) is type(dump[n]) and _is_plain(item))
    odd = {name for name in plain if differ(now[name], dump[name])}
    kind: Any = type(made)
    again = fieldcode.outputs_of(fieldcode.instance_of(dump, kind)[0], odd) if odd else {}
    for name in again:
        if not differ(again[name], now[name]):  # else it's an id or a time
            doubts.log_stale(kind, name)


def _is_plain(item: Any) -> bool:
    """Reports whether a dump in JSON mode has a value in the same form."""
    if type(item) is list:
        return all(map(_is_plain, item))
    return type(item) in (int, str, bool) or (type(item) is float and math.isfinite(item))


def _key_of(name: str, dump: Mapping[Any, Any], kind: Any, traits: Traits, way: Way) -> str:
    """Gives the key that the schema has. A dump keeps its aliases, since its callers read them."""
    alias = traits.aliases[name] or name
    if way.aliases or traits.sends_aliases:
        return alias
    if alias == name or alias not in dump or name in dump:
        return name
    doubts.log_aliases(kind)
    return alias


def _changed_by_code(value: Mapping[Any, Any], made: Any, touched: set[str]) -> dict[str, Any]:
    """Gives the new values of the fields that the author's code changes."""
    once = fieldcode.outputs_of(made, touched)
    return {name: item for name, item in once.items() if _is_changed(item, value[name])}


def _is_changed(output: Any, given: Any) -> bool:
    """A Decimal or a bool equals the number that is made of it, but has another JSON."""
    if differ(output, given):
        return True
    if type(output) is type(given) is dict:
        return any(_is_changed(item, given.get(key)) for key, item in output.items())
    if type(output) in (list, tuple) and type(given) in (list, tuple):
        return any(map(_is_changed, output, given))
    return type(given) in (Decimal, bool) and type(output) is not type(given)


def _doubtful(value: Mapping[Any, Any], made: Any, traits: Traits, touched: set[str]) -> set[str]:
    """Names the fields that each run of the author's code changes, if the dict may be a dump."""
    if value.keys() <= traits.sent.keys():
        return _changed_again(value, made, traits, _changed_by_code(value, made, touched))
    if not extendeddump.has_its_keys(value, traits):
        return set()
    once = _changed_by_code(value, made, touched)
    kind: Any = type(made)
    dumped = {name for name in once if dumping.may_dump(kind, name)}
    digests = {n: once[n] for n in dumped if extendeddump.is_digest(value[n], once[n])}
    for name in _changed_again(value, made, traits, digests):
        doubts.log_repeated(kind, name, "looks like a digest")  # a secret may look so too
    alike = {
        n: item
        for n, item in once.items()
        if extendeddump.is_alike(value[n], item, traits, dumps=n in dumped)
    }
    return _changed_again(value, made, traits, alike)


def _changed_again(
    value: Mapping[Any, Any], made: Any, traits: Traits, once: dict[str, Any]
) -> set[str]:
    """Names the fields that a second run changes too, given the outputs of the first."""
    # A value of another type than its JSON hasn't been through a serializer for JSON.
    for name in (traits.for_json - traits.with_validators) & once.keys():
        if _has_other_type(once[name], value[name]):
            del once[name]
    if not once:
        return set()
    labelled = _with_labels(value, once, made)
    try:
        again = sources.validated({**value, **once}, type(made))[0]
    except Exception:  # noqa: BLE001  the author's validators raise anything
        # A dump wouldn't be valid, unless by chance: cents / 100 passes as an int at 15.0.
        again = fieldcode.instance_of({**value, **once}, type(made))[0]
        once = {n: item for n, item in once.items() if _is_floats(item) and _is_floats(value[n])}
    twice = fieldcode.outputs_of(again, once)
    return labelled | {name for name in twice if differ(twice[name], once[name])}


def _is_floats(item: Any) -> bool:
    return all(map(_is_floats, item)) if type(item) is list else type(item) is float


def _has_other_type(output: Any, given: Any) -> bool:
    if type(output) is not type(given):
        return True
    items = given.values() if type(given) is dict else given if type(given) is list else ()
    return any(type(item) in FORMS for item in items)  # JSON has none of these


def _with_labels(value: Mapping[Any, Any], changed: Collection[str], made: Any) -> set[str]:
    kind: Any = type(made)
    names = traits_of(kind).serialized.intersection(changed)
    return {name for name in names if labels.is_label(value[name], made, name)}


def _leave_parts_open(
    value: Mapping[Any, Any], made: Any, traits: Traits, touched: set[str]
) -> None:
    """Puts the dicts inside a dict back, so that each is judged by its own class."""
    if traits.computed:  # they read the instances
        return
    for name in (traits.nested & value.keys()) - touched:
        is_by_name = traits.fields[name].validation_alias in (None, name)
        if is_by_name and _has_records(value[name]) and name in getattr(made, "__dict__", ()):
            vars(made)[name] = _with_choices(value[name], vars(made)[name])


def _with_choices(given: Any, made: Any) -> Any:
    if isinstance(given, Mapping) and is_pydantics(type(made)):
        return _Chosen(given, type(made))
    if type(given) is type(made) is dict and given.keys() == made.keys():
        return {key: _with_choices(item, made[key]) for key, item in given.items()}
    if type(given) is type(made) is list and len(given) == len(made):
        return list(map(_with_choices, given, made))
    return given


def _has_records(item: Any) -> bool:
    if isinstance(item, list | tuple):
        return any(map(_has_records, item))
    return isinstance(item, Mapping)


def _as_it_is(item: Any, name: str, traits: Traits, way: Way) -> Any:
    """Gives a dump's field. The records inside it still get only their declared fields."""
    if name in traits.computed:
        return way.dump_as(traits.computed[name], item) if _has_records(item) else item
    if name not in traits.serialized:
        return way.dump_as(traits.fields[name].annotation, item)
    if name in traits.nested and _has_records(item):
        with contextlib.suppress(Misfit):  # the serializer has made another shape of them
            return way.dump_as(traits.fields[name].annotation, item)
    return item
