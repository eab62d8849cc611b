"""Fails at length."""

from snakepit import Adapter, tool


class TooMuchError(Exception):
    """One with a long message."""


class Verbose(Adapter):
    @tool
    def fail(self, depth: int = 100) -> None:
        if depth:
            return self.fail(depth - 1) if depth % 2 else self.fail_too(depth - 1)
        msg = "語" * 5000
        raise TooMuchError(msg)

    def fail_too(self, depth: int) -> None:
        self.fail(depth)

    @tool
    def echo(self, text: str) -> str:
        return text
