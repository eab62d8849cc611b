"""Makes a pydantic model that has an __init__ of its own.

pydantic would call that method, which would then validate by the class's original schema. That
schema reads base64 as the bytes of its text.
"""

from __future__ import annotations

import functools
import types
from typing import TYPE_CHECKING, Any, Final

from snakepit._tools.hints import engine
from snakepit._tools.hints.coreschema import Core, inside

if TYPE_CHECKING:
    from collections.abc import Callable

_MAY_HAVE_FORMS: Final = ("bytes", "complex", "datetime", "time", "definition-ref")
_STATE: Final = (
    "__dict__",
    "__pydantic_fields_set__",
    "__pydantic_extra__",
    "__pydantic_private__",
)


def with_own_init(model: Core) -> Core:
    """Has a model's __init__ validate by this schema, if a field of it may need that."""
    has_own = model.get("custom_init") and not model.get("root_model")
    if not has_own or not any(part["type"] in _MAY_HAVE_FORMS for part in inside(model)):
        return model
    return engine.around(model | {"custom_init": False}, functools.partial(_made, model["cls"]))


def _made(kind: Any, value: Any, validate: Callable[[Any], Any]) -> Any:
    if type(value) is not dict:
        return validate(value)
    made = kind.__new__(kind)

    def validate_python(data: Any, self_instance: Any) -> Any:
        valid = validate(data)
        for name in _STATE:
            object.__setattr__(self_instance, name, getattr(valid, name))
        return self_instance

    vars(made)["__pydantic_validator__"] = types.SimpleNamespace(validate_python=validate_python)
    made.__init__(**value)
    return made
