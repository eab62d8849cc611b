"""Names a free-threaded Python as the reason why grpcio is compiled, or can't be installed."""

import sys
import sysconfig

from . import programs
from .installers import Installer
from .request import InstallError

CURE = "name a Python with the GIL in the knob python"


def check_grpcio(installer: Installer) -> str:
    """Warns before a build from source begins, and gives the hint for its failure; mostly none."""
    if not sysconfig.get_config_var("Py_GIL_DISABLED"):
        return ""
    try:
        installer.install("--dry-run", "--no-deps", "--only-binary", "grpcio", "grpcio")
    except InstallError:
        cause = (
            f"{sys.executable} is a free-threaded Python, and no wheel of grpcio was found for it"
        )
        programs.say(f"warning: {cause}. Compiling grpcio takes long; to avoid that, {CURE}")
        return f"{cause}: {CURE}"
    return ""
