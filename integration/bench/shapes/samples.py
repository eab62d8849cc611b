"""All shapes. As a script it prints the arguments and the right result of each, as JSON."""

import inspect
import sys
from collections.abc import Callable
from dataclasses import dataclass
from typing import Any

import models
import ordinary
import plain
import pydantic
import pydantic_core


@dataclass
class Sample:
    """A function, and the arguments with which the benchmark calls it."""

    function: Callable[..., Any]
    given: dict[str, Any]

    @property
    def name(self) -> str:
        return self.function.__name__

    def parameter_hints(self) -> dict[str, Any]:
        parameters = inspect.signature(self.function).parameters
        return {name: parameter.annotation for name, parameter in parameters.items()}

    def result_hint(self) -> Any:
        return inspect.signature(self.function).return_annotation

    def body_model(self) -> type[pydantic.BaseModel]:
        fields = {name: (hint, ...) for name, hint in self.parameter_hints().items()}
        return pydantic.create_model(self.name, **fields)

    def arguments(self) -> dict[str, Any]:
        """Returns the arguments as the function gets them."""
        return vars(self.body_model().model_validate(self.given))

    def result(self) -> Any:
        return self.function(**self.arguments())


SAMPLES = [
    Sample(function, given)
    for module in (ordinary, models, plain)
    for function, given in module.CALLS.items()
]

if __name__ == "__main__":
    calls = {s.name: {"arguments": s.given, "result": s.result()} for s in SAMPLES}
    sys.stdout.buffer.write(pydantic_core.to_json(calls))
