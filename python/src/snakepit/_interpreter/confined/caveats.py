"""What the result after a restore says about variables that aren't as they were."""

from __future__ import annotations

import inspect
import sys
from pathlib import Path
from typing import TYPE_CHECKING, Any, Final

from snakepit._interpreter.confined import losses, moduleobjects, paths, sharing
from snakepit._interpreter.confined.imported import class_of
from snakepit._interpreter.messages import MAX_EXPLANATIONS, MAX_NAMES, News
from snakepit._interpreter.plain import cut

if TYPE_CHECKING:
    from collections.abc import Iterable

    from snakepit._interpreter.confined.workspace import Surroundings

_WITHOUT_EXTRAS: Final = (
    "Objects of these variables lack the attributes and callbacks that cells have set on them, "
    "since one of those can't be saved: {}."
)
_ONE_FRAME: Final = "Opened images have only their current frame or page. Open these again: {}."
_CHANGED_FILES: Final = (
    "Arrays that map these files may have other values now, since each has changed, was replaced, "
    "or is another machine's copy: {}."
)
_OUTSIDE_FILES: Final = (
    "Arrays map these files again and show what they have now, since no checkpoint has them: {}."
)
_OUTSIDE_MODULES: Final = (
    "These modules from outside the session's folder have run again, as their files are now: {}."
)
WORKING_FOLDER: Final = (
    "The former working folder is gone or out of reach, so relative paths now begin in the "
    "session's folder."
)
_UNSHARED: Final = (
    "These may have shared memory with another array, frame or image. That has ended, so a write "
    "to one doesn't show in the other: {}."
)
NOT_SEARCHED: Final = (
    "An object's own code has ended the search for shared memory. Arrays, frames and images may be "
    "copies now that don't see each other's writes, and an opened image has only one frame."
)
_UNMAPPED: Final = (
    "These have used a mapping and are copies now. If writes are to pass between one of them and a "
    "file, map that again: {}."
)
_OF_MODULES: Final = "These belong to modules, and are as a new import makes them: {}."
_SETTINGS: Final = (
    "Loggers have lost their levels and handlers, and no context of decimal is the current one. "
    "Set these up again: {}."
)
NO_SETTINGS: Final = (
    "But this checkpoint lacks the seeds, os.environ, options and styles; set them."
)
_LOST_SETTINGS: Final = "These settings couldn't be kept, so set them again: {}."
DEFAULT_CONNECTION: Final = (
    "The default connection of duckdb is a new one. The tables and views that duckdb.sql has made "
    "are gone, and their names may now find a frame instead."
)


def not_kept(reasons: dict[str, str]) -> News:
    """Names the variables that are left out, grouped by their reasons."""
    names: dict[str, list[str]] = {}
    for name, reason in reasons.items():
        names.setdefault(reason, []).append(name)
    texts = [f"Not kept: {_listed(found)} ({cut(why, 512)})." for why, found in names.items()]
    left_out = [cut(name, 256) for name in reasons]
    return News(not_kept=left_out[:MAX_NAMES], explanations=texts[:MAX_EXPLANATIONS])


def of_extras(names: list[str]) -> News:
    """Names the variables that are pickled without what cells have set on their objects."""
    return _told((_WITHOUT_EXTRAS, names))


def of_lost_settings(keys: Iterable[tuple[str, str]]) -> News:
    """Names entries of the table in `settings`."""
    return _told((_LOST_SETTINGS, sorted(" ".join(key).strip() for key in keys)))


def of_pickled(items: dict[str, Any]) -> News:
    """Names what the variables' pickle lacks. Their own code may run."""
    unshared = sharing.find(items)
    return _told(
        (_ONE_FRAME, losses.files_with_lost_frames()),
        (_UNSHARED, unshared.from_others),
        (_UNMAPPED, unshared.from_files),
    )


def of_unpickled(items: dict[str, Any], found: Surroundings) -> News:
    """Names what the loaded variables take from files and modules that no checkpoint has."""
    news = _of_outside_files(paths.take_outside_files())
    news.add(_told((_OUTSIDE_MODULES, _outside_modules(found))))
    news.add(_of_modules(items))
    news.add(_of_settings(items))
    return news


def _of_outside_files(files: dict[str, bool]) -> News:
    changed = [name for name, has_changed in files.items() if has_changed]
    others = [name for name, has_changed in files.items() if not has_changed]
    return _told((_CHANGED_FILES, changed), (_OUTSIDE_FILES, others))


def _told(*texts: tuple[str, list[str]]) -> News:
    """Fills in each text that has names."""
    return News(explanations=[text.format(_listed(names)) for text, names in texts if names])


def _outside_modules(found: Surroundings) -> list[str]:
    """Gives those from the folders outside the session's that cells have added to sys.path."""
    outside = {Path(path) for path in found.paths if path.startswith("/")}
    names = [name for name, home in found.homes.items() if Path(home.folder) in outside]
    return [name for name in names if "." not in name and name in sys.modules]


def _of_modules(items: dict[str, Any]) -> News:
    """Names the variables whose content a cell may have changed, and which is a module's."""
    names = []
    for name, value in items.items():
        place = moduleobjects.place_of(value)
        if place is None or place[0] in ("__future__", "typing"):
            continue
        is_function = inspect.isroutine(value) or type(value).__name__ == "ufunc"
        if not is_function and not inspect.isclass(value):
            names.append(name)
    return _told((_OF_MODULES, names))


def _of_settings(items: dict[str, Any]) -> News:
    """Names the variables through which cells may have changed the settings of a module."""
    kinds = class_of("logging", "Logger"), class_of("decimal", "Context")
    names = [name for name, value in items.items() if issubclass(type(value), kinds)]
    return _told((_SETTINGS, names))


def _listed(names: list[str]) -> str:
    return cut(", ".join(names), 256)
