"""Tools for jobs that need other jobs, with typed results. It needs 45d01416 or later."""

from dataclasses import dataclass
from datetime import date
from decimal import Decimal

from snakepit import Context, tool


@dataclass
class Invoice:
    amount: Decimal
    due: date


@tool
def bill(amount: Decimal) -> Invoice:
    return Invoice(amount, date(2024, 2, 29))


@tool
def jam() -> None:
    msg = "the printer is jammed"
    raise OSError(msg)


@tool
def total(ctx: Context) -> str:
    invoices = [job.result for job in ctx.needed()]
    return f"{sum(invoice['amount'] for invoice in invoices)!r} due {invoices[0]['due']!r}"


@tool
def count(ctx: Context) -> int:
    return len(list(ctx.needed()))
