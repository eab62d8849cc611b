"""Tools. Their type hints check the arguments, and their docstrings describe them."""

from collections import Counter
from collections.abc import Iterator
from dataclasses import dataclass

from snakepit import Adapter, Context, tool


@dataclass
class Word:
    """A word, and how often a text has it."""

    word: str
    count: int


class Tools(Adapter):
    """Each worker has one instance."""

    # How many calls a worker runs at once. Tools that compute need 1, and more workers. Tools that
    # wait, as `async def` tools do, need 32 or so. With more than 1, `def` tools run on threads.
    slots = 1

    def setup(self) -> None:
        """Loads what the tools need, once."""
        self.ignored = {"a", "an", "the"}

    @tool(idempotent=True)
    def frequent(self, text: str, top: int = 3) -> list[Word]:
        """Finds the most frequent words of a text."""
        words = Counter(word for word in text.lower().split() if word not in self.ignored)
        return [Word(word, count) for word, count in words.most_common(top)]

    @tool
    def spell(self, ctx: Context, word: str) -> Iterator[str]:
        """Streams the letters of a word."""
        for done, letter in enumerate(word):
            ctx.progress(done, len(word))
            yield letter
