"""The paths of sandbox.read. A sandbox is bound to what each of them was at its start."""

from __future__ import annotations

from pathlib import Path

from snakepit._sessions import readtargets


def replaced() -> list[str]:
    """Gives the paths whose present content cells can't see. The worker looks from outside."""
    bound = readtargets.bound
    ways = readtargets.ways_of(bound)
    now = {path: _target_now(path, ways[path]) for path in bound}
    unchanged = [path for path in bound if now[path] == bound[path]]

    def is_seen_in(path: str, folder: str) -> bool:
        return _share_device(bound[folder], bound[path], now[path]) and _is_in(path, folder)

    changed = [path for path in bound if path not in unchanged]
    return [path for path in changed if not any(is_seen_in(path, folder) for folder in unchanged)]


def _share_device(*targets: str) -> bool:
    """A sandbox doesn't see what is mounted or unmounted after its start."""
    return len({target.partition(":")[0] for target in targets if target != readtargets.NONE}) <= 1


def _target_now(path: str, way: int) -> str:
    try:
        return readtargets.target_of(Path(path).stat(), way)
    except OSError:
        return readtargets.NONE


def _is_in(path: str, folder: str) -> bool:
    """Tells whether a folder has the path's whole route, so that a change shows at once."""
    outer = readtargets.route_of(folder)
    route = [name for name in readtargets.route_of(path) if name not in outer]
    return Path(path).is_relative_to(folder) and all(
        readtargets.is_below(name, outer[-1]) for name in route
    )
