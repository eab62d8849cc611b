"""The files and folders to which this worker's sandbox is bound. The worker tells its host."""

from __future__ import annotations

import binascii
import os
from typing import TYPE_CHECKING, Final

if TYPE_CHECKING:
    from collections.abc import Iterable

_MAX_LINKS: Final = 40

NONE: Final = "-"
"""The target of a path that has led nowhere."""

bound: Final[dict[str, str]] = {}
"""The target of each path of sandbox.read. It's empty without a sandbox."""


def target_of(status: os.stat_result, way: int) -> str:
    """Names a file or a folder as proto/SANDBOX.md says. way is from ways_of."""
    return f"{status.st_dev}:{status.st_ino}:{way}"


def ways_of(paths: Iterable[str]) -> dict[str, int]:
    """Gives for each path the checksum of what a sandbox needs of its route."""
    routes = {path: route_of(path) for path in paths}
    ways = {}
    for path, route in routes.items():
        others = [other[-1] for name, other in routes.items() if name != path]
        is_seen = any(is_below(name, folder) for name in route for folder in others)
        ways[path] = binascii.crc32(b"\0".join(map(os.fsencode, route if is_seen else route[-1:])))
    return ways


def is_below(name: str, folder: str) -> bool:
    """Takes absolute names without links."""
    return name != folder and name.startswith(folder.rstrip("/") + "/")


def route_of(path: str) -> list[str]:
    """Lists the links that a path follows, the folders that it leaves, and last its real name."""
    route: list[str] = []
    here, rest, links = "/", path.split("/")[::-1], 0
    while rest and links < _MAX_LINKS:
        if rest[-1] == "..":
            route.append(here)
        name = os.path.normpath(os.path.join(here, rest.pop()))  # noqa: PTH118  pathlib is slower
        try:
            to = os.readlink(name)  # noqa: PTH115
        except OSError:
            here = name
            continue
        route.append(name)
        links += 1
        here = "/" if to.startswith("/") else here
        rest += to.split("/")[::-1]
    return [*route, here]
