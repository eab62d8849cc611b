"""Writes the files of a checkpoint into a session's folder."""

from __future__ import annotations

import contextlib
import os
import shutil
import stat
from typing import TYPE_CHECKING, Final

import msgspec

from snakepit import errors
from snakepit._sessions.memory.files import Entry
from snakepit._sessions.memory.layout import MAX_CHUNK, MIN_PART

if TYPE_CHECKING:
    from collections.abc import Callable
    from pathlib import Path

# The host counts each entry as so many bytes at least.
_MIN_SIZE: Final = 4 << 10

folder_limit = 0
"""The bytes beyond which the host would kill this process for its files; 0 for no limit."""


def restore(folder: Path, index_size: int, fill: Callable[[memoryview], object]) -> list[str]:
    """Makes a folder what it was at a checkpoint, and names the files that don't fit.

    A file that exists is overwritten in place, since the adapter's setup may have it open.

    Args:
        folder: the session's folder.
        index_size: the bytes of the checkpoint's list of files.
        fill: fills a view with the next bytes of the checkpoint, which begin with that list.

    Raises:
        InternalError: a file can't be written.
    """
    index = bytearray(index_size)
    fill(memoryview(index))
    listed = msgspec.msgpack.decode(index, type=list[Entry])
    entries = {folder / os.fsdecode(entry.path): entry for entry in listed}
    left_out = _beyond_limit(entries)
    try:
        _remove_others(folder, {path: e for path, e in entries.items() if path not in left_out})
        _write_all(entries, left_out, fill)
    except OSError as e:
        text = f"the files of the session can't be restored from its checkpoint: {e}"
        hint = "the checkpoint is kept; make room in the host's TMPDIR, and call again"
        raise errors.InternalError(text, hint=hint) from None
    return sorted("./" + entries[path].path.decode(errors="replace")[:200] for path in left_out)


def _beyond_limit(entries: dict[Path, Entry]) -> set[Path]:
    """Chooses the largest files. A folder can exceed its limit between two looks of the host."""
    sizes = {path: max(entry.size, _MIN_SIZE) for path, entry in entries.items()}
    excess = sum(sizes.values()) - folder_limit if folder_limit else 0
    files = [path for path, entry in entries.items() if stat.S_ISREG(entry.mode)]
    files.sort(key=sizes.__getitem__)
    left_out = set()
    while excess > 0 and files:
        excess -= sizes[files[-1]]
        left_out.add(files.pop())
    return left_out


def _remove_others(folder: Path, entries: dict[Path, Entry]) -> None:
    """Removes what the checkpoint lacks or has as another kind, and all links."""
    folders = [folder]
    while folders:
        for path in list(folders.pop().iterdir()):
            kind = stat.S_IFMT(path.lstat().st_mode)
            stays = path in entries and stat.S_IFMT(entries[path].mode) == kind
            if stays and kind == stat.S_IFDIR:
                _change_mode(path, 0o700)
                folders.append(path)
            elif stays and kind == stat.S_IFREG and os.access(path, os.W_OK):
                continue
            elif kind == stat.S_IFDIR:
                shutil.rmtree(path)
            else:
                path.unlink()


def _write_all(
    entries: dict[Path, Entry], left_out: set[Path], fill: Callable[[memoryview], object]
) -> None:
    for path, entry in entries.items():  # a folder stands before what it holds
        if stat.S_ISDIR(entry.mode):
            # A sandbox may ignore the later change of its mode.
            path.mkdir(stat.S_IMODE(entry.mode) | stat.S_IRWXU, exist_ok=True)
    files = [path for path, entry in entries.items() if stat.S_ISREG(entry.mode)]
    files.sort(key=lambda path: entries[path].size >= MIN_PART)  # as the chunks have them
    buffer = memoryview(bytearray(min(MAX_CHUNK, sum(entries[path].size for path in files))))
    for path in files:
        if path in left_out:
            _skip(entries[path].size, fill, buffer)
        else:
            _write(path, entries[path], fill, buffer)
    for path, entry in entries.items():
        if stat.S_ISLNK(entry.mode):
            path.symlink_to(os.fsdecode(entry.target))
    for path, entry in reversed(entries.items()):
        if not stat.S_ISLNK(entry.mode) and path not in left_out:
            with contextlib.suppress(PermissionError):  # a sandbox may forbid it
                os.utime(path, ns=(entry.modified, entry.modified))
            _change_mode(path, stat.S_IMODE(entry.mode))


def _write(
    path: Path, entry: Entry, fill: Callable[[memoryview], object], buffer: memoryview
) -> None:
    flags = os.O_WRONLY | os.O_CREAT | os.O_TRUNC | os.O_NOFOLLOW
    with os.fdopen(os.open(path, flags, stat.S_IMODE(entry.mode)), "wb") as file:
        left = entry.size
        while left:
            piece = buffer[:left]
            fill(piece)
            file.write(piece)
            left -= len(piece)


def _skip(size: int, fill: Callable[[memoryview], object], buffer: memoryview) -> None:
    while size:
        fill(buffer[:size])
        size -= min(size, len(buffer))


def _change_mode(path: Path, mode: int) -> None:
    with contextlib.suppress(PermissionError):  # a sandbox may forbid it
        path.chmod(mode)
