"""An adapter with a model for each tenant, of which a worker keeps five."""

import time

from snakepit import resource, tool


class Model:
    def __init__(self) -> None:
        self.weights = b"w" * 100_000
        self.uses = 0


@resource(key="tenant", keep=5)
def model(tenant: str) -> Model:
    if not tenant.startswith("quick"):
        time.sleep(0.2)
    return Model()


@tool
def score(tenant: str, model: Model) -> bool:
    """Says whether this is the first use of the model since its load."""
    model.uses += 1
    return model.uses == 1
