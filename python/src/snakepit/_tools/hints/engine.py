"""pydantic-core, which validates and serializes by a schema, and the parts of such schemas.

It's imported at its first use, so an adapter whose hints are all simple starts without it.
"""

from __future__ import annotations

import contextlib
import functools
import importlib
import sys
import threading
from typing import TYPE_CHECKING, Any, Final

from snakepit._tools.hints.coreschema import Core, inside
from snakepit._tools.hints.node import Misfit

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator

_OLDEST_PYDANTIC: Final = "2.11"
_OLDEST_CORE: Final = (2, 33)  # which that pydantic has

ANY: Final[Core] = {"type": "any"}
TEXT: Final[Core] = {"type": "str", "strict": True}

# An error's location has these labels of a union's choices among the keys of the value.
LABEL: Final = "\0snakepit "
SILENT: Final = LABEL + "silent"
"""The label of a choice whose failure the next choice explains."""

_building: Final = threading.Lock()


def why_too_old() -> str:
    """Says why the SDK can't work with the pydantic that is imported; empty if it can."""
    core = sys.modules.get("pydantic_core")
    if core is None or tuple(map(int, core.__version__.split(".")[:2])) >= _OLDEST_CORE:
        return ""
    found = getattr(sys.modules.get("pydantic"), "VERSION", f"core {core.__version__}")
    return (
        f"the SDK needs pydantic {_OLDEST_PYDANTIC} or newer, and this Python has {found}; "
        "run `pip install --upgrade pydantic`"
    )


@functools.cache
def library() -> Any:
    """Gives the module pydantic_core."""
    core = importlib.import_module("pydantic_core")
    if why := why_too_old():
        raise ImportError(why)
    return core


def validator_of(schema: Core) -> Any:
    """Builds a SchemaValidator."""
    with _without_reuse(schema):
        return library().SchemaValidator(schema)


def serializer_of(schema: Core, config: Core) -> Any:
    """Builds a SchemaSerializer."""
    with _without_reuse(schema):
        return library().SchemaSerializer(schema, config)


@contextlib.contextmanager
def _without_reuse(schema: Core) -> Iterator[None]:
    """Keeps the core from taking a complete class's own validator in the place of its schema.

    Only pydantic 2.13 and later have a parameter for that, and it's private.
    """
    library()
    with _building:
        classes = {part["cls"] for part in inside(schema) if part["type"] in ("model", "dataclass")}
        complete = [kind for kind in classes if vars(kind).get("__pydantic_complete__")]
        for kind in complete:
            type.__setattr__(kind, "__pydantic_complete__", False)
        try:
            yield
        finally:
            for kind in complete:
                type.__setattr__(kind, "__pydantic_complete__", True)


def refusal(misfit: Misfit) -> Exception:
    """Makes the exception by which a function in a schema refuses a value."""
    context = {"what": misfit.what, "misfit": misfit.with_traceback(None)}
    error: Exception = library().PydanticCustomError("misfit", "{what}", context)
    return error


def refusing(function: Callable[[Any], Any]) -> Callable[[Any], Any]:
    """Adapts a function that raises Misfit."""

    def adapted(value: Any) -> Any:
        try:
            return function(value)
        except Misfit as e:
            raise refusal(e) from None

    return adapted


def after(schema: Core, function: Callable[[Any], Any]) -> Core:
    """Gives what a function makes of a schema's result."""
    return _function("after", function) | {"schema": schema}


def before(function: Callable[[Any], Any], schema: Core) -> Core:
    """Gives a schema what a function makes of the value."""
    return _function("before", function) | {"schema": schema}


def around(schema: Core, function: Callable[[Any, Any], Any]) -> Core:
    """Gives what a function makes of the value and of the schema's validator."""
    return _function("wrap", function) | {"schema": schema}


def _function(mode: str, function: Callable[..., Any]) -> Core:
    return {"type": f"function-{mode}", "function": {"type": "no-info", "function": function}}


def converted(function: Callable[[Any], Any]) -> Core:
    """Hands a value to a function that may raise Misfit. A union prefers what needs no function."""
    return after(ANY, refusing(function))


def chain(*steps: Core) -> Core:
    """Passes a value through schemas. The last of them serializes it."""
    return {"type": "chain", "steps": list(steps)}


def first_of(*choices: Core) -> Core:
    """Takes the first choice that fits. If none does, the last one says why."""
    labelled = [*((choice, SILENT) for choice in choices[:-1]), (choices[-1], LABEL)]
    return {"type": "union", "mode": "left_to_right", "choices": labelled}


def or_else(schema: Core, other: Core) -> Core:
    """Takes the first of two schemas that fits. If neither does, the first one says why."""
    return {"type": "union", "mode": "left_to_right", "choices": [(schema, LABEL), (other, SILENT)]}


def instance(*kinds: type) -> Core:
    """Takes an instance of one of the classes as it is."""
    return {
        "type": "is-instance",
        "cls": kinds if kinds[1:] else kinds[0],
        "cls_repr": kinds[0].__name__,
    }


def by_class(choices: dict[type, Core]) -> Core:
    """Takes the choice for a value's very class."""
    return {"type": "tagged-union", "discriminator": type, "choices": choices}


def handing_back(native: Core, function: Callable[[Any], Any], then: Core) -> Core:
    """Validates by then. What native refuses goes through a function first."""
    return chain(first_of(native, converted(function)), then)
