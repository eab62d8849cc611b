"""What the Go code asks for, and the errors that it gets."""

from dataclasses import dataclass

SDK = "snakepit-sdk"
FAILED = "the installation has failed:\n"  # the program's last lines follow


@dataclass
class Request:
    """The fields of Spec in Go, and the fields that the Go code adds to them."""

    cache: str
    lock: str
    named: bool
    requirements: str
    packages: list[str] | None
    project: str
    script: str
    setup: bool
    upgrade: bool
    sdk: str
    source: str
    """The folder of the SDK's project. If it's empty, no environment is built."""
    for_pack: bool = False
    """The setup serves a pack, whose choices in `FOR_PACK_ALONE` don't hold for its hosts."""
    implied: list[str] | None = None
    """The names of the packages that the adapter itself needs, unless the pool names them."""
    bundle: str = ""
    """The deployed folder, if the environment is to serve other versions of that folder too."""


class InstallError(ValueError):
    """An installer has failed."""

    hint = "check the requirements and the package index; `snakepit setup --upgrade` ignores a lock"


class CannotBuildError(InstallError):
    """No environment can be built, whatever its packages: venv fails, or no index gives any."""
