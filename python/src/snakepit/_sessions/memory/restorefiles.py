"""Writes the files of a checkpoint into a session's folder."""

from __future__ import annotations

import contextlib
import errno
import os
import stat
from typing import TYPE_CHECKING, Final

import msgspec

from snakepit import errors
from snakepit._sessions import trees
from snakepit._sessions.memory import filetimes
from snakepit._sessions.memory.files import Entry
from snakepit._sessions.memory.layout import MAX_CHUNK, MIN_PART

if TYPE_CHECKING:
    from collections.abc import Callable
    from pathlib import Path

    Fill = Callable[[memoryview], object]
    Restore = Callable[[Path, int, Fill], bool]

EMPTY_INDEX: Final = len(msgspec.msgpack.encode([]))
"""The index_size of a checkpoint whose folder holds nothing."""


def restore(folder: Path, index_size: int, fill: Fill, *, keeps_others: bool = False) -> bool:
    """Makes a folder what it was at a checkpoint, and tells whether files have their old times.

    A file that exists is overwritten in place, since the adapter's setup may have it open.

    Args:
        folder: the session's folder.
        index_size: the bytes of the checkpoint's list of files.
        fill: fills a view with the next bytes of the checkpoint, which begin with that list.
        keeps_others: what the checkpoint lacks stays in the folder.

    Raises:
        InternalError: a file can't be written.
    """
    index = bytearray(index_size)
    fill(memoryview(index))
    listed = msgspec.msgpack.decode(index, type=list[Entry])
    entries = {folder / os.fsdecode(entry.path): entry for entry in listed}
    try:
        _make_way(folder, entries, keeps_others=keeps_others)
        _write_all(entries, fill)
    except OSError as e:
        text = f"the files of the session can't be restored from its checkpoint: {e}"
        hint = "the checkpoint is kept; call again, or close the session"
        if e.errno in (errno.ENOSPC, errno.EDQUOT):
            hint = "the checkpoint is kept; make room in the host's TMPDIR, and call again"
        raise errors.InternalError(text, hint=hint) from None
    return filetimes.put_in_order(entries)


def _make_way(folder: Path, entries: dict[Path, Entry], *, keeps_others: bool) -> None:
    """Removes what the checkpoint lacks, has as another kind, or has as a link."""
    trees.open_to_owner(folder)
    for path in list(folder.iterdir()):
        try:
            _prune(path, entries, keeps_others=keeps_others)
        except OSError as e:
            if e.errno != errno.ENAMETOOLONG:
                raise
            trees.remove(path)  # only so can that path go; the checkpoint has all that is to stay


def _prune(top: Path, entries: dict[Path, Entry], *, keeps_others: bool) -> None:
    paths = [top]
    while paths:
        path = paths.pop()
        if keeps_others and path not in entries:
            continue
        with contextlib.suppress(FileNotFoundError):  # a thread or a child process has removed it
            kind = stat.S_IFMT(path.lstat().st_mode)
            stays = path in entries and stat.S_IFMT(entries[path].mode) == kind
            if not (stays and _make_usable(path, kind)):
                trees.remove(path)
            elif kind == stat.S_IFDIR:
                paths += path.iterdir()


def _make_usable(path: Path, kind: int) -> bool:
    """Tells whether a folder can be listed, or a file be written."""
    if kind == stat.S_IFDIR:
        trees.open_to_owner(path)
        return os.access(path, os.R_OK | os.X_OK)
    return kind == stat.S_IFREG and os.access(path, os.W_OK)


def _write_all(entries: dict[Path, Entry], fill: Fill) -> None:
    for path, entry in entries.items():  # a folder stands before what it holds
        if stat.S_ISDIR(entry.mode):
            # A sandbox may ignore the later change of its mode.
            path.mkdir(stat.S_IMODE(entry.mode) | stat.S_IRWXU, exist_ok=True)
    files = [path for path, entry in entries.items() if stat.S_ISREG(entry.mode)]
    files.sort(key=lambda path: entries[path].size >= MIN_PART)  # as the chunks have them
    buffer = memoryview(bytearray(min(MAX_CHUNK, sum(entries[path].size for path in files))))
    for path in files:
        _write(path, entries[path], fill, buffer)
    for path, entry in entries.items():
        if stat.S_ISLNK(entry.mode):
            path.symlink_to(os.fsdecode(entry.target))
    for path, entry in reversed(entries.items()):
        if not stat.S_ISLNK(entry.mode):
            with contextlib.suppress(PermissionError):  # a sandbox may forbid it
                os.utime(path, ns=(entry.modified, entry.modified))
            _change_mode(path, stat.S_IMODE(entry.mode))


def _write(path: Path, entry: Entry, fill: Fill, buffer: memoryview) -> None:
    flags = os.O_WRONLY | os.O_CREAT | os.O_TRUNC | os.O_NOFOLLOW
    with os.fdopen(os.open(path, flags, stat.S_IMODE(entry.mode)), "wb") as file:
        left = entry.size
        while left:
            piece = buffer[:left]
            fill(piece)
            file.write(piece)
            left -= len(piece)


def _change_mode(path: Path, mode: int) -> None:
    with contextlib.suppress(PermissionError):  # a sandbox may forbid it
        path.chmod(mode)
