"""The adapter that has each shape as a tool, as chunks, in batches and for a host tool."""

import inspect
from collections.abc import Callable, Iterator
from typing import Any

from samples import SAMPLES, Sample
from snakepit import Context, Input, tool
from typing_extensions import TypedDict

BATCH = 8


def declare(function: Callable[..., Any], name: str, hints: dict[str, Any], result: Any) -> Any:
    """Gives a function the name and the signature that a tool's author would write."""
    kind = inspect.Parameter.POSITIONAL_OR_KEYWORD
    parameters = [inspect.Parameter(key, kind, annotation=hint) for key, hint in hints.items()]
    function.__signature__ = inspect.Signature(parameters, return_annotation=result)
    function.__annotations__ = {**hints, "return": result}
    function.__name__ = function.__qualname__ = name
    return function


def as_chunks(sample: Sample) -> Any:
    """Each chunk that comes in has the arguments of a call, and each that goes out its result."""

    def run(calls: Any) -> Iterator[Any]:
        for arguments in calls:
            yield sample.function(**arguments)

    hints = {"calls": Input[TypedDict("Arguments", sample.parameter_hints())]}
    return tool(declare(run, f"{sample.name}_chunks", hints, Iterator[sample.result_hint()]))


def in_batches(sample: Sample) -> Any:
    parameters = sample.parameter_hints()

    def run(*by_place: list[Any], **by_name: list[Any]) -> list[Any]:
        columns = [*by_place, *(by_name[name] for name in parameters if name in by_name)]
        return [sample.function(*arguments) for arguments in zip(*columns, strict=True)]

    hints = {name: list[hint] for name, hint in parameters.items()}
    declared = declare(run, f"{sample.name}_batch", hints, list[sample.result_hint()])
    return tool(batch=BATCH, wait="1ms")(declared)


def to_host_tool(sample: Sample) -> Any:
    """The arguments and the result cross once, as in a plain call."""
    arguments, result = sample.arguments(), sample.result()

    def run(ctx: Context) -> None:
        getattr(ctx.host, f"{sample.name}_take")(arguments=arguments, result=result)

    return tool(declare(run, f"{sample.name}_give", {"ctx": Context}, None))


def all_tools() -> Iterator[Any]:
    for sample in SAMPLES:
        yield from (
            tool(sample.function),
            as_chunks(sample),
            in_batches(sample),
            to_host_tool(sample),
        )


globals().update({made.__name__: made for made in all_tools()})
