"""Finds the files and folders that requirements name, and digests their content."""

import contextlib
import hashlib
import itertools
import json
import os
import re
from collections.abc import Iterable, Iterator
from pathlib import Path
from typing import NamedTuple
from urllib.parse import unquote

from . import cachekeys
from .documents import members_of, project_of
from .formats import Table, digest, name_of, table_if_any, text_of, uv_table
from .revision import commit_of, revision_of
from .wanted import Needs

ARCHIVES = (".whl", ".zip", ".tar", ".gz", ".tgz", ".bz2", ".tbz", ".xz", ".txz", ".lz", ".tlz")
# The files in a project's top folder that can decide its dependencies and entry points.
METADATA = re.compile(r"pyproject\.toml|setup\.(py|cfg)|MANIFEST\.in|requirements.*\.(txt|in)")
# The names of the files from which a setup.py or a setup.cfg can read dependencies.
MENTIONED = re.compile(r"(?<![\w./-])[\w.][\w./-]*\.(?:txt|in|pip|cfg|toml|json|ya?ml)\b")
CLIMBS = re.compile(
    r"(?s)\.parent\b.*\.parent\b|\.parents\[|dirname\(.*dirname\(|pardir|\.\.[\"'/]"
)
QUOTED_NAME = re.compile(r"(?:[\"']|(?<=/)\.\./)(?:\.\./)*(\w[\w./-]{0,200})[\"']")
LEVELS_ABOVE = 3
TAIL = 1 << 16  # bytes at the end of an archive, where it has the checksums of its content
CODE = re.compile(r".*\.(pyi?|pyx|pxd|c|cc|cpp|cu|h|hpp|rs|go|f|f90|toml|build)|CMakeLists\.txt")
# A running program changes these files, even inside a package.
TRACES = re.compile(r".*(\.log([.-][\d_-]+)?|\.pid|-wal|-shm|-journal)")
LOOKED_AT = 20  # folders in which `has_code` looks
# Builds write these folders into the top of a project.
PRODUCTS = {"build", "dist", "target"}


class Origin(NamedTuple):
    """The archive or folder from which a package is installed."""

    path: Path
    editable: bool


class Locals:
    """The local paths of a pool's requirements."""

    def __init__(self, needs: Needs) -> None:
        self.copied: set[Path] = set()
        """Files and folders whose content is installed."""
        self.linked: set[Path] = set()
        """Projects that are imported where they are, so that only their metadata counts."""
        self.searched: set[Path] = set()
        """Folders that serve as indexes."""
        for package in needs.packages:
            self.add_requirement(package, Path.cwd())
        if needs.pylock:
            self.add_tables(table_if_any(needs.pylock).get("packages", []), needs.pylock.parent)
        else:
            for line, file in needs.lines:
                self.add_line(line.strip(), file.parent)
        for d in needs.documents:
            for requirement in d.requirements():
                self.add_requirement(requirement, Path.cwd())
            self.add_tables(uv_table(d.table), d.path.parent)
            if d.is_dynamic:
                self.add(d.path.parent, editable=True)
            if "workspace" in d.uv:
                self.add(d.lock.parent, editable=True)

    def add_line(self, line: str, folder: Path) -> None:
        """Adds what a line names, which stands in a file of requirements in the folder."""
        option = re.match(r"(--[\w-]+|-\w)[ =]*(.*)", line)
        if option is None:
            self.add_requirement(line, Path.cwd())
        elif option[1] == "-e" or option[1].startswith("--ed"):
            target = re.sub(r"^[\w.-]+\s*(\[.*?])?\s*@\s*", "", option[2])
            self.add_location(target, Path.cwd(), editable=True)
        elif option[1] in ("-f", "-i") or option[1].startswith(("--find", "--index", "--extra")):
            paths = (path_of(option[2], base) for base in (folder, Path.cwd()))
            self.searched.update(filter(None, paths))

    def add_requirement(self, requirement: str, base: Path) -> None:
        """Adds the path of a requirement, if pip takes it for one or it has one after an @."""
        text = re.split(r";|\s+--|\s+\\$", requirement)[0].strip()
        named = re.match(r"[\w.-]+\s*(?:\[.*?])?\s*@\s*(.+)", text)
        bare = re.sub(r"\[[^]]*]$", "", text)
        if named:
            self.add_location(named[1], base, editable=False)
        elif bare.startswith(".") or "/" in bare or os.sep in bare or bare.endswith(ARCHIVES):
            self.add_location(text, base, editable=False)

    def add_location(self, location: str, base: Path, *, editable: bool) -> None:
        """Adds a path or a URL, unless it leads to another machine."""
        path = path_of(location, base)
        if path:
            self.add(path, editable=editable)

    def add_tables(self, value: object, base: Path) -> None:
        """Adds each path below a table of uv or of a pylock.toml."""
        if isinstance(value, list):
            for item in value:
                self.add_tables(item, base)
        elif isinstance(value, dict):
            if isinstance(value.get("path"), str):
                self.add_location(value["path"], base, editable=bool(value.get("editable")))
            for location in (value.get("url"), *value.get("find-links", ())):
                if isinstance(location, str):
                    self.searched.update(filter(None, [path_of(location, base)]))
            self.add_tables(list(value.values()), base)

    def add(self, path: Path, *, editable: bool) -> None:
        """Adds a path, and the paths that a project there names in turn."""
        known = self.linked if editable else self.copied
        if path in known:
            return
        known.add(path)
        table = table_if_any(path / "pyproject.toml")
        self.add_tables(uv_table(table).get("sources"), path)
        for requirement in table.get("project", {}).get("dependencies", []):
            self.add_requirement(requirement, path)
        for member in members_of(path):
            self.add(member, editable=True)
        for source in uv_table(table).get("sources", {}).values():
            if isinstance(source, dict) and source.get("editable") is False:
                self.copied.update(members_of(path) if source.get("workspace") else ())

    def paths(self) -> set[Path]:
        """Gives all paths. An editable install has a link's target, which a deploy may move."""
        targets = (Path(os.path.realpath(path)) for path in self.linked)
        return {*self.copied, *self.linked, *self.searched, *targets}

    def with_sources(self) -> list[Path]:
        """Lists the pyproject.toml of each project for whose dependencies uv has sources."""
        files = (folder / "pyproject.toml" for folder in sorted(self.copied | self.linked))
        return [f for f in files if (t := table_if_any(f)) and project_of(f, t).has_sources()]

    def sourced_from_indexes(self) -> Iterator[tuple[str, str, Path]]:
        """Gives each dependency whose source is an index, with the URL and the project's file."""
        for file in self.with_sources():
            d = project_of(file, table_if_any(file))
            indexes = [*d.uv.get("index", []), *uv_table(d.workspace).get("index", [])]
            urls = {index.get("name"): index.get("url", "") for index in indexes}
            needed = set(map(name_of, d.without_dev().requirements()))
            for name, sources in d.all_sources().items():
                for source in sources:
                    if name in needed and urls.get(source.get("index", "")):
                        yield name, urls[source["index"]], file

    def contents(self) -> Iterator[tuple[Path, str]]:
        """Gives the paths whose content counts, with digests that don't depend on their places."""
        for path in self.copied | self.linked:
            origin = Origin(path, editable=path not in self.copied)
            # A digest of its own, since an image can have the sources without their repository.
            revision = "" if origin.editable else revision_of(path)
            for content in filter(None, (content_of(origin), revision, *declared_inputs(origin))):
                yield path, content

    def covers(self, origin: Origin) -> bool:
        """Tells whether `contents` changes with an origin."""
        known = self.copied | self.linked if origin.editable else self.copied
        return os.path.realpath(origin.path) in map(os.path.realpath, known)


def content_of(origin: Origin) -> str:
    """Digests what counts of an origin. The result is empty if it isn't there."""
    files = metadata_in(origin.path) if origin.editable else sources_in(origin.path)
    return digest(hashes_of(files, origin.path)) if files else ""


def hashes_of(files: list[Path], base: Path) -> list[tuple[str, str]]:
    """Gives each file's path from base, with its hash."""
    return [(os.path.relpath(file, base), hash_of(file)) for file in sorted(files)]


def declared_inputs(origin: Origin) -> Iterator[str]:
    """Digests each kind of input that a project names in tool.uv.cache-keys."""
    yield from map(digest, cachekeys.variables_of(origin.path))
    files = [file for file in cachekeys.files_of(origin.path) if not METADATA.fullmatch(file.name)]
    files = [f for f in files if not any(part.endswith(".egg-info") for part in f.parts)]
    files = [f for f in files if not TRACES.fullmatch(f.name) and ".snakepit." not in f.name]
    if origin.editable:  # its modules are imported where they are, and a build writes the others
        files = [file for file in files if file.suffix not in (".py", ".so", ".pyd", ".o")]
    if files:
        # An editable build compiles into its project, so an undone edit needs a new build too.
        code = [f for f in files if CODE.fullmatch(f.name) and not is_from_cython(f)]
        times = list(cachekeys.times_of(code)) if origin.editable else []
        yield digest(hashes_of(files, origin.path), times)
    if any(key.get("git") for key in cachekeys.keys_of(origin.path)):
        yield from filter(None, [commit_of(origin.path)])


def is_from_cython(file: Path) -> bool:
    """Tells whether a build has made a file of a .pyx beside it."""
    return file.suffix != ".pyx" and file.with_suffix(".pyx").exists()


def origin_of(direct_url: str, scratch: Path) -> Origin | None:
    """Reads a direct_url.json, if it names a local path. The mirrors of `uvsync` are in scratch."""
    told = json.loads(direct_url)
    path = None if "vcs_info" in told else path_of(told["url"], scratch)
    if path is None:
        return None
    if "dir_info" in told:
        path /= told.get("subdirectory", "")
    if path.is_relative_to(scratch):
        path = Path(path.anchor, *path.relative_to(scratch).parts[1:])
    return Origin(path, editable=bool(told.get("dir_info", {}).get("editable")))


def path_of(location: str, base: Path) -> Path | None:
    """Gives the absolute path of a path or a file URL, and None for another URL."""
    location = location.strip("\"'").replace("${PROJECT_ROOT}", str(base))
    location = re.sub(r"(\[[^]]*])?(#\w+=.*)?$", "", os.path.expandvars(location))
    url = re.match(r"(?:\w+\+)?file:(?://(?:localhost)?)?(.*)", location)
    if url:
        location = unquote(url[1])
    elif re.match(r"[\w+]+://|git\+|\$\{", location):
        return None
    return Path(os.path.normpath(base / os.path.expanduser(location)))  # noqa: PTH111 - never raises


def metadata_in(folder: Path) -> list[Path]:
    """Lists the files that a project's metadata is made from."""
    if not os.access(folder, os.R_OK) or not folder.is_dir():
        return []
    tool: Table = table_if_any(folder / "pyproject.toml").get("tool", {})
    named = tool.get("setuptools", {}).get("dynamic", {}).get("dependencies", {}).get("file", [])
    files = [folder / name for name in ([named] if isinstance(named, str) else named)]
    for setup in filter(Path.is_file, (folder / "setup.py", folder / "setup.cfg")):
        with contextlib.suppress(OSError):
            files += [folder / name for name in MENTIONED.findall(text_of(setup))]
            files += read_from_above(folder, text_of(setup))
    files += folder.glob("requirements/*")
    files += folder.glob("src")  # if it's there, an editable install leads into it
    return files + [file for file in folder.iterdir() if METADATA.fullmatch(file.name)]


def read_from_above(folder: Path, setup: str) -> list[Path]:
    """Lists the files in the folders above a project that its setup.py may read, as VERSION."""
    if not CLIMBS.search(setup):
        return []
    names = set(QUOTED_NAME.findall(setup))
    above = (parent / name for parent in folder.parents[:LEVELS_ABOVE] for name in names)
    return [file for file in above if os.path.isfile(file)]  # noqa: PTH113 - never raises


def sources_in(path: Path) -> list[Path]:
    """Lists an archive, or a project's metadata, its code, and the data in its packages.

    Other files don't count, because tools write logs and results into their project's folder.
    """
    if os.path.isfile(path):  # noqa: PTH113 - it takes a path that can't be reached for a missing one
        return [path]
    found, packages = set(metadata_in(path)), {path / "src"}
    followed: set[Path] = set()
    for parent, folders, names in os.walk(path, followlinks=True):
        folder = Path(parent)
        is_left_out = "pyvenv.cfg" in names
        if folder != path and folder.is_symlink():
            # A link to a folder without code, outside all packages, can lead to a large data set.
            is_source = {folder, folder.parent} & packages or has_code(folder)
            is_left_out = is_left_out or not is_source or folder.resolve() in followed
            if not is_left_out:
                followed.add(folder.resolve())
        if is_left_out:
            folders.clear()
            continue
        skipped = PRODUCTS if folder == path else ()
        folders[:] = sorted(f for f in folders if f not in skipped and not is_generated(f))
        if folder != path and ("__init__.py" in names or folder.parent in packages):
            packages.add(folder)
        counted = (name for name in names if folder in packages or CODE.fullmatch(name))
        found.update(folder / n for n in counted if not is_generated(n) and not TRACES.fullmatch(n))
    return list(found)


def has_code(folder: Path) -> bool:
    """Tells whether there is code in a folder, or in the first few folders below it."""
    first = itertools.islice(os.walk(folder), LOOKED_AT)
    return any(CODE.fullmatch(name) for _, _, names in first for name in names)


def leftovers_in(project: Path, site: Path, start: float, more: Iterable[Path]) -> list[Path]:
    """Lists setuptools' copies from before start that are installed in site, and have no source.

    more has the files that can be sources besides `sources_in`.
    """
    copies = [
        copy
        for folder in project.glob("build/lib*")
        for copy in folder.rglob("*.py")
        if hash_of(copy) == hash_of(site / copy.relative_to(folder)) != ""
        and copy.stat().st_mtime < start
    ]
    modules = (file for file in more if file.suffix == ".py")
    sources = set(map(hash_of, [*sources_in(project), *modules])) if copies else set()
    return sorted(copy for copy in copies if hash_of(copy) not in sources)


def archives_in(folder: Path) -> list[Path]:
    """Lists the archives in a folder, if it can be read."""
    try:
        return sorted(f for f in folder.iterdir() if f.name.endswith(ARCHIVES) and f.is_file())
    except OSError:
        return []


def digest_of_archives(folder: Path) -> str:
    """Digests the archives in a folder by their names, sizes and ends. It's empty without any."""
    found = []
    for path in archives_in(folder):
        with contextlib.suppress(OSError), path.open("rb") as archive:
            start = archive.seek(max(path.stat().st_size - TAIL, 0))
            found.append((path.name, start, hashlib.sha256(archive.read()).hexdigest()))
    return digest(found) if found else ""


def is_generated(name: str) -> bool:
    """Tells whether a file or folder belongs to a tool, and not to a project's source."""
    endings = ("__pycache__", "node_modules", ".egg-info", ".snakepit.lock")
    return name.startswith(".") or name.endswith(endings)


def hash_of(file: Path) -> str:
    """Hashes a regular file. The result is empty for anything else, or if it can't be read."""
    try:
        if not file.is_file():
            return ""
        with file.open("rb") as content:
            return hashlib.file_digest(content, "sha256").hexdigest()
    except OSError:
        return ""
