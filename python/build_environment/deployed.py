"""Lets the versions of a deployed folder, its bundles, share an environment.

A project and its editable packages are imported from the bundle, by the paths in .pth files. In a
shared environment those paths begin at SNAKEPIT_BUNDLE_DIR, so each worker imports its own bundle.
An environment that needs more of its bundle than such paths serves that bundle alone.
"""

import os
from pathlib import Path
from typing import TYPE_CHECKING

from .formats import digest, table_if_any
from .local import Origin, hash_of, hashes_of, is_generated, sources_in
from .store import stamp_of

if TYPE_CHECKING:
    from importlib import metadata

SHARED = "snakepit-shared"  # marks an environment that serves any bundle with its key
# A line of a .pth file that does what a line with the folder's absolute path does.
IN_BUNDLE = (
    "import os,sys;b=os.environ.get('SNAKEPIT_BUNDLE_DIR');"
    "p=b and os.path.abspath(os.path.join(b,{!a}));"
    "p and p not in sys.path and os.path.exists(p) and sys.path.append(p)"
)


def place_in(bundle: str, path: Path) -> str:
    """Gives a path from the top of a bundle. It's empty for a path outside, or without one."""
    for top in (bundle, os.path.realpath(bundle)) if bundle else ():
        if path.is_relative_to(top):
            return str(path.relative_to(top))
    return ""


def files_below(folder: str) -> list[Path]:
    """Lists the files in a folder of a bundle, without caches and metadata."""
    files: list[Path] = []
    for parent, folders, names in os.walk(folder) if folder else ():
        folders[:] = [name for name in folders if not is_generated(name)]
        files += [Path(parent, name) for name in names if not name.endswith(".snakepit.lock")]
    return files


def stamps_in(bundle: str) -> dict[Path, str]:
    """Gives a stamp for each file of a bundle."""
    return {file: stamp_of(str(file)) for file in files_below(bundle)}


def content_of_copy(bundle: str, package: Path) -> str:
    """Digests all files of a bundle's package, since its backend may copy any of them."""
    files = files_below(str(package)) if place_in(bundle, package) else []
    return digest(hashes_of(files, package)) if files else ""


def is_plain(package: "metadata.Distribution", origin: Origin) -> bool:
    """Tells whether a package has only copies of files that the key has, or paths if it's editable.

    Anything else can be outdated by new code: an import hook, a link, or what a backend has made.
    """
    from .ingredients import files_of  # noqa: PLC0415 - finding an environment doesn't need it

    programs = {entry.name + end for entry in package.entry_points for end in ("", ".exe")}
    files = [f for f, is_own in files_of(package).items() if is_own or f.name not in programs]
    if origin.editable:
        project = table_if_any(origin.path / "pyproject.toml").get("project")
        is_static = bool(project and not project.get("dynamic"))  # else the code may give a version
        return is_static and all(map(has_only_paths, files))
    if origin.path.is_file():  # the key has all of an archive
        return True
    return set(map(hash_of, files)) <= set(map(hash_of, sources_in(origin.path)))


def has_only_paths(file: Path) -> bool:
    """Tells whether a file is a .pth file whose lines are folders of sources."""
    if file.suffix != ".pth":
        return False
    # The strict mode of setuptools leads to a tree of links, whose name has that prefix.
    return not any(line.startswith("import") or "__editable__" in line for line in lines_in(file))


def share(folder: Path, site: Path, bundle: str) -> None:
    """Makes the paths into a bundle follow each worker's own, and marks the environment."""
    for file in list(site.glob("*.pth")):
        lines = lines_in(file)
        places = [place_in(bundle, Path(line.rstrip())) for line in lines]
        if any(places):
            moved = (IN_BUNDLE.format(p) if p else x for x, p in zip(lines, places, strict=True))
            file.unlink()  # it can be a hard link into uv's cache
            file.write_bytes(os.fsencode("".join(f"{line}\n" for line in moved)))
    (folder / SHARED).touch()


def is_shared(folder: Path) -> bool:
    """Tells whether `share` has marked an environment."""
    return (folder / SHARED).exists()


def lines_in(pth: Path) -> list[str]:
    """Reads a .pth file."""
    return os.fsdecode(pth.read_bytes()).splitlines()
