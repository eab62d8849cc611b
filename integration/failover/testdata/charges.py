"""A tool that must not run twice, and that counts its own runs."""

import os
import time
from pathlib import Path

from snakepit import tool


@tool
def charge(order: str, seconds: float) -> str:
    receipt = os.urandom(8).hex()
    with Path(os.environ["LEDGER_BOOK"]).open("a") as book:
        book.write(f"{order} {os.getpid()} {receipt}\n")
    time.sleep(seconds)
    return receipt


@tool
def echo(n: int) -> int:
    return n
