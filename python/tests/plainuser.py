"""Lets tests of the sandbox run as a plain user, also where they were started by root.

``python plainuser.py FOLDER`` prints what ``prepare`` gives as JSON, for the tests in Go.
"""

import json
import os
import shutil
import sys
import sysconfig
from dataclasses import asdict, dataclass, field
from pathlib import Path

NOBODY = 54321  # no account has it, so it owns nothing


@dataclass
class PlainUser:
    """A user other than root, and a Python with this environment's packages that it can run."""

    python: str
    uid: int
    env: dict[str, str] = field(default_factory=dict)

    def options(self) -> dict[str, object]:
        """Gives the arguments with which subprocess runs a program as this user."""
        env = {"PATH": os.defpath, **self.env}
        if self.uid == os.getuid():
            return {"env": env, "cwd": "/"}
        return {"env": env, "cwd": "/", "user": self.uid, "group": self.uid, "extra_groups": []}


def prepare(folder: Path) -> PlainUser:
    """Mirrors into an empty folder what only root can read. All must be able to reach folder."""
    if os.getuid() != 0:
        return PlainUser(sys.executable, os.getuid())
    folder.chmod(0o755)
    prefix, stdlib = folder / "python", Path(sysconfig.get_path("stdlib"))
    library = prefix / sys.platlibdir
    left_out = shutil.ignore_patterns("site-packages", "test", "config-*")
    shutil.copytree(stdlib, library / stdlib.name, ignore=left_out, copy_function=_link)
    for shared in stdlib.parent.glob("lib*.so*") if sys.base_prefix != "/usr" else ():
        _link(shared, library / shared.name)
    (prefix / "bin").mkdir()
    _link(sys.executable, prefix / "bin/python")
    (prefix / "pyvenv.cfg").write_text(f"home = {prefix}/bin\n")
    packages = library / stdlib.name / "site-packages"
    packages.mkdir()
    packages.with_name("dist-packages").symlink_to(packages.name)  # where Debian's Python looks
    entries = [Path(entry) for entry in sys.path if _has_packages(Path(entry))]
    reachable = [_reachable(entry, folder / str(i)) for i, entry in enumerate(entries)]
    (packages / "plainuser.pth").write_text("".join(f"{entry}\n" for entry in reachable))
    return PlainUser(str(prefix / "bin/python"), NOBODY, {"LD_LIBRARY_PATH": str(library)})


def _has_packages(entry: Path) -> bool:
    return entry.is_absolute() and (entry.name == "site-packages" or (entry / "snakepit").is_dir())


def _reachable(entry: Path, spare: Path) -> Path:
    if all(folder.stat().st_mode & 0o001 for folder in (entry, *entry.parents)):
        return entry
    return shutil.copytree(entry, spare / entry.name, copy_function=_link)


def _link(source: str | Path, target: str | Path) -> None:
    try:
        os.link(os.path.realpath(source), target)
    except OSError:  # another file system
        shutil.copy2(source, target)


if __name__ == "__main__":
    sys.stdout.write(json.dumps(asdict(prepare(Path(sys.argv[1])))))
