"""A tool whose name another pool has too: their paths and operationIds name their pools."""

from snakepit import tool


@tool
def count(text: str) -> int:
    return len(text)
