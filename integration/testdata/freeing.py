"""An adapter that gives up what its import has made."""

import gc
import weakref

from snakepit import tool


class Model:
    pass


def closure_of(held):
    return lambda: held


model, predict = Model(), closure_of(Model())
references = [weakref.ref(model), weakref.ref(predict())]


@tool
def unload() -> list[bool]:
    global model, predict  # noqa: PLW0603
    model = predict = None
    gc.collect()
    return [reference() is None for reference in references]
