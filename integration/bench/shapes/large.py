"""The adapter for many models, and for a long data frame."""

import functools

import pandas as pd
from ordinary import Order, new_order
from snakepit import tool


@tool
def models_in(orders: list[Order]) -> int:
    return len(orders)


@tool
def models_out(count: int) -> list[Order]:
    return [new_order(n) for n in range(count)]


@tool
def frame_in(frame: pd.DataFrame) -> int:
    return len(frame)


@tool
def frame_out(count: int) -> pd.DataFrame:
    return _visits(count)


@functools.cache
def _visits(count: int) -> pd.DataFrame:
    """Has the rows of newVisit in large.go."""
    columns = {
        "id": range(count),
        "page": [f"/orders/{n}" for n in range(count)],
        "at": pd.date_range("2026-01-02 03:04", periods=count, freq="s", tz="UTC"),
        "seconds": [n / 8 for n in range(count)],
    }
    return pd.DataFrame(columns)
