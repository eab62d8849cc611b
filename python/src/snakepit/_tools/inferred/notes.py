"""Tells ``snakepit doctor`` where a guess decides a tool's answer, and what edition 2 would do."""

from __future__ import annotations

from typing import TYPE_CHECKING

from snakepit._tools.hints.coreschema import has_own_dump, inside, is_pydantics
from snakepit._tools.hints.models import core_schema_of
from snakepit._tools.results.shaping import serialized_hints
from snakepit._tools.results.traits import traits_of

if TYPE_CHECKING:
    from collections.abc import Iterator

    from snakepit._tools.toolbox import Tool


def notes_on(tool: Tool) -> Iterator[str]:
    """Gives a sentence for each kind of guess."""
    wrappers, signature = tool.inferred, tool.signature
    if wrappers is not None and wrappers.were_read and signature.checkers:
        yield (
            f"tool {tool.name}: the code of its decorators decides which arguments they get, and "
            "how; edition 2 passes required ones by place, optional ones by name, and none that "
            "the caller left out"
        )
    if wrappers is not None and wrappers.has_own_loop:
        yield (
            f"tool {tool.name}: its decorator seems to run an event loop, and so runs in a thread; "
            "edition 2 awaits an `async def` itself, and needs that decorator removed"
        )
    if models := sorted(set(_models_with_code(tool))):
        yield (
            f"tool {tool.name}: a dict that it returns for {', '.join(models)} may be taken for a "
            "dump, and skip the model's validators and serializers; edition 2 runs each once"
        )


def _models_with_code(tool: Tool) -> Iterator[str]:
    for hint in serialized_hints(tool.signature.result.node):
        classes = (part["cls"] for part in inside(core_schema_of(hint)) if "cls" in part)
        for kind in filter(is_pydantics, classes):
            traits = traits_of(kind)
            if traits.validated or traits.serialized or traits.computed or has_own_dump(kind):
                yield kind.__name__
