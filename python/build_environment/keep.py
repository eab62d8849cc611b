"""Keeps each pin that still fits. Neither installer has a way to say "this version, if it can"."""

import contextlib
import re
from collections.abc import Callable

from .formats import name_of
from .request import InstallError

# What pip and uv say when no set of versions fits. A broken network must move no pin.
CONFLICT = re.compile(r"ResolutionImpossible|No solution found|No matching distribution")
TRIED_ALONE = 4  # of the pins that a conflict names; each costs a run of the installer


def keeping(pins: list[str], install: Callable[[list[str]], None]) -> None:
    """Calls install with the pins. After a conflict it leaves out the pins that the error names."""
    while True:
        try:
            install(pins)
        except InstallError as failure:
            suspects = named_in(str(failure), pins)
            if not suspects:
                raise
        else:
            return
        if len(suspects) > 1:
            for suspect in suspects[:TRIED_ALONE]:
                with contextlib.suppress(InstallError):
                    install([pin for pin in pins if pin != suspect])
                    return
        pins = [pin for pin in pins if pin not in suspects]


def named_in(failure: str, pins: list[str]) -> list[str]:
    """Gives the pins that an installer's report of a conflict names."""
    if not CONFLICT.search(failure):
        return []
    # pip's report follows its progress, which names packages that have no part in the conflict.
    report = failure[max(failure.find("ERROR:"), 0) :]
    words = {name_of(word.rstrip(".")) for word in re.findall(r"[\w.-]+", report)}
    return [pin for pin in pins if name_of(pin) in words]
