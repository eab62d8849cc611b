"""Its import waits while the file hold-import exists, and fails if the file fail-import does."""

import time
from pathlib import Path

from snakepit import tool

HERE = Path(__file__).parent
(HERE / "begun-import").touch()
while (HERE / "hold-import").exists():
    time.sleep(0.01)
assert not (HERE / "fail-import").exists(), "no model"


@tool
def text(v: str) -> str:
    return repr(v)
