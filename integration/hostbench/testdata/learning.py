"""An adapter whose import takes long and much memory."""

import contextlib
import os
from pathlib import Path

import sklearn.linear_model  # noqa: F401
from snakepit import Adapter, tool


class Learning(Adapter):
    def setup(self) -> None:
        """The first worker leaves a file, whose time says when that worker was ready."""
        with contextlib.suppress(FileExistsError):
            (Path.home() / "first").touch(exist_ok=False)

    @tool
    def pid(self) -> int:
        return os.getpid()
