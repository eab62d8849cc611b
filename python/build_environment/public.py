"""Which index is the public one: the one that uv and pip name as their default."""

import contextlib
import functools
import importlib.util
import os
import re
import subprocess
import sys
import sysconfig
from collections.abc import Iterator
from pathlib import Path
from urllib.parse import urlsplit

from .passwords import anonymous
from .programs import machines_uv

DEFAULT = re.compile(r"[Pp]ackage\s+[Ii]ndex\s+\((?:by\s+)?default:?\s+<?(https://[^\s>)]+)")


def is_public(url: str) -> bool:
    """Tells whether a URL is that of the public index."""
    return "://" in url and urlsplit(anonymous(url)).hostname == public_host()


@functools.cache
def public_host() -> str:
    """Reads the host from an installer's help. It's empty if the machine has no installer."""
    for command in help_commands():
        with contextlib.suppress(OSError, subprocess.SubprocessError):
            shown = subprocess.run(  # noqa: S603
                command,
                env={"PIP_CONFIG_FILE": os.devnull, "COLUMNS": "1000", **inherited()},
                stdin=subprocess.DEVNULL,
                capture_output=True,
                text=True,
                timeout=60,
                check=False,
            )
            if found := DEFAULT.search(shown.stdout):
                return urlsplit(found[1]).hostname or ""
    return ""


def inherited() -> dict[str, str]:
    """Gives the variables without those of pip and uv, whose help would show them as defaults."""
    names = [name for name in os.environ if not name.startswith(("PIP_", "UV_"))]
    return {name: os.environ[name] for name in names if name != "COLUMNS"}


def help_commands() -> Iterator[list[str]]:
    """Gives the ways to ask, the quickest first. The last is the pip that venv would install."""
    if uv := machines_uv():
        yield [uv, "help", "--no-pager", "sync"]
    if importlib.util.find_spec("pip"):
        yield [sys.executable, "-I", "-m", "pip", "install", "--help"]
    bundled = Path(sysconfig.get_path("stdlib"), "ensurepip", "_bundled")
    for wheel in Path(sysconfig.get_config_var("WHEEL_PKG_DIR") or bundled).glob("pip-*.whl"):
        yield [sys.executable, "-I", str(wheel / "pip"), "install", "--help"]
