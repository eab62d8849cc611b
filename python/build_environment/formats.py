"""Reads text, TOML, the metadata of scripts, and files of requirements."""

import codecs
import hashlib
import re
import tomllib
from collections.abc import Iterator
from pathlib import Path
from typing import Any

Table = dict[str, Any]


def text_of(path: Path) -> str:
    """Reads UTF-8 or UTF-16, with or without carriage returns, as editors and shells save it."""
    data = path.read_bytes()
    wide = data.startswith((codecs.BOM_UTF16_LE, codecs.BOM_UTF16_BE))
    return data.decode("utf-16" if wide else "utf-8-sig", "replace").replace("\r\n", "\n")


def toml_of(text: str, where: object) -> Table:
    """Parses TOML. The error for bad TOML begins with where."""
    try:
        return tomllib.loads(text)
    except tomllib.TOMLDecodeError as e:
        msg = f"{where}: {e}"
        raise ValueError(msg) from None


def table_if_any(path: Path) -> Table:
    """Reads a TOML file that may be missing or wrong. An installer that needs it reports that."""
    try:
        return toml_of(text_of(path), path)
    except (OSError, ValueError):
        return {}


def uv_table(table: Table) -> Table:
    """Gives [tool.uv] of a project or script."""
    return dict(table.get("tool", {}).get("uv", {}))


def uv_options_near(folder: Path) -> Table:
    """Gives the nearest uv.toml or [tool.uv] in a folder or above it."""
    for parent in (folder, *folder.parents):
        options = table_if_any(parent / "uv.toml")
        options = options or uv_table(table_if_any(parent / "pyproject.toml"))
        if options:
            return options
    return {}


def script_of(path: Path) -> Table:
    """Reads the metadata of PEP 723."""
    block = re.search(r"(?ms)^# /// script *\n(.*?)^# /// *$", text_of(path))
    if block is None:
        return {}
    uncommented = re.sub(r"(?m)^# ?", "", block[1])
    return toml_of(uncommented, f"the metadata of {path}")


def lines_of(path: Path, seen: set[Path]) -> Iterator[tuple[str, Path]]:
    """Gives the lines of a file of requirements and of those that it includes, with their files."""
    seen.add(path.resolve())
    without_comments = re.sub(r"(?m)(^|[ \t]+)(#.*)?$", "", text_of(path))
    for line in without_comments.split("\n"):
        if not line:
            continue
        yield line, path
        included = re.match(r"\s*(?:-[rc]|--requirement|--constraint)[ =]*(?!.*://)(.+)", line)
        if included and (path.parent / included[1]).resolve() not in seen:
            yield from lines_of(path.parent / included[1], seen)


def name_of(requirement: str) -> str:
    """Gives the normal form of a package's name."""
    return re.sub(r"[-_.]+", "-", re.split(r"[^\w.-]", requirement.strip())[0]).lower()


def extras_of(requirement: str) -> list[str]:
    """Gives the normal forms of the names in a requirement's brackets."""
    brackets = re.match(r"\s*[\w.-]+\s*\[([^]]*)]", requirement)
    return [name_of(extra) for extra in brackets[1].split(",") if extra.strip()] if brackets else []


def digest(*parts: object) -> str:
    """Gives a short hash of the parts' repr."""
    return hashlib.sha256(repr(parts).encode()).hexdigest()[:16]
