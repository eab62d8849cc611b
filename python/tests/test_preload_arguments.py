"""@preload functions get adapter_args."""

from typing import NewType

import pytest

from snakepit import Adapter, DefinitionError, preload, tool
from snakepit.testing import Harness

Weights = NewType("Weights", str)
Model = NewType("Model", str)


@preload
def load(weights: Weights, layers: int = 1) -> Model:
    return Model(weights * layers)


@preload
def fetch(name: str) -> Weights:
    return Weights(name)


class Serving(Adapter):
    def __init__(self, name: str = "", suffix: str = "") -> None:
        self.label = name + suffix

    @tool
    def run(self, model: Model) -> list[str]:
        return [model, self.label]


@pytest.mark.parametrize(
    ("given", "wanted"),
    [({"name": "a"}, ["a", "a"]), ({"name": "7", "layers": "2", "suffix": "!"}, ["77", "7!"])],
)
def test_the_class_and_each_function_get_the_arguments_that_they_name(given, wanted):
    with Harness(Serving, adapter_args=given) as tools:
        assert tools.call("run") == wanted


@pytest.mark.parametrize(
    ("given", "named"),
    [
        ({}, "name"),
        ({"name": "a", "layers": "x"}, "layers"),
        ({"name": "a", "layer": "1"}, "layer"),
    ],
)
def test_a_wrong_argument_is_named(given, named):
    with pytest.raises(DefinitionError, match=f"adapter_args.*{named}"):
        Harness(Serving, adapter_args=given).__enter__()


def test_a_misspelt_argument_of_a_function_shows_the_right_ones():
    @tool
    def run(model: Model) -> str:
        return model

    with pytest.raises(DefinitionError, match="'nam', but @preload takes layers, name"):
        Harness(run, adapter_args={"nam": "a"})
