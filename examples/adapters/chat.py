"""A chat whose answers stream, and whose history survives its worker.

The model is a table of which word follows which, so that nothing has to be downloaded.
"""

import itertools
import random
from collections import defaultdict
from collections.abc import Iterator

from snakepit import Session, resource, tool

KEPT = 20  # messages in the session's state


class Conversation:
    """What one session has said, as a model that is quick to use."""

    def __init__(self, session: Session) -> None:
        self.session = session
        self.following: defaultdict[str, list[str]] = defaultdict(list)
        self.learn(session.state.get("messages", []))

    def learn(self, messages: list[str]) -> None:
        """Replaces the model."""
        self.following.clear()
        for message in messages:
            for word, after in itertools.pairwise(message.split()):
                self.following[word].append(after)

    def hear(self, message: str) -> None:
        """Stores a message, so that another worker can go on after this one's death."""
        self.learn(self.session.state.modify("messages", lambda old: [*old, message][-KEPT:], []))


@resource(scope="session")
def conversation(session: Session) -> Conversation:
    """Runs at a session's first call on a worker."""
    return Conversation(session)


@tool
def say(conversation: Conversation, message: str, words: int = 12) -> Iterator[str]:
    """Goes on from the message's last word, a chunk for each word."""
    conversation.hear(message := message[:150])
    word = message.rstrip().rpartition(" ")[2]
    for _ in range(words):
        if word not in conversation.following:
            return
        yield (word := random.choice(conversation.following[word]))  # noqa: S311  no secret
