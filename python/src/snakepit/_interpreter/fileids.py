"""Tells files apart, whatever their paths."""

from __future__ import annotations

from pathlib import Path

Identity = tuple[int, int]
"""The device and the inode of a file."""


def identity_of(path: str) -> Identity | None:
    """Gives that of the file or folder to which a path leads, or None if it leads to none."""
    try:
        status = Path(path).stat()
    except OSError:
        return None
    return status.st_dev, status.st_ino
