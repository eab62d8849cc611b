"""What the shapes' values are filled with."""

from datetime import UTC, datetime
from uuid import UUID

START = datetime(2026, 3, 1, 8, 30, tzinfo=UTC)
SENTENCE = "The export stops after the second page, and the log says nothing about it. "


def identifier(n: int) -> UUID:
    return UUID(int=(n + 1) * 0x9E3779B97F4A7C15F39CC0605CEDC835 % 2**128, version=4)
