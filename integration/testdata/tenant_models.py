"""An adapter with a model for each tenant."""

import os

from snakepit import resource, tool


class Model:
    pass


@resource(key=("tenant", "version"), keep=2)
def model(tenant: str, version: int) -> Model:
    return Model()


@tool
def score(tenant: str, model: Model, version: int = 1) -> int:
    return os.getpid()
