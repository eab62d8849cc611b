"""The files and folders to which this worker's sandbox is bound. The worker tells its host."""

from __future__ import annotations

import binascii
import os
from typing import Final

_MAX_LINKS: Final = 40

NONE: Final = "-"
"""The target of a path that has led nowhere."""

bound: Final[dict[str, str]] = {}
"""The target of each path of sandbox.read. It's empty without a sandbox."""


def target_of(status: os.stat_result, route: list[str]) -> str:
    """Names a file or a folder, and the way to it, as proto/SANDBOX.md says."""
    way = binascii.crc32(b"\0".join(map(os.fsencode, route)))
    return f"{status.st_dev}:{status.st_ino}:{way}"


def route_of(path: str) -> list[str]:
    """Lists the links that an absolute path follows, and last its name without links."""
    links: list[str] = []
    here, rest = "/", path.split("/")[::-1]
    while rest and len(links) < _MAX_LINKS:
        name = os.path.normpath(os.path.join(here, rest.pop()))  # noqa: PTH118  pathlib is slower
        try:
            to = os.readlink(name)  # noqa: PTH115
        except OSError:
            here = name
            continue
        links.append(name)
        here = "/" if to.startswith("/") else here
        rest += to.split("/")[::-1]
    return [*links, here]
