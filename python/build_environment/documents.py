"""Reads a project or a script as far as keys and pip need it. uv reads the whole by itself."""

import glob
import os
from collections.abc import Iterator
from dataclasses import dataclass, field, replace
from functools import cached_property
from pathlib import Path

from .formats import (
    OF_PROJECT,
    Table,
    check_types,
    extras_of,
    name_of,
    script_of,
    table_if_any,
    text_of,
    toml_of,
    uv_options_near,
    uv_table,
)
from .versions import applies, check_python

# The keys of [tool.uv] that name indexes.
INDEXES = {"index", "index-url", "extra-index-url", "find-links", "no-index"}
# The keys of [tool.uv] that pip can do without.
HARMLESS = {"package", "managed", "dev-dependencies", "build-backend", "required-version"}
HARMLESS |= {"cache-dir", "cache-keys", "link-mode", "compile-bytecode", "python-preference"}
HARMLESS |= {"python-downloads", "concurrent-builds", "concurrent-downloads", "concurrent-installs"}
HARMLESS |= {"pip", "no-cache", "native-tls", "add-bounds", "preview", "keyring-provider"}
HARMLESS |= {"publish-url", "check-url", "trusted-publishing", "allow-insecure-host"}


@dataclass
class Document:
    """A pyproject.toml, or a script with metadata."""

    path: Path
    table: Table
    lock: Path
    """uv's lock file, which may not exist."""
    name: str = ""
    """The normal form of a project's name."""
    workspace: Table = field(default_factory=dict)
    """The pyproject.toml beside the lock, if the project is a member of a workspace there."""
    is_script: bool = False

    @cached_property
    def all_locked(self) -> list[Table]:
        """The packages in uv's lock."""
        if not self.lock.exists():
            return []
        return list(toml_of(text_of(self.lock), self.lock).get("package", []))

    @property
    def locked(self) -> list[Table]:
        """The packages that uv's lock takes from an index."""
        return [p for p in self.all_locked if "registry" in p["source"]]

    @property
    def from_git(self) -> set[str]:
        """The names of the packages for which uv's lock has a commit."""
        return {p["name"] for p in self.all_locked if "git" in p["source"]}

    @cached_property
    def uv(self) -> Table:
        """What uv is told by the document, by its workspace, and by a project's uv.toml."""
        beside = {} if self.is_script else table_if_any(self.lock.with_name("uv.toml"))
        told = uv_table(self.workspace) | uv_table(self.table) | beside
        return {key: value for key, value in told.items() if key not in HARMLESS}

    @property
    def is_dynamic(self) -> bool:
        """Whether only the project's build backend knows its dependencies."""
        dynamic = self.table.get("project", {}).get("dynamic", ())
        names_itself = self.name in map(name_of, self.listed())
        return "dependencies" in dynamic or (names_itself and "optional-dependencies" in dynamic)

    def beyond_pip(self) -> str:
        """Names what only uv can honour. The result is empty if pip can build the document."""
        parts = [f"tool.uv.{key}" for key in sorted(self.uv)]
        if self.is_dynamic:
            parts.append("dynamic dependencies")
        if self.is_script and self.lock.exists():
            parts.append(self.lock.name)
        return f"{', '.join(parts)} of {self.path}" if parts else ""

    def only_uv_finds_its_packages(self) -> bool:
        """Tells whether a plain list of requirements would give other packages, or none."""
        return self.is_dynamic or self.has_sources() or self.has_indexes()

    def has_sources(self) -> bool:
        """Tells whether the document has sources, or needs one of its workspace's."""
        return "sources" in uv_table(self.table) or bool(self.sourced())

    def sourced(self) -> set[str]:
        """Names the document's requirements that have a source."""
        return self.all_sources().keys() & map(name_of, filter(applies, self.requirements()))

    def all_sources(self) -> dict[str, list[Table]]:
        """Gives the sources of the document and of its workspace, by the package's name."""
        tables = (uv_table(t).get("sources", {}) for t in (self.workspace, self.table))
        told = {name_of(name): source for table in tables for name, source in table.items()}
        return {name: s if isinstance(s, list) else [s] for name, s in told.items()}

    def has_indexes(self) -> bool:
        """Tells whether uv is told of an index that serves packages without a source."""
        indexes = [*self.uv.get("index", []), *uv_table(self.workspace).get("index", [])]
        is_general = any(not i.get("explicit") or i.get("default") for i in indexes)
        return is_general or bool(self.uv.keys() & INDEXES - {"index"})

    def needs_uv_sync(self) -> bool:
        """Tells whether even `uv pip install` of a plain list would give other packages."""
        if self.is_dynamic or self.has_sources():
            return True
        if not self.has_indexes():
            return False
        # `uv pip` reads no script's indexes, and may miss those in a project's own table.
        if self.is_script or "index" in uv_table(self.table):
            return True
        # It reads the options of one folder, and the working folder's must not get lost.
        return uv_options_near(Path.cwd()) not in ({}, uv_options_near(self.lock.parent))

    def is_list(self) -> bool:
        """Tells whether the document has only requirements, and indexes that `uv pip` reads."""
        has_only_indexes = self.has_indexes() and self.uv.keys() <= {*INDEXES, "index-strategy"}
        return not self.beyond_pip() or (has_only_indexes and not self.needs_uv_sync())

    def written(self) -> list[str]:
        """Gives the requirements that stand in `dependencies` and in the group dev."""
        if self.is_script:
            return list(self.table.get("dependencies", []))
        dev = self.table.get("dependency-groups", {}).get("dev", [])
        both = self.table.get("project", {}).get("dependencies", []) + dev
        return [p for p in both if isinstance(p, str)]

    def listed(self) -> list[str]:
        """Gives `written`, the groups that dev includes, and uv's dev-dependencies."""
        groups = {name_of(k): v for k, v in self.table.get("dependency-groups", {}).items()}
        older = uv_table(self.table).get("dev-dependencies", [])
        return [*self.written(), *group_of(groups, "dev", set()), *older]

    def requirements(self) -> list[str]:
        """Gives `listed`, in which the project's own name is replaced by its extras' content."""
        return list(self.expanded(self.listed(), (), frozenset()))

    def expanded(
        self, listed: list[str], markers: tuple[str, ...], seen: frozenset[str]
    ) -> Iterator[str]:
        """Expands requirements that count only under the markers, inside the extras of seen."""
        optional = self.table.get("project", {}).get("optional-dependencies", {})
        extras = {name_of(extra): content for extra, content in optional.items()}
        for requirement in listed:
            bare, _, own = requirement.partition(";")
            conditions = (*markers, f"({own.strip()})") if own else markers
            if self.name and name_of(requirement) == self.name:
                for extra in sorted(set(extras_of(requirement)) - seen):
                    yield from self.expanded(extras.get(extra, []), conditions, seen | {extra})
            elif markers:
                yield f"{bare.strip()} ; {' and '.join(conditions)}"
            else:
                yield requirement

    def without_dev(self) -> "Document":
        """Gives the document without its group dev and uv's dev-dependencies."""
        uv = uv_table(self.table) | {"dev-dependencies": []}
        tool = self.table.get("tool", {}) | {"uv": uv}
        return replace(self, table=self.table | {"dependency-groups": {}, "tool": tool})

    def constraints(self) -> list[str]:
        """Gives the versions of uv's lock as constraints for pip."""
        lines = []
        for p in self.locked:
            markers = " or ".join(f"({m})" for m in p.get("resolution-markers", []))
            lines.append(f"{p['name']}=={p['version']}; {markers}".rstrip("; "))
        return lines


def group_of(groups: Table, name: str, seen: set[str]) -> Iterator[str]:
    """Gives the requirements of a dependency group and of the groups that it includes."""
    seen.add(name)
    for entry in groups.get(name, []):
        if isinstance(entry, str):
            yield entry
        elif name_of(entry.get("include-group", name)) not in seen:
            yield from group_of(groups, name_of(entry["include-group"]), seen)


def read_script(path: Path) -> Document:
    """Reads a script, and checks its requires-python."""
    table = script_of(path)
    check_python(table, str(path))
    return Document(path, table, path.with_name(path.name + ".lock"), is_script=True)


def read_project(folder: Path) -> Document:
    """Reads a project, and checks its requires-python."""
    path = folder / "pyproject.toml"
    table = toml_of(text_of(path), path)
    check_types(table, OF_PROJECT, path)
    check_python(table.get("project", {}), str(path))
    return project_of(path, table)


def project_of(path: Path, table: Table) -> Document:
    """Gives the document for a pyproject.toml and its content, with its workspace if it has one."""
    folder, project = path.parent, table.get("project", {})
    document = Document(path, table, folder / "uv.lock", name_of(project.get("name", "")))
    if "workspace" in uv_table(table):
        return document
    # uv looks no further than the nearest project above.
    root = next((f for f in folder.parents if (f / path.name).is_file()), None)
    if root and folder in members_of(root):
        document.lock, document.workspace = root / "uv.lock", table_if_any(root / path.name)
    return document


def members_of(root: Path) -> list[Path]:
    """Lists the folders of a workspace's members, without the root."""
    workspace = uv_table(table_if_any(root / "pyproject.toml")).get("workspace", {})

    def matches(key: str) -> set[Path]:
        patterns = [
            os.path.normpath(Path(glob.escape(str(root)), p)) for p in workspace.get(key, [])
        ]
        # Path.glob takes no absolute pattern.
        found = (glob.glob(p, recursive=True, include_hidden=True) for p in patterns)  # noqa: PTH207
        return {Path(name) for names in found for name in names}

    return sorted(f for f in matches("members") - matches("exclude") - {root} if f.is_dir())
