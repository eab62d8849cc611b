"""An array of big integers as the argument for a list that pydantic checks."""

from typing import Annotated

import numpy as np
from pydantic import BaseModel, BeforeValidator, PositiveInt

from snakepit import tool
from snakepit.testing import Harness

BIG = 2**60 + 1


class Query(BaseModel, arbitrary_types_allowed=True):
    ids: list[PositiveInt] | None
    groups: dict[str, list[set[int]]]
    array: np.ndarray


@tool
def echo(query: Query, more: Annotated[list[int], BeforeValidator(lambda v: v)]):
    return [query.ids, query.groups, query.array.dtype.name, more]


def test_lists_are_exact_and_an_array_keeps_its_dtype() -> None:
    ids = np.array([BIG])
    with Harness(echo) as tools:
        got = tools.call("echo", query={"ids": ids, "groups": {"a": [ids]}, "array": ids}, more=ids)
    assert got == [[BIG], {"a": [{BIG}]}, "int64", [BIG]]
