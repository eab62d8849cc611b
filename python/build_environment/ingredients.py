"""Learns from an installed package which files it was made from, beyond `local.sources_in`.

A file whose content is installed is an ingredient, and so is the list of the files beside it. If
the package has a file that is no copy, the backend can have read anything. Then all files count but
those that are known not to, and so does a new file with the suffix of one beside it.

If an adapter rewrites a file that counts, each start builds anew. Listing the file in .gitignore
ends that, unless the package has a copy of the file.
"""

import os
import re
import shutil
import subprocess
from collections.abc import Iterator
from importlib import metadata
from pathlib import Path

from .formats import table_if_any, text_of
from .local import CODE, PRODUCTS, TRACES, hash_of, is_generated, sources_in
from .store import state_of

# Programs write such files, compilers leave them, or they are Snakepit's and uv's own.
RESULTS = re.compile(
    r"(?i).*\.(jsonl?|ndjson|[ct]sv|txt|out|tmp|db|sqlite3?|duckdb|pkl|pickle|np[yz]|parquet|h5"
    r"|pth?|ckpt|safetensors|png|jpe?g|wav|mp[34]|pdf|html|md|ipynb|zip|gz|whl|o|a|so|pyd|dylib)"
    r"|snakepit.*\.(lock|ya?ml)|uv\.lock"
)
OUTSIDE = re.compile(r"(?<![\w./-])(?:\.\./)+\w[\w./-]*")
DATA_SET = 1000  # files from which on a folder at the top of a project, without code, is a data set


def ingredients_of(package: metadata.Distribution, project: Path) -> list[tuple[str, str, str]]:
    """Gives entries of Record.ingredients for a package that was built from a project."""
    known = set(sources_in(project))
    copied = set(map(hash_of, known))
    installed = files_of(package)
    hashes = {f: h for f in installed if size_of(f) and (h := hash_of(f)) not in copied}
    if not hashes:
        return []
    others = [file for file in reachable_from(project) if file not in known]
    sizes, wanted = set(map(size_of, hashes)), set(hashes.values())
    copies = {f: h for f in others if size_of(f) in sizes and (h := hash_of(f)) in wanted}
    found = set(copies) | {f.parent for f in copies if not project.is_relative_to(f.parent)}
    explained = set(copies.values())
    if any(installed[file] and h not in explained for file, h in hashes.items()):
        readable = list(readable_by_backend(project, others, known))
        below = (file for file in readable if file.suffix and file.parent != project)
        found.update(readable, (file.with_name(f"*{file.suffix}") for file in below))
    return [(str(path), *state_of(path)) for path in sorted(found)]


def files_of(package: metadata.Distribution) -> dict[Path, bool]:
    """Gives a package's files without its metadata, and whether each is surely its backend's."""
    return {
        Path(str(file.locate())): file.parts[0] != ".."  # pip and uv write the scripts
        for file in package.files or ()
        if file.suffix != ".pyc" and not file.parts[0].endswith(".dist-info")
    }


def size_of(file: Path) -> int:
    """Gives a file's size, which is 0 if it's missing."""
    try:
        return file.stat().st_size
    except OSError:
        return 0


def reachable_from(project: Path) -> Iterator[Path]:
    """Gives the files in a project, behind its links, and in the outer paths that it names."""
    seen = {folder.resolve() for folder in project.parents}
    for root in project, *outer_paths(project):
        if os.path.isfile(root):  # noqa: PTH113 - never raises
            yield root
        for parent, folders, names in os.walk(root, followlinks=True):
            folder = Path(parent)
            if "pyvenv.cfg" in names or "CACHEDIR.TAG" in names or folder.resolve() in seen:
                folders.clear()
                continue
            seen.add(folder.resolve())
            skipped = PRODUCTS if folder == project else ()
            folders[:] = sorted(f for f in folders if f not in skipped and not is_generated(f))
            yield from (
                folder / n for n in names if not is_generated(n) and not TRACES.fullmatch(n)
            )


def outer_paths(project: Path) -> list[Path]:
    """Lists the paths outside a project that its files for the build backend name."""
    tool = table_if_any(project / "pyproject.toml").get("tool", {})
    texts = [repr({name: table for name, table in tool.items() if name != "uv"})]
    files = (project / name for name in ("setup.py", "setup.cfg", "CMakeLists.txt", "Cargo.toml"))
    texts += (text_of(file) for file in files if os.access(file, os.R_OK))
    named = [*OUTSIDE.findall("\n".join(texts)), *forced(tool)]
    paths = {Path(os.path.normpath(project / os.path.expanduser(name))) for name in named}  # noqa: PTH111
    return sorted(path for path in paths if not path.is_relative_to(project))


def forced(table: object) -> Iterator[str]:
    """Gives the paths of hatch's tables force-include and shared-data, which can be absolute."""
    for key, value in table.items() if isinstance(table, dict) else ():
        is_paths = key in ("force-include", "shared-data") and isinstance(value, dict)
        yield from value if is_paths else forced(value)


def readable_by_backend(project: Path, files: list[Path], known: set[Path]) -> Iterator[Path]:
    """Leaves out results, data sets, and what Git ignores."""
    with_code = {file.parent for file in known if CODE.fullmatch(file.name)}
    compiled = {f.parent for f in known if CODE.fullmatch(f.name) and f.suffix != ".py"} - {project}
    ignored = ignored_by_git(project)
    by_top: dict[Path, list[Path]] = {}
    for file in files:
        is_result = RESULTS.fullmatch(file.name) and file.parent not in compiled
        if not is_result and ignored.isdisjoint((file, *file.parents)):
            top = next((f for f in file.parents if f.parent == project), file.parent)
            by_top.setdefault(top, []).append(file)
    for top, below in by_top.items():
        if len(below) < DATA_SET or any(folder.is_relative_to(top) for folder in with_code):
            yield from below


def ignored_by_git(project: Path) -> set[Path]:
    """Gives the files and folders in a project that Git ignores, if it's there to be asked."""
    git = shutil.which("git")
    if git is None:
        return set()
    options = "-z", "--others", "--ignored", "--exclude-standard", "--directory"
    listed = subprocess.run(  # noqa: S603
        [git, "-c", "core.fsmonitor=false", "ls-files", *options],
        cwd=project,
        stdin=subprocess.DEVNULL,
        capture_output=True,
        check=False,
    )
    # A repository above can ignore the whole project, which says nothing about its files.
    return {project / name for name in os.fsdecode(listed.stdout).split("\0")} - {project}
