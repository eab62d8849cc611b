"""Keeps a small object in sessions' memory. It needs only the SDK, of f07f940c or later."""

import os
from dataclasses import dataclass

import msgspec
from snakepit import Context, tool


@dataclass
class Tally:
    words: list[str]


@tool
def write(ctx: Context, word: str) -> int:
    tally = ctx.session.memory.setdefault("tally", Tally([]))
    tally.words.append(word)
    return len(tally.words)


@tool
def read(ctx: Context) -> str:
    return f"{ctx.session.memory['tally']} lost: {ctx.session.take_loss()}"


@tool
def pid() -> int:
    return os.getpid()


@tool
def surroundings() -> str:
    return f"{msgspec.__file__} OPENSSL_CONF={os.environ.get('OPENSSL_CONF')}"
