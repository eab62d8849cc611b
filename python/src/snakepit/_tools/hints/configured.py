"""Plain dataclasses and TypedDicts with pydantic's config or decorators, which pydantic checks."""

from __future__ import annotations

import contextlib
import dataclasses
import sys
from typing import TYPE_CHECKING, Annotated, Any, Final

import typing_extensions
from typing_extensions import override

from snakepit._tools.hints import fields, names
from snakepit._tools.hints.declarations import is_field
from snakepit._tools.hints.models import (
    Validated,
    config_of,
    core_schema_of,
    has_validators,
    is_strict_in,
)
from snakepit._tools.hints.node import HintError, has_fields

if TYPE_CHECKING:
    from collections.abc import Mapping

    from snakepit._tools.hints.node import Node

# The SDK converts more types than pydantic does, so these options alone don't hand a class over.
_WITHOUT_EFFECT: Final = frozenset({"arbitrary_types_allowed", "from_attributes", "title"})
_OWN_CONSTRAINTS: Final = ("Meta", "Timezone")
_DECORATORS: Final = (
    "field_validators",
    "model_validators",
    "field_serializers",
    "model_serializers",
    "computed_fields",
)


def is_configured(kind: Any) -> bool:
    """Reports whether a class with fields says something that only pydantic acts on."""
    if "pydantic" not in sys.modules:
        return False
    if not dataclasses.is_dataclass(kind) and not typing_extensions.is_typeddict(kind):
        return False
    return bool(config_of(kind).keys() - _WITHOUT_EFFECT) or any(map(_has_decorators, kind.__mro__))


def _has_decorators(kind: type) -> bool:
    collected = vars(kind).get("__pydantic_decorators__")  # older versions put them there
    if any(getattr(collected, name, None) for name in _DECORATORS):
        return True
    return bool(_decorators_of(kind))


def _reads_whole_input(kind: type) -> bool:
    infos = (d.decorator_info for base in kind.__mro__ for d in _decorators_of(base))
    return any("ModelValidator" in type(info).__name__ and info.mode != "after" for info in infos)


def _decorators_of(kind: type) -> list[Any]:
    return [p for p in vars(kind).values() if type(p).__name__ == "PydanticDescriptorProxy"]


class Configured(Validated):
    """A class for which is_configured is true."""

    def __init__(self, hint: Any, local_names: Mapping[str, Any]) -> None:
        """Makes it.

        Raises:
            HintError: pydantic doesn't know the class, or a name in its hints.
        """
        super().__init__(hint)
        self.name = "object"
        self.drops_keys = True
        self.decides_on_keys = "extra" in config_of(self.kind) or _reads_whole_input(self.kind)
        try:
            self.hints = fields.field_hints(hint, local_names, lambda _: None)
            core_schema_of(hint)  # pydantic reports an unknown name only at the first use
        except (*names.ERRORS, sys.modules["pydantic"].PydanticUserError) as e:
            msg = f"pydantic can't check {hint!r}: {str(e)[:300]}"
            raise HintError(msg) from None

    @override
    def _declared_fields(self) -> Mapping[str, Any]:
        info = sys.modules["pydantic"].fields.FieldInfo
        found = {}
        for name, _, default, _ in fields.listed(self.kind, self.hints):
            hint = fields.unwrapped(self.hints[name])
            with contextlib.suppress(TypeError):  # its parts contradict each other
                found[name] = (
                    info.from_annotated_attribute(hint, default)
                    if is_field(default)
                    else info.from_annotation(hint)
                )
                if found[name].validation_alias is None:
                    found[name].validation_alias = self._generated_alias(name)
        return found

    def _generated_alias(self, name: str) -> Any:
        generator = config_of(self.kind).get("alias_generator")
        if generator is None or callable(generator):
            return generator and generator(name)
        alias, for_validation, _ = generator.generate_aliases(name)
        return for_validation or alias

    @override
    def _hint_of(self, field: Any) -> Any:
        """Keeps the constraints that only the SDK knows."""
        own = [part for part in field.metadata if type(part).__name__ in _OWN_CONSTRAINTS]
        return Annotated[(field.annotation, *own)] if own else field.annotation

    def left_to_pydantic(self) -> list[Any]:
        """Lists the hints of the fields that pydantic alone checks."""
        return [hint for name, hint in self.hints.items() if self.converting_field(name) is None]

    def converting_field(self, name: str) -> Node | None:
        """Gives a field's hint if the SDK converts the field first, as in any plain class."""
        node = self._fields.get(name)
        if node is None or self.reads_raw_at(name) or has_fields(node) or has_validators(node):
            return None
        is_strict = config_of(self.kind).get("strict") or is_strict_in(self._infos[name].metadata)
        return None if is_strict else node

    @override
    def reads_text_at(self, key: object) -> bool:
        """Also looks at the class's decorators, which pydantic doesn't collect on a plain class."""
        name = self._field_at(key)
        for decorator in (d for base in self.kind.__mro__ for d in _decorators_of(base)):
            info = decorator.decorator_info
            is_raw = "Validator" in type(info).__name__ and info.mode != "after"
            if name and is_raw and {name, "*"} & set(getattr(info, "fields", "*")):
                return True
        return super().reads_text_at(key)

    @override
    def holds(self, value: object) -> bool:
        return dataclasses.is_dataclass(self.kind) and super().holds(value)
