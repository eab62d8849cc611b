"""Names an environment by all that decides its content.

That is: the lists, the pins, [tool.uv] and uv.lock; the interpreter and the SDK; the installers'
options and variables that choose indexes or versions, without credentials; the files that -r and -c
name; and the content of local archives and projects. Of an editable project only the path and the
metadata count, so its C or Rust files belong in tool.uv.cache-keys. A path in a deployed
bundle counts by its place in the bundle.
"""

import os
import sys
import sysconfig
from pathlib import Path

from .deployed import content_of_copy, place_in
from .formats import digest
from .indexes import NO_INDEX, configured, link_folders, remote_lists
from .local import Locals, digest_of_archives, hash_of
from .lock import Pins
from .passwords import anonymous
from .request import Request
from .store import Note
from .wanted import Needs


class Key:
    """The key of a pool's environment, but for its pins."""

    def __init__(self, r: Request, needs: Needs) -> None:
        self.request = r
        self.locals = Locals(needs)
        machine = sysconfig.get_platform(), getattr(sys, "abiflags", "")
        interpreter = sys.version, sys.base_prefix, machine
        # Any package can require an extra, and a source can depend on which ones are chosen.
        extras = anonymous(repr(needs.extras())), needs.own_extras()
        # A bundle lacks what lay beside its folder, such as the clone that is the SDK's source.
        paths = {self.name(p) for p in self.locals.paths() if not r.bundle or os.path.exists(p)}  # noqa: PTH110 - never raises
        code = [self.name(Path(folder)) for folder in needs.import_path()]
        self.base = needs.digest(), extras, sorted(paths), code, r.sdk, interpreter
        locks = filter(None, (hash_of(d.lock) for d in needs.documents))
        self.indexes = sorted(set(configured(needs)))
        archives = ((f, digest_of_archives(f)) for f in self.locals.searched | link_folders(needs))
        copies = ((path, content_of_copy(r.bundle, path)) for path in self.locals.copied)
        contents = *self.locals.contents(), *archives, *copies
        self.contents = {digest(self.name(path), content) for path, content in contents if content}
        self.unfetched: list[str] = []
        """The remote lists that `setup` can't read. A host reads none."""
        for url in remote_lists(needs) if r.setup else ():
            self.add_remote(url)
        self.inputs = sorted({*self.indexes, *self.contents, *locks})
        """What a machine can lack after the build: indexes, variables, local files."""

    def name(self, path: Path) -> str:
        """Gives the text by which a path counts."""
        return place_in(self.request.bundle, path) or str(path)

    def add_remote(self, url: str) -> None:
        """Adds the content of a remote list to the contents."""
        from http.client import HTTPException  # noqa: PLC0415 - a host's start doesn't need these

        from .remote import fetch  # noqa: PLC0415

        try:
            self.contents.add(digest(anonymous(url), fetch(url, follows=True)))
        except (OSError, ValueError, HTTPException):
            self.unfetched.append(url)

    def link(self, pins: Pins) -> Path:
        """Gives the link that all pools with this key and these pins share."""
        return Path(self.request.cache, digest(self.base, self.inputs, pins))

    def own_link(self, pins: Pins) -> Path:
        """Gives the link to the environment that this pool has last had from `link`."""
        return Path(self.request.cache, digest(self.base, self.inputs, pins, self.request.lock))

    def upgraded(self) -> Path:
        """Gives the link to the last upgrade, which `setup` takes for a pool without a lock."""
        return Path(self.request.cache, digest(self.base, self.inputs, "upgraded"))

    def series(self, pins: Pins) -> str:
        """Names the environments that differ only in the content of local files, if any counts."""
        # The environment of an earlier bundle stays for a rollback.
        if self.request.upgrade or self.request.bundle or not self.contents:
            return ""
        return digest(self.base, self.indexes, pins)

    def note(self, pins: Pins) -> Path:
        """Gives the path of this pool's note."""
        return Path(self.request.cache, f"setup-{digest(self.base, pins, self.request.lock)}.json")

    def note_of_pack(self, pins: Pins) -> Path:
        """Gives the path of the note that a pack of this pool leaves."""
        name = digest(self.base, pins, self.request.lock, "pack")
        return Path(self.request.cache, f"setup-{name}.json")

    def accepts(self, note: Note) -> bool:
        """Tells whether a note's environment is right. A host may lack inputs that `setup` had."""
        if self.request.setup and not self.unfetched:
            return self.inputs == note.inputs
        return set(self.inputs) - {NO_INDEX} <= set(note.inputs)
