"""Holds a build to the indexes, the hashes and the Git commits of uv's lock files."""

import os
from urllib.parse import unquote, urlsplit

from . import indexes
from .documents import Document
from .formats import Table, name_of, uv_table
from .passwords import anonymous
from .public import is_public
from .request import InstallError

Files = dict[str, str]  # the hash of each file, by the file's name


class UvLock:
    """What the lock of one document says beyond versions."""

    def __init__(self, d: Document, lines: list[str]) -> None:
        self.document = d
        layers = [*indexes.uv_layers(d.path.parent), uv_table(d.table), uv_table(d.workspace)]
        named = anonymous(os.path.expandvars(repr((layers, lines, indexes.pip_options()))))
        # uv locks anew if it's given another default index, and so the lock gives way here too.
        gives_way = any(map(indexes.has_default, indexes.with_pip_tables(layers)))
        self.files: dict[str, Files] = {}
        """The files of each name==version."""
        self.registries: list[str] = []
        """The private indexes that only the lock names."""
        for package in d.locked:
            registry = anonymous(package["source"]["registry"]).rstrip("/")
            is_remote = "://" in registry
            is_named = (
                registry if is_remote else os.path.normpath(d.lock.parent / registry)
            ) in named
            if gives_way and not is_named:
                continue
            pin = f"{package['name']}=={package['version']}"
            self.files.setdefault(pin, {}).update(files_of(package))
            if is_remote and not is_named and not is_public(registry):
                self.registries.append(registry)
        self.registries = list(dict.fromkeys(self.registries))

    def beyond_pip(self) -> str:
        """Names what only uv can honour. The result is empty if there's nothing."""
        parts = [f"the index {url}" for url in self.registries]
        parts += [f"the commit of {name}" for name in sorted(self.document.from_git)]
        return f"{', '.join(parts)} in {self.document.lock}" if parts else ""

    def check(self, taken: dict[str, Files]) -> list[str]:
        """Raises InstallError for a taken file with another hash, and warns of unknown files."""
        lock, warnings = self.document.lock, []
        for pin, files in taken.items():
            locked = self.files.get(pin, {})
            known = [name for name in files if name in locked]
            for name in known:
                if files[name] != locked[name]:
                    failure = InstallError(f"the index's {name} hasn't the hash that {lock} has")
                    failure.hint = "use the index that it was locked from, or lock the package anew"
                    raise failure
            if files and locked and not known:
                warnings.append(f"{pin} is installed from a file that {lock} doesn't list")
        return warnings


def files_of(package: Table) -> Files:
    """Gives the files of a package in a lock that have a SHA-256 hash."""
    files = [package.get("sdist", {}), *package.get("wheels", [])]
    return {
        file_name(file.get("url") or file.get("path", "")): file["hash"]
        for file in files
        if file.get("hash", "").startswith("sha256:")
    }


def files_in_report(report: Table) -> dict[str, Files]:
    """Gives the file that pip has taken from an index for each name==version."""
    taken = {}
    for item in report["install"]:
        download, about = item["download_info"], item["metadata"]
        found = download.get("archive_info", {}).get("hash", "").replace("=", ":")
        if found.startswith("sha256:") and not item["is_direct"]:
            taken[f"{name_of(about['name'])}=={about['version']}"] = {
                file_name(download["url"]): found
            }
    return taken


def file_name(url: str) -> str:
    """Gives the last part of a URL's path."""
    return unquote(urlsplit(url).path.rpartition("/")[2])
