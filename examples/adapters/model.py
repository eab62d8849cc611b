"""A model that serves many concurrent calls in one run."""

from typing import Annotated

from msgspec import Meta
from sklearn.datasets import load_iris
from sklearn.ensemble import RandomForestClassifier

from snakepit import preload, tool

Flower = Annotated[list[float], Meta(min_length=4, max_length=4)]


@preload
def forest() -> RandomForestClassifier:
    """Is trained once. With start=fork all workers share its memory."""
    iris = load_iris()
    return RandomForestClassifier(random_state=0).fit(iris.data, iris.target_names[iris.target])


@tool(batch=32, wait="5ms")
def classify(forest: RandomForestClassifier, flower: list[Flower]) -> list[str]:
    """Names the species of a flower by four lengths."""
    return [str(species) for species in forest.predict(flower)]


@tool
def classify_alone(forest: RandomForestClassifier, flower: Flower) -> str:
    """Does the same for one call at a time, to compare with."""
    return classify(forest, [flower])[0]
