"""Sessions that have a worker and a folder of their own."""

import hashlib
import mmap
import os
from pathlib import Path

from snakepit import Context, tool

seen = []
mappings = []


@tool
def note(word: str) -> dict:
    """Keeps a word in a variable of the worker, and in a file by a relative path."""
    seen.append(word)
    Path(word).write_text(word)
    return {"pid": os.getpid(), "seen": seen, "folder": os.getcwd(), "files": sorted(os.listdir())}


@tool
def furnish(ctx: Context) -> None:
    top = ctx.session.folder
    (top / "deep" / "empty").mkdir(parents=True)
    for i in range(600):
        (top / "deep" / f"small-{i}").write_bytes(os.urandom(i * 7))
    (top / "large").write_bytes(os.urandom(9 << 20))
    (top / "edge").write_bytes(os.urandom(64 << 10))
    (top / os.fsdecode(b"odd \xff\nname")).write_text("odd")
    (top / "script").write_text("#!/bin/sh\n")
    (top / "script").chmod(0o555)
    (top / "outside").symlink_to("/etc")
    (top / "dangling").symlink_to("nothing")
    os.mkfifo(top / "pipe")


@tool
def grow(ctx: Context, mapped: bool) -> int:
    """Changes the large file and the memory together."""
    count = ctx.session.memory["count"] = ctx.session.memory.get("count", 0) + 1
    with (ctx.session.folder / "large").open("r+b") as file:
        if mapped and not mappings:
            mappings.append(mmap.mmap(file.fileno(), 0))
        target = mappings[0] if mapped else file
        for offset in (0, 8 << 20):
            target.seek(offset)
            target.write(count.to_bytes(8))
    return count


@tool
def counts(ctx: Context) -> list[int]:
    data = (ctx.session.folder / "large").read_bytes()
    ends = [int.from_bytes(data[offset : offset + 8]) for offset in (0, 8 << 20)]
    return [ctx.session.memory["count"], *ends]


@tool
def survey(ctx: Context) -> dict:
    found = {}
    for folder, folders, files in os.walk(ctx.session.folder):
        for path in (Path(folder, name) for name in folders + files):
            about = path.lstat()
            name = ascii(str(path.relative_to(ctx.session.folder)))
            if path.is_symlink():
                found[name] = os.readlink(path)
            elif path.is_dir():
                found[name] = f"{about.st_mode:o}"
            elif path.is_file():
                digest = hashlib.sha256(path.read_bytes()).hexdigest()
                found[name] = f"{about.st_mode:o} {about.st_mtime_ns} {digest}"
    return {"pid": os.getpid(), "found": found}


@tool
def crash() -> None:
    os._exit(3)
