"""What ``Field(…)`` and its like say of a parameter or a field, as its default or in its hint."""

from __future__ import annotations

import dataclasses
import sys
from typing import TYPE_CHECKING, Annotated, Any, Final, get_args, get_origin

import msgspec

from snakepit._tools.hints.copies import copier_of
from snakepit._values.libraries import imported

if TYPE_CHECKING:
    from collections.abc import Callable, Mapping

MISSING: Final = object()

_MSGSPEC_FIELD: Final = type(msgspec.field())
_EMPTY_CONTAINERS: Final = (list, dict, set, tuple, frozenset)
_ABOUT_THE_TYPE: Final = ("title", "description", "examples", "discriminator", "json_schema_extra")
_INJECTORS: Final = ("fastapi", "fast_depends", "fastmcp", "docket", "uncalled_for")


class Declaration(msgspec.Struct):
    """A parameter or a field."""

    hint: Any
    """The hint, with the constraints and texts of a Field."""
    default: Any = MISSING
    """The value without an argument. Beside a factory, it's only for the schema."""
    factory: Callable[..., Any] | None = None
    """Makes the value anew each time."""
    takes_data: bool = False
    """The factory takes the values of the fields before this one."""
    checks_default: bool = False
    aliases: tuple[str, ...] = ()
    """The names that callers use. A schema shows the first."""
    plain: bool = True
    """Python's own default says all that there is to say, besides the hint."""
    refusal: str = ""
    """Why no call can fill it."""
    ignored: list[str] = []
    unchecked: list[str] = []
    """The constraints that can't be read."""
    source: str = ""
    """Header or Cookie, if FastAPI would take the value from there."""

    @property
    def required(self) -> bool:
        """Whether callers must give it."""
        return self.default is MISSING and self.factory is None

    def make(self, before: Mapping[str, Any]) -> Any:
        """Gives the value without an argument. before has the fields before this one."""
        if self.factory is None:
            return self.default
        return self.factory(dict(before)) if self.takes_data else self.factory()

    def set_default(self, default: Any = MISSING, factory: Any = None) -> None:
        """Replaces the default and the factory."""
        self.default = factory() if factory in _EMPTY_CONTAINERS else default
        self.factory = factory
        self.takes_data = False


def declared(hint: Any, default: Any) -> Declaration:
    """Reads a hint together with what stands after the ``=``; MISSING if nothing does."""
    found = Declaration(hint)
    if get_origin(hint) is Annotated:
        inner, *metadata = get_args(hint)
        if any(map(is_field, metadata)):
            kept = [_take_field(item, found) if is_field(item) else item for item in metadata]
            found.hint = Annotated[(inner, *kept)]
    if is_field(default):
        found.hint = Annotated[found.hint, _take_field(default, found)]
        found.plain = False
    elif default is not MISSING:
        _take_default(default, found)
    parts = get_args(hint)[1:] if get_origin(hint) is Annotated else ()
    sources = (type(part) for part in (default, *parts) if is_field(part))
    found.source = next((s.__name__ for s in sources if s.__name__ in ("Header", "Cookie")), "")
    if any(map(_is_dependency, (default, *parts))):
        found.refusal = (
            "nothing here runs its Depends(…); make the dependency a @resource(scope='call')"
        )
        found.set_default()
        found.plain = False
    return found


def is_declaration(default: object) -> bool:
    """Reports whether what stands after the ``=`` describes a default instead of being one."""
    return not declared(Any, default).plain


def is_field(value: object) -> bool:
    """Recognizes pydantic's Field, and FastAPI's Query and Body, which derive from it."""
    fields = imported("pydantic.fields")
    return fields is not None and isinstance(value, fields.FieldInfo) and hasattr(value, "metadata")


def _is_dependency(value: object) -> bool:
    return any(
        kind.__name__ in ("Depends", "Dependency", "Dependant")
        and kind.__module__.partition(".")[0] in _INJECTORS
        for kind in type(value).__mro__
    )


def _take_default(default: Any, found: Declaration) -> None:
    kind = type(default)
    if kind is dataclasses.Field or kind is _MSGSPEC_FIELD:
        absent = dataclasses.MISSING if kind is dataclasses.Field else msgspec.NODEFAULT
        found.set_default(
            MISSING if default.default is absent else default.default,
            None if default.default_factory is absent else default.default_factory,
        )
        found.factory = found.factory or copier_of(found.default)
        if kind is _MSGSPEC_FIELD and default.name:
            found.aliases = (default.name,)
        found.plain = False
    elif kind.__name__ in ("FieldInfo", "_CountingAttr") and _is_of(kind, "pydantic", "attr"):
        found.unchecked.append(
            f"a field of {kind.__module__} can't be read; write a plain default, or the Field of "
            "pydantic 2"
        )
        found.plain = False
    else:
        found.set_default(default)


def _is_of(kind: type, *packages: str) -> bool:
    return kind.__module__.partition(".")[0] in packages


def _take_field(field: Any, found: Declaration) -> Any:
    """Takes the default and the aliases of a Field, and gives a Field with the rest."""
    if field.default_factory is not None:
        found.set_default(factory=field.default_factory)
        found.takes_data = bool(getattr(field, "default_factory_takes_validated_data", False))
    elif not field.is_required():
        found.set_default(field.default, copier_of(field.default))
    found.checks_default = found.checks_default or bool(field.validate_default)
    found.aliases = _aliases(field, found) or found.aliases
    if found.aliases or found.checks_default or not found.required:
        found.plain = False
    if any(getattr(part, "coerce_numbers_to_str", False) for part in field.metadata):
        found.ignored.append("coerce_numbers_to_str counts only in a model; write `str | int`")
    # pydantic warns of a default or an alias in a hint that isn't a model's field.
    said = {name: getattr(field, name, None) for name in _ABOUT_THE_TYPE}
    rest = sys.modules["pydantic.fields"].Field(**{n: v for n, v in said.items() if v is not None})
    rest.metadata = list(field.metadata)
    return rest


def _aliases(field: Any, found: Declaration) -> tuple[str, ...]:
    alias = field.validation_alias or field.alias
    if alias is None:
        return ()
    paths = [getattr(choice, "path", [choice]) for choice in getattr(alias, "choices", [alias])]
    if any(len(path) > 1 for path in paths):
        found.ignored.append("an AliasPath into another value isn't followed; take a model instead")
    return tuple(path[0] for path in paths if len(path) == 1)
