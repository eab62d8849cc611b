"""The quick hashes by which a worker finds what has changed since its last checkpoint."""

from __future__ import annotations

import os
from functools import partial
from typing import TYPE_CHECKING, Final, NamedTuple

import msgspec
import xxhash

if TYPE_CHECKING:
    from collections.abc import Callable

BLOCK: Final = 2 << 10
"""The bytes that one digest of Known.blocks stands for."""
DIGEST: Final = 16
ANCHOR: Final = 32
"""So many of a block's first bytes are kept, by which it's found at another offset."""
# Blocks take a fortieth of their chunk, so only so many new chunks of a checkpoint get them.
MAX_WITH_BLOCKS: Final = 64

# With a secret seed, callers can't prepare two values that have one digest.
digest_of: Final[Callable[[bytes | bytearray | memoryview], bytes]] = partial(
    xxhash.xxh3_128_digest, seed=int.from_bytes(os.urandom(8))
)


class Chunk(NamedTuple):
    """A chunk of the checkpoint that is being taken."""

    size: int
    digest: bytes
    read: Callable[[], bytes]
    """Copies its bytes, which a thread of the adapter may have changed since the digest."""


class Known(msgspec.Struct, array_like=True, gc=False):
    """What a worker remembers of a chunk that the host has."""

    size: int
    digest: bytes
    blocks: bytes = b""
    """The digest and the anchor of each whole block; empty if they aren't kept."""
    name: bytes = b""
    """Its SHA-256; empty until that was needed."""


class Baseline(msgspec.Struct):
    """What a worker remembers of a dict's last checkpoint. It doesn't change."""

    serial: int = 0
    layout: bytes = b""
    chunks: list[Known] = []
    files: dict[bytes, bytes] = {}
    """What Files.digests had."""


def known_of(data: bytes | bytearray | memoryview, *, with_blocks: bool) -> Known:
    """Describes the bytes of a chunk."""
    if not with_blocks:
        return Known(len(data), digest_of(data))
    view, pairs = memoryview(data), list[bytes | memoryview]()
    for at in range(0, len(view) - BLOCK + 1, BLOCK):
        pairs += digest_of(view[at : at + BLOCK]), view[at : at + ANCHOR]
    return Known(len(data), digest_of(data), b"".join(pairs))
