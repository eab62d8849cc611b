"""Reads the commit and the tags from which a local package takes its version, without Git."""

import os
import re
from pathlib import Path

from .formats import digest, table_if_any, text_of

FROM_GIT = re.compile(
    r"setuptools[-_]scm|hatch[-_]vcs|flit[-_]scm|versioneer|versioningit|(git|dynamic)[-_]versioning"
    r"|\bpbr\b|source\s*=\s*[\"']scm|git\W+describe|\bgit\s*=\s*(\{|true)"
)


def revision_of(project: Path) -> str:
    """Digests the commit and the tags of a project's repository, if its build reads them."""
    build_files = (project / name for name in ("pyproject.toml", "setup.py", "setup.cfg"))
    if not any(FROM_GIT.search(text_if_any(file)) for file in build_files):
        return ""
    if "version" in table_if_any(project / "pyproject.toml").get("project", {}):
        return ""
    return commit_of(project)


def commit_of(project: Path) -> str:
    """Digests the commit and the tags of a project's repository. It's empty without one."""
    places = (folder / ".git" for folder in (project, *project.parents))
    git = next(filter(os.path.exists, places), None)
    if git is None:
        return ""
    elsewhere = text_if_any(git).removeprefix("gitdir: ")  # in a worktree or a submodule
    own = git.parent / elsewhere if elsewhere else git
    head = text_if_any(own / "HEAD").removeprefix("ref: ")
    if not head:  # the repository can be closed to a host's user
        return ""
    common = own / text_if_any(own / "commondir")
    refs = refs_in(common)
    tags = sorted(item for item in refs.items() if item[0].startswith("refs/tags/"))
    tables = text_if_any(common / "reftable/tables.list")  # where refs aren't files
    return digest(refs.get(head, head), tags, tables)


def refs_in(git: Path) -> dict[str, str]:
    """Gives the object of each branch and tag."""
    packed = re.findall(r"(?m)^(\w+) (refs/\S+)$", text_if_any(git / "packed-refs"))
    refs = {name: target for target, name in packed}
    for file in (*git.glob("refs/heads/**/*"), *git.glob("refs/tags/**/*")):
        target = text_if_any(file)
        if target:
            refs[file.relative_to(git).as_posix()] = target
    return refs


def text_if_any(path: Path) -> str:
    """Reads a file without the space around it. The result is empty if it can't be read."""
    try:
        return text_of(path).strip()
    except OSError:
        return ""
