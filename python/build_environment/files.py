"""Lists the files of a new environment, and sets their modes."""

import contextlib
import os
import re
import stat
from pathlib import Path


def files_in(site: Path) -> list[Path]:
    """Lists the files of the installed packages, without those that an image often removes."""
    found = []
    for parent, folders, names in os.walk(site):
        folders[:] = [f for f in folders if f != "__pycache__" and f.partition("-")[0] != "pip"]
        found += [Path(parent, name) for name in names if name.isprintable()]
    return found


def programs_in(scripts: Path) -> list[Path]:
    """Lists the programs of the installed packages, without those of pip and venv."""
    own = r"(?i)pip[\d.]*(\.exe)?|(de)?activate(\.\w+)?|__pycache__"
    return [f for f in scripts.glob("*") if f.name.isprintable() and not re.fullmatch(own, f.name)]


def is_landmark(file: Path) -> bool:
    """Tells whether a path in site-packages is a module at the top, or stands for a package."""
    return len(file.parts) == 1 or (
        len(file.parts) == 2 and file.name in ("__init__.py", "METADATA", "direct_url.json")
    )


def follow_umask(folder: Path) -> None:
    """Gives each file the mode of a new one. uv copies the modes that files have in its cache."""
    allowed = stat.S_IMODE(folder.stat().st_mode) & 0o777
    for parent, folders, names in os.walk(folder):
        for name in folders + names:
            path = Path(parent, name)
            mode = path.lstat().st_mode
            wanted = allowed if mode & stat.S_IXUSR else allowed & 0o666
            if not stat.S_ISLNK(mode) and mode & 0o777 != wanted:
                with contextlib.suppress(PermissionError):  # a file system can lack modes
                    path.chmod(wanted)
