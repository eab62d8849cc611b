"""Collects what the knobs, the script and the project ask for."""

import re
from dataclasses import dataclass, field, replace
from pathlib import Path

from .documents import Document, read_project, read_script
from .formats import Table, digest, extras_of, lines_of, name_of
from .layout import code_folders, warnings_of_layout
from .passwords import anonymous
from .request import SDK, Request
from .unread import warnings_of_packages, warnings_of_python
from .versions import applies


@dataclass
class Wanted:
    """Plain lists of what is to be installed.

    The digest of this class's repr is in the first line of lock files, so its name and its fields
    can't change.
    """

    packages: list[str]
    constraints: list[str] = field(default_factory=list)
    files: list[str] = field(default_factory=list)
    """The lines of the files of requirements."""


@dataclass
class Needs:
    """All that a pool asks for."""

    packages: list[str]
    """The knob packages."""
    lines: list[tuple[str, Path]]
    """The lines of the files of requirements, each with its file."""
    documents: list[Document]
    pylock: Path | None
    """The knob requirements, if it names a lock file of PEP 751."""

    @property
    def files(self) -> list[str]:
        """The lines of the files of requirements."""
        return [line for line, _ in self.lines]

    @property
    def project(self) -> Document | None:
        """The project, if the pool has one with a name."""
        return next((d for d in self.documents if d.name), None)

    def import_path(self) -> list[str]:
        """Lists the folders of the project's code."""
        return [folder for d in self.documents if not d.is_script for folder in code_folders(d)]

    def lock_of_uv(self) -> str:
        """Gives the path of uv's lock, if the pool's only source has one. Else it's empty."""
        if self.packages or self.lines or self.pylock or len(self.documents) != 1:
            return ""
        lock = self.documents[0].lock
        return str(lock) if lock.exists() else ""

    def plain(self) -> Wanted:
        """Gives the lists for an installer that doesn't read the documents."""
        packages = self.packages + [p for d in self.documents for p in d.requirements()]
        constraints = [c for d in self.documents for c in d.constraints()]
        if self.project:
            own = [p for p in packages if name_of(p) == self.project.name and "@" not in p]
            packages = [p for p in packages if p not in own]
            packages += self.project.expanded(own, (), frozenset())
        return Wanted(without_sdk(packages), constraints, self.files)

    def own_extras(self) -> list[str]:
        """Gives the project's extras that the pool's other sources ask for."""
        if self.project is None:
            return []
        scripts = [p for d in self.documents if d.is_script for p in d.requirements()]
        own = [p for p in self.packages + self.files + scripts if name_of(p) == self.project.name]
        asked = {extra for p in filter(applies, own) for extra in extras_of(p)}
        return sorted(asked.intersection(map(name_of, self.extras())))

    def extras(self) -> Table:
        """Gives the project's optional dependencies."""
        project = self.project.table["project"] if self.project else {}
        return dict(project.get("optional-dependencies", {}))

    def sdk_extras(self) -> list[str]:
        """Gives the extras with which a list names the SDK."""
        packages = self.packages + [p for d in self.documents for p in d.requirements()]
        return sorted({extra for p in packages if name_of(p) == SDK for extra in extras_of(p)})

    def digest(self) -> str:
        """Identifies the requirements on any machine, whatever the passwords in them."""
        wanted = self.plain()
        lists = wanted.packages, wanted.constraints, wanted.files
        wanted = Wanted(*([anonymous(line) for line in lines] for lines in lists))
        more: list[object] = [*self.sdk_extras()]
        for d in self.documents:
            if d.uv:  # default-groups can name any group, and a group can name any extra
                extras = d.table.get("project", {}).get("optional-dependencies")
                more.append(anonymous(repr((d.uv, d.table.get("dependency-groups"), extras))))
                more += self.own_extras()  # a source can be for one extra
        return digest(wanted, *more)

    def former_digest(self) -> str:
        """Gives the digest by which the lock files of earlier versions name these requirements."""
        packages = self.packages + [p for d in self.documents for p in d.written()]
        projects = [d for d in self.documents if not d.is_script]
        alone = [replace(d, lock=d.path.with_name("uv.lock")) for d in projects]
        constraints = [c for d in alone for c in d.constraints()]
        return digest(Wanted(without_sdk(packages), constraints, self.files))

    def has_hashes(self) -> bool:
        """Tells whether the files of requirements turn on pip's checking of hashes."""
        return any(re.search(r"(^|\s)--(hash|require-hashes)\b", line) for line in self.files)

    def beyond_pip(self) -> list[str]:
        """Names each input that only uv can honour."""
        parts = [d.beyond_pip() for d in self.documents]
        if self.pylock:
            parts.append(str(self.pylock))
        # `uv export` writes such lines, for which there can be no hash.
        unhashable = r"\s*(-e\b|--editable|\.\S*(?<!\.whl)(?<!\.gz)(\s|$)|(\S+ *@ *)?git\+)"
        if self.has_hashes() and any(re.match(unhashable, line) for line in self.files):
            parts.append(f"hashes beside folders or repositories in {self.lines[0][1]}")
        return [part for part in parts if part]

    def suits_uv_sync(self) -> bool:
        """Tells whether a document is more than a list, or a project is the pool's only source.

        Several plain sources go into one command, in which a path or a URL from one source
        satisfies a name in another.
        """
        if not all(d.is_list() for d in self.documents):
            return True
        if self.packages or self.lines or len(self.documents) != 1:
            return False
        return bool(self.documents[0].name or self.documents[0].beyond_pip())

    def warnings(self) -> list[str]:
        """Warns of what no installer reads. Files of requirements pass for its export."""
        unexported = [] if self.lines else self.documents
        found = [warning for d in unexported for warning in warnings_of_packages(d)]
        found += [warning for d in unexported for warning in warnings_of_layout(d)]
        return found + [warning for d in self.documents for warning in warnings_of_python(d)]


def without_sdk(packages: list[str]) -> list[str]:
    """Sorts requirements, and leaves out repeats and the SDK."""
    return sorted({p for p in packages if name_of(p) != SDK})


def needs_of(r: Request) -> Needs:
    """Reads all sources of a request."""
    needs = Needs(list(r.packages or ()), [], [], None)
    if r.requirements:
        path = Path(r.requirements)
        needs.lines = list(lines_of(path, set()))
        if re.fullmatch(r"pylock(\.[^.]+)?\.toml", path.name):
            needs.pylock = path
    if r.project:
        needs.documents.append(read_project(Path(r.project)))
    if r.script:
        needs.documents.append(read_script(Path(r.script)))
    named = set(map(name_of, needs.plain().packages + needs.files))
    if "snakepit" in named:
        raise ValueError("the package snakepit is another project's: the SDK comes by itself")
    needs.packages += [name for name in r.implied or () if name not in named]
    return needs
