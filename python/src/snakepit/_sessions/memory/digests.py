"""The quick hashes by which a worker finds what has changed since its last checkpoint."""

from __future__ import annotations

import os
import struct
from itertools import repeat
from typing import TYPE_CHECKING, Final, NamedTuple

import msgspec
from xxhash import xxh3_128_digest

if TYPE_CHECKING:
    from collections.abc import Callable

BLOCK: Final = 2 << 10
"""The bytes that one digest of Known.blocks stands for."""
ANCHOR: Final = 32
"""So many of a block's first bytes are kept, by which it's found at another offset."""
# Blocks take a twentieth of their chunk, so only so many new chunks of a checkpoint get them.
MAX_WITH_BLOCKS: Final = 64

# With a secret seed, callers can't prepare two values that have one digest.
_SEED: Final = int.from_bytes(os.urandom(8))
_BLOCK: Final = struct.Struct(f"{BLOCK}s")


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
    blocks: list[bytes] = []
    """The digest of each whole block; empty if they aren't kept."""
    anchors: bytes = b""
    name: bytes = b""
    """Its SHA-256; empty until that was needed."""


class Baseline(msgspec.Struct):
    """What a worker remembers of a dict's last checkpoint. It doesn't change."""

    serial: int = 0
    layout: bytes = b""
    chunks: list[Known] = []
    files: dict[bytes, bytes] = {}
    """What Files.digests had."""


def digest_of(data: bytes | bytearray | memoryview) -> bytes:
    """Gives the XXH3-128 of some bytes."""
    return xxh3_128_digest(data, _SEED)


def known_of(data: bytes | bytearray | memoryview, *, with_blocks: bool) -> Known:
    """Describes the bytes of a chunk."""
    size = len(data)
    if not with_blocks or size < BLOCK:
        return Known(size, digest_of(data))
    blocks = [block for (block,) in _BLOCK.iter_unpack(memoryview(data)[: size - size % BLOCK])]
    anchors = b"".join([block[:ANCHOR] for block in blocks])
    return Known(size, digest_of(data), list(map(xxh3_128_digest, blocks, repeat(_SEED))), anchors)
