"""Reads text, TOML, the metadata of scripts, and files of requirements."""

import codecs
import hashlib
import re
import reprlib
import tomllib
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any, get_args, get_origin

Table = dict[str, Any]

SHAPES: dict[object, str] = {
    str: "a string",
    list: "a list",
    list[str]: "a list of strings",
    list[Table]: "a list of tables",
}
# The values that this package reads itself. uv checks the others.
UV_LISTS = ("dev", "constraint", "override", "build-constraint")
OF_UV: Table = {f"{kind}-dependencies": list for kind in UV_LISTS}
OF_UV |= {"index": list[Table], "sources": {}, "index-url": str}
OF_UV |= {"extra-index-url": list[str], "find-links": list[str]}
OF_SCRIPT: Table = {"dependencies": list[str], "requires-python": str, "tool": {"uv": OF_UV}}
OF_PROJECT: Table = {
    "project": OF_SCRIPT | {"optional-dependencies": {"*": list[str]}},
    "dependency-groups": {"*": list},
    "tool": {"uv": OF_UV},
}


def text_of(path: Path) -> str:
    """Reads UTF-8 or UTF-16 with any ends of lines, as editors and shells save it."""
    return with_lone_cr(path).replace("\r", "\n")


def with_lone_cr(path: Path) -> str:
    """Reads a text as earlier versions did, for which only LF and CR LF ended a line."""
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
    where = f"the metadata of {path}"
    table = toml_of(uncommented, where)
    check_types(table, OF_SCRIPT, where)
    return table


def check_types(table: Table, shapes: Table, where: object, prefix: str = "") -> None:
    """Raises ValueError for a value that hasn't its shape. The shape of "*" is that of any key."""
    for key, value in table.items():
        shape = shapes.get(key, shapes.get("*"))
        if isinstance(shape, dict) and isinstance(value, dict):
            check_types(value, shape, where, f"{prefix}{key}.")
        elif shape is not None and not has_shape(value, shape):
            wanted = "a table" if isinstance(shape, dict) else SHAPES[shape]
            msg = f"{where}: {prefix}{key} must be {wanted}, not {reprlib.repr(value)}"
            raise ValueError(msg)


def has_shape(value: object, shape: Any) -> bool:
    """Tells whether a value has one of SHAPES."""
    if isinstance(value, list) and get_args(shape):
        return all(has_shape(item, *get_args(shape)) for item in value)
    return type(value) is (get_origin(shape) or shape)


def lines_of(
    path: Path, seen: set[Path], read: Callable[[Path], str] = text_of
) -> Iterator[tuple[str, Path]]:
    """Gives the lines of a file of requirements and of those that it includes, with their files."""
    seen.add(path.resolve())
    text = read(path)
    if "\0" in text:
        msg = f"{path} isn't UTF-8, or UTF-16 with a byte-order mark; save it as UTF-8"
        raise ValueError(msg)
    without_comments = re.sub(r"(?m)(^|[ \t]+)(#.*)?$", "", text)
    for line in without_comments.split("\n"):
        if not line:
            continue
        yield line, path
        included = re.match(r"\s*(?:-[rc]|--requirement|--constraint)[ =]*(?!.*://)(.+)", line)
        if included and (path.parent / included[1]).resolve() not in seen:
            yield from lines_of(path.parent / included[1], seen, read)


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
