"""Shopping baskets as data frames, which outlive their worker and their host."""

import os

import pandas as pd

from snakepit import Adapter, Context, tool


def basket_of(ctx: Context) -> pd.DataFrame:
    """The session's data frame. Changes to it are kept, without any hook."""
    if ctx.session is None:
        raise ValueError("a basket belongs to a session: name one")
    if "basket" not in ctx.session.memory:
        ctx.session.memory["basket"] = pd.DataFrame(columns=["item", "added by worker"])
    basket: pd.DataFrame = ctx.session.memory["basket"]
    return basket


class Baskets(Adapter):
    """A basket for each session."""

    @tool(idempotent=True)
    def add(self, ctx: Context, item: str) -> list[str]:
        """Put an item in the session's basket, unless it's there, and give all of it."""
        basket = basket_of(ctx)
        if item not in list(basket["item"]):
            basket.loc[len(basket)] = [item, os.getpid()]
        return list(basket["item"])

    @tool(idempotent=True)
    def show(self, ctx: Context) -> str:
        """Give the session's basket as a table."""
        return str(basket_of(ctx))
