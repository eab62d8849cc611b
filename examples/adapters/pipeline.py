"""A data frame that stays in its worker while the steps of a pipeline change it."""

import io
from dataclasses import dataclass, field

import pandas as pd

from snakepit import File, resource, tool


@dataclass
class Table:
    """A session's rows."""

    rows: pd.DataFrame = field(default_factory=pd.DataFrame)


@resource(scope="session")
def table() -> Table:
    """Is freed when its session ends."""
    return Table()


@tool
def load(table: Table, csv: bytes) -> int:
    """Reads a CSV file, and counts its rows."""
    table.rows = pd.read_csv(io.BytesIO(csv))
    return len(table.rows)


@tool
def keep(table: Table, column: str, at_least: float) -> int:
    """Drops the rows with a lower value or none, and counts the others."""
    table.rows = table.rows.loc[table.rows[column] >= at_least]
    return len(table.rows)


@tool
def total(table: Table, column: str, by: str) -> pd.DataFrame:
    """Adds a column up for each group."""
    return table.rows.groupby(by)[[column]].sum().reset_index()


@tool
def export(table: Table) -> File:
    """Gives the rows as a CSV file."""
    return File("rows.csv", table.rows.to_csv(index=False).encode())
