"""Installs a pool's packages into an empty environment, with as few commands as they allow.

If `uv sync` fails, a project's dependencies and its group dev are installed as a plain list, with a
warning. The build fails instead if that list would give other packages: with sources, dynamic
dependencies or indexes of the project's own.

The project's source for a package also counts if the knobs name that package. It doesn't count if
it's limited to an extra or a group, or if the pool needs the package only indirectly.
"""

import platform
import re
import sys
from dataclasses import dataclass, replace
from pathlib import Path

from . import placeholder, programs, uvsync
from .documents import Document
from .formats import Table, name_of
from .installers import Installer
from .keep import keeping
from .local import ARCHIVES
from .request import SDK, InstallError
from .uvlock import UvLock
from .variables import leave_out_dev
from .versions import applies, normal_pin
from .wanted import Needs, without_sdk

PLAIN_LIMIT = re.compile(r"\s*([\w.-]+)\s*(?:\[[^]]*])?\s*([<>=!~][\w\s.,*+<>=!~]*?)\s*(\\?$|--)")
BY_NAME = re.compile(r"\w[\w.-]*\s*(\[[^]]*])?\s*([<>=!~(]|$)")
TOOLS = {SDK, "pip", "setuptools"}  # no lock has them


def synced_with(d: Document, packages: list[str]) -> list[str]:
    """Gives the entries of the knob packages that `uv sync` must resolve with a document.

    There are none unless the document has a source for one, and wouldn't install that one itself.
    """
    sources = d.all_sources()
    usable = {name for name, told in sources.items() if any(map(is_general, told))}
    left_out = {d.name, *d.sourced(), *(sources.keys() - usable)}
    bare = (p.partition(";")[0].strip() for p in without_sdk(packages) if applies(p))
    named = [p for p in bare if BY_NAME.match(p) and name_of(p) not in left_out]
    named = [p for p in named if not p.endswith(ARCHIVES)]
    return named if usable.intersection(map(name_of, named)) else []


def is_general(source: Table) -> bool:
    """Tells whether a source counts on this machine, whatever the extras and groups."""
    return holds_here(source) and not source.keys() & {"extra", "group"}


def holds_here(source: Table) -> bool:
    """Tells whether a source has no marker, or one that holds on this machine."""
    return "marker" not in source or applies(f"source ; {source['marker']}")


@dataclass
class Filler:
    """Fills one environment. A method can be called again with other pins if it has failed."""

    installer: Installer
    needs: Needs
    wheel: Path
    """The SDK."""
    scratch: Path
    """A folder that only this user can read, and that is removed after the build."""
    overruled: set[str]
    """The packages whose versions in uv's lock don't count."""
    locks: list[UvLock]

    def by_uv_sync(self, pins: list[str]) -> None:
        """Lets uv read the project and the script, and then installs what the knobs name."""
        self.installer.create()
        others = self.needs.packages + ([] if self.needs.pylock else self.needs.files)
        # uv resolves for all machines, and the pins are those of one.
        here = f"python_full_version == '{platform.python_version()}'"
        here += f" and sys_platform == '{sys.platform}'"
        for d in self.needs.documents:
            locked = {f"{p['name']}=={p['version']}" for p in d.locked}
            decided = {d.name, *map(name_of, locked)}
            limits = [p for p in pins + self.kept() if p not in locked and name_of(p) != d.name]
            beside = [p for it in self.needs.documents if it is not d for p in it.requirements()]
            named = filter(None, map(PLAIN_LIMIT.match, without_sdk(others + beside)))
            limits += [m[1] + m[2] for m in named if name_of(m[1]) not in decided]
            # An upgrade to a given version is the one way to pass a constraint to `uv sync`.
            limits = [limit for limit in limits if name_of(limit) not in d.from_git]
            choices = [f"--upgrade-package={limit} ; {here}" for limit in limits]
            choices += [f"--no-install-package={name}" for name in self.left_to_others(d)]
            if d.name:
                choices += [f"--extra={extra}" for extra in self.needs.own_extras()]
            elif self.needs.project:
                choices.append(f"--no-install-package={self.needs.project.name}")
            added = synced_with(d, self.needs.packages)
            added += [p for line in self.named_in_file() for p in synced_with(d, [line])]
            self.sync(d, added, choices)
        if self.needs.packages or self.needs.lines:
            synced = set(self.installer.installed())
            beside_sync = replace(self, installer=self.installer.sparing(synced))
            beside_sync.install_beside_documents(pins + self.kept())
            self.warn_of_unused_sources(synced)
        self.check_fit([name for d in self.needs.documents for name in self.left_to_others(d)])

    def sync(self, d: Document, added: list[str], choices: list[str]) -> None:
        """Installs a document's packages, the SDK and those added."""
        uvsync.sync(self.installer, d, [self.sdk(), *added], choices, self.scratch)

    def named_in_file(self) -> list[str]:
        """Gives the lines of the knob requirements' own file, without their options.

        The files that it includes may be constraints, which install nothing.
        """
        lines = [] if self.needs.pylock else self.needs.lines
        own = (line.strip() for line, file in lines if file == lines[0][1])
        return [re.split(r"\s+--|\s*\\$", line)[0] for line in own if line[:1].isalnum()]

    def warn_of_unused_sources(self, synced: set[str]) -> None:
        """Warns of each package that has a source, and has come from an index after `uv sync`."""
        later = {n: p for n, p in self.installer.installed().items() if n not in synced}
        for d in self.needs.documents:
            self.installer.warnings += [
                f"{name} is installed without its source for {d.path}, so it may be another "
                "package: name it in the knob packages, or the project's extra that has it"
                for name, sources in d.all_sources().items()
                if name in later and any(map(holds_here, sources))
                if not later[name].read_text("direct_url.json")
            ]

    def check_fit(self, names: list[str]) -> None:
        """Warns if one document's source has given a version that another's package excludes."""
        if len(self.needs.documents) < 2 or not names:
            return
        try:
            programs.run(self.installer.uv, "pip", "check", "--python", self.installer.python)
        except InstallError as e:
            lines = str(e).splitlines()
            self.installer.warnings += [x for x in lines if any(f"`{name}" in x for name in names)]

    def left_to_others(self, d: Document) -> list[str]:
        """Names the packages for which only another document has a source."""
        others = (other.sourced() for other in self.needs.documents if other is not d)
        return sorted(set().union(*others) - d.sourced())

    def install_beside_documents(self, pins: list[str]) -> None:
        """Installs what the knobs name, in the versions that uv has locked for extras and groups.

        The version of a public package gives way to a requirement that excludes it.
        """
        decided = {*map(name_of, pins), *self.overruled}
        constraints = [c for d in self.needs.documents for c in d.constraints()]
        locked = [self.with_hashes(c) for c in constraints if name_of(c) not in decided]
        private = {name for lock in self.locks for name in lock.private}
        firm = pins + [c for c in locked if name_of(c) in private]
        packages = without_sdk(self.needs.packages)
        public = [c for c in locked if name_of(c) not in private]
        keeping(public, lambda kept: self.install(packages, firm + kept))

    def by_lists(self, pins: list[str]) -> None:
        """Installs the project and the script as plain lists of requirements."""
        documents = [d.without_dev() if leave_out_dev() else d for d in self.needs.documents]
        wanted = replace(self.needs, documents=documents).plain()
        pinned = {*map(name_of, pins), *self.overruled}
        versions = pins + [c for c in wanted.constraints if name_of(c) not in pinned]
        self.install(wanted.packages, [self.with_hashes(line) for line in versions])

    def with_hashes(self, constraint: str) -> str:
        """Adds the hashes of uv's locks for uv. pip would then want a hash for every package."""
        pin = normal_pin(constraint.partition(";")[0].strip())
        hashes = [h for lock in self.locks for h in lock.files.get(pin, {}).values()]
        return " --hash=".join([constraint, *hashes]) if self.installer.uv else constraint

    def install(self, packages: list[str], versions: list[str]) -> None:
        """Installs the files of requirements, the packages and the SDK, but not the project.

        A package can require the project, and the index's package of that name isn't it.
        """
        project = self.needs.project
        if project is None:
            self.install_lists(packages, versions)
            return
        versions = [v for v in versions if name_of(v) != project.name]
        pins = []
        if not self.needs.has_hashes() or project.name not in map(name_of, self.needs.files):
            folder = self.scratch / "placeholder"
            pins.append(placeholder.write(project, folder))
            versions.append(f"--find-links {folder.as_uri()}")
        # The placeholder gives way to a path that leads to the project itself.
        keeping(pins, lambda kept: self.install_lists(packages, versions + kept))
        own = self.installer.installed().get(project.name)
        if own and not own.read_text("direct_url.json"):
            self.installer.uninstall(project.name)

    def install_lists(self, packages: list[str], versions: list[str]) -> None:
        """Installs the files of requirements, the packages and the SDK."""
        files: list[object] = ["-r", self.needs.lines[0][1]] if self.needs.lines else []
        if self.needs.pylock and not files:
            files = ["-r", self.needs.pylock]
        files += [f"--reinstall-package={name}" for name in self.against_hashes()]
        if self.files_stand_alone():
            self.installer.install(*files)
            self.installer.uninstall(SDK)
            kept = self.kept()
            decided = set(map(name_of, kept))
            versions = kept + [v for v in versions if name_of(v) not in decided]
            files = ["-r", self.write("indexes.txt", self.installer.lines)]
        # A URL can have a password, which other users could read in a command line.
        urls = [p for p in packages if "://" in p and not p.startswith("-")]
        if urls:
            files += ["-r", self.write("urls.txt", urls)]
        if versions:
            files += ["-c", self.write("pins.txt", versions + self.installer.own_constraints())]
        named = [p for p in packages if p not in urls]
        self.installer.install(*files, "--", self.sdk(), *named)

    def against_hashes(self) -> list[str]:
        """Names what `uv sync` has installed from files that the listed hashes exclude."""
        taken = self.installer.taken if self.installer.uv else {}
        hashes = {name_of(pin): set(files.values()) for pin, files in taken.items()}
        names = []
        for line in "\n".join(self.needs.files).replace("\\\n", " ").splitlines():
            allowed = set(re.findall(r"--hash[ =]+(\S+)", line))
            if allowed and allowed.isdisjoint(hashes.get(name_of(line), allowed)):
                names.append(name_of(line))
        return names

    def files_stand_alone(self) -> bool:
        """Tells whether the installer takes nothing without a hash beside the files."""
        if self.needs.pylock or "--require-hashes" in map(str.strip, self.needs.files):
            return True
        return self.needs.has_hashes() and not self.installer.uv

    def kept(self) -> list[str]:
        """Gives what is installed so far as pins, so that a later command replaces none of it."""
        installed = self.installer.installed()
        return [f"{name}=={d.version}" for name, d in installed.items() if name not in TOOLS]

    def sdk(self) -> str:
        """Gives the requirement for the SDK's wheel."""
        extras = ",".join(self.needs.sdk_extras())
        return f"{SDK}[{extras}] @ {self.wheel.as_uri()}" if extras else str(self.wheel)

    def write(self, name: str, lines: list[str]) -> Path:
        """Writes a file for the installer."""
        path = self.scratch / name
        path.write_text("".join(f"{line}\n" for line in lines), "utf-8")
        return path


def sdk_wheel(source: Path) -> Path:
    """Builds the wheel of the SDK's project, into that folder."""
    programs.run(sys.executable, source / "build_wheel.py", source, source)
    return next(source.glob("*.whl"))
