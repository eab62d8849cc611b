"""Wrappers that fill arguments through inspect.Signature."""

import functools
import inspect

import pytest

from snakepit import tool
from snakepit.testing import Harness


@pytest.mark.parametrize(("given", "wanted"), [({}, ["eu", 5]), ({"region": "x"}, ["x", 5])])
def test_a_wrapper_fills_what_the_caller_has_left_out(given, wanted):
    def place(region: str = "us", limit: int = 1) -> list:
        return [region, limit]

    @functools.wraps(place)
    def wrapper(*args, **kwargs):
        bound = inspect.signature(place).bind_partial(*args, **kwargs)
        if "region" not in bound.arguments:
            bound.arguments["region"] = "eu"
        bound.arguments.setdefault("limit", 5)
        return place(*bound.args, **bound.kwargs)

    with Harness(tool(wrapper)) as tools:
        assert tools.call("place", **given) == wanted
