"""Finds the folders from which a project's build backend would take its packages."""

from pathlib import Path, PurePosixPath
from typing import Any

from .documents import Document


def code_folders(d: Document) -> list[str]:
    """Lists the folders for the import path: the project's, its src, and its backend's."""
    named = [
        *words_at(d, "setuptools", "packages", "find", "where"),
        *words_at(d, "setuptools", "package-dir", ""),
        *words_at(d, "pdm", "build", "package-dir"),
        *words_at(d, "uv", "build-backend", "module-root"),
        *words_at(d, "maturin", "python-source"),
        *(p.get("from", "") for p in value_at(d, "poetry", "packages") or [] if type(p) is dict),
    ]
    for hatch in ("hatch", "build"), ("hatch", "build", "targets", "wheel"):
        named += words_at(d, *hatch, "sources")
        named += (str(PurePosixPath(p).parent) for p in words_at(d, *hatch, "packages"))
    named += filter(None, (root_of(package, folder) for package, folder in mapped(d).items()))
    folders = (d.path.parent / name.strip("/") for name in ("", "src", *named))
    return list(dict.fromkeys(map(str, folders)))


def warnings_of_layout(d: Document) -> list[str]:
    """Warns of each package whose folder has another name, which no import path can give."""
    return [
        f"{d.path} takes the package {package} from the folder {folder}, so it can't be imported "
        f"by that name. Add `-e {d.path.parent}` to a file for the knob requirements"
        for package, folder in mapped(d).items()
        if root_of(package, folder) is None
    ]


def mapped(d: Document) -> dict[str, str]:
    """Gives the folders that setuptools is told for single packages."""
    told = value_at(d, "setuptools", "package-dir")
    return {name: str(f) for name, f in told.items() if name} if isinstance(told, dict) else {}


def root_of(package: str, folder: str) -> str | None:
    """Gives the folder from which a package in a folder is imported, if there is one."""
    names, parts = tuple(package.split(".")), Path(folder).parts
    return str(Path(*parts[: -len(names)])) if parts[-len(names) :] == names else None


def value_at(d: Document, *keys: str) -> Any:
    """Gives a value below the table `tool`, or None."""
    value = d.table.get("tool")
    for key in keys:
        value = value.get(key) if isinstance(value, dict) else None
    return value


def words_at(d: Document, *keys: str) -> list[str]:
    """Gives a text below the table `tool`, or the texts of a list, or the keys of a table."""
    value = value_at(d, *keys)
    words = value if isinstance(value, list | dict) else [value]
    return [word for word in words if isinstance(word, str)]
