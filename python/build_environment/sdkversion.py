"""Lets the program's SDK meet a file of requirements that pins the SDK of an earlier release."""

import re
from pathlib import Path

from .formats import name_of
from .request import SDK
from .versions import fits

FORMER = "0.1.0"  # every SDK had this version until it shared one with the program


def meet_former_pin(source: Path, requirements: list[str]) -> None:
    """Gives the SDK's project a version such as 0.1.0+1.0.0, if only that meets a pin."""
    pins = [line for line in requirements if name_of(line) == SDK and "@" not in line]
    if not pins:
        return
    project = source / "pyproject.toml"
    text = project.read_text("utf-8")
    own = re.search(r'(?m)^version = "(.+)"$', text)
    if own and any(fits(FORMER, pin) and not fits(own[1], pin) for pin in pins):
        project.write_text(text.replace(own[0], f'version = "{FORMER}+{own[1]}"', 1), "utf-8")
