"""Runs the package from texts in memory. EnvironmentBuilder in Go appends a call of `start`."""

import binascii
import json
import runpy
import sys
import zlib
from importlib.machinery import ModuleSpec
from types import ModuleType

PACKAGE = "build_environment"


class Importer:
    """Finds and loads the package's modules, of which it has the texts by their file names."""

    def __init__(self, files: dict[str, str]) -> None:
        self.files = files

    def find_spec(self, name: str, *_: object) -> ModuleSpec | None:
        """Gives None for a module of another package."""
        package, _dot, module = name.partition(".")
        file = f"{module or '__init__'}.py"
        if package != PACKAGE or file not in self.files:
            return None
        return ModuleSpec(name, self, origin=file, is_package=not module)  # type: ignore[arg-type]

    def create_module(self, _: ModuleSpec) -> None:
        """Leaves the creation to Python."""

    def get_code(self, name: str) -> object:
        """Compiles a module."""
        file = f"{name.partition('.')[2] or '__init__'}.py"
        return compile(self.files[file], f"<{PACKAGE}/{file}>", "exec")

    def exec_module(self, module: ModuleType) -> None:
        """Runs a module's code."""
        exec(self.get_code(module.__name__), vars(module))  # type: ignore[arg-type]  # noqa: S102


def start(packed: str) -> None:
    """Does what `python -m build_environment` does. packed is base64 of zlib of the texts' JSON."""
    files = json.loads(zlib.decompress(binascii.a2b_base64(packed)))
    sys.meta_path.insert(0, Importer(files))
    runpy.run_module(PACKAGE, run_name="__main__")
